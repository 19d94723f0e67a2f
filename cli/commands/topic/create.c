/* craft topic create. */
#include "cli/client/admin/topics.h"

enum { REPLICAS_MAX = 1000, PARTITIONS_MAX = 1000000 };

static void read_assignment(struct cli *cli, struct wire_create_topics_request_topics *topic)
{
    const char *text = cli_text(cli, "assignment");
    cli_require(
        cli, text == NULL || (!cli_has(cli, "partitions") && !cli_has(cli, "replication-factor")),
        "--assignment says how many partitions and replicas there are: "
        "--partitions and --replication-factor cannot be given, too");
    struct parts brokers = {0};
    buf_put_str(&cli->why, "--assignment: ");
    cli_need(cli, topics_read_assignment(slice_str(text), &cli->arena, &brokers, &cli->why));
    topics_put_assignment(topic, &brokers, &cli->arena);
}

static void read_topic(struct cli *cli)
{
    struct wire_create_topics_request_topics *topic = cli->state =
        wire_new(&wire_msg_create_topics_request_topics, &cli->arena);
    topic->name = slice_str(cli->args.words[0]);
    /* −1: as the cluster thinks best (KIP-464) */
    topic->num_partitions = (int32_t)cli_number(cli, "partitions", -1);
    topic->replication_factor = (int16_t)cli_number(cli, "replication-factor", -1);
    topic->configs = ARENA_ARRAY(&cli->arena, (size_t)cli->args.given_count + 1,
                                 struct wire_create_topics_request_topics_configs);
    for (const char **at = cli_texts(cli, "config"); *at != NULL; at++) {
        struct wire_create_topics_request_topics_configs *config =
            &topic->configs[topic->configs_count++];
        cli_require(cli, args_pair(*at, &config->name, &config->value),
                    "--config takes NAME=VALUE, not \"%s\"", *at);
    }
    read_assignment(cli, topic);
}

/* The topic exists; whoever goes on with it should find it. */
static void wait_until_known(struct cli *cli, struct slice name)
{
    const struct wire_metadata_response_topics *topic;
    enum err e;
    do {
        e = cluster_wait_for(cli, name, &topic);
    } while (client_retry(cli, e));
}

/* ---- the command ---- */

static void add_row(struct cli *cli, const struct wire_create_topics_response_topics *topic,
                    const char *status)
{
    bool has_id = !uuid_is_zero(topic->topic_id);
    TABLE_ROW(&cli->out, topic->name, status, table_cell_known(topic->num_partitions),
              table_cell_known(topic->replication_factor),
              has_id ? table_cell_uuid(topic->topic_id) : json_null());
}

static void create(struct cli *cli)
{
    struct wire_create_topics_request_topics *topic = cli->state;
    struct wire_create_topics_request request = {
        .topics = topic, .topics_count = 1, .validate_only = cli_has(cli, "validate-only")};
    const struct wire_create_topics_response_topics *result;
    enum err e = topics_create(cli, &request, &result);
    bool exists = e == ERR_TOPIC_ALREADY_EXISTS && cli_has(cli, "if-not-exists");
    if (e != ERR_NONE && !exists) {
        ask_fail(cli, cli->args.words[0], e);
    }
    if (e == ERR_NONE && !request.validate_only) {
        wait_until_known(cli, topic->name);
    }
    add_row(cli, result, exists ? "exists" : request.validate_only ? "valid" : "created");
}

static const struct table_column columns[] = {{"NAME", "name", TABLE_TEXT},
                                              {"STATUS", "status", TABLE_TEXT},
                                              {"PARTITIONS", "partitions", TABLE_NUMBER},
                                              {"REPLICATION", "replicationFactor", TABLE_NUMBER},
                                              {"ID", "topicId", TABLE_TEXT},
                                              {0}};

static const struct args_option options[] = {
    ARGS_NUMBER("partitions", "N", 1, PARTITIONS_MAX, "default: the cluster's num.partitions"),
    ARGS_NUMBER("replication-factor", "N", 1, REPLICAS_MAX,
                "default: the cluster's default.replication.factor"),
    ARGS_TEXT("assignment", "A:B,C:D,…",
              "the brokers of each partition, the preferred leader first"),
    ARGS_TEXT("config", "NAME=VALUE", "a topic setting; may be repeated"),
    ARGS_FLAG("if-not-exists", "succeed without a change if the topic exists"),
    ARGS_FLAG("validate-only", "validate the request without creating the topic"),
    {0}};

const struct cli_verb cli_topic_create = {
    .name = "topic create",
    .words = "NAME",
    .about = "Creates a topic",
    .examples = "craft topic create clicks {B}\n"
                "craft topic create clicks --partitions 12 --replication-factor 3 --config "
                "retention.ms=86400000 {B}\n"
                "craft topic create clicks --assignment 1:2,2:3 {B}",
    .options = options,
    .columns = columns,
    .check = read_topic,
    .ask = create,
};
