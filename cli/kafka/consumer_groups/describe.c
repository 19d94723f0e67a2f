/* kafka-consumer-groups --describe. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/kafka/consumer_groups/tool.h"
#include "cli/kafka/java_order.h"

/* ---- the state ---- */

/* False: there is no such group. What is special about it is told. */
static bool tell_state(const struct group *group)
{
    if (slice_eq_str(group->state, "Dead")) {
        groups_error("Consumer group '%.*s' does not exist.", SLICE_ARG(group->name));
        return false;
    }
    if (slice_eq_str(group->state, "Empty")) {
        tool_say("\nConsumer group '%.*s' has no active members.", SLICE_ARG(group->name));
    } else if (!slice_eq_str(group->state, "Stable")) {
        tool_say("\nWarning: Consumer group '%.*s' is rebalancing.", SLICE_ARG(group->name));
    }
    return true;
}

static void print_state(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {{"GROUP          ", NULL, TABLE_TEXT},
                                                  {"COORDINATOR (ID)         ", NULL, TABLE_TEXT},
                                                  {"ASSIGNMENT-STRATEGY ", NULL, TABLE_TEXT},
                                                  {"STATE               ", NULL, TABLE_TEXT},
                                                  {"GROUP-EPOCH    ", NULL, TABLE_NUMBER},
                                                  {"TARGET-ASSIGNMENT-EPOCH  ", NULL, TABLE_NUMBER},
                                                  {"#MEMBERS", NULL, TABLE_NUMBER},
                                                  {0}};
    if (!tell_state(group)) {
        return;
    }
    tool_table(cli, columns);
    TABLE_ROW(&cli->out, group->name, groups_coordinator_text(cli, group),
              table_cell_filled(group->assignor), group->state, table_cell_known(group->epoch),
              table_cell_known(group->assignment_epoch), group->member_count);
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 5);
        table_drop(&cli->out, 4);
    }
    groups_print_table(cli);
}

/* ---- offsets ---- */

/* Members with many partitions come first, nobody last. */
static int compare_members(const void *a, const void *b)
{
    const struct group_member *x = *(const struct group_member *const *)a;
    const struct group_member *y = *(const struct group_member *const *)b;
    return x->assigned.count != y->assigned.count ? y->assigned.count - x->assigned.count
                                                  : (x > y) - (x < y);
}

static int compare_numbers(const void *a, const void *b)
{
    const struct group_offset *x = a;
    const struct group_offset *y = b;
    return x->partition != y->partition ? x->partition - y->partition
                                        : slice_cmp(x->topic, y->topic);
}

/* What the member (NULL: nobody) consumes, in the order of Java's map. */
static void add_offsets(struct cli *cli, const struct group *group,
                        const struct group_member *member)
{
    struct group_offset *rows =
        ARENA_ARRAY(&cli->arena, (size_t)group->offset_count + 1, struct group_offset);
    size_t count = 0;
    for (int32_t i = 0; i < group->offset_count; i++) {
        if (group->offsets[i].member == member) {
            rows[count++] = group->offsets[i];
        }
    }
    qsort(rows, count, sizeof *rows, compare_numbers);
    java_sort(rows, count, sizeof *rows, JAVA_PARTITION, JAVA_CAPACITY);
    for (size_t i = 0; i < count; i++) {
        const struct group_offset *row = &rows[i];
        bool has_lag = row->committed >= 0 && row->log_end >= 0;
        TABLE_ROW(
            &cli->out, group->name, row->topic, row->partition, table_cell_known(row->leader_epoch),
            table_cell_known(row->committed), table_cell_known(row->log_end),
            has_lag ? json_integer(row->log_end - row->committed) : json_null(),
            member == NULL ? SLICE_NULL : member->id, member == NULL ? SLICE_NULL : member->host,
            member == NULL ? SLICE_NULL : member->client_id);
    }
}

