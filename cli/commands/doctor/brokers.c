/* craft doctor: brokers that do not serve or lag behind, and a clock that is off. */
#include "cli/commands/doctor/subjects.h"
#include "cli/client/admin/quorum.h"

enum { CLOCK_MS_MAX = 5000 };

/* Partitions whose ISR lacks this replica. */
static int count_missing(const struct cli *cli, int32_t broker)
{
    int missing = 0;
    for (int32_t t = 0; t < cli->metadata->topics_count; t++) {
        const struct wire_metadata_response_topics *topic = &cli->metadata->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct wire_metadata_response_topics_partitions *p = &topic->partitions[i];
            bool wanted = false;
            for (int32_t k = 0; k < p->replica_nodes_count; k++) {
                wanted = wanted || p->replica_nodes[k] == broker;
            }
            for (int32_t k = 0; k < p->isr_nodes_count; k++) {
                wanted = wanted && p->isr_nodes[k] != broker;
            }
            missing += wanted;
        }
    }
    return missing;
}

static void judge(struct doctor *d, const struct wire_describe_cluster_response_brokers *broker,
                  struct finding *f)
{
    struct arena *arena = &d->cli->arena;
    int missing = count_missing(d->cli, broker->broker_id);
    f->target = arena_printf(arena, "broker %" PRId32, broker->broker_id);
    if (broker->is_fenced) {
        f->verdict = DOCTOR_BAD;
        f->text = arena_printf(arena, "it does not serve, and %d partitions lack it", missing);
        f->advice = arena_printf(arena,
                                 "craft broker list says since when and why. Start it; if it is "
                                 "gone for good: craft broker unregister %" PRId32,
                                 broker->broker_id);
    } else if (missing > 0) {
        f->verdict = DOCTOR_DOUBTFUL;
        f->text = arena_printf(arena, "it serves, but is not in sync in %d partitions", missing);
        f->advice = "after a start it catches up by itself. If the number does not fall, look at "
                    "its log, its disk and the network between the brokers";
    } else {
        f->text = "it serves, and is in sync";
    }
}

void doctor_brokers(struct doctor *d)
{
    const struct wire_describe_cluster_response *cluster;
    struct finding f = {.check = "broker", .target = "all brokers", .start_ms = doctor_begin(d)};
    enum err e = ask_nodes(d->cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &cluster);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return; /* it does not tell of fenced ones */
    }
    if (e != ERR_NONE) {
        doctor_add_failure(d, &f, e);
        return;
    }
    for (int32_t i = 0; i < cluster->brokers_count; i++) {
        struct finding one = {.check = "broker", .start_ms = f.start_ms};
        judge(d, &cluster->brokers[i], &one);
        doctor_add(d, &one);
    }
}

/* The leader of the quorum tells when it had caught up with itself: now. */
void doctor_clock(struct doctor *d)
{
    struct finding f = {.check = "clock", .start_ms = doctor_begin(d)};
    struct quorum quorum;
    if (quorum_ask(d->cli, &quorum) != ERR_NONE) {
        return; /* that is told by another check */
    }
    const struct quorum_replica *leader = quorum_voter(&quorum, quorum.leader_id);
    if (leader == NULL || leader->last_caught_up_ms <= 0) {
        return;
    }
    int64_t ahead_ms = leader->last_caught_up_ms - net_wall_ms(client_loop(d->cli));
    f.target = arena_printf(&d->cli->arena, "controller %" PRId32, quorum.leader_id);
    if (ahead_ms > CLOCK_MS_MAX || ahead_ms < -CLOCK_MS_MAX) {
        f.verdict = DOCTOR_DOUBTFUL;
        f.text = arena_printf(&d->cli->arena, "its clock is %" PRId64 " s %s of this machine's",
                              (ahead_ms < 0 ? -ahead_ms : ahead_ms) / 1000,
                              ahead_ms < 0 ? "behind" : "ahead");
        f.advice = "retention and timestamps go by clocks: see timedatectl on both machines";
    } else {
        f.text = "as this machine's";
    }
    doctor_add(d, &f);
}
