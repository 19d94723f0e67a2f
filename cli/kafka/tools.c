/* The list of Kafka's tools, and how one of them is run; see tools.h. */
#include "cli/kafka/tools.h"

#include <stdio.h>

#include "cli/frame/help.h"
#include "cli/kafka/tool.h"

/* The release of Apache Kafka whose tools these are like. */
#define KAFKA_VERSION "4.4.0"

static const struct cli_verb *const tools[] = {
    /* clang-format off */
    &kafka_topics,
    &kafka_consumer_groups,
    &kafka_configs,
    &kafka_reassign_partitions,
    &kafka_leader_election,
    &kafka_delete_records,
    &kafka_log_dirs,
    &kafka_get_offsets,
    &kafka_console_producer,
    &kafka_console_consumer,
    &kafka_metadata_quorum,
    &kafka_dump_log,
    &kafka_transactions,
    &kafka_features,
    &kafka_acls,
    &kafka_delegation_tokens,
    &kafka_storage,
    &kafka_server_start,
    &kafka_server_stop,
    &kafka_broker_api_versions,
    &kafka_cluster,
    &kafka_groups,
    &kafka_client_metrics,
    &kafka_producer_perf_test,
    &kafka_consumer_perf_test,
    &kafka_e2e_latency,
    &kafka_share_groups,
    &kafka_streams_groups,
    &kafka_console_share_consumer,
    /* clang-format on */
};

const struct cli_verb *kafka_tools_find(const char *path)
{
    const char *slash = strrchr(path, '/');
    struct slice name = slice_str(slash == NULL ? path : slash + 1);
    if (name.len > 3 && memcmp(name.data + name.len - 3, ".sh", 3) == 0) {
        name.len -= 3;
    }
    for (size_t i = 0; i < ARRAY_LEN(tools); i++) {
        if (slice_eq_str(name, tools[i]->name)) {
            return tools[i];
        }
    }
    return NULL;
}

static const struct args_option common_options[] = {
    ARGS_FLAG("help,h", "show this help"),
    ARGS_FLAG("version", "print the Kafka release that this tool is compatible with"),
    {0}};

/* Of two values the tool would take one, which may not be the one that was meant. */
static void check_once(struct cli *cli)
{
    for (int i = 0; i < cli->args.given_count; i++) {
        const struct args_option *option = cli->args.given[i].option;
        struct slice name = args_name(option);
        bool may_repeat = option->value == NULL || tool_lists(cli->verb->repeats, name);
        for (int k = 0; k < i; k++) {
            cli_require(cli, may_repeat || cli->args.given[k].option != option,
                        "Found multiple arguments for option %.*s, but you asked for only one",
                        SLICE_ARG(name));
        }
    }
}

void kafka_tools_run(const struct cli_verb *tool, char **argv)
{
    struct cli cli = {.verb = tool, .args = {.style = ARGS_KAFKA}};
    const struct args_option *tables[] = {tool->options, common_options, NULL};
    if (args_parse(&cli.args, tables, argv, &cli.arena, &cli.why) != ERR_NONE) {
        cli_misuse(&cli, "%s%.*s", tool->more == NULL ? "" : tool->more,
                   SLICE_ARG(buf_slice(&cli.why)));
    }
    if ((argv[0] == NULL && (tool->uses & CLI_RUNS_BARE) == 0) || cli_has(&cli, "help")) {
        /* In Kafka help is a failure, but for tools that have commands. */
        bool is_good = tool->words_max > 0 && argv[0] != NULL;
        help_print_tool(is_good ? stdout : stderr, tool, tables);
        cli_end(&cli, is_good ? CLI_OK : CLI_FAILED);
    }
    if (cli_has(&cli, "version")) {
        puts(KAFKA_VERSION);
        cli_end(&cli, CLI_OK);
    }
    check_once(&cli);
    if (tool->check != NULL) {
        tool->check(&cli);
    }
    if (tool->ask != NULL) {
        tool_open(&cli);
    }
    cli.is_checked = true;
    (tool->ask != NULL ? tool->ask : tool->run)(&cli);
    cli_end(&cli, CLI_OK);
}
