/* kafka-consumer-groups --reset-offsets. */
#include <stdio.h>

#include "cli/kafka/consumer_groups/tool.h"
#include "cli/kafka/java_order.h"
#include "cli/formats/reset_csv.h"
#include "cli/frame/times.h"
#include "store/fs/cause.h"

/* ---- the command line ---- */

static const struct {
    const char *option;
    enum reset_kind kind;
} ways[] = {
    /* In the order in which Kafka looks for them. */
    {"to-offset", RESET_TO_OFFSET}, {"to-earliest", RESET_TO_EARLIEST},
    {"to-latest", RESET_TO_LATEST}, {"shift-by", RESET_SHIFT_BY},
    {"to-datetime", RESET_TO_TIME}, {"by-duration", RESET_TO_TIME},
    {"from-file", RESET_FROM_FILE}, {"to-current", RESET_TO_CURRENT},
};

void groups_check_reset(struct cli *cli)
{
    struct reset *reset = &((struct groups_tool *)cli->state)->reset;
    int modes = tool_count(cli, "dry-run,execute");
    cli_require(cli, modes < 2,
                "Option [reset-offsets] only accepts one of [execute] and [dry-run]");
    if (modes == 0) {
        tool_say("WARN: No action will be performed as the --execute option is missing. In "
                 "version 5.0, this command will require either --dry-run or --execute to be "
                 "specified. You should add the --dry-run option explicitly if you are scripting "
                 "this command and want to keep the current default behavior without prompting.");
    }
    cli_require(cli, tool_count(cli, "group,all-groups") > 0,
                "Option [reset-offsets] takes one of these options: [all-groups], [group]");
    for (size_t i = ARRAY_LEN(ways); i-- > 0;) {
        reset->kind = cli_has(cli, ways[i].option) ? ways[i].kind : reset->kind;
    }
    for (size_t i = 0; i < ARRAY_LEN(ways); i++) {
        for (size_t k = i + 1; k < ARRAY_LEN(ways); k++) {
            tool_allow(cli, ways[i].option, ways[k].option);
        }
    }
    cli_require(cli, reset->kind == RESET_FROM_FILE || tool_count(cli, "topic,all-topics") > 0,
                "One of the reset scopes should be defined: --all-topics, --topic.");
    cli_require(cli, reset->kind != RESET_NONE,
                "Option '[reset-offsets]' requires one of the following scenarios: [[to-offset], "
                "[to-current], [to-datetime], [from-file], [by-duration], [to-earliest], "
                "[to-latest], [shift-by]]");
}

static void read_file(struct cli *cli, const char *path, struct reset *reset)
{
    struct slice text;
    enum err e = cli_read_file(cli, path, &text);
    if (e != ERR_NONE) {
        tool_fail(cli, "java.io.IOException: Unable to read file %s%s%s", path,
                  e == ERR_NOT_FOUND ? "" : ": ", e == ERR_NOT_FOUND ? "" : store_cause(e));
    }
    if (reset_read_csv(text, args_times(&cli->args, "group") != 1, &cli->arena, &reset->file,
                       &cli->why) != ERR_NONE) {
        tool_fail(cli, "%s: %.*s", path, SLICE_ARG(buf_slice(&cli->why)));
    }
    for (int32_t i = 0; i < reset->file.count; i++) {
        if (reset->file.items[i].target < 0) {
            tool_fail(cli, "Invalid negative offset");
        }
    }
    reset->partitions.count = reset->topics.count = 0; /* the file says which are meant */
}

