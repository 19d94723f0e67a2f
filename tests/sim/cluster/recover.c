/* A load: the operator who runs `craft partition recover` when a replica holds records that its
 * leader lacks. */
#include "broker/partition/partition.h"
#include "proto/kafka/elect_leaders.h"
#include "tests/sim/cluster/check/check.h"
#include "tests/sim/cluster/load.h"

enum { VERSION = 2, TIMEOUT_MS = 5000, INTERVAL_MS = 500 };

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

static void tick(void *arg)
{
    struct sim_worker *w = arg;
    bool restores = sim_load_int(w->load, "restore", 0) != 0;
    struct broker_server_partition holder;
    if (!sim_find_holder(w->client->world, !restores, &holder)) {
        start(w);
        return;
    }
    struct wire_elect_leaders_request_topic_partitions partition = {
        .topic = slice_str(holder.topic),
        .partitions = &holder.index,
        .partitions_count = 1,
        .designated_leader = restores ? holder.state->local_id : holder.state->state.leader,
        .leader_epoch = holder.state->state.leader_epoch};
    struct wire_elect_leaders_request request = {.election_type = WIRE_ELECTION_DESIGNATED,
                                                 .topic_partitions = &partition,
                                                 .topic_partitions_count = 1,
                                                 .timeout_ms = TIMEOUT_MS};
    w->call =
        sim_client_ask(sim_client_any(w->client), &(struct sim_ask){WIRE_API_ELECT_LEADERS, VERSION,
                                                                    &request, on_response, w});
}

static const char *const options[] = {"restore", NULL};

const struct sim_load_kind sim_load_recover = {
    .name = "recover",
    .options = options,
    .size = sizeof(struct sim_worker),
    .start = start,
    .tick = tick,
};
