/* kafka-reassign-partitions: its options, and the list. */
#include <stdio.h>

#include "cli/kafka/reassign/tool.h"

/* ---- list ---- */

static void print_ids(struct cli *cli, const char *title, const struct broker_ids *ids)
{
    if (ids->count > 0) {
        printf(" %s: %s.", title, tool_ids(cli, ids->ids, ids->count));
    }
}

static void list(struct cli *cli)
{
    const struct wire_list_partition_reassignments_response *moves = reassignments_need(cli);
    struct parts parts = reassignments_parts(moves, &cli->arena);
    puts(parts.count == 0 ? "No partition reassignments found."
                          : "Current partition reassignments:");
    for (int32_t i = 0; i < parts.count; i++) {
        struct reassignment_move move = {0};
        (void)reassignments_find(moves, parts.items[i].topic, parts.items[i].partition, &move);
        printf("%s:", part_name(&parts.items[i], &cli->arena));
        print_ids(cli, "replicas", &move.replicas);
        print_ids(cli, "adding", &move.adding);
        print_ids(cli, "removing", &move.removing);
        puts("");
    }
}

/* ---- the command line ---- */

static const struct action {
    const char *option;
    const char *required;
    const char *permitted; /* beside these, and the servers */
    bool by_controllers;
    void (*run)(struct cli *cli);
} actions[] = {
    {"generate", "topics-to-move-json-file,broker-list", "command-config,disable-rack-aware", false,
     reassign_generate},
    {"execute", "reassignment-json-file",
     "additional,command-config,throttle,replica-alter-log-dirs-throttle,timeout,"
     "disallow-replication-factor-change",
     false, reassign_execute},
    {"verify", "reassignment-json-file", "command-config,preserve-throttles", false,
     reassign_verify},
    {"cancel", "reassignment-json-file", "command-config,preserve-throttles,timeout", true,
     reassign_cancel},
    {"list", "", "command-config", true, list},
};

static const struct action *find_action(const struct cli *cli)
{
    const struct action *action = actions;
    while (!cli_has(cli, action->option)) {
        action++;
    }
    return action;
}

/* Every option must be one of the action's. */
static void check_permitted(struct cli *cli, const struct action *action)
{
    for (int i = 0; i < cli->args.given_count; i++) {
        struct slice name = args_name(cli->args.given[i].option);
        bool is_server = slice_eq_str(name, "bootstrap-server") ||
                         (action->by_controllers && slice_eq_str(name, "bootstrap-controller"));
        cli_require(cli,
                    slice_eq_str(name, action->option) || is_server ||
                        tool_lists(action->required, name) || tool_lists(action->permitted, name),
                    "Option \"[%.*s]\" can't be used with action \"[%s]\"", SLICE_ARG(name),
                    action->option);
    }
}

static void check(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "generate,execute,verify,cancel,list") == 1,
                "Command must include exactly one action: --generate, --execute, --verify, "
                "--cancel, --list");
    const struct action *action = find_action(cli);
    int servers = tool_count(cli, "bootstrap-server,bootstrap-controller");
    cli_require(cli, servers < 2,
                "Please don't specify both --bootstrap-server and --bootstrap-controller");
    cli_require(cli, servers == 1,
                "Please specify either --bootstrap-server or --bootstrap-controller");
    if (action->required[0] != '\0') {
        tool_require(cli, action->required);
    }
    check_permitted(cli, action);
}

static void ask(struct cli *cli)
{
    static const char *const numbers[] = {"throttle", "replica-alter-log-dirs-throttle", "timeout"};
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) { /* before anything moves */
        (void)tool_long(cli, numbers[i], 0);
    }
    find_action(cli)->run(cli);
}

/* On stdout, as Kafka has it. */
static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    printf("Error: %s\n", tool_exception(cli, e, text));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "[SERVERS]", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller", "[SERVERS]",
              "host:port,… of controllers; for --list and --cancel"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("generate", "propose a reassignment"),
    ARGS_FLAG("execute", "start a reassignment"),
    ARGS_FLAG("verify", "show progress, and clear throttles on completion"),
    ARGS_FLAG("cancel", "cancel a reassignment"),
    ARGS_FLAG("list", "list running reassignments"),
    ARGS_TEXT(
        "reassignment-json-file", "FILE",
        "{\"version\": 1, \"partitions\": [{\"topic\": \"t\", \"partition\": 0,\n\"replicas\": "
        "[1, 2], \"log_dirs\": [\"any\", \"/data\"]}]}"),
    ARGS_TEXT("topics-to-move-json-file", "FILE",
              "{\"version\": 1, \"topics\": [{\"topic\": \"t\"}]}"),
    ARGS_TEXT("broker-list", "IDS", "the target brokers"),
    ARGS_FLAG("disable-rack-aware", "replicas of a partition may share a rack"),
    ARGS_FLAG("additional", "start although other reassignments are running"),
    ARGS_FLAG("disallow-replication-factor-change", "reject a change of the replication factor"),
    ARGS_TEXT("throttle", "BYTES", "bytes per second between brokers"),
    ARGS_TEXT("replica-alter-log-dirs-throttle", "BYTES",
              "bytes per second between log directories"),
    ARGS_FLAG("preserve-throttles", "leave throttles as they are"),
    ARGS_TEXT("timeout", "MS",
              "how long moves between directories may take to start;\n"
              "default: 10000"),
    {0}};

const struct cli_verb kafka_reassign_partitions = {
    .name = "kafka-reassign-partitions",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Moves replicas to other brokers and directories",
    .options = options,
    .check = check,
    .ask = ask,
    .complain = complain,
};
