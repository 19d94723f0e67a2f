/* See steps.h. */
#include "cli/commands/migrate/rehearse/steps.h"

#include "base/system.h"
#include "cli/commands/migrate/give_back.h"
#include "cli/logfiles/history.h"
#include "cli/client/admin/topics.h"

enum { WAIT_S = 600, REQUEST_MS = 10000, POLL_MS_MIN = 10, POLL_SHARE = 20 };

#define NEW_TOPIC "craft-rehearsal"

/* ---- waiting ---- */

typedef bool condition_fn(struct rehearsal *r);

/* The interval grows with the time, which bounds both the error of a measurement and the number of
 * responses. `what` completes "it takes too long for". */
static bool wait_until(struct rehearsal *r, condition_fn *holds, const char *what)
{
    struct cli *cli = r->m.cli;
    int64_t begin_ms = system_now_ms();
    int64_t limit_s = cli_number(cli, "wait", WAIT_S);
    while (scratch_check(&r->scratch)) {
        int64_t waited_ms = system_now_ms() - begin_ms;
        client_restart_clock(cli);
        if (holds(r)) {
            client_restart_clock(cli);
            return scratch_check(&r->scratch);
        }
        if (waited_ms > limit_s * 1000) {
            migrate_find(&r->findings, MIGRATE_STOP, slice_str("the scratch cluster"),
                         "it takes more than %" PRId64 " s (--wait) for %s", limit_s, what);
            return false;
        }
        client_pause(cli, max_i64(POLL_MS_MIN, waited_ms / POLL_SHARE));
    }
    return false;
}

/* Whether the broker leads each partition with that many replicas in sync. */
static bool has_isr(struct rehearsal *r, int32_t size)
{
    struct cli *cli = r->m.cli;
    int32_t broker = r->scratch.nodes[SCRATCH_BROKER].id;
    bool is_so =
        cluster_refresh_from(cli, broker, NULL, 0) == ERR_NONE && cli->metadata->brokers_count > 0;
    for (int32_t i = 0; is_so && i < r->partitions.count; i++) {
        const struct part *part = &r->partitions.items[i];
        const struct wire_metadata_response_topics_partitions *p =
            cluster_find_partition(cli, part->topic, part->partition);
        is_so = p != NULL && p->leader_id == broker && p->isr_nodes_count == size;
    }
    return is_so;
}

static bool broker_leads(struct rehearsal *r)
{
    return has_isr(r, 1);
}

static bool follower_is_in_sync(struct rehearsal *r)
{
    return has_isr(r, 2);
}

/* Both requests fail while a coordinator loads. */
static bool coordinators_have_loaded(struct rehearsal *r)
{
    struct cli *cli = r->m.cli;
    int32_t broker = r->scratch.nodes[SCRATCH_BROKER].id;
    struct wire_list_groups_request of_groups;
    struct wire_list_transactions_request of_txns;
    const void *responses[2];
    wire_init(&wire_msg_list_groups_request, &of_groups);
    wire_init(&wire_msg_list_transactions_request, &of_txns);
    if (client_call_once(cli, CLIENT_CALL(broker, LIST_GROUPS, 0, &of_groups), &responses[0]) !=
            ERR_NONE ||
        client_call_once(cli, CLIENT_CALL(broker, LIST_TRANSACTIONS, 0, &of_txns), &responses[1]) !=
            ERR_NONE) {
        return false;
    }
    const struct wire_list_groups_response *groups = responses[0];
    const struct wire_list_transactions_response *txns = responses[1];
    r->groups = groups->groups_count;
    r->transactions = txns->transaction_states_count;
    return groups->error_code == 0 && txns->error_code == 0;
}

static bool has_stopped(struct rehearsal *r)
{
    return r->scratch.nodes[r->stopping].pid == 0;
}

static bool stop(struct rehearsal *r, enum scratch_role role)
{
    r->stopping = role;
    scratch_stop(&r->scratch, role);
    return wait_until(r, has_stopped, "a node to stop");
}

/* ---- the steps ---- */

