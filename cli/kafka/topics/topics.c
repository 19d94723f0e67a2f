/* kafka-topics: its options, and what it changes. Describing is in topics_describe.c. */
#include <stdio.h>

#include "cli/kafka/topics/describe.h"
#include "cli/client/admin/topics.h"
#include "cli/frame/match.h"
#include "metadata/settings/settings.h"

/* ---- the topics that are meant ---- */

struct names {
    struct slice *items;
    int32_t count;
};

/* Those that --topic matches or --topic-id has, by name. */
static struct names find_topics(struct cli *cli)
{
    cluster_ask(cli, NULL, 0);
    size_t total = (size_t)max_i64(cli->metadata->topics_count, 0);
    struct names names = {.items = ARENA_ARRAY(&cli->arena, total + 1, struct slice)};
    const char *wanted = cli_text(cli, "topic");
    const char *id_text = cli_text(cli, "topic-id");
    struct uuid id = UUID_ZERO;
    if (id_text != NULL && !uuid_parse(slice_str(id_text), &id)) {
        tool_fail(cli, "%s is not a valid topic id", id_text);
    }
    bool by_id = !uuid_is_zero(id);
    struct metadata_pattern *pattern =
        by_id || wanted == NULL ? NULL : tool_pattern(slice_str(wanted));
    if (!by_id && wanted != NULL && pattern == NULL) {
        tool_fail(cli, "%s is an invalid regex.", wanted);
    }
    for (const struct wire_metadata_response_topics **at = cluster_topics(cli); *at != NULL; at++) {
        struct slice name = (*at)->name;
        bool is_out = cli_has(cli, "exclude-internal") && cluster_is_internal(name);
        if (by_id ? uuid_eq((*at)->topic_id, id) : !is_out && cli_matches(cli, pattern, name)) {
            names.items[names.count++] = name;
        }
    }
    metadata_pattern_free(pattern);
    bool may_miss = cli_has(cli, "if-exists") || cli_has(cli, "list");
    if (names.count == 0 && !may_miss && (by_id || wanted != NULL)) {
        tool_fail(cli, "%s '%s' does not exist as expected", by_id ? "TopicId" : "Topic",
                  by_id ? id_text : wanted);
    }
    return names;
}

/* ---- the settings and brokers that are given ---- */

static void read_configs(struct cli *cli, struct wire_create_topics_request_topics *topic)
{
    topic->configs = ARENA_ARRAY(&cli->arena, (size_t)cli->args.given_count + 1,
                                 struct wire_create_topics_request_topics_configs);
    for (const char **at = cli_texts(cli, "config"); *at != NULL; at++) {
        struct wire_create_topics_request_topics_configs *config =
            &topic->configs[topic->configs_count++];
        if (!args_pair(*at, &config->name, &config->value) || config->value.len == 0) {
            tool_fail(cli, "requirement failed: Invalid topic config: all configs to be added must "
                           "be in the format \"key=val\".");
        }
        if (settings_find(SETTINGS_TOPIC, config->name) == NULL) {
            tool_fail(cli, "Unknown topic config name: %.*s", SLICE_ARG(config->name));
        }
    }
}

static void read_assignment(struct cli *cli, struct parts *brokers)
{
    const char *text = cli_text(cli, "replica-assignment");
    if (text == NULL || text[0] == '\0') {
        return;
    }
    if (topics_read_assignment(slice_str(text), &cli->arena, brokers, &cli->why) != ERR_NONE) {
        tool_fail(cli, "%.*s", SLICE_ARG(buf_slice(&cli->why)));
    }
    for (int32_t i = 0; i < brokers->count; i++) {
        const struct part *part = &brokers->items[i];
        for (int32_t k = 0; k < part->replica_count; k++) {
            for (int32_t n = 0; n < k; n++) {
                if (part->replicas[k] == part->replicas[n]) {
                    tool_fail(cli,
                              "Partition replica lists may not contain duplicate entries: %" PRId32,
                              part->replicas[k]);
                }
            }
        }
        if (part->replica_count != brokers->items[0].replica_count) {
            struct buf list = {0};
            for (int32_t k = 0; k < part->replica_count; k++) {
                buf_printf(&list, "%s%" PRId32, k == 0 ? "" : ", ", part->replicas[k]);
            }
            tool_fail(cli, "Partition %" PRId32 " has different replication factor: [%.*s]", i,
                      SLICE_ARG(buf_slice(&list)));
        }
    }
}

