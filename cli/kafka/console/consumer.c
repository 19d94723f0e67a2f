/* kafka-console-consumer: records of topics go to the standard output. */
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/prng.h"
#include "base/text.h"
#include "base/uuid.h"
#include "cli/client/consumer/consumer.h"
#include "cli/kafka/client_settings.h"
#include "cli/kafka/console/printer.h"

enum { GROUPS = 100000 }; /* console-consumer-N, of which one is drawn */

struct console_consumer {
    struct cli *cli;
    struct properties properties; /* of the consumer */
    struct printer printer;
    struct puller_options puller;
    struct member_options member;
    struct slice topic; /* null: --include */
    int32_t partition;  /* −1: all, by the group */
    int64_t offset;     /* of `partition`: CLUSTER_EARLIEST, CLUSTER_LATEST, or an offset */
};

/* ---- what makes no sense ---- */

static void check_args(struct cli *cli)
{
    bool has_partition = cli_has(cli, "partition");
    bool has_offset = cli_has(cli, "offset");
    cli_require(cli, cli_has(cli, "topic") != cli_has(cli, "include"),
                "Exactly one of the following arguments is required: [include], [topic] ");
    cli_require(cli, !has_partition || cli_has(cli, "topic"),
                "The topic is required when partition is specified.");
    cli_require(cli, !has_partition || !has_offset || !cli_has(cli, "from-beginning"),
                "Options from-beginning and offset cannot be specified together.");
    cli_require(cli, !has_offset || has_partition,
                "The partition is required when offset is specified.");
    tool_require(cli, "bootstrap-server");
}

/* ---- the group ---- */

static void read_group(struct console_consumer *c)
{
    struct cli *cli = c->cli;
    c->member.group = client_settings_group(&c->properties, "--consumer.config");
    bool is_named = !slice_is_null(c->member.group);
    cli_require(cli, !is_named || c->partition < 0,
                "Options group and partition cannot be specified together.");
}

/* A group that nobody named commits nothing, unless it shall. */
static void name_group(struct console_consumer *c)
{
    bool is_named = !slice_is_null(c->member.group);
    if (!is_named) {
        struct prng prng;
        prng_init(&prng, uuid_random().lo);
        c->member.group = slice_str(
            arena_printf(&c->cli->arena, "console-consumer-%" PRIu64, prng_below(&prng, GROUPS)));
    }
    if (!properties_is_true(&c->properties, "enable.auto.commit", is_named)) {
        c->member.commit_ms = -1;
    }
}

/* ---- other options ---- */

static void read_reset(struct console_consumer *c)
{
    static const struct {
        const char *name;
        enum puller_reset reset;
    } rows[] = {{"earliest", PULLER_EARLIEST}, {"latest", PULLER_LATEST}, {"none", PULLER_NONE}};
    struct cli *cli = c->cli;
    bool from_beginning = cli_has(cli, "from-beginning");
    struct slice reset =
        properties_get(&c->properties, "auto.offset.reset", from_beginning ? "earliest" : "latest");
    cli_require(cli, !from_beginning || slice_eq_str(reset, "earliest"),
                "Can't simultaneously specify --from-beginning and 'auto.offset.reset=%.*s', "
                "please remove one option",
                SLICE_ARG(reset));
    size_t i = 0;
    while (i < ARRAY_LEN(rows) && !slice_eq_str(reset, rows[i].name)) {
        i++;
    }
    cli_require(cli, i < ARRAY_LEN(rows),
                "auto.offset.reset=%.*s is not supported, only 'earliest', 'latest' and 'none'",
                SLICE_ARG(reset));
    c->puller.reset = rows[i].reset;
}

static void read_offset(struct console_consumer *c)
{
    const char *text = cli_text(c->cli, "offset");
    c->offset = cli_has(c->cli, "from-beginning") ? CLUSTER_EARLIEST : CLUSTER_LATEST;
    if (text != NULL && strcasecmp(text, "earliest") == 0) {
        c->offset = CLUSTER_EARLIEST;
    } else if (text != NULL && strcasecmp(text, "latest") != 0) {
        cli_require(c->cli, text_signed(slice_str(text), &c->offset) && c->offset >= 0,
                    "The provided offset value '%s' is incorrect. Valid values are 'earliest', "
                    "'latest', or a non-negative long.",
                    text);
    }
}

static void read_client(struct console_consumer *c)
{
    struct properties *p = &c->properties;
    p->cli = c->cli;
    properties_add_file(p, "command-config");
    properties_add_pairs(p, "consumer-property");
    properties_add_value(p, "isolation.level", cli_text(c->cli, "isolation-level"));
    client_settings_consumer(p, &c->member, &c->puller);
}

static void read_topics(struct console_consumer *c)
{
    const char *include = cli_text(c->cli, "include");
    c->topic = slice_str(cli_text(c->cli, "topic"));
    c->member.topics = &c->topic;
    c->member.topic_count = 1;
    if (include != NULL) {
        c->member.pattern = metadata_pattern_new(slice_str(include), NULL);
        cli_require(c->cli, c->member.pattern != NULL, "%s is an invalid regex.", include);
    }
}

