/* A load: the operator who runs `craft partition recover` when a replica holds records that its
 * leader lacks, and `craft partition elect --unclean` when the transaction log waits for that. */
#include "broker/partition/partition.h"
#include "proto/kafka/elect_leaders.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

enum { INTERVAL_MS = 500 };

static const char txn_topic[] = "__transaction_state";

bool sim_find_holder(struct sim_world *world, bool of_given_up, struct broker_server_partition *out)
{
    bool found = false;
    for (int i = 0; i < world->count; i++) {
        const struct broker_server *broker = world->machines[i].broker;
        struct broker_server_partition view;
        for (size_t at = 0; broker != NULL && broker_server_partition_next(broker, &at, &view);) {
            if (view.is_holding &&
                (!of_given_up ||
                 sim_check_standing(world->checks, view.topic_id, view.index) >= CHECK_LOST) &&
                (!found || view.state->log_end_offset > out->state->log_end_offset)) {
                *out = view;
                found = true;
            }
        }
    }
    return found;
}

int32_t sim_find_abandoned_txn_log(struct sim_world *world)
{
    const struct metadata_image *image = sim_checks_image(world->checks);
    if (!sim_checks_brokers_are_active(world->checks)) {
        return -1;
    }
    const struct metadata_topic *log = metadata_topic_by_name(image, slice_str(txn_topic));
    for (int32_t i = 0; log != NULL && i < log->partition_count; i++) {
        if (metadata_partition(log, i)->leader < 0 &&
            sim_check_standing(world->checks, log->id, i) == CHECK_ABANDONED) {
            return i;
        }
    }
    return -1;
}

static void start(struct sim_worker *w)
{
    net_timer_set(&w->timer, INTERVAL_MS);
}

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct sim_worker *w = arg;
    const struct wire_elect_leaders_response *response = body;
    if (e == ERR_NONE && response->replica_election_results_count == 1 &&
        response->replica_election_results[0].partition_result[0].error_code == ERR_NONE) {
        sim_tally(w->client->world->report, "partitions recovered by an operator", 1);
    }
    w->call = NULL;
    start(w);
}

static void ask(struct sim_worker *w, struct sim_election election)
{
    w->call = sim_ask_election(sim_client_any(w->client), election, on_response, w);
}

static void tick(void *arg)
{
    struct sim_worker *w = arg;
    struct sim_world *world = w->client->world;
    bool restores = sim_load_int(w->load, "restore", 0) != 0;
    struct broker_server_partition holder;
    int32_t abandoned = world->quiet ? sim_find_abandoned_txn_log(world) : -1;
    if (sim_find_holder(world, !restores, &holder)) {
        int32_t leader = restores ? holder.state->local_id : holder.state->state.leader;
        ask(w, (struct sim_election){.type = WIRE_ELECTION_DESIGNATED,
                                     .topic = slice_str(holder.topic),
                                     .partition = holder.index,
                                     .designated_leader = leader,
                                     .leader_epoch = holder.state->state.leader_epoch});
    } else if (abandoned >= 0) {
        const struct metadata_topic *log =
            metadata_topic_by_name(sim_checks_image(world->checks), slice_str(txn_topic));
        sim_check_note_forced(world->checks, log->id, abandoned);
        ask(w, (struct sim_election){.type = WIRE_ELECTION_UNCLEAN,
                                     .topic = slice_str(txn_topic),
                                     .partition = abandoned});
    } else {
        start(w);
    }
}

static const char *const options[] = {"restore", NULL};

const struct sim_load_kind sim_load_recover = {
    .name = "recover",
    .options = options,
    .size = sizeof(struct sim_worker),
    .start = start,
    .tick = tick,
};