static void print_offsets(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {{"GROUP          ", NULL, TABLE_TEXT},
                                                  {"TOPIC          ", NULL, TABLE_TEXT},
                                                  {"PARTITION ", NULL, TABLE_NUMBER},
                                                  {"LEADER-EPOCH   ", NULL, TABLE_NUMBER},
                                                  {"CURRENT-OFFSET ", NULL, TABLE_NUMBER},
                                                  {"LOG-END-OFFSET ", NULL, TABLE_NUMBER},
                                                  {"LAG            ", NULL, TABLE_NUMBER},
                                                  {"CONSUMER-ID    ", NULL, TABLE_TEXT},
                                                  {"HOST           ", NULL, TABLE_TEXT},
                                                  {"CLIENT-ID", NULL, TABLE_TEXT},
                                                  {0}};
    if (!tell_state(group) || group->offset_count == 0) {
        return;
    }
    size_t count = (size_t)group->member_count;
    const struct group_member **members =
        ARENA_ARRAY(&cli->arena, count + 1, const struct group_member *);
    for (size_t i = 0; i < count; i++) {
        members[i] = &group->members[i];
    }
    qsort(members, count, sizeof *members, compare_members);
    tool_table(cli, columns);
    for (size_t i = 0; i <= count; i++) { /* the last is NULL */
        add_offsets(cli, group, members[i]);
    }
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 3);
    }
    groups_print_table(cli);
}

/* ---- members ---- */

/* "orders:0,1;clicks:2"; null for none. */
static json_t *partitions_cell(const struct parts *parts)
{
    struct buf text = {0};
    parts_put(parts, ";", &text);
    json_t *cell = table_cell_filled(buf_slice(&text));
    buf_fini(&text);
    return cell;
}

static void print_members(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {{"GROUP          ", NULL, TABLE_TEXT},
                                                  {"CONSUMER-ID    ", NULL, TABLE_TEXT},
                                                  {"GROUP-INSTANCE-ID", NULL, TABLE_TEXT},
                                                  {"HOST           ", NULL, TABLE_TEXT},
                                                  {"CLIENT-ID      ", NULL, TABLE_TEXT},
                                                  {"#PARTITIONS    ", NULL, TABLE_NUMBER},
                                                  {"CURRENT-EPOCH  ", NULL, TABLE_NUMBER},
                                                  {"CURRENT-ASSIGNMENT  ", NULL, TABLE_TEXT},
                                                  {"TARGET-EPOCH   ", NULL, TABLE_NUMBER},
                                                  {"TARGET-ASSIGNMENT", NULL, TABLE_TEXT},
                                                  {0}};
    bool has_instances = false;
    (void)tell_state(group);
    tool_table(cli, columns);
    for (int32_t i = 0; i < group->member_count; i++) {
        const struct group_member *m = &group->members[i];
        bool is_new = m->epoch >= 0; /* classic members have no targets */
        has_instances = has_instances || m->instance_id.len > 0;
        TABLE_ROW(&cli->out, group->name, m->id,
                  slice_is_null(m->instance_id) ? slice_str("") : m->instance_id, m->host,
                  m->client_id, m->assigned.count, table_cell_known(m->epoch),
                  partitions_cell(&m->assigned),
                  table_cell_known(is_new ? group->assignment_epoch : -1),
                  is_new ? partitions_cell(&m->target) : json_null());
    }
    for (size_t i = 9; i > 5 && !cli_has(cli, "verbose"); i--) {
        table_drop(&cli->out, i);
    }
    if (!has_instances) {
        table_drop(&cli->out, 2);
    }
    groups_print_table(cli);
}

/* ---- the action ---- */

static enum err find(struct cli *cli, struct slice name, struct group *out)
{
    TRY(group_describe(cli, name, out));
    if (tool_count(cli, "members,state") > 0) {
        return ERR_NONE;
    }
    TRY(group_add_offsets(cli, out));
    return group_add_log_ends(cli, out);
}

void groups_describe(struct cli *cli)
{
    const struct groups_tool *tool = cli->state;
    struct group *groups = ARENA_ARRAY(&cli->arena, (size_t)tool->count + 1, struct group);
    for (int32_t i = 0; i < tool->count; i++) {
        enum err e = find(cli, tool->names[i], &groups[i]);
        ask_need(cli, NULL, e);
    }
    for (int32_t i = 0; i < tool->count; i++) {
        (cli_has(cli, "members") ? print_members
         : cli_has(cli, "state") ? print_state
                                 : print_offsets)(cli, &groups[i]);
    }
}
