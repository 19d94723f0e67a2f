/* kafka-reassign-partitions --verify. */
#include <stdio.h>

#include "cli/kafka/reassign/tool.h"

/* ---- how far the moves are ---- */

static void print_state(struct cli *cli, const struct part *part)
{
    const struct reassign_tool *tool = cli->state;
    const char *name = part_name(part, &cli->arena);
    const struct wire_metadata_response_topics_partitions *now =
        cluster_find_partition(cli, part->topic, part->partition);
    struct reassignment_move move;
    if (reassignments_find(tool->moves, part->topic, part->partition, &move)) {
        printf("Reassignment of partition %s is still in progress.\n", name);
    } else if (now == NULL ? part->replica_count == 0 : reassignments_is_done(now, part)) {
        printf("Reassignment of partition %s is completed.\n", name);
    } else {
        printf("There is no active reassignment of partition %s, but replica set is %s rather than "
               "%s.\n",
               name, now == NULL ? "" : tool_ids(cli, now->replica_nodes, now->replica_nodes_count),
               tool_ids(cli, part->replicas, part->replica_count));
    }
}

/* ---- how far the moves between directories are ---- */

/* True: it is still on its way. */
static bool print_dir_state(const struct reassign_dir_state *state)
{
    const struct log_dir_move *move = &state->move;
    struct slice now = state->now;
    struct slice future = state->future;
    if (slice_is_null(now)) {
        printf("Partition %.*s-%" PRId32 " is not found in any live log dir on broker %" PRId32
               ". There is likely an offline log directory on the broker.\n",
               SLICE_ARG(move->topic), move->partition, move->broker);
        return false;
    }
    if (!slice_is_null(future)) {
        if (slice_eq(future, move->path)) {
            printf("Reassignment of replica %.*s-%" PRId32 "-%" PRId32 " is still in progress.\n",
                   SLICE_ARG(move->topic), move->partition, move->broker);
        } else {
            printf("Partition %.*s-%" PRId32 " on broker %" PRId32
                   " is being moved to log dir %.*s instead of %.*s.\n",
                   SLICE_ARG(move->topic), move->partition, move->broker, SLICE_ARG(future),
                   SLICE_ARG(move->path));
        }
        return true;
    }
    if (slice_eq(now, move->path)) {
        printf("Reassignment of replica %.*s-%" PRId32 "-%" PRId32 " completed successfully.\n",
               SLICE_ARG(move->topic), move->partition, move->broker);
    } else {
        printf("Partition %.*s-%" PRId32 " on broker %" PRId32
               " is not being moved from log dir %.*s to %.*s.\n",
               SLICE_ARG(move->topic), move->partition, move->broker, SLICE_ARG(now),
               SLICE_ARG(move->path));
    }
    return false;
}

void reassign_verify(struct cli *cli)
{
    reassign_load(cli);
    const struct reassign_tool *tool = cli->state;
    puts("Status of partition reassignment:");
    for (int32_t i = 0; i < tool->file.count; i++) {
        print_state(cli, &tool->file.items[i]);
    }
    bool moves_on = tool->moves->topics_count > 0;
    int32_t count;
    const struct reassign_dir_state *states = reassign_dir_states(cli, &count);
    for (int32_t i = 0; i < count; i++) {
        moves_on = print_dir_state(&states[i]) || moves_on;
    }
    fputs(count == 0 ? "\n" : "", stdout);
    if (!moves_on && !cli_has(cli, "preserve-throttles")) {
        reassign_clear_throttles(cli);
    }
}
