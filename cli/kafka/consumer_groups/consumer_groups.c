/* kafka-consumer-groups: its options; and lists. */
#include <ctype.h>
#include <stdio.h>

#include "cli/kafka/consumer_groups/tool.h"

enum { GROUP_WIDTH_MIN = 15, GROUP_WIDTH_MORE = 10 };

/* ---- list ---- */

/* "classic" is shown as "Classic". */
static void print_type(struct slice type)
{
    char text[32] = "Unknown";
    if (type.len > 0 && type.len < sizeof text) {
        memcpy(text, type.data, type.len);
        text[type.len] = '\0';
        text[0] = (char)toupper((unsigned char)text[0]);
    }
    printf(" %-20s", text);
}

static void check_list(struct cli *cli)
{
    static const char *const states[] = {"CompletingRebalance", "Stable",      "Dead",      "Empty",
                                         "PreparingRebalance",  "Reconciling", "Assigning", NULL};
    static const char *const types[] = {"classic", "consumer", NULL};
    cli_require(cli, groups_read_filters(cli, "type", types, GROUPS_TYPES),
                "Invalid types list '%s'. Valid types are: Consumer, Classic",
                cli_text(cli, "type"));
    cli_require(cli, groups_read_filters(cli, "state", states, GROUPS_STATES),
                "Invalid state list '%s'. Valid states are: CompletingRebalance, Stable, Dead, "
                "Empty, PreparingRebalance, Reconciling, Assigning",
                cli_text(cli, "state"));
}

static void print_list(const struct cli *cli, const struct group_list *list)
{
    bool with_type = cli_has(cli, "type");
    bool with_state = cli_has(cli, "state");
    int width = GROUP_WIDTH_MIN;
    for (int32_t i = 0; i < list->count; i++) {
        width = (int)max_i64(width, (int64_t)list->items[i].name.len);
    }
    width += GROUP_WIDTH_MORE;
    if (with_type || with_state) {
        printf("%-*s", width, "GROUP");
        printf("%s", with_type ? " TYPE                " : "");
        printf("%s\n", with_state ? " STATE               " : "");
    }
    for (int32_t i = 0; i < list->count; i++) {
        const struct group_listing *group = &list->items[i];
        bool is_of_consumers =
            group->protocol_type.len == 0 || slice_eq_str(group->protocol_type, "consumer");
        if (!is_of_consumers) {
            continue;
        }
        if (!with_type && !with_state) {
            printf("%.*s\n", SLICE_ARG(group->name));
            continue;
        }
        printf("%-*.*s", width, SLICE_ARG(group->name));
        if (with_type) {
            print_type(group->type);
        }
        if (with_state) {
            printf(" %-20.*s", SLICE_ARG(group->state));
        }
        puts("");
    }
}

static void list(struct cli *cli)
{
    struct group_list found = groups_list(cli);
    print_list(cli, &found);
}

/* ---- the command line ---- */

static noreturn void validate_regex(struct cli *cli)
{
    const char *text = cli_text(cli, "validate-regex");
    struct metadata_pattern *pattern = metadata_pattern_new(slice_str(text), &cli->why);
    if (pattern == NULL) {
        printf("The regular expression `%s` is invalid: %.*s.\n", text,
               SLICE_ARG(buf_slice(&cli->why)));
    } else {
        printf("The regular expression `%s` is valid.\n", text);
    }
    metadata_pattern_free(pattern);
    cli_end(cli, CLI_OK);
}

static void check_delete(struct cli *cli)
{
    bool deletes = cli_has(cli, "delete");
    cli_require(cli, !deletes || tool_count(cli, "group,all-groups") > 0,
                "Option [delete] takes one of these options: [all-groups], [group]");
    cli_require(cli, !deletes || !cli_has(cli, "topic"),
                "The consumer does not support topic-specific offset deletion from a consumer "
                "group.");
    cli_require(cli, !cli_has(cli, "delete-offsets") || tool_count(cli, "group,topic") == 2,
                "Option [delete-offsets] takes the following options: [topic], [group]");
    cli_require(cli, !cli_has(cli, "delete-offsets") || args_times(&cli->args, "group") == 1,
                "Found multiple arguments for option group, but you asked for only one");
}

static const struct groups_action actions[] = {
    {"list", NULL, list},
    {"describe", groups_check_describe, groups_describe},
    {"delete", check_delete, groups_delete},
    {"delete-offsets", check_delete, groups_delete_offsets},
    {"reset-offsets", groups_check_reset, groups_reset},
    {0}};

static void check(struct cli *cli)
{
    struct groups_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct groups_tool);
    *tool =
        (struct groups_tool){.noun = "consumer", .actions = actions, .describe = group_describe};
    groups_check_available(cli);
    cli_require(cli, !cli_has(cli, "type") || cli_has(cli, "list"),
                "Option(s) [type] are unavailable given other options on the command line");
    if (!cli_has(cli, "validate-regex")) {
        tool_require(cli, "bootstrap-server");
    }
    groups_check_actions(cli);
    tool_allow(cli, "group", "all-groups,list");
    tool_allow(cli, "topic", "describe,list");
    cli_require(
        cli,
        tool_count(cli, "list,describe,delete,reset-offsets,delete-offsets,validate-regex") == 1,
        "Command must include exactly one action: --list, --describe, --delete, --reset-offsets, "
        "--delete-offsets, --validate-regex");
    if (cli_has(cli, "validate-regex")) {
        validate_regex(cli);
    }
    if (cli_has(cli, "list")) {
        check_list(cli);
    }
    if (!cli_has(cli, "all-topics")) {
        cluster_parts_of_option(cli, &tool->reset.partitions, &tool->reset.topics);
    }
}

static const struct args_option options[] = {
    GROUPS_OPTIONS,
    ARGS_TEXT("type", "[TYPES]", "list the groups of these types"),
    ARGS_TEXT("validate-regex", "REGEX", "validate a regular expression"),
    {0}};

const struct cli_verb kafka_consumer_groups = {
    .name = "kafka-consumer-groups",
    .about = "Lists, describes and deletes consumer groups, and sets their offsets",
    .options = options,
    .repeats = "group,topic",
    .check = check,
    .ask = groups_run,
    .complain = groups_complain,
};