static void read_way(struct cli *cli, struct reset *reset)
{
    reset->number = tool_long(cli, "shift-by", tool_long(cli, "to-offset", 0));
    const char *date = cli_text(cli, "to-datetime");
    const char *span = cli_text(cli, "by-duration");
    if (date != NULL && !times_parse_date(slice_str(date), &reset->number)) {
        if (strchr(date, 'T') == NULL) {
            tool_fail(cli, "java.text.ParseException: Error parsing timestamp. It does not contain "
                           "a 'T' according to ISO8601 format");
        }
        tool_fail(cli, "java.text.ParseException: Unparseable date: \"%s\"", date);
    }
    if (span != NULL && !times_parse_duration(slice_str(span), &reset->number)) {
        tool_fail(cli, "Text cannot be parsed to a Duration");
    }
    if (span != NULL) {
        reset->number = net_wall_ms(client_loop(cli)) - reset->number;
    }
    if (cli_has(cli, "from-file")) {
        read_file(cli, cli_text(cli, "from-file"), reset);
    }
}

/* ---- what is reset ---- */

/* Offsets that are not as they were asked for, as Kafka tells it. */
static void tell_note(const struct reset_row *row)
{
    if (row->note == RESET_NO_SUCH_TIME) {
        printf("\nWarn: Partition %" PRId32
               " from topic %.*s is empty. Falling back to latest known offset.\n",
               row->partition, SLICE_ARG(row->topic));
    } else if (row->note != RESET_AS_ASKED) {
        tool_say("WARN New offset is %s offset for topic partition %.*s-%" PRId32
                 ". Value will be set to %" PRId64,
                 row->note == RESET_CUT_TO_END ? "higher than latest" : "lower than earliest",
                 SLICE_ARG(row->topic), row->partition, row->target);
    }
}

/* Offsets of a partition without a leader cannot be looked up, however long one waits. `partition`
 * < 0: any of the topic's. */
static void need_leader(struct cli *cli, struct slice name, int32_t partition)
{
    const struct wire_metadata_response_topics *topic =
        cluster_refresh(cli, &name, 1) == ERR_NONE ? cluster_find(cli, name) : NULL;
    for (int32_t i = 0; topic != NULL && i < topic->partitions_count; i++) {
        const struct wire_metadata_response_topics_partitions *p = &topic->partitions[i];
        if (p->leader_id < 0 && (partition < 0 || p->partition_index == partition)) {
            cli->message = slice_str(
                arena_printf(&cli->arena, "The partitions \"%.*s-%" PRId32 "\" have no leader",
                             SLICE_ARG(name), p->partition_index));
            ask_fail(cli, NULL, ERR_LEADER_NOT_AVAILABLE);
        }
    }
}

static void need_leaders(struct cli *cli, const struct reset *reset, const struct group *group)
{
    for (int32_t i = 0; i < reset->topics.count; i++) {
        need_leader(cli, reset->topics.items[i].topic, -1);
    }
    for (int32_t i = 0; i < reset->partitions.count; i++) {
        need_leader(cli, reset->partitions.items[i].topic, reset->partitions.items[i].partition);
    }
    for (int32_t i = 0; cli_has(cli, "all-topics") && i < group->offset_count; i++) {
        need_leader(cli, group->offsets[i].topic, group->offsets[i].partition);
    }
}

/* The offsets of one group. Failures of the cluster end the command. */
static struct reset_rows find_rows(struct cli *cli, struct slice name, struct group *group)
{
    const struct groups_tool *tool = cli->state;
    const struct reset *reset = &tool->reset;
    struct reset_rows rows = {0};
    struct slice missing;
    enum err e = tool->describe(cli, name, group);
    if (e == ERR_NONE && !slice_eq_str(group->state, "Empty") &&
        !slice_eq_str(group->state, "Dead")) {
        groups_error("Assignments can only be reset if the group '%.*s' is inactive, but the "
                     "current state is %.*s.",
                     SLICE_ARG(name), SLICE_ARG(group->state));
        return rows;
    }
    ask_need(cli, NULL, reset_add_offsets(cli, group, e));
    if (tool->before_reset != NULL && !tool->before_reset(cli, group)) {
        return rows;
    }
    need_leaders(cli, reset, group);
    e = reset_find_rows(cli, reset, group, &rows, &missing);
    if (e != ERR_NONE) {
        tool_fail(cli, "%s", client_why(cli)[0] != '\0' ? client_why(cli) : tool_error_text(e));
    }
    if (reset->kind == RESET_FROM_FILE && rows.count == 0) {
        groups_error("No reset plan for group %.*s found", SLICE_ARG(name));
    }
    e = reset_plan(cli, reset, &rows);
    if (e == ERR_INVALID_REQUEST && client_why(cli)[0] == '\0') {
        cli_refuse(cli);
    }
    if (e != ERR_NONE) {
        cli->message = SLICE_NULL;
        ask_fail(cli, NULL, e);
    }
    return rows;
}

