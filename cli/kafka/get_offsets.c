/* kafka-get-offsets: where partitions begin and end, and where a time is in them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "cli/client/cluster.h"
#include "cli/kafka/tool.h"
#include "cli/frame/match.h"

/* Kafka's special timestamps. */
/* A rule of --topic-partitions, or what --topic and --partitions say. */
struct rule {
    struct metadata_pattern *topics;
    int64_t from;      /* partitions from … */
    int64_t to;        /* … and before this one */
    struct slice list; /* --partitions "0,2": only these; null: `from` and `to` count */
};

struct rules {
    struct rule *items;
    int count;
};

/* ---- what is asked for ---- */

static int64_t read_time(struct cli *cli)
{
    static const struct {
        const char *name;
        int64_t timestamp;
    } rows[] = {{"latest", CLUSTER_LATEST},
                {"earliest", CLUSTER_EARLIEST},
                {"max-timestamp", CLUSTER_MAX_TIMESTAMP},
                {"earliest-local", CLUSTER_EARLIEST_LOCAL},
                {"latest-tiered", CLUSTER_LATEST_TIERED},
                {"earliest-pending-upload", CLUSTER_EARLIEST_PENDING_UPLOAD}};
    const char *text = cli_has(cli, "time") ? cli_text(cli, "time") : "latest";
    int64_t timestamp;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strcmp(text, rows[i].name) == 0) {
            return rows[i].timestamp;
        }
    }
    if (!text_signed(slice_str(text), &timestamp)) {
        tool_fail(cli,
                  "Malformed time argument %s. Please use -1 or latest / -2 or earliest / -3 or "
                  "max-timestamp / -4 or earliest-local / -5 or latest-tiered / -6 or "
                  "earliest-pending-upload, or a specified long format timestamp",
                  text);
    }
    return timestamp;
}

/* "orders:0", "orders:1-3", "orders:2-", "orders:-3", "orders", ":0". */
static struct rule read_rule(struct cli *cli, struct slice text)
{
    struct slice rest = text;
    struct slice topic;
    struct slice numbers;
    (void)text_item(&rest, ':', &topic);
    struct rule rule = {.to = INT64_MAX, .list = SLICE_NULL};
    bool is_good = true;
    if (text_item(&rest, ':', &numbers) && numbers.len > 0) {
        struct slice first;
        (void)text_item(&numbers, '-', &first);
        bool is_one = slice_is_null(numbers);
        is_good = slice_is_null(rest) && (first.len == 0 || text_signed(first, &rule.from)) &&
                  (is_one || numbers.len == 0 || text_signed(numbers, &rule.to));
        rule.to = is_one ? rule.from + 1 : rule.to;
    }
    rule.topics = tool_pattern(topic.len == 0 ? slice_str(".*") : topic);
    if (!is_good || rule.topics == NULL) {
        tool_fail(cli, "org.apache.kafka.tools.TerseException: Invalid rule specification: %.*s",
                  SLICE_ARG(text));
    }
    return rule;
}

/* --topic and --partitions. */
static struct rule read_usual_rule(struct cli *cli)
{
    const char *topic = cli_has(cli, "topic") ? cli_text(cli, "topic") : ".*";
    struct rule rule = {.topics = tool_pattern(slice_str(topic)),
                        .to = INT64_MAX,
                        .list = slice_str(cli_text(cli, "partitions"))};
    if (rule.topics == NULL) {
        tool_fail(cli, "%s is an invalid regex.", topic);
    }
    while (rule.list.len > 0 && rule.list.data[rule.list.len - 1] == ',') {
        rule.list.len--; /* as Java's split() leaves them out */
    }
    struct slice numbers = rule.list;
    struct slice item;
    int64_t number;
    while (numbers.len > 0 && text_item(&numbers, ',', &item)) {
        if (!text_signed(item, &number)) {
            tool_fail(cli,
                      "--partitions expects a comma separated list of numeric partition ids, but "
                      "received: %.*s",
                      SLICE_ARG(rule.list));
        }
    }
    return rule;
}

static struct rules read_rules(struct cli *cli)
{
    struct slice rest = slice_str(cli_text(cli, "topic-partitions"));
    struct rules rules = {.items = ARENA_ARRAY(&cli->arena, rest.len + 2, struct rule)};
    if (!slice_is_null(rest) && tool_count(cli, "topic,partitions") > 0) {
        tool_fail(cli, "--topic-partitions cannot be used with --topic or --partitions");
    }
    struct slice item;
    while (text_item(&rest, ',', &item)) {
        rules.items[rules.count++] = read_rule(cli, item);
    }
    if (rules.count == 0) {
        rules.items[rules.count++] = read_usual_rule(cli);
    }
    return rules;
}

