/* craft broker log-dirs. */
#include <stdio.h>

#include "cli/client/admin/log_dirs.h"

/* Ids of brokers in the words. */
static void read_ids(struct cli *cli)
{
    int32_t *ids = cli->state = ARENA_ARRAY(&cli->arena, (size_t)cli->args.word_count + 1, int32_t);
    for (int i = 0; i < cli->args.word_count; i++) {
        ids[i] = cli_id(cli, "broker", cli->args.words[i]);
    }
}

/* ---- log-dirs ---- */

static const struct table_column dir_columns[] = {
    {"BROKER", "broker", TABLE_NUMBER},    {"DIRECTORY", "logDir", TABLE_TEXT},
    {"STATUS", "status", TABLE_TEXT},      {"PARTITIONS", "partitions", TABLE_NUMBER},
    {"BYTES", "bytes", TABLE_NUMBER},      {"DISK", "totalBytes", TABLE_NUMBER},
    {"FREE", "usableBytes", TABLE_NUMBER}, {0}};

static const struct table_column partition_columns[] = {
    {"BROKER", "broker", TABLE_NUMBER}, {"DIRECTORY", "logDir", TABLE_TEXT},
    {"TOPIC", "topic", TABLE_TEXT},     {"PARTITION", "partition", TABLE_NUMBER},
    {"BYTES", "bytes", TABLE_NUMBER},   {"LAG", "offsetLag", TABLE_NUMBER},
    {"FUTURE", "future", TABLE_BOOL},
};

static const char *status_of(const struct log_dir *dir)
{
    return dir->error != ERR_NONE ? err_name(dir->error) : dir->is_cordoned ? "cordoned" : "online";
}

static void add_dir(struct table *t, int32_t broker, const struct log_dir *dir)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < dir->partition_count; i++) {
        bytes += dir->partitions[i].size;
    }
    TABLE_ROW(t, broker, dir->path, status_of(dir), dir->partition_count, bytes,
              table_cell_known(dir->total_bytes), table_cell_known(dir->usable_bytes));
}

static void add_partitions(struct table *t, int32_t broker, const struct log_dir *dir,
                           const char **topics)
{
    for (int32_t i = 0; i < dir->partition_count; i++) {
        const struct log_dir_partition *p = &dir->partitions[i];
        const char **at = topics;
        while (*at != NULL && !slice_eq_str(p->topic, *at)) {
            at++;
        }
        if (*at != NULL || at == topics) {
            TABLE_ROW(t, broker, dir->path, p->topic, p->partition, p->size, p->offset_lag,
                      p->is_future);
        }
    }
}

static void add_broker(struct cli *cli, int32_t id)
{
    struct log_dirs dirs = {0};
    enum err e = log_dirs_describe(cli, id, &dirs);
    if (e != ERR_NONE) {
        ask_complain(cli, NULL, e);
    }
    for (int32_t i = 0; i < dirs.count; i++) {
        if (cli->out.columns == dir_columns) {
            add_dir(&cli->out, id, &dirs.items[i]);
        } else {
            add_partitions(&cli->out, id, &dirs.items[i], cli_texts(cli, "topic"));
        }
    }
}

static void log_dirs(struct cli *cli)
{
    const int32_t *named = cli->state;
    cluster_ask_brokers(cli);
    if (cli_has(cli, "topic") || cli_has(cli, "partitions")) {
        table_init(&cli->out, partition_columns, ARRAY_LEN(partition_columns));
    }
    bool all = cli->args.word_count == 0;
    int32_t count = all ? cli->metadata->brokers_count : cli->args.word_count;
    for (int32_t i = 0; i < count; i++) {
        add_broker(cli, all ? cli->metadata->brokers[i].node_id : named[i]);
    }
    cli_print_rows(cli);
}

static const struct args_option log_dirs_options[] = {
    ARGS_FLAG("partitions", "one line per partition"),
    ARGS_TEXT("topic", "NAME", "one line per partition of this topic"),
    {0}};

const struct cli_verb cli_broker_log_dirs = {
    .name = "broker log-dirs",
    .words = "[ID…]",
    .about = "Shows the brokers' log directories with their used and free space",
    .examples = "craft broker log-dirs {B}\n"
                "craft broker log-dirs 1 2 --topic clicks {B}",
    .options = log_dirs_options,
    .columns = dir_columns,
    .check = read_ids,
    .ask = log_dirs,
};
