/* craft group list, describe. */
#include "cli/client/admin/group_lags.h"

/* ---- list ---- */

static void list(struct cli *cli)
{
    struct group_list list = {0};
    enum err e = group_list(cli, &list);
    for (int32_t i = 0; i < list.count; i++) {
        const struct group_listing *group = &list.items[i];
        TABLE_ROW(&cli->out, group->name, table_cell_filled(group->type),
                  table_cell_filled(group->state), group->protocol_type, group->coordinator);
    }
    if (e != ERR_NONE && list.failed_broker >= 0 && !client_name_silent(cli, "groups")) {
        cli_fail(cli, "the groups of broker %" PRId32 " are missing: %s", list.failed_broker,
                 client_cause(cli, e));
    }
    ask_need_most(cli, "groups", e);
}

static const struct table_column columns[] = {{"GROUP", "groupId", TABLE_TEXT},
                                              {"TYPE", "type", TABLE_TEXT},
                                              {"STATE", "state", TABLE_TEXT},
                                              {"PROTOCOL TYPE", "protocolType", TABLE_TEXT},
                                              {"COORDINATOR", "coordinator", TABLE_NUMBER},
                                              {0}};

const struct cli_verb cli_group_list = {
    .name = "group list",
    .about = "Lists the groups of all types",
    .examples = "craft group list {B}\n"
                "craft group list {B} --format json",
    .columns = columns,
    .ask = list,
};

/* ---- describe ---- */

static void check_view(struct cli *cli)
{
    cli_require(cli, !cli_has(cli, "members") || !cli_has(cli, "offsets"),
                "give --members or --offsets; without them both are shown");
}

static const struct table_column offset_columns[] = {
    {"TOPIC", "topic", TABLE_TEXT},        {"PARTITION", "partition", TABLE_NUMBER},
    {"COMMITTED", "offset", TABLE_NUMBER}, {"LOG END", "logEndOffset", TABLE_NUMBER},
    {"LAG", "lag", TABLE_NUMBER},          {"MEMBER", "memberId", TABLE_TEXT},
    {"METADATA", "metadata", TABLE_TEXT},
};

static void fill_offsets(struct table *t, const struct group *group)
{
    table_init(t, offset_columns, ARRAY_LEN(offset_columns));
    for (int32_t i = 0; i < group->offset_count; i++) {
        const struct group_offset *row = &group->offsets[i];
        TABLE_ROW(t, row->topic, row->partition, table_cell_known(row->committed),
                  table_cell_known(row->log_end), table_cell_known(row->lag),
                  row->member == NULL ? SLICE_NULL : row->member->id,
                  table_cell_filled(row->metadata));
    }
}

static const struct table_column member_columns[] = {
    {"MEMBER", "memberId", TABLE_TEXT},         {"INSTANCE", "groupInstanceId", TABLE_TEXT},
    {"CLIENT", "clientId", TABLE_TEXT},         {"HOST", "clientHost", TABLE_TEXT},
    {"PARTITIONS", "partitions", TABLE_NUMBER}, {"ASSIGNMENT", "assignment", TABLE_TEXT},
};

static void fill_members(struct table *t, const struct group *group, bool with_assignment)
{
    struct buf text = {0};
    table_init(t, member_columns, ARRAY_LEN(member_columns));
    for (int32_t i = 0; i < group->member_count; i++) {
        const struct group_member *member = &group->members[i];
        buf_reset(&text);
        parts_put(&member->assigned, " ", &text);
        TABLE_ROW(t, member->id, member->instance_id, member->client_id, member->host,
                  member->assigned.count, table_cell_filled(buf_slice(&text)));
    }
    table_sort(t);
    if (!with_assignment) {
        table_drop(t, t->column_count - 1);
    }
    buf_fini(&text);
}

static void print_json(const struct group *group, const struct table *members,
                       const struct table *offsets, struct buf *out)
{
    json_t *root = json_object();
    json_object_set_new(root, "groupId", table_json_text(group->name));
    json_object_set_new(root, "type", json_string(group->type));
    json_object_set_new(root, "state", table_json_text(group->state));
    json_object_set_new(root, "protocolType", table_json_text(group->protocol_type));
    json_object_set_new(root, "protocol", table_json_text(group->assignor));
    json_object_set_new(root, "coordinator", json_integer(group->coordinator));
    if (members != NULL) {
        json_object_set_new(root, "members", table_json(members));
    }
    if (offsets != NULL) {
        json_object_set_new(root, "offsets", table_json(offsets));
    }
    table_print_json(root, out);
}

