/* kafka-client-metrics: the subscriptions by which brokers ask clients for metrics (KIP-714). */
#include <stdio.h>

#include "base/text.h"
#include "base/uuid.h"
#include "cli/client/admin/configs.h"
#include "cli/kafka/java_order.h"
#include "cli/kafka/tool.h"

#define SETTING struct wire_describe_configs_response_results_configs

static struct configs_resource resource_of(const char *name)
{
    return (struct configs_resource){METADATA_CONFIG_CLIENT_METRICS, slice_str(name)};
}

/* The settings of a subscription, in the order of Java's map. */
static SETTING *settings_of(struct cli *cli, const char *name, size_t *count)
{
    struct configs_resource resource = resource_of(name);
    struct configs_question question = {.resources = &resource, .count = 1};
    const struct wire_describe_configs_response *response = NULL;
    ask_need(cli, name, configs_describe(cli, name, &question, &response));
    *count = (size_t)response->results->configs_count;
    java_sort(response->results->configs, *count, sizeof(SETTING), JAVA_STRING, JAVA_CAPACITY);
    return response->results->configs;
}

/* The values of a repeated option are one list. An empty value removes the setting. */
static void add_change(struct cli *cli, struct configs_changes *changes, const char *option,
                       const char *setting)
{
    const char *value = NULL;
    for (const char **at = cli_texts(cli, option); *at != NULL; at++) {
        value = value == NULL ? *at : arena_printf(&cli->arena, "%s,%s", value, *at);
    }
    if (value != NULL) {
        configs_add(changes, slice_str(setting), value[0] == '\0' ? SLICE_NULL : slice_str(value),
                    &cli->arena);
    }
}

static void alter(struct cli *cli)
{
    struct uuid_text generated = uuid_text(uuid_random());
    const char *name = cli_has(cli, "name") ? cli_text(cli, "name") : generated.text;
    struct configs_changes changes = {.resource = resource_of(name)};
    add_change(cli, &changes, "interval", "interval.ms");
    add_change(cli, &changes, "metrics", "metrics");
    add_change(cli, &changes, "match", "match");
    configs_alter(cli, name, &changes);
    printf("Altered client metrics config for %s.\n", name);
}

static void delete_subscription(struct cli *cli)
{
    const char *name = cli_text(cli, "name");
    struct configs_changes changes = {.resource = resource_of(name)};
    size_t count = 0;
    const SETTING *settings = settings_of(cli, name, &count);
    for (size_t i = 0; i < count; i++) {
        configs_add(&changes, settings[i].name, SLICE_NULL, &cli->arena);
    }
    configs_alter(cli, name, &changes);
    printf("Deleted client metrics config for %s.\n", name);
}

static void describe(struct cli *cli)
{
    const char *wanted = cli_text(cli, "name");
    bool is_found = false;
    for (const char **at = configs_list_subscriptions(cli); *at != NULL; at++) {
        if (wanted != NULL && strcmp(*at, wanted) != 0) {
            continue;
        }
        is_found = true;
        printf("Client metrics configs for %s are:\n", *at);
        size_t count = 0;
        const SETTING *settings = settings_of(cli, *at, &count);
        for (size_t i = 0; i < count; i++) {
            struct slice value = settings[i].value;
            value = slice_is_null(value) ? slice_str("null") : value;
            printf("  %.*s=%.*s\n", SLICE_ARG(settings[i].name), SLICE_ARG(value));
        }
    }
    if (wanted != NULL && !is_found) {
        printf("The client metric resource %s doesn't exist and doesn't have dynamic config.\n",
               wanted);
    }
}

static void list(struct cli *cli)
{
    const char *separator = "";
    for (const char **at = configs_list_subscriptions(cli); *at != NULL; at++) {
        printf("%s%s", separator, *at);
        separator = "\n";
    }
    puts("");
}

static const struct {
    const char *option;
    const char *excludes;
    void (*run)(struct cli *cli);
} actions[] = {{"alter", NULL, alter},
               {"delete", "generate-name,interval,match,metrics", delete_subscription},
               {"describe", "generate-name,interval,match,metrics", describe},
               {"list", "name,generate-name,interval,match,metrics", list}};

static void check(struct cli *cli)
{
    struct slice interval = slice_str(cli_text(cli, "interval"));
    int64_t number = 0;
    cli_require(
        cli, tool_count(cli, "alter,delete,describe,list") == 1,
        "Command must include exactly one action: --alter, --delete, --describe or --list.");
    cli_require(cli, cli_has(cli, "bootstrap-server"), "--bootstrap-server must be specified.");
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        tool_allow(cli, actions[i].option, actions[i].excludes);
    }
    cli_require(cli, !cli_has(cli, "alter") || tool_count(cli, "name,generate-name") == 1,
                "One of --name or --generate-name must be specified with --alter.");
    cli_require(cli, interval.len == 0 || text_signed(interval, &number),
                "Invalid interval value. Enter an integer, or leave empty to reset.");
    cli_require(cli, !cli_has(cli, "delete") || cli_has(cli, "name"),
                "A client metrics resource name must be specified with --delete.");
}

static void ask(struct cli *cli)
{
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        if (cli_has(cli, actions[i].option)) {
            actions[i].run(cli);
        }
    }
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)cli;
    (void)about;
    printf("Error while executing client metrics command : %s\n",
           text == NULL ? tool_error_text(e) : text);
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("alter", "create or change a subscription"),
    ARGS_FLAG("delete", "delete a subscription"),
    ARGS_FLAG("describe", "show the settings of subscriptions"),
    ARGS_FLAG("list", "list the subscriptions"),
    ARGS_TEXT("name", "NAME", "the subscription"),
    ARGS_FLAG("generate-name", "give a new subscription a random name"),
    ARGS_TEXT("interval", "MS", "how often clients push; empty: the default"),
    ARGS_TEXT("match", "NAME=REGEX,…", "which clients; may be repeated"),
    ARGS_TEXT("metrics", "PREFIX,…", "which metrics; may be repeated"),
    {0}};

const struct cli_verb kafka_client_metrics = {
    .name = "kafka-client-metrics",
    .about = "Manages the subscriptions to client metrics",
    .options = options,
    .repeats = "match,metrics",
    .check = check,
    .ask = ask,
    .complain = complain,
};
