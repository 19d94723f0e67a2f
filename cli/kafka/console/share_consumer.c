/* kafka-console-share-consumer: the records that a share group is given go to the standard output.
 */
#include "cli/kafka/client_settings.h"
#include "cli/kafka/console/printer.h"

#define DEFAULT_NAME "console-share-consumer"

struct console_share_consumer {
    struct properties properties;
    struct printer printer;
    struct slice topic;
    struct share_options share;
};

/* The group's settings decide these, so the Java client refuses them. */
static void refuse_group_settings(const struct properties *p)
{
    static const char *const names[] = {"auto.offset.reset",
                                        "enable.auto.commit",
                                        "group.instance.id",
                                        "isolation.level",
                                        "partition.assignment.strategy",
                                        "interceptor.classes",
                                        "session.timeout.ms",
                                        "heartbeat.interval.ms",
                                        "group.protocol",
                                        "group.remote.assignor"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (!slice_is_null(properties_get(p, names[i], NULL))) {
            tool_fail(p->cli,
                      "org.apache.kafka.common.config.ConfigException: [%s] cannot be set when "
                      "using a share group.",
                      names[i]);
        }
    }
}

static void check(struct cli *cli)
{
    struct console_share_consumer *c = cli->state =
        ARENA_NEW(&cli->arena, struct console_share_consumer);
    cli_require(cli, cli_has(cli, "topic"), "--topic is a required argument");
    tool_require(cli, "bootstrap-server");
    cli_require(cli, tool_count(cli, "reject,release") < 2,
                "At most one of --reject and --release may be specified.");
    c->properties.cli = cli;
    properties_add_file(&c->properties, "command-config");
    properties_add_pairs(&c->properties, "consumer-property");
    properties_check(&c->properties, (const char *const[]){NULL});
    refuse_group_settings(&c->properties);
    struct slice group = client_settings_group(&c->properties, "--consumer-config");
    printer_init(&c->printer, cli);
    c->topic = slice_str(cli_text(cli, "topic"));
    c->share = (struct share_options){.cli = cli,
                                      .group = slice_is_null(group) ? DEFAULT_NAME
                                                                    : arena_str(&cli->arena, group),
                                      .topics = &c->topic,
                                      .topic_count = 1,
                                      .timeout_ms = INT64_MAX};
}

static void consume(struct cli *cli)
{
    struct console_share_consumer *c = cli->state;
    struct consumer_options options = printer_consumer_options(&c->printer);
    printer_connect(&c->printer, &c->properties, DEFAULT_NAME);
    options.puller = &(struct puller_options){.cli = cli};
    options.share = &c->share;
    options.ack = cli_has(cli, "reject")    ? SHARE_ACK_REJECT
                  : cli_has(cli, "release") ? SHARE_ACK_RELEASE
                                            : SHARE_ACK_ACCEPT;
    options.rejects_unprintable = cli_has(cli, "reject-message-on-error");
    struct consumer *consumer = consumer_new(&options);
    printer_end(&c->printer, consumer,
                options.records_max > 0 ? consumer_run(consumer) : CONSUMER_DONE);
}

static const struct args_option options[] = {
    ARGS_TEXT("topic", "TOPIC", "the topic to read"),
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("group", "GROUP", "the share group; default: " DEFAULT_NAME),
    ARGS_FLAG("reject", "reject the records instead of accepting them"),
    ARGS_FLAG("release", "release the records instead of accepting them"),
    ARGS_FLAG("reject-message-on-error", "reject a record that cannot be printed, and continue"),
    PRINTER_OPTIONS,
    ARGS_TEXT("command-config,consumer-config", "FILE", "properties of the consumer"),
    {0}};

const struct cli_verb kafka_console_share_consumer = {
    .name = "kafka-console-share-consumer",
    .about = "Prints the records of a topic as a member of a share group",
    .options = options,
    .repeats = "property,consumer-property",
    .check = check,
    .run = consume,
    .complain = printer_complain,
};
