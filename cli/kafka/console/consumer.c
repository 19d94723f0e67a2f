/* kafka-console-consumer: records of topics go to the standard output. */
#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "base/prng.h"
#include "base/uuid.h"
#include "cli/client/consumer/consumer.h"
#include "cli/kafka/client_settings.h"
#include "cli/kafka/console/message_formatter.h"

enum {
    API_TIMEOUT_MS = 60000, /* default.api.timeout.ms */
    GROUPS = 100000,        /* console-consumer-N, of which one is drawn */
    MESSAGES_ANY = -1,
};

struct console_consumer {
    struct cli *cli;
    struct properties properties; /* of the consumer */
    struct message_formatter *formatter;
    struct puller_options puller;
    struct member_options member;
    struct slice topic; /* null: --include */
    int32_t partition;  /* −1: all, by the group */
    int64_t offset;     /* of `partition`: CLUSTER_EARLIEST, CLUSTER_LATEST, or an offset */
    int32_t records_max;
    int64_t silence_ms; /* −1: for ever */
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
    struct slice given = slice_str(cli_text(cli, "group"));
    struct slice property = properties_get(&c->properties, "group.id", NULL);
    cli_require(cli, slice_is_null(given) || slice_is_null(property) || slice_eq(given, property),
                "The group ids provided in different places (directly using '--group', via "
                "'--consumer-property', or via '--consumer.config') do not match. Detected group "
                "ids: '%.*s', '%.*s'",
                SLICE_ARG(given), SLICE_ARG(property));
    c->member.group = slice_is_null(given) ? property : given;
    bool is_named = !slice_is_null(c->member.group);
    cli_require(cli, !is_named || args_trim(c->member.group, " ").len > 0,
                "org.apache.kafka.common.errors.InvalidGroupIdException: The configured group.id "
                "should not be an empty string or whitespace.");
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
        cli_require(c->cli, args_parse_number(slice_str(text), &c->offset) && c->offset >= 0,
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

static void read_formatter(struct console_consumer *c)
{
    struct cli *cli = c->cli;
    struct properties properties = {.cli = cli};
    properties_add_file(&properties, "formatter-config");
    properties_add_value(&properties, "key.deserializer", cli_text(cli, "key-deserializer"));
    properties_add_value(&properties, "value.deserializer", cli_text(cli, "value-deserializer"));
    properties_add_pairs(&properties, "property");
    c->formatter = message_formatter_new(cli_text(cli, "formatter"), &properties);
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
    c->silence_ms = tool_long(cli, "timeout-ms", -1);
    read_formatter(c);
    c->records_max = tool_int(cli, "max-messages", MESSAGES_ANY);
    read_topics(c);
}

/* ---- reading ---- */

static bool print(void *arg, const struct puller_record *record, struct buf *out)
{
    struct console_consumer *c = arg;
    buf_reset(&c->cli->why);
    if (message_formatter_print(c->formatter, record, out, &c->cli->why)) {
        return true;
    }
    tool_say("org.apache.kafka.common.errors.SerializationException: %.*s",
             SLICE_ARG(buf_slice(&c->cli->why)));
    return cli_has(c->cli, "skip-message-on-error");
}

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
    int64_t until_ms = c->silence_ms < 0 ? INT64_MAX : client_now_ms(c->cli) + c->silence_ms;
    if (c->records_max != MESSAGES_ANY && c->records_max <= 0) {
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

static void open_client(struct console_consumer *c)
{
    struct cli *cli = c->cli;
    int64_t timeout_ms =
        c->silence_ms < 0 ? API_TIMEOUT_MS : max_i64(min_i64(c->silence_ms, API_TIMEOUT_MS), 1);
    client_settings_open(&c->properties, "console-consumer", timeout_ms);
    cli->creates_topics = properties_is_true(&c->properties, "allow.auto.create.topics", true);
}

/* A topic without a named group is read without one: it is there sooner, and Kafka's tool, which
 * draws a name for a group, leaves nothing behind of it. Silence, and a reader that left, are no
 * failures for that tool. */
static void consume(struct cli *cli)
{
    struct console_consumer *c = cli->state;
    bool in_group = !slice_is_null(c->member.group) || c->member.pattern != NULL;
    open_client(c);
    name_group(c);
    c->puller.cli = c->member.cli = cli;
    c->puller.timeout_ms = INT64_MAX;
    struct consumer *consumer = consumer_new(&(struct consumer_options){
        .puller = &c->puller,
        .member = in_group ? &c->member : NULL,
        .metadata_ms = c->member.metadata_ms,
        .records_max = c->records_max == MESSAGES_ANY ? INT64_MAX : c->records_max,
        .silence_ms = c->silence_ms,
        .print = print,
        .arg = c});
    enum consumer_end end = read_records(c, consumer, in_group);
    if (end == CONSUMER_SILENT) {
        tool_say("org.apache.kafka.common.errors.TimeoutException");
    } else if (end == CONSUMER_UNREAD) {
        tool_say("Unable to write to standard out, closing consumer.");
    }
    tool_say("Processed a total of %" PRId64 " messages", consumer_count(consumer));
    if (cli_has(cli, "enable-systest-events")) {
        puts("shutdown_complete");
    }
    cli_end(cli, end == CONSUMER_UNREAD ? CLI_OK : consumer_exit(end));
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli_complain(cli, "org.apache.kafka.common.errors.%s: %s", tool_error_class(e),
                 text == NULL ? tool_error_text(e) : text);
}

static const struct args_option options[] = {
    ARGS_TEXT("topic", "TOPIC", "the topic to read"),
    ARGS_TEXT("include,whitelist", "REGEX", "read all topics that match"),
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("partition", "P", "only this partition, without a group"),
    ARGS_TEXT("offset", "OFFSET", "a number, earliest or latest, of --partition; default: latest"),
    ARGS_FLAG("from-beginning", "start at the oldest record if there is no committed offset"),
    ARGS_TEXT("group", "GROUP", "join this group and commit offsets"),
    ARGS_TEXT("max-messages", "N", "stop after N records"),
    ARGS_TEXT("timeout-ms", "MS", "stop after this long without a record"),
    ARGS_TEXT("isolation-level", "LEVEL",
              "read_committed or read_uncommitted; default: read_uncommitted"),
    ARGS_FLAG("skip-message-on-error", "continue when a record cannot be printed"),
    ARGS_TEXT(
        "property,formatter-property", "NAME=VALUE",
        "print.timestamp, print.key, print.offset, print.partition, print.headers, print.value,\n"
        "key.separator, line.separator, headers.separator, null.literal, key.deserializer,\n"
        "value.deserializer, headers.deserializer"),
    ARGS_TEXT("formatter-config", "FILE", "a file of formatter properties"),
    ARGS_TEXT(
        "formatter", "CLASS",
        "Default-, Logging-, NoOp-, Offsets-, GroupMetadata- or TransactionLogMessageFormatter\nof "
        "org.apache.kafka.tools.consumer"),
    ARGS_TEXT("key-deserializer", "CLASS", "as key.deserializer"),
    ARGS_TEXT("value-deserializer", "CLASS", "as value.deserializer"),
    ARGS_TEXT("consumer-property,command-property", "NAME=VALUE", "a property of the consumer"),
    ARGS_TEXT("command-config,consumer.config", "FILE", "properties of the consumer"),
    ARGS_FLAG("enable-systest-events", "print shutdown_complete at the end"),
    {0}};

const struct cli_verb kafka_console_consumer = {
    .name = "kafka-console-consumer",
    .about = "Prints the records of topics",
    .options = options,
    .repeats = "property,consumer-property",
    .check = check,
    .run = consume,
    .complain = complain,
};