/* The broker checks every batch of the sample. It truncates a damaged end, and logs the rest. */
static bool logs_are_compared(struct rehearsal *r)
{
    struct cli *cli = r->m.cli;
    struct parts ends = {0};
    for (int32_t i = 0; i < r->partitions.count; i++) {
        (void)parts_add(&ends, &cli->arena, r->partitions.items[i].topic,
                        r->partitions.items[i].partition);
    }
    bool is_known = cluster_offsets(cli, &ends, CLUSTER_LATEST) == ERR_NONE;
    for (int32_t i = 0; i < ends.count; i++) {
        is_known = is_known && ends.items[i].error == ERR_NONE;
    }
    for (int32_t i = 0; is_known && i < ends.count; i++) {
        if (ends.items[i].offset < r->partitions.items[i].offset) {
            migrate_find(&r->findings, MIGRATE_STOP,
                         slice_str(part_name(&ends.items[i], &cli->arena)),
                         "a batch at or after offset %" PRId64 " is damaged (`craft log dump` "
                         "shows it). Consumers and followers cannot read past it: have this "
                         "replica copied again from an intact one",
                         ends.items[i].offset);
        }
    }
    return is_known;
}

static bool open_logs(struct rehearsal *r)
{
    struct cli *cli = r->m.cli;
    const struct scratch_node *broker = &r->scratch.nodes[SCRATCH_BROKER];
    client_open(cli, &(struct client_options){
                         .name = "scratch",
                         .servers = arena_printf(&cli->arena, SCRATCH_HOST ":%d", broker->port),
                         .timeout_ms = REQUEST_MS});
    client_set_node(cli, broker->id, slice_str(SCRATCH_HOST), broker->port);
    scratch_start(&r->scratch, SCRATCH_CONTROLLER);
    scratch_start(&r->scratch, SCRATCH_BROKER);
    return wait_until(r, broker_leads, "the broker to lead its partitions") &&
           wait_until(r, logs_are_compared, "the broker to report its offsets");
}

static bool load_groups(struct rehearsal *r)
{
    return wait_until(r, coordinators_have_loaded, "the coordinators to load");
}

static bool replicate(struct rehearsal *r)
{
    scratch_start(&r->scratch, SCRATCH_FOLLOWER);
    return wait_until(r, follower_is_in_sync, "the follower to catch up") &&
           stop(r, SCRATCH_FOLLOWER);
}

/* The first start has recovered every log. The real one follows a clean shutdown, as this does. */
static bool restart(struct rehearsal *r)
{
    if (!stop(r, SCRATCH_BROKER)) {
        return false;
    }
    int64_t begin_ms = system_now_ms();
    scratch_start(&r->scratch, SCRATCH_BROKER);
    bool serves = wait_until(r, broker_leads, "the broker to lead again") && load_groups(r);
    r->start_ms = system_now_ms() - begin_ms;
    return serves;
}

/* So that the rollback has a topic to create. */
static bool topic_is_created(struct rehearsal *r)
{
    struct wire_create_topics_request request;
    struct wire_create_topics_request_topics topic;
    const struct wire_create_topics_response_topics *response;
    wire_init(&wire_msg_create_topics_request, &request);
    wire_init(&wire_msg_create_topics_request_topics, &topic);
    topic.name = slice_str(NEW_TOPIC);
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    request.topics = &topic;
    request.topics_count = 1;
    request.timeout_ms = REQUEST_MS;
    enum err e = topics_create(r->m.cli, &request, &response);
    return e == ERR_NONE || e == ERR_TOPIC_ALREADY_EXISTS;
}

static bool roll_back(struct rehearsal *r)
{
    if (!wait_until(r, topic_is_created, "a topic to be created") || !stop(r, SCRATCH_BROKER) ||
        !stop(r, SCRATCH_CONTROLLER)) {
        return false;
    }
    struct history *history = history_open(r->m.cli, r->scratch.nodes[SCRATCH_CONTROLLER].log_dirs);
    history->cluster_id = metadata_image_cluster_id(r->m.image);
    struct metadata_image *quorum = history_image(history, HISTORY_END);
    r->znodes = give_back_rehearse(&r->m, quorum, &r->findings);
    metadata_image_unref(quorum);
    return true;
}

const struct rehearsal_step rehearsal_steps[REHEARSAL_STEPS] = {
    {"open", "the broker opens the logs and checks every batch", open_logs},
    {"load", "it loads the groups and the transactions", load_groups},
    {"replicate", "an empty follower copies every replica", replicate},
    {"restart", "the broker stops and starts again", restart},
    {"rollback", "the metadata is written back to a copy of the tree", roll_back},
};
