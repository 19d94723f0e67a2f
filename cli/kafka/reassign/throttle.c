/* kafka-reassign-partitions: how fast replicas may move.
 *
 * --verify and --cancel clear throttles as Kafka does if a topic lists a partition:broker of the
 * file that the undo log lacks. A second --verify can do that; a list of "*" alone does not. They
 * remove the log directory rate of brokers for which the file names a directory. */
#include <stdio.h>

#include "cli/client/admin/throttle.h"
#include "cli/kafka/reassign/tool.h"

static void alter(struct cli *cli, struct configs_key key, const char *value)
{
    ask_need(cli, key.resource,
             configs_change(cli, key, value == NULL ? METADATA_CONFIG_DELETE : METADATA_CONFIG_SET,
                            slice_str(value)));
}

/* On the brokers that move replicas of the file between directories. NULL removes it. */
static void alter_dir_rate(struct cli *cli, const char *rate)
{
    int32_t count;
    const struct log_dir_move *moves = reassign_dir_moves(cli, &count);
    for (int32_t i = 0; i < count; i++) {
        alter(cli,
              (struct configs_key){METADATA_CONFIG_BROKER, tool_ids(cli, &moves[i].broker, 1),
                                   "replica.alter.log.dirs.io.max.bytes.per.second"},
              rate);
    }
}

/* The brokers of the file, and those of the cluster if they are known. */
static int32_t *find_brokers(struct cli *cli, const struct parts *file, int32_t *count)
{
    int32_t known = cli->metadata != NULL ? cli->metadata->brokers_count : 0;
    struct buf ids = {0};
    for (int32_t i = 0; i < known; i++) {
        buf_put(&ids, &cli->metadata->brokers[i].node_id, sizeof(int32_t));
    }
    for (int32_t i = 0; i < file->count; i++) {
        const struct part *part = &file->items[i];
        buf_put(&ids, part->replicas, (size_t)part->replica_count * sizeof(int32_t));
    }
    int32_t *all = ARENA_ARRAY(&cli->arena, ids.len / sizeof(int32_t) + 1, int32_t);
    memcpy(all, buf_slice(&ids).data, ids.len);
    *count = tool_unique(all, (int32_t)(ids.len / sizeof(int32_t)));
    buf_fini(&ids);
    return all;
}

/* Scripts rely on Kafka's tool to remove a throttle of the file's replicas, whoever has set it. */
void reassign_clear_throttles(struct cli *cli)
{
    const struct parts *file = &((const struct reassign_tool *)cli->state)->file;
    int32_t count;
    const int32_t *ids = find_brokers(cli, file, &count);
    bool is_foreign = throttle_is_foreign(cli, file);
    printf("Clearing broker-level throttles on broker%s %s\n", count == 1 ? "" : "s",
           tool_ids(cli, ids, count));
    throttle_release(cli, SLICE_NULL);
    alter_dir_rate(cli, NULL);
    for (int32_t i = 0; is_foreign && i < count; i++) {
        for (int side = 0; side < 2; side++) {
            alter(cli,
                  (struct configs_key){METADATA_CONFIG_BROKER, tool_ids(cli, &ids[i], 1),
                                       throttle_rates[side]},
                  NULL);
        }
    }
    const char **topics = ARENA_ARRAY(&cli->arena, (size_t)file->count + 1, const char *);
    count = 0;
    for (int32_t i = 0; i < file->count; i++) {
        if (count == 0 || !slice_eq_str(file->items[i].topic, topics[count - 1])) {
            topics[count++] = arena_str(&cli->arena, file->items[i].topic);
        }
    }
    printf("Clearing topic-level throttles on topic%s ", count == 1 ? "" : "s");
    for (int32_t i = 0; i < count; i++) {
        printf("%s%s", i == 0 ? "" : ",", topics[i]);
    }
    puts("");
    for (int32_t i = 0; i < count; i++) {
        /* As in Kafka, an unknown topic fails the command even if there is nothing to remove. */
        struct configs_changes changes = {.resource = {METADATA_CONFIG_TOPIC, slice_str(topics[i])},
                                          .validate_only = !is_foreign};
        configs_add(&changes, slice_str(throttle_lists[0]), SLICE_NULL, &cli->arena);
        configs_add(&changes, slice_str(throttle_lists[1]), SLICE_NULL, &cli->arena);
        configs_alter(cli, topics[i], &changes);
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
        struct slice own = SLICE_NULL;
        const struct reassign_tool *tool = cli->state;
        if (!throttle_set(cli, &tool->file, tool->moves,
                          (struct throttle_rate){.bytes = between_brokers}, &own)) {
            cli_say(
                cli,
                "craft.throttle.undo cannot be set: --verify will remove earlier throttles too");
        }
        printf("The inter-broker throttle limit was set to %" PRId64 " B/s\n", between_brokers);
    }
    if (between_dirs >= 0) {
        alter_dir_rate(cli, cli_text(cli, "replica-alter-log-dirs-throttle"));
        printf("The replica-alter-dir throttle limit was set to %" PRId64 " B/s\n", between_dirs);
    }
}
