/* kafka-reassign-partitions: how fast replicas may move. */
#include <stdio.h>

#include "cli/kafka/reassign/tool.h"
#include "cli/commands/rebalance/throttle.h"

static struct configs_resource broker_resource(struct cli *cli, int32_t id)
{
    return (struct configs_resource){METADATA_CONFIG_BROKER, slice_str(tool_ids(cli, &id, 1))};
}

/* The brokers of the file; with those of the cluster (if they are known), or with those that have
 * the partitions now. */
static int32_t *find_brokers(struct cli *cli, bool of_cluster, int32_t *count)
{
    const struct parts *file = &((const struct reassign_tool *)cli->state)->file;
    int32_t known = of_cluster && cli->metadata != NULL ? cli->metadata->brokers_count : 0;
    struct buf ids = {0};
    for (int32_t i = 0; i < known; i++) {
        buf_put(&ids, &cli->metadata->brokers[i].node_id, sizeof(int32_t));
    }
    for (int32_t i = 0; i < file->count; i++) {
        const struct part *part = &file->items[i];
        const struct wire_metadata_response_topics_partitions *now =
            of_cluster ? NULL : cluster_find_partition(cli, part->topic, part->partition);
        buf_put(&ids, part->replicas, (size_t)part->replica_count * sizeof(int32_t));
        buf_put(&ids, now == NULL ? part->replicas : now->replica_nodes,
                now == NULL ? 0 : (size_t)now->replica_nodes_count * sizeof(int32_t));
    }
    int32_t *all = ARENA_ARRAY(&cli->arena, ids.len / sizeof(int32_t) + 1, int32_t);
    memcpy(all, buf_slice(&ids).data, ids.len);
    *count = tool_unique(all, (int32_t)(ids.len / sizeof(int32_t)));
    buf_fini(&ids);
    return all;
}

/* Topics of the file, which is sorted. */
static int32_t find_topics(struct cli *cli, struct slice **out)
{
    const struct parts *file = &((const struct reassign_tool *)cli->state)->file;
    int32_t count = 0;
    *out = ARENA_ARRAY(&cli->arena, (size_t)file->count + 1, struct slice);
    for (int32_t i = 0; i < file->count; i++) {
        if (count == 0 || !slice_eq((*out)[count - 1], file->items[i].topic)) {
            (*out)[count++] = file->items[i].topic;
        }
    }
    return count;
}

void reassign_clear_throttles(struct cli *cli)
{
    int32_t count;
    struct slice *topics;
    const int32_t *ids = find_brokers(cli, true, &count);
    printf("Clearing broker-level throttles on broker%s %s\n", count == 1 ? "" : "s",
           tool_ids(cli, ids, count));
    for (int32_t i = 0; i < count; i++) {
        throttle_alter(cli, broker_resource(cli, ids[i]), throttle_rates, ARRAY_LEN(throttle_rates),
                       SLICE_NULL);
    }
    count = find_topics(cli, &topics);
    printf("Clearing topic-level throttles on topic%s ", count == 1 ? "" : "s");
    for (int32_t i = 0; i < count; i++) {
        printf("%s%.*s", i == 0 ? "" : ",", SLICE_ARG(topics[i]));
    }
    puts("");
    for (int32_t i = 0; i < count; i++) {
        throttle_alter(cli, (struct configs_resource){METADATA_CONFIG_TOPIC, topics[i]},
                       throttle_lists, ARRAY_LEN(throttle_lists), SLICE_NULL);
    }
}

/* "0:1,0:2": the partitions of a topic with the brokers that send (or receive). */
static struct slice throttled_replicas(struct cli *cli, struct slice topic, bool senders)
{
    const struct parts *file = &((const struct reassign_tool *)cli->state)->file;
    struct buf text = {0};
    for (int32_t i = 0; i < file->count; i++) {
        const struct part *part = &file->items[i];
        const struct wire_metadata_response_topics_partitions *p =
            cluster_find_partition(cli, part->topic, part->partition);
        if (p == NULL || !slice_eq(part->topic, topic)) {
            continue;
        }
        const int32_t *ids = senders ? p->replica_nodes : part->replicas;
        int32_t count = senders ? p->replica_nodes_count : part->replica_count;
        for (int32_t k = 0; k < count; k++) {
            if (senders || !move_plan_contains(p->replica_nodes, p->replica_nodes_count, ids[k])) {
                buf_printf(&text, "%s%" PRId32 ":%" PRId32, text.len == 0 ? "" : ",",
                           part->partition, ids[k]);
            }
        }
    }
    struct slice kept = arena_dup(&cli->arena, buf_slice(&text));
    buf_fini(&text);
    return kept;
}

static void throttle_brokers(struct cli *cli, struct slice rate)
{
    struct slice *topics;
    int32_t count = find_topics(cli, &topics);
    for (int32_t i = 0; i < count; i++) {
        struct configs_changes changes = {.resource = {METADATA_CONFIG_TOPIC, topics[i]}};
        for (int k = 0; k < 2; k++) {
            configs_add(&changes, slice_str(throttle_lists[k]),
                        throttled_replicas(cli, topics[i], k == 0), &cli->arena);
        }
        configs_alter(cli, arena_str(&cli->arena, topics[i]), &changes);
    }
    const int32_t *ids = find_brokers(cli, false, &count);
    for (int32_t i = 0; i < count; i++) {
        throttle_alter(cli, broker_resource(cli, ids[i]), throttle_rates, 2, rate);
    }
}

void reassign_set_throttles(struct cli *cli)
{
    int64_t between_brokers = tool_long(cli, "throttle", -1);
    int64_t between_dirs = tool_long(cli, "replica-alter-log-dirs-throttle", -1);
    if (between_brokers < 0 && between_dirs < 0) {
        return;
    }
    puts("Warning: You must run --verify periodically, until the reassignment completes, to "
         "ensure the throttle is removed.");
    if (between_brokers >= 0) {
        throttle_brokers(cli, slice_str(cli_text(cli, "throttle")));
        printf("The inter-broker throttle limit was set to %" PRId64 " B/s\n", between_brokers);
    }
    if (between_dirs >= 0) {
        int32_t count;
        const struct log_dir_move *moves = reassign_dir_moves(cli, &count);
        for (int32_t i = 0; i < count; i++) {
            throttle_alter(cli, broker_resource(cli, moves[i].broker), &throttle_rates[2], 1,
                           slice_str(cli_text(cli, "replica-alter-log-dirs-throttle")));
        }
        printf("The replica-alter-dir throttle limit was set to %" PRId64 " B/s\n", between_dirs);
    }
}