/* What create and alter have in common. */
static struct wire_create_topics_request_topics read_topic(struct cli *cli, struct parts *brokers)
{
    struct wire_create_topics_request_topics topic;
    wire_init(&wire_msg_create_topics_request_topics, &topic);
    topic.name = slice_str(cli_text(cli, "topic"));
    topic.num_partitions = tool_int(cli, "partitions", -1); /* −1: as the cluster thinks best */
    int32_t replicas = tool_int(cli, "replication-factor", -1);
    read_assignment(cli, brokers);
    read_configs(cli, &topic);
    if (cli_has(cli, "replication-factor") && (replicas < 1 || replicas > INT16_MAX)) {
        tool_fail(cli, "The replication factor must be between 1 and 32767 inclusive");
    }
    topic.replication_factor = (int16_t)replicas;
    if (cli_has(cli, "create") && cli_has(cli, "partitions") && topic.num_partitions < 1) {
        tool_fail(cli, "The partitions must be greater than 0");
    }
    return topic;
}

/* ---- the actions ---- */

static void create(struct cli *cli)
{
    const char *name = cli_text(cli, "topic");
    if (strpbrk(name, "._") != NULL) {
        puts("WARNING: Due to limitations in metric names, topics with a period ('.') or "
             "underscore ('_') could collide. To avoid issues it is best to use either, but not "
             "both.");
    }
    struct parts brokers = {0};
    struct wire_create_topics_request_topics topic = read_topic(cli, &brokers);
    topics_put_assignment(&topic, &brokers, &cli->arena);
    struct wire_create_topics_request request = {.topics = &topic, .topics_count = 1};
    const struct wire_create_topics_response_topics *row;
    enum err e = topics_create(cli, &request, &row);
    if (e == ERR_NONE) {
        printf("Created topic %s.\n", name);
    } else if (e != ERR_TOPIC_ALREADY_EXISTS || !cli_has(cli, "if-not-exists")) {
        ask_fail(cli, name, e);
    }
}

static void list(struct cli *cli)
{
    struct names names = find_topics(cli);
    for (int32_t i = 0; i < names.count; i++) {
        printf("%.*s\n", SLICE_ARG(names.items[i]));
    }
    if (names.count == 0) {
        puts("");
    }
}

/* The brokers of partitions that exist are given, too, and passed over. */
static void alter(struct cli *cli)
{
    struct parts brokers = {0};
    struct wire_create_topics_request_topics wanted = read_topic(cli, &brokers);
    struct names names = find_topics(cli);
    for (int32_t i = 0; i < names.count; i++) {
        int32_t known = cluster_find(cli, names.items[i])->partitions_count;
        int32_t skipped = (int32_t)min_i64(known, brokers.count);
        struct parts more = {.items = brokers.items == NULL ? NULL : brokers.items + skipped,
                             .count = brokers.count - skipped};
        topics_grow(cli, names.items[i], wanted.num_partitions, brokers.count > 0 ? &more : NULL);
    }
}

static void delete_topics(struct cli *cli)
{
    struct names names = find_topics(cli);
    for (int32_t i = 0; i < names.count; i++) {
        enum err e = topics_delete(cli, names.items[i]);
        ask_need(cli, NULL, e);
    }
}

static void describe(struct cli *cli)
{
    if (tool_count(cli, "topic,topic-id,if-exists") == 3) {
        puts("Only topic id will be used when both --topic and --topic-id are specified and "
             "topicId is not Uuid.ZERO_UUID");
    }
    struct names names = find_topics(cli);
    topics_describe(cli, names.items, names.count);
}

/* ---- the command line ---- */

static const struct {
    const char *option;
    void (*run)(struct cli *cli);
} actions[] = {{"create", create},
               {"alter", alter},
               {"list", list},
               {"describe", describe},
               {"delete", delete_topics}};