/* In the order in which Kafka's tool finds mistakes. */
static void check(struct cli *cli)
{
    struct console_consumer *c = cli->state = ARENA_NEW(&cli->arena, struct console_consumer);
    c->cli = cli;
    c->partition = tool_int(cli, "partition", -1);
    check_args(cli);
    read_client(c);
    read_group(c);
    read_reset(c);
    read_offset(c);
    printer_init(&c->printer, cli);
    c->printer.skips_errors = cli_has(cli, "skip-message-on-error");
    read_topics(c);
}

/* ---- reading ---- */

/* A partition that does not exist is waited for, as in Kafka's tool. CONSUMER_DONE: it is there;
 * also when it cannot be, as that is no failure for Kafka's tool, and `*found` is false. */
static enum consumer_end find_partition(struct console_consumer *c, int64_t until_ms, bool *found)
{
    struct cli *cli = c->cli;
    const struct wire_metadata_response_topics *topic;
    for (;;) {
        client_restart_clock(cli);
        enum err e = cluster_wait_for(cli, c->topic, &topic);
        *found = e == ERR_NONE && c->partition < topic->partitions_count;
        if (*found) {
            return CONSUMER_DONE;
        }
        if (e != ERR_NONE && err_class(e) != ERR_CLASS_RETRY) {
            ask_complain(cli, NULL, e);
            cli->has_failed = false;
            return CONSUMER_DONE;
        }
        if (client_now_ms(cli) >= until_ms) {
            return CONSUMER_SILENT;
        }
        (void)client_retry(cli, ERR_TIMED_OUT); /* a pause */
    }
}

/* Adds the partitions that are read without a group: the one that was named, or all. */
static bool add_partitions(struct console_consumer *c, struct consumer *consumer)
{
    struct cli *cli = c->cli;
    int32_t total = cluster_find(cli, c->topic)->partitions_count;
    bool from_begin =
        c->partition >= 0 ? c->offset == CLUSTER_EARLIEST : c->puller.reset == PULLER_EARLIEST;
    struct parts parts = {0};
    for (int32_t i = 0; i < total; i++) {
        if (c->partition < 0 || c->partition == i) {
            parts_add(&parts, &cli->arena, c->topic, i);
        }
    }
    enum err e = cluster_offsets(cli, &parts, from_begin ? CLUSTER_EARLIEST : CLUSTER_LATEST);
    for (int32_t i = 0; i < parts.count && e == ERR_NONE; i++) {
        const struct part *part = &parts.items[i];
        e = part->error;
        int64_t from = c->partition >= 0 && c->offset >= 0 ? c->offset : part->offset;
        consumer_add(consumer, &(struct puller_range){c->topic, part->partition, from, INT64_MAX});
    }
    if (e != ERR_NONE) {
        ask_complain(cli, NULL, e);
    } else if (c->partition < 0) {
        consumer_follow(consumer, c->topic, total);
    }
    return e == ERR_NONE;
}

static enum consumer_end read_records(struct console_consumer *c, struct consumer *consumer,
                                      bool in_group)
{
    int64_t silence_ms = min_i64(c->printer.silence_ms, INT64_MAX / 2);
    int64_t until_ms = silence_ms < 0 ? INT64_MAX : client_now_ms(c->cli) + silence_ms;
    if (c->printer.records_max <= 0) {
        return CONSUMER_DONE;
    }
    if (!in_group) {
        bool found;
        enum consumer_end end = find_partition(c, until_ms, &found);
        if (!found) {
            return end;
        }
        if (!add_partitions(c, consumer)) {
            return CONSUMER_FAILED;
        }
    }
    return consumer_run(consumer);
}

/* A topic without a named group is read without one: it is there sooner, and Kafka's tool, which
 * draws a name for a group, leaves nothing behind of it. */
static void consume(struct cli *cli)
{
    struct console_consumer *c = cli->state;
    bool in_group = !slice_is_null(c->member.group) || c->member.pattern != NULL;
    printer_connect(&c->printer, &c->properties, "console-consumer");
    name_group(c);
    c->puller.cli = c->member.cli = cli;
    c->puller.timeout_ms = INT64_MAX;
    struct consumer_options options = printer_consumer_options(&c->printer);
    options.puller = &c->puller;
    options.member = in_group ? &c->member : NULL;
    options.metadata_ms = c->member.metadata_ms;
    struct consumer *consumer = consumer_new(&options);
    printer_end(&c->printer, consumer, read_records(c, consumer, in_group));
}

static const struct args_option options[] = {
    ARGS_TEXT("topic", "TOPIC", "the topic to read"),
    ARGS_TEXT("include,whitelist", "REGEX", "read all topics that match"),
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("partition", "P", "only this partition, without a group"),
    ARGS_TEXT("offset", "OFFSET", "a number, earliest or latest, of --partition; default: latest"),
    ARGS_FLAG("from-beginning", "start at the oldest record if there is no committed offset"),
    ARGS_TEXT("group", "GROUP", "join this group and commit offsets"),
    ARGS_TEXT("isolation-level", "LEVEL",
              "read_committed or read_uncommitted; default: read_uncommitted"),
    ARGS_FLAG("skip-message-on-error", "continue when a record cannot be printed"),
    PRINTER_OPTIONS,
    ARGS_TEXT("command-config,consumer.config", "FILE", "properties of the consumer"),
    {0}};

const struct cli_verb kafka_console_consumer = {
    .name = "kafka-console-consumer",
    .about = "Prints the records of topics",
    .options = options,
    .repeats = "property,consumer-property",
    .check = check,
    .run = consume,
    .complain = printer_complain,
};
