/* kafka-log-dirs. */
#include <stdio.h>

#include "base/text.h"
#include "cli/kafka/java_order.h"
#include "cli/kafka/tool.h"
#include "cli/client/admin/log_dirs.h"

struct brokers {
    int32_t *ids;
    int32_t count;
};

/* ---- which brokers ---- */

static void check(struct cli *cli)
{
    struct brokers *brokers = cli->state = ARENA_NEW(&cli->arena, struct brokers);
    tool_require(cli, "bootstrap-server,describe");
    struct slice rest = slice_str(cli_text(cli, "broker-list"));
    brokers->ids = ARENA_ARRAY(&cli->arena, rest.len + 1, int32_t);
    struct slice item;
    while (text_item(&rest, ',', &item)) {
        int64_t id = 0;
        cli_require(cli,
                    item.len == 0 || (text_signed(item, &id) && id >= INT32_MIN && id <= INT32_MAX),
                    "For input string: \"%.*s\"", SLICE_ARG(item));
        brokers->ids[brokers->count] = (int32_t)id;
        brokers->count += item.len > 0;
    }
    brokers->count = tool_unique(brokers->ids, brokers->count);
}

/* Those that are asked for must be there; none asked for: all. */
static void find_brokers(struct cli *cli)
{
    struct brokers *brokers = cli->state;
    cluster_ask_brokers(cli);
    int32_t total = cli->metadata->brokers_count;
    int32_t *all = ARENA_ARRAY(&cli->arena, (size_t)total + 1, int32_t);
    int32_t *missing = ARENA_ARRAY(&cli->arena, (size_t)brokers->count + 1, int32_t);
    int32_t missing_count = 0;
    for (int32_t i = 0; i < total; i++) {
        all[i] = cli->metadata->brokers[i].node_id;
    }
    total = tool_unique(all, total);
    for (int32_t i = 0; i < brokers->count; i++) {
        missing[missing_count] = brokers->ids[i];
        missing_count += !client_has_node(cli, brokers->ids[i]);
    }
    if (missing_count > 0) {
        cli_fail(cli,
                 "ERROR: The given brokers do not exist from --broker-list: %s. Current existent "
                 "brokers: %s",
                 tool_ids(cli, missing, missing_count), tool_ids(cli, all, total));
    }
    if (brokers->count == 0) {
        *brokers = (struct brokers){all, total};
    }
}

/* ---- printing ---- */

static bool is_wanted(const struct cli *cli, struct slice topic)
{
    struct slice rest = slice_str(cli_text(cli, "topic-list"));
    struct slice item;
    bool has_any = false;
    while (text_item(&rest, ',', &item)) {
        if (item.len > 0 && slice_eq(item, topic)) {
            return true;
        }
        has_any = has_any || item.len > 0;
    }
    return !has_any;
}

static json_t *partitions_json(struct cli *cli, const struct log_dir *dir)
{
    size_t count = 0;
    struct log_dir_partition *rows =
        ARENA_ARRAY(&cli->arena, (size_t)dir->partition_count + 1, struct log_dir_partition);
    for (int32_t i = 0; i < dir->partition_count; i++) {
        if (is_wanted(cli, dir->partitions[i].topic)) {
            rows[count++] = dir->partitions[i];
        }
    }
    java_sort(rows, count, sizeof *rows, JAVA_PARTITION, JAVA_CAPACITY);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++) {
        const char *name =
            arena_printf(&cli->arena, "%.*s-%" PRId32, SLICE_ARG(rows[i].topic), rows[i].partition);
        json_array_append_new(
            list, json_pack("{s:o, s:o, s:o, s:b}", "partition", table_json_text(slice_str(name)),
                            "size", json_integer(rows[i].size), "offsetLag",
                            json_integer(rows[i].offset_lag), "isFuture", rows[i].is_future));
    }
    return list;
}

static json_t *broker_json(struct cli *cli, const struct log_dirs *dirs)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < dirs->count; i++) {
        const struct log_dir *dir = &dirs->items[i];
        const char *exception = arena_printf(&cli->arena, "org.apache.kafka.common.errors.%s",
                                             tool_error_class(dir->error));
        json_array_append_new(list,
                              json_pack("{s:o, s:s?, s:o}", "partitions", partitions_json(cli, dir),
                                        "error", dir->error == ERR_NONE ? NULL : exception,
                                        "logDir", table_json_text(dir->path)));
    }
    return json_pack("{s:i, s:o}", "broker", dirs->broker, "logDirs", list);
}

static void describe(struct cli *cli)
{
    const struct brokers *brokers = cli->state;
    json_t *list = json_array();
    int32_t received = 0;
    find_brokers(cli);
    puts("Querying brokers for log directories information");
    for (int32_t i = 0; i < brokers->count; i++) {
        struct log_dirs dirs;
        enum err e = log_dirs_describe(cli, brokers->ids[i], &dirs);
        ask_need_most(cli, "log directories", e);
        if (e == ERR_NONE) {
            json_array_append_new(list, broker_json(cli, &dirs));
            brokers->ids[received++] = brokers->ids[i];
        }
    }
    struct buf out = {0};
    buf_printf(&out, "Received log directory information from brokers %s\n",
               tool_ids(cli, brokers->ids, received));
    table_put_json(json_pack("{s:o, s:i}", "brokers", list, "version", 1), &out);
    cli_print(cli, &out);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("describe", "show the log directories"),
    ARGS_TEXT("topic-list", "NAMES", "only these topics; default: all"),
    ARGS_TEXT("broker-list", "IDS", "only these brokers; default: all"),
    {0}};

const struct cli_verb kafka_log_dirs = {
    .name = "kafka-log-dirs",
    .about = "Shows the log directories of brokers, as JSON",
    .options = options,
    .check = check,
    .ask = describe,
    .complain = tool_complain,
};