static bool rule_allows(struct cli *cli, const struct rule *rule, struct slice topic,
                        int32_t partition)
{
    if (!cli_matches(cli, rule->topics, topic)) {
        return false;
    }
    struct slice numbers = rule->list;
    struct slice item;
    int64_t number;
    if (numbers.len == 0) {
        return partition >= rule->from && partition < rule->to;
    }
    while (text_item(&numbers, ',', &item)) {
        if (text_signed(item, &number) && number == partition) {
            return true;
        }
    }
    return false;
}

static struct parts choose(struct cli *cli, const struct rules *rules)
{
    struct parts parts = {0};
    for (int32_t i = 0; i < cli->metadata->topics_count; i++) {
        const struct wire_metadata_response_topics *topic = &cli->metadata->topics[i];
        bool is_out = cli_has(cli, "exclude-internal-topics") && cluster_is_internal(topic->name);
        for (int32_t k = 0; k < topic->partitions_count && !is_out; k++) {
            int32_t partition = topic->partitions[k].partition_index;
            int rule = 0;
            while (rule < rules->count &&
                   !rule_allows(cli, &rules->items[rule], topic->name, partition)) {
                rule++;
            }
            if (rule < rules->count) {
                parts_add(&parts, &cli->arena, topic->name, partition);
            }
        }
    }
    return parts;
}

/* ---- the answer ---- */

struct row {
    const char *name; /* "topic-partition": they are printed in this order */
    const struct part *part;
};

static int compare_names(const void *a, const void *b)
{
    const struct row *x = a;
    const struct row *y = b;
    return strcmp(x->name, y->name);
}

static void get(struct cli *cli)
{
    int64_t timestamp = read_time(cli);
    struct rules rules = read_rules(cli);
    cluster_ask(cli, NULL, 0);
    struct parts parts = choose(cli, &rules);
    if (parts.count == 0) {
        tool_fail(cli, "Could not match any topic-partitions with the specified filters");
    }
    ask_need(cli, NULL, cluster_offsets(cli, &parts, timestamp));
    struct row *rows = ARENA_ARRAY(&cli->arena, (size_t)parts.count, struct row);
    for (int32_t i = 0; i < parts.count; i++) {
        rows[i] = (struct row){part_name(&parts.items[i], &cli->arena), &parts.items[i]};
    }
    qsort(rows, (size_t)parts.count, sizeof *rows, compare_names);
    for (int32_t i = 0; i < parts.count; i++) {
        const struct part *part = rows[i].part;
        if (part->error != ERR_NONE) {
            tool_say("Skip getting offsets for topic-partition %s due to error: "
                     "org.apache.kafka.common.errors.%s: %s",
                     rows[i].name, tool_error_class(part->error), tool_error_text(part->error));
        } else if (part->offset >= 0) {
            printf("%.*s:%" PRId32 ":%" PRId64 "\n", SLICE_ARG(part->topic), part->partition,
                   part->offset);
        }
    }
}

/* ---- the command line ---- */

static void check(struct cli *cli)
{
    tool_require(cli, "bootstrap-server");
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli_complain(cli, "Error occurred: %s", text == NULL ? tool_error_text(e) : text);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_TEXT("topic", "REGEX", "topics; default: all"),
    ARGS_TEXT("partitions", "N,…", "only these partitions"),
    ARGS_TEXT("topic-partitions", "RULES",
              "e.g. orders:0,clicks:1-3,users:5-,:-3 (the last one: of all)"),
    ARGS_TEXT(
        "time", "TIME",
        "milliseconds, latest (-1), earliest (-2), max-timestamp (-3), "
        "earliest-local (-4),\nlatest-tiered (-5), earliest-pending-upload (-6); default: latest"),
    ARGS_FLAG("exclude-internal-topics", "omit internal topics"),
    {0}};

const struct cli_verb kafka_get_offsets = {
    .name = "kafka-get-offsets",
    .more = "Error occurred: ",
    .about = "Shows the latest or earliest offsets of partitions, or those at a timestamp",
    .options = options,
    .check = check,
    .ask = get,
    .complain = complain,
};