static void print_for_people(const struct group *group, const struct table *members,
                             const struct table *offsets, struct buf *out)
{
    bool is_plain = !group_is_share(group) && strcmp(group->type, "streams") != 0;
    buf_printf(out, "%s%sgroup ", is_plain ? "" : group->type, is_plain ? "" : " ");
    table_put_escaped(out, group->name);
    buf_printf(out, ", state %.*s, coordinator %" PRId32, SLICE_ARG(group->state),
               group->coordinator);
    if (group->assignor.len > 0) {
        buf_put_str(out, ", assigned by ");
        table_put_escaped(out, group->assignor);
    }
    buf_put_str(out, "\n");
    if (members != NULL && members->count > 0) {
        buf_put_str(out, "\n");
        table_print(members, TABLE_FOR_PEOPLE, out);
    }
    if (offsets != NULL && offsets->count > 0) {
        buf_put_str(out, "\n");
        table_print(offsets, TABLE_FOR_PEOPLE, out);
    }
}

static void print(struct cli *cli, const struct group *group)
{
    struct buf out = {0};
    struct table members;
    struct table offsets;
    bool only_members = cli_has(cli, "members");
    fill_members(&members, group, only_members);
    fill_offsets(&offsets, group);
    const struct table *shown_members = cli_has(cli, "offsets") ? NULL : &members;
    const struct table *shown_offsets = only_members ? NULL : &offsets;
    switch (cli->format) {
    case TABLE_JSON:
        print_json(group, shown_members, shown_offsets, &out);
        break;
    case TABLE_TSV:
        table_print(only_members ? &members : &offsets, TABLE_TSV, &out);
        break;
    case TABLE_FOR_PEOPLE:
        print_for_people(group, shown_members, shown_offsets, &out);
        break;
    }
    cli_print(cli, &out);
    table_fini(&members);
    table_fini(&offsets);
}

static void describe(struct cli *cli)
{
    struct group group;
    const char *name = cli->args.words[0];
    enum err e = group_describe_any(cli, slice_str(name), &group);
    if (e == ERR_NONE) {
        e = group_add_offsets(cli, &group);
    }
    /* What the coordinator does not know is dead; brokers before DescribeGroups version 6 say so of
     * any name. */
    if (e == ERR_NONE && slice_eq_str(group.state, "Dead") && group.offset_count == 0) {
        e = ERR_GROUP_ID_NOT_FOUND;
    }
    if (e == ERR_NONE && !group_is_share(&group)) {
        e = group_refresh_topics(cli, &group);
        group_add_uncommitted(cli, &group);
    }
    if (e == ERR_NONE) {
        e = group_add_log_ends(cli, &group);
    }
    if (e != ERR_NONE) {
        cli->message = SLICE_NULL;
        ask_fail(cli, name, e);
    }
    group_add_lags(cli, &group);
    int32_t uncommitted = 0;
    int64_t lag = 0;
    for (int32_t i = 0; i < group.offset_count; i++) {
        const struct group_offset *row = &group.offsets[i];
        uncommitted += group_offset_lacks_commit(row);
        lag += row->unread;
        if (row->log_end >= 0 && row->committed > row->log_end) {
            cli_say(cli, "the offset in %.*s-%" PRId32 " is beyond the end of the log",
                    SLICE_ARG(row->topic), row->partition);
        }
    }
    if (uncommitted > 0 && group_divides_topics(&group)) {
        cli_say(cli,
                "the group is %" PRId64 " records behind, counted from the log's start in %" PRId32
                " partition%s with records but no commit",
                lag, uncommitted, uncommitted == 1 ? "" : "s");
    }
    print(cli, &group);
}

static const struct args_option describe_options[] = {
    ARGS_FLAG("members", "only the members and their partitions"),
    ARGS_FLAG("offsets", "only the offsets"),
    {0}};

const struct cli_verb cli_group_describe = {
    .name = "group describe",
    .words = "GROUP",
    .uses = CLI_USES_FORMAT,
    .about = "Shows a group's members, offsets and lag",
    .more = "LAG counts the records that the group can still read, so not the deleted ones.\n"
            "In a share group COMMITTED is the start offset, the oldest record that is not "
            "finished,\nand LAG leaves out the finished records after it.",
    .examples = "craft group describe billing {B}\n"
                "craft group describe billing --members {B} --format tsv",
    .options = describe_options,
    .check = check_view,
    .ask = describe,
};