/* Options, and those that they do not go with. */
static const struct {
    const char *option;
    const char *others;
} conflicts[] = {
    {"config", "describe,list,delete"},
    {"partitions", "describe,list,delete"},
    {"replication-factor", "alter,describe,list,delete"},
    {"replica-assignment", "describe,list,delete"},
    {"under-replicated-partitions", "alter,create,list,delete,topics-with-overrides"},
    {"under-min-isr-partitions", "alter,create,list,delete,topics-with-overrides"},
    {"at-min-isr-partitions", "alter,create,list,delete,topics-with-overrides"},
    {"unavailable-partitions", "alter,create,list,delete,topics-with-overrides"},
    {"topics-with-overrides",
     "alter,create,list,delete,under-replicated-partitions,under-min-isr-partitions,"
     "at-min-isr-partitions,unavailable-partitions"},
    {"if-exists", "create,list"},
    {"if-not-exists", "alter,describe,list,delete"},
    {"exclude-internal", "alter,create,delete"},
};

static void check(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "create,list,alter,describe,delete") == 1,
                "Command must include exactly one action: --list, --describe, --create, --alter or "
                "--delete");
    if (cli_has(cli, "delete-config")) {
        tool_say("delete-config option is no longer supported and deprecated since version 4.0. "
                 "The config will be fully removed in future releases.");
    }
    cli_require(cli, cli_has(cli, "bootstrap-server"), "--bootstrap-server must be specified");
    bool alters = cli_has(cli, "alter");
    cli_require(cli,
                tool_count(cli, "describe,if-exists") < 2 || tool_count(cli, "topic,topic-id") > 0,
                "--topic or --topic-id is required to describe a topic");
    if (tool_count(cli, "list,describe") == 0) {
        tool_require(cli, "topic");
    }
    cli_require(cli, !alters || !cli_has(cli, "config"),
                "Option combination \"[[bootstrap-server], [config]]\" can't be used with option "
                "\"[alter]\" (To alter topic configurations, the kafka-configs tool can be used.)");
    if (alters) {
        tool_require(cli, "partitions");
    }
    for (size_t i = 0; i < ARRAY_LEN(conflicts); i++) {
        tool_allow(cli, conflicts[i].option, conflicts[i].others);
    }
    if (cli_has(cli, "create")) {
        tool_allow(cli, "replica-assignment", "partitions,replication-factor");
    }
}

static void ask(struct cli *cli)
{
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        if (cli_has(cli, actions[i].option)) {
            actions[i].run(cli);
        }
    }
}

/* On stdout, as Kafka has it. */
static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)cli;
    (void)about;
    printf("Error while executing topic command : %s\n", text == NULL ? tool_error_text(e) : text);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("list", "list topics"),
    ARGS_FLAG("create", "create a topic"),
    ARGS_FLAG("delete", "delete topics"),
    ARGS_FLAG("alter", "add partitions"),
    ARGS_FLAG("describe", "show partitions, replicas and settings"),
    ARGS_TEXT("topic", "NAME", "the topic; a regular expression except for --create"),
    ARGS_TEXT("topic-id", "ID", "the topic to describe"),
    ARGS_TEXT("config", "NAME=VALUE", "a setting of the topic to create; may be repeated"),
    ARGS_TEXT("delete-config", "NAME", "ignored; use kafka-configs"),
    ARGS_TEXT("partitions", "N", "the total partition count"),
    ARGS_TEXT("replication-factor", "N", "replicas of each partition"),
    ARGS_TEXT("replica-assignment", "A:B,C:D,…", "the brokers of each partition"),
    ARGS_FLAG("under-replicated-partitions", "only partitions with out-of-sync replicas"),
    ARGS_FLAG("unavailable-partitions", "only partitions without a live leader"),
    ARGS_FLAG("under-min-isr-partitions", "only partitions whose ISR is below min.insync.replicas"),
    ARGS_FLAG("at-min-isr-partitions", "only partitions whose ISR is exactly min.insync.replicas"),
    ARGS_FLAG("topics-with-overrides", "only topics with overridden settings"),
    ARGS_FLAG("if-exists", "succeed if the topic does not exist"),
    ARGS_FLAG("if-not-exists", "succeed if the topic exists"),
    ARGS_FLAG("exclude-internal", "omit internal topics"),
    ARGS_TEXT("partition-size-limit-per-response", "N",
              "accepted for compatibility; responses are always paginated"),
    {0}};

const struct cli_verb kafka_topics = {
    .name = "kafka-topics",
    .about = "Lists, creates, describes, grows and deletes topics",
    .options = options,
    .repeats = "config",
    .check = check,
    .ask = ask,
    .complain = complain,
};