static void commit(struct cli *cli, const struct group *group, const struct reset_rows *rows)
{
    struct parts parts = {0};
    enum err e = reset_commit(cli, group, rows, &parts);
    for (int32_t i = 0; i < parts.count && e == ERR_NONE; i++) {
        e = parts.items[i].error;
    }
    ask_need(cli, NULL, e);
}

/* What is to be set, or was, of one group. */
static struct reset_rows reset_one(struct cli *cli, struct slice name)
{
    const struct groups_tool *tool = cli->state;
    struct group group;
    struct reset_rows rows = find_rows(cli, name, &group);
    for (int32_t k = 0; k < rows.count; k++) {
        tell_note(&rows.items[k]);
    }
    if (cli_has(cli, "execute") && rows.count > 0) {
        commit(cli, &group, &rows);
    }
    if (cli_has(cli, "execute") && rows.items != NULL && tool->after_reset != NULL) {
        tool->after_reset(cli, &group); /* also if the group had no offset to reset */
    }
    java_sort(rows.items, (size_t)rows.count, sizeof *rows.items, JAVA_PARTITION, JAVA_CAPACITY);
    return rows;
}

/* As wide as the longest name, and not less than this. */
enum { NAME_WIDTH_MIN = 15 };

static void put_table(const struct groups_tool *tool, const struct reset_rows *rows,
                      struct buf *out)
{
    int group = NAME_WIDTH_MIN;
    int topic = NAME_WIDTH_MIN;
    for (int32_t i = 0; i < tool->count; i++) {
        group = (int)max_size((size_t)group, tool->names[i].len);
        for (int32_t k = 0; k < rows[i].count; k++) {
            topic = (int)max_size((size_t)topic, rows[i].items[k].topic.len);
        }
    }
    if (tool->reset_name_width > 0) {
        group = topic = tool->reset_name_width;
    }
    if (tool->count > 0) {
        buf_printf(out, "\n%-*s %-*s %-10s %s", group, "GROUP", topic, "TOPIC", "PARTITION",
                   "NEW-OFFSET");
    }
    for (int32_t i = 0; i < tool->count; i++) {
        for (int32_t k = 0; k < rows[i].count; k++) {
            const struct reset_row *row = &rows[i].items[k];
            buf_printf(out, "\n%-*.*s %-*.*s %-10" PRId32 " %" PRId64, group,
                       SLICE_ARG(tool->names[i]), topic, SLICE_ARG(row->topic), row->partition,
                       row->target);
        }
    }
}

static void put_export(const struct groups_tool *tool, const struct reset_rows *rows,
                       bool with_groups, struct buf *out)
{
    for (int32_t i = 0; i < tool->count; i++) {
        for (int32_t k = 0; k < rows[i].count; k++) {
            reset_put_csv(&rows[i].items[k], with_groups ? tool->names[i] : SLICE_NULL, out);
        }
    }
}

void groups_reset(struct cli *cli)
{
    struct groups_tool *tool = cli->state;
    struct buf out = {0};
    read_way(cli, &tool->reset);
    struct reset_rows *rows = ARENA_ARRAY(&cli->arena, (size_t)tool->count, struct reset_rows);
    for (int32_t i = 0; i < tool->count; i++) {
        rows[i] = reset_one(cli, tool->names[i]);
    }
    if (cli_has(cli, "export")) {
        put_export(tool, rows, args_times(&cli->args, "group") != 1, &out);
    } else {
        put_table(tool, rows, &out);
    }
    buf_put_str(&out, "\n");
    cli_print(cli, &out);
}
