/* kafka-streams-groups: its options. */
#include "cli/kafka/streams_groups/tool.h"

/* Of the names of groups and topics in the table of --reset-offsets. */
enum { RESET_NAME_WIDTH = 30 };

static void check_describe(struct cli *cli)
{
    groups_check_describe(cli);
    tool_allow(cli, "topology", "members,offsets,state");
}

static void check_delete(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "group,all-groups") > 0,
                "Option [delete] takes one of these options: [all-groups], [group]");
    tool_allow(cli, "delete", "input-topic,all-input-topics");
}

static void check_delete_offsets(struct cli *cli)
{
    cli_require(cli,
                args_times(&cli->args, "group") == 1 &&
                    tool_count(cli, "input-topic,all-input-topics") > 0,
                "Option [delete-offsets] takes one [group], and [input-topic] or "
                "[all-input-topics]");
}

static void check_reset(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "dry-run,execute") > 0,
                "Option [reset-offsets] takes the option: [execute] or [dry-run]");
    cli_require(cli, tool_count(cli, "input-topic,all-input-topics,from-file") > 0,
                "One of the reset scopes should be defined: --all-input-topics, --input-topic.");
    cli_require(
        cli, !cli_has(cli, "delete-all-internal-topics") || cli_has(cli, "execute"),
        "Option [delete-all-internal-topics] takes [execute] when [reset-offsets] is used.");
    groups_check_reset(cli);
}

static const struct groups_action actions[] = {
    {"list", NULL, groups_print_list},
    {"describe", check_describe, streams_groups_describe},
    {"delete", check_delete, streams_groups_delete},
    {"reset-offsets", check_reset, groups_reset},
    {"delete-offsets", check_delete_offsets, streams_groups_delete_offsets},
    {0}};

static void check(struct cli *cli)
{
    static const char *const states[] = {"Stable",      "Dead",     "Empty", "Assigning",
                                         "Reconciling", "NotReady", NULL};
    struct groups_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct groups_tool);
    *tool = (struct groups_tool){.noun = "streams",
                                 .actions = actions,
                                 .describe = group_describe_streams,
                                 .check_deletable = streams_groups_check_deletable,
                                 .before_reset = streams_groups_before_reset,
                                 .after_reset = streams_groups_after_reset,
                                 .reset_name_width = RESET_NAME_WIDTH,
                                 .filters[GROUPS_TYPES] = {slice_str("streams")},
                                 .filter_counts[GROUPS_TYPES] = 1};
    groups_check_available(cli);
    tool_require(cli, "bootstrap-server");
    groups_check_actions(cli);
    tool_allow(cli, "group", "all-groups,list");
    tool_allow(cli, "input-topic", "all-input-topics,describe,list");
    tool_allow(cli, "topology", "list,delete,reset-offsets,delete-offsets");
    tool_allow(cli, "delete-all-internal-topics", "list,describe,delete-offsets");
    cli_require(cli, tool_count(cli, "dry-run,execute") == 0 || cli_has(cli, "reset-offsets"),
                "Only Option [reset-offsets] accepts [execute] or [dry-run]");
    cli_require(cli, !cli_has(cli, "delete-internal-topic") || cli_has(cli, "execute"),
                "Option [delete-internal-topic] takes [reset-offsets] when [execute] is used.");
    cli_require(cli, tool_count(cli, "list,describe,delete,reset-offsets,delete-offsets") == 1,
                "Command must include exactly one action: --list, --describe, --delete, "
                "--reset-offsets, or --delete-offsets.");
    cli_require(cli, groups_read_filters(cli, "state", states, GROUPS_STATES),
                "Invalid state list '%s'. Valid states are: Stable, Dead, Empty, Assigning, "
                "Reconciling, NotReady",
                cli_text(cli, "state"));
    cluster_parts_of_option(cli, &tool->reset.partitions, &tool->reset.topics);
}

/* Unlike the tools for other kinds of group, this one exits with 1. */
static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    groups_complain(cli, about, e, text);
    cli->has_failed = true;
}

/* The second names are those that the shared code asks for. */
static const struct args_option options[] = {
    GROUPS_COMMON_OPTIONS,
    ARGS_TEXT("input-topic,topic", "TOPIC[:P,…]",
              "a topic, or some of its partitions; may be repeated"),
    ARGS_FLAG("all-input-topics,all-topics", "the source topics of the topology"),
    ARGS_FLAG("topology", "describe the topology, if the brokers have stored a description"),
    ARGS_TEXT("delete-internal-topic", "TOPIC", "with --reset-offsets; may be repeated"),
    ARGS_FLAG("delete-all-internal-topics", "with --reset-offsets or --delete"),
    {0}};

const struct cli_verb kafka_streams_groups = {
    .name = "kafka-streams-groups",
    .about = "Lists, describes and deletes streams groups, and sets their offsets",
    .options = options,
    .repeats = "group,input-topic,delete-internal-topic",
    .check = check,
    .ask = groups_run,
    .complain = complain,
};
