/* Waiting for brokers to know where partitions are; see arrival.h. */
#include "cli/commands/rebalance/arrival.h"

#include "cli/client/admin/reassignments.h"

enum { PAUSE_MS = 50, PAUSE_MS_MAX = 1000 };

/* By the metadata that were asked for last. One of a topic that was deleted is nowhere. */
static bool is_elsewhere(const struct cli *cli, const struct part *move)
{
    const struct wire_metadata_response_topics_partitions *now =
        cluster_find_partition(cli, move->topic, move->partition);
    return now != NULL && !reassignments_is_done(now, move);
}

static bool is_any_elsewhere(const struct cli *cli, const struct parts *moves)
{
    for (int32_t i = 0; i < moves->count; i++) {
        if (is_elsewhere(cli, &moves->items[i])) {
            return true;
        }
    }
    return false;
}

/* False: the time is over. A broker that does not answer misleads nobody. */
static bool wait_for_broker(struct cli *cli, int32_t id, const struct parts *moves)
{
    const struct slice *topics = parts_topics(moves, &cli->arena);
    int64_t pause_ms = PAUSE_MS;
    while (cluster_refresh_from(cli, id, topics, moves->count) == ERR_NONE &&
           is_any_elsewhere(cli, moves)) {
        if (client_left_ms(cli) <= 2 * pause_ms) {
            return false;
        }
        client_pause(cli, pause_ms);
        pause_ms = min_i64(2 * pause_ms, PAUSE_MS_MAX);
    }
    return true;
}

static void complain(struct cli *cli, int32_t id, const struct parts *moves)
{
    for (int32_t i = 0; i < moves->count; i++) {
        if (is_elsewhere(cli, &moves->items[i])) {
            cli_complain(cli,
                         "%s does not have the planned replicas, according to broker %" PRId32
                         ": was its reassignment cancelled or changed?",
                         part_name(&moves->items[i], &cli->arena), id);
        }
    }
}

void arrival_wait(struct cli *cli, const struct parts *moves)
{
    if (moves->count == 0) {
        return;
    }
    client_restart_clock(cli);
    cluster_ask_brokers(cli);
    const struct wire_metadata_response *serving = cli->metadata;
    for (int32_t i = 0; i < serving->brokers_count; i++) {
        int32_t id = serving->brokers[i].node_id;
        if (!wait_for_broker(cli, id, moves)) {
            complain(cli, id, moves);
            break;
        }
    }
    client_restart_clock(cli);
}
