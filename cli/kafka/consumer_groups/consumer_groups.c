/* kafka-consumer-groups: its options; and lists. */
#include <ctype.h>
#include <stdio.h>

#include "cli/kafka/consumer_groups/tool.h"

enum { STATES, TYPES, GROUP_WIDTH_MIN = 15, GROUP_WIDTH_MORE = 10 };

/* ---- list ---- */

static bool eq_ignoring_case(struct slice text, const char *name)
{
    size_t len = strlen(name);
    for (size_t i = 0; i < len && i < text.len; i++) {
        if (tolower(text.data[i]) != tolower((unsigned char)name[i])) {
            return false;
        }
    }
    return text.len == len;
}

/* The values of an option as Kafka writes them. False: one is unknown. */
static bool read_filters(struct cli *cli, const char *option, const char *const *known, int kind)
{
    struct groups_tool *tool = cli->state;
    struct slice rest = slice_str(cli_text(cli, option));
    if (rest.len == 0) {
        return true; /* not given, or without a value: all */
    }
    struct slice item;
    while (args_item(&rest, ',', &item) && tool->filter_counts[kind] < 16) {
        while (item.len > 0 && item.data[0] == ' ') {
            item = slice_of(item.data + 1, item.len - 1);
        }
        const char *const *at = known;
        while (*at != NULL && !eq_ignoring_case(item, *at)) {
            at++;
        }
        if (*at == NULL) {
            return false;
        }
        tool->filters[kind][tool->filter_counts[kind]++] = slice_str(*at);
    }
    return true;
}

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
    cli_require(cli, read_filters(cli, "type", types, TYPES),
                "Invalid types list '%s'. Valid types are: Consumer, Classic",
                cli_text(cli, "type"));
    cli_require(cli, read_filters(cli, "state", states, STATES),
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
    const struct groups_tool *tool = cli->state;
    struct group_list found = {.states = tool->filters[STATES],
                               .state_count = tool->filter_counts[STATES],
                               .types = tool->filters[TYPES],
                               .type_count = tool->filter_counts[TYPES]};
    ask_need(cli, NULL, group_list(cli, &found));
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

static void check_describe(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "group,all-groups") > 0,
                "Option [describe] takes one of these options: [all-groups], [group]");
    cli_require(cli, tool_count(cli, "members,offsets,state") < 2,
                "Option [describe] takes at most one of these options: [members], [offsets], "
                "[state]");
    cli_require(cli, !cli_has(cli, "state") || cli_text(cli, "state")[0] == '\0',
                "Option [describe] does not take a value for [state]");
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
}

/* Options that are there only beside others. */
static void check_available(struct cli *cli)
{
    static const struct {
        const char *option;
        const char *needs;
    } rows[] = {{"members", "describe"},
                {"verbose", "describe"},
                {"offsets", "describe"},
                {"state", "describe,list"},
                {"type", "list"}};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        cli_require(cli, !cli_has(cli, rows[i].option) || tool_count(cli, rows[i].needs) > 0,
                    "Option(s) [%s] are unavailable given other options on the command line",
                    rows[i].option);
    }
}

static void check(struct cli *cli)
{
    struct groups_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct groups_tool);
    check_available(cli);
    if (!cli_has(cli, "validate-regex")) {
        tool_require(cli, "bootstrap-server");
    }
    if (cli_has(cli, "describe")) {
        check_describe(cli);
    }
    check_delete(cli);
    if (cli_has(cli, "reset-offsets")) {
        groups_check_reset(cli);
    }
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

static const struct {
    const char *option;
    void (*run)(struct cli *cli);
} actions[] = {{"list", list},
               {"describe", groups_describe},
               {"delete", groups_delete},
               {"reset-offsets", groups_reset},
               {"delete-offsets", groups_delete_offsets}};

static void ask(struct cli *cli)
{
    (void)tool_long(cli, "timeout", 0);
    if (!cli_has(cli, "list")) {
        groups_find(cli);
    }
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        if (cli_has(cli, actions[i].option)) {
            actions[i].run(cli);
        }
    }
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli->has_failed = false;
    groups_error("Executing consumer group command failed due to %s", tool_exception(cli, e, text));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("list", "list groups"),
    ARGS_FLAG("describe", "describe the offsets, members or state of groups"),
    ARGS_FLAG("delete", "delete groups"),
    ARGS_FLAG("reset-offsets", "reset offsets"),
    ARGS_FLAG("delete-offsets", "delete offsets of a group"),
    ARGS_TEXT("validate-regex", "REGEX", "validate a regular expression"),
    ARGS_TEXT("group", "GROUP", "the group; may be repeated"),
    ARGS_FLAG("all-groups", "all groups"),
    ARGS_TEXT("topic", "TOPIC[:P,…]", "a topic, or some of its partitions; may be repeated"),
    ARGS_FLAG("all-topics", "every partition for which the group has an offset"),
    ARGS_FLAG("members", "describe the members"),
    ARGS_FLAG("offsets", "describe the offsets (the default)"),
    ARGS_TEXT("state", "[STATES]", "describe the state; or list the groups in these states"),
    ARGS_TEXT("type", "[TYPES]", "list the groups of these types"),
    ARGS_FLAG("verbose", "with epochs and assignments"),
    ARGS_FLAG("dry-run", "only show the new offsets"),
    ARGS_FLAG("execute", "commit them"),
    ARGS_FLAG("export", "print them as CSV"),
    ARGS_TEXT("to-offset", "N", "this offset"),
    ARGS_TEXT("from-file", "FILE", "the offsets of a CSV file"),
    ARGS_TEXT("to-datetime", "TIME",
              "the first record at or after this time:\n"
              "YYYY-MM-DDTHH:mm:SS.sss"),
    ARGS_TEXT("by-duration", "SPAN", "the first record from this long ago: PnDTnHnMnS"),
    ARGS_FLAG("to-earliest", "the start of the log"),
    ARGS_FLAG("to-latest", "the end of the log"),
    ARGS_FLAG("to-current", "the committed offset"),
    ARGS_TEXT("shift-by", "N", "move forward by N, or back if negative"),
    ARGS_TEXT("timeout", "MS", "how long to wait; default: 30000"),
    {0}};

const struct cli_verb kafka_consumer_groups = {
    .name = "kafka-consumer-groups",
    .about = "Lists, describes and deletes consumer groups, and sets their offsets",
    .options = options,
    .repeats = "group,topic",
    .check = check,
    .ask = ask,
    .complain = complain,
};
