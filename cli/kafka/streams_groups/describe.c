/* kafka-streams-groups --describe. */
#include "cli/kafka/java_order.h"
#include "cli/kafka/streams_groups/tool.h"

static void print_state(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {
        {"GROUP          ", NULL, TABLE_TEXT},   {"COORDINATOR (ID)         ", NULL, TABLE_TEXT},
        {"ASSIGNOR       ", NULL, TABLE_TEXT},   {"STATE                    ", NULL, TABLE_TEXT},
        {"GROUP-EPOCH    ", NULL, TABLE_NUMBER}, {"TARGET-ASSIGNMENT-EPOCH  ", NULL, TABLE_NUMBER},
        {"#MEMBERS", NULL, TABLE_NUMBER},        {0}};
    if (group->member_count == 0) {
        groups_error("Streams group '%.*s' has no active members.", SLICE_ARG(group->name));
    }
    tool_table(cli, columns);
    TABLE_ROW(&cli->out, group->name,
              arena_printf(&cli->arena, "%s (%" PRId32 ")",
                           client_node_address(cli, group->coordinator), group->coordinator),
              group->assignor, group->state, group->epoch, group->assignment_epoch,
              group->member_count);
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 5);
        table_drop(&cli->out, 4);
    }
    tool_print_table(cli, false, "-");
}

/* ---- members ---- */

/* "ACTIVE: 0:[0,1]; 1:[0]; " */
static void put_role(struct cli *cli, const char *role, const struct wire_streams_tasks *tasks,
                     int32_t count, struct buf *out)
{
    for (int32_t i = 0; i < count; i++) {
        buf_printf(out, "%s%.*s:[%s]; ", i == 0 ? role : "", SLICE_ARG(tasks[i].subtopology_id),
                   tool_ids(cli, tasks[i].partitions, tasks[i].partitions_count));
    }
}

static void put_tasks(struct cli *cli, const struct wire_streams_assignment *tasks, bool is_target,
                      struct buf *out)
{
    put_role(cli, is_target ? "TARGET-ACTIVE: " : "ACTIVE: ", tasks->active_tasks,
             tasks->active_tasks_count, out);
    put_role(cli, is_target ? "TARGET-STANDBY: " : "STANDBY: ", tasks->standby_tasks,
             tasks->standby_tasks_count, out);
    put_role(cli, is_target ? "TARGET-WARMUP: " : "WARMUP: ", tasks->warmup_tasks,
             tasks->warmup_tasks_count, out);
}

static void print_members(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {
        {"GROUP          ", NULL, TABLE_TEXT},  {"TARGET-ASSIGNMENT-EPOCH  ", NULL, TABLE_NUMBER},
        {"TOPOLOGY-EPOCH", NULL, TABLE_NUMBER}, {"MEMBER         ", NULL, TABLE_TEXT},
        {"MEMBER-PROTOCOL", NULL, TABLE_TEXT},  {"MEMBER-EPOCH   ", NULL, TABLE_NUMBER},
        {"PROCESS        ", NULL, TABLE_TEXT},  {"CLIENT-ID      ", NULL, TABLE_TEXT},
        {"ASSIGNMENTS", NULL, TABLE_TEXT},      {0}};
    static const size_t verbose_columns[] = {5, 4, 2, 1};
    if (group->member_count == 0) {
        return;
    }
    tool_table(cli, columns);
    for (int32_t i = 0; i < group->member_count; i++) {
        const struct wire_streams_described_member *m = &group->streams->members[i];
        struct buf tasks = {0};
        put_tasks(cli, &m->assignment, false, &tasks);
        if (cli_has(cli, "verbose")) {
            put_tasks(cli, &m->target_assignment, true, &tasks);
        }
        TABLE_ROW(&cli->out, group->name, group->assignment_epoch, group->streams->topology->epoch,
                  m->member_id, m->is_classic ? "classic" : "streams", m->member_epoch,
                  m->process_id, m->client_id, tasks.len == 0 ? slice_str("") : buf_slice(&tasks));
        buf_fini(&tasks);
    }
    for (size_t i = 0; i < ARRAY_LEN(verbose_columns) && !cli_has(cli, "verbose"); i++) {
        table_drop(&cli->out, verbose_columns[i]);
    }
    tool_print_table(cli, false, "-");
}

/* ---- offsets ---- */

/* Keeps the partitions of active tasks that exist. Without a commit, the whole log is lag. */
static void find_lags(struct cli *cli, struct group *group)
{
    struct parts starts = {0};
    ask_need(cli, NULL, group_add_offsets(cli, group));
    ask_need(cli, NULL, group_add_log_ends(cli, group));
    for (int32_t i = 0; i < group->offset_count; i++) {
        struct group_offset row = group->offsets[i];
        if (row.member != NULL && row.log_end >= 0) {
            group->offsets[starts.count] = row;
            parts_add(&starts, &cli->arena, row.topic, row.partition);
        }
    }
    group->offset_count = starts.count;
    ask_need(cli, NULL, cluster_offsets(cli, &starts, CLUSTER_EARLIEST));
    for (int32_t i = 0; i < starts.count; i++) {
        if (group->offsets[i].committed < 0 && starts.items[i].error == ERR_NONE) {
            group->offsets[i].lag = group->offsets[i].log_end - starts.items[i].offset;
        }
    }
}

static void print_offsets(struct cli *cli, struct group *group)
{
    static const struct table_column columns[] = {
        {"GROUP          ", NULL, TABLE_TEXT},   {"TOPIC          ", NULL, TABLE_TEXT},
        {"PARTITION ", NULL, TABLE_NUMBER},      {"CURRENT-OFFSET ", NULL, TABLE_NUMBER},
        {"LEADER-EPOCH   ", NULL, TABLE_NUMBER}, {"LOG-END-OFFSET ", NULL, TABLE_NUMBER},
        {"OFFSET-LAG", NULL, TABLE_NUMBER},      {0}};
    find_lags(cli, group);
    if (group->offset_count == 0) {
        return;
    }
    java_sort(group->offsets, (size_t)group->offset_count, sizeof *group->offsets, JAVA_PARTITION,
              JAVA_CAPACITY);
    tool_table(cli, columns);
    for (int32_t i = 0; i < group->offset_count; i++) {
        const struct group_offset *row = &group->offsets[i];
        TABLE_ROW(&cli->out, group->name, row->topic, row->partition,
                  table_cell_known(row->committed), table_cell_known(row->leader_epoch),
                  row->log_end, table_cell_known(row->lag));
    }
    for (size_t i = 5; i > 2 && !cli_has(cli, "verbose"); i--) {
        table_drop(&cli->out, i);
    }
    tool_print_table(cli, false, "-");
}

/* ---- the action ---- */

void streams_groups_describe(struct cli *cli)
{
    const struct groups_tool *tool = cli->state;
    for (int32_t i = 0; i < tool->count; i++) {
        struct group group;
        ask_need(cli, NULL, group_describe_streams(cli, tool->names[i], &group));
        if (cli_has(cli, "topology")) { /* only a Java plugin of Kafka's brokers stores one */
            groups_error("No topology description is stored for streams group '%.*s'.",
                         SLICE_ARG(group.name));
            cli->has_failed = true;
        } else if (cli_has(cli, "members")) {
            print_members(cli, &group);
        } else if (cli_has(cli, "state")) {
            print_state(cli, &group);
        } else {
            print_offsets(cli, &group);
        }
    }
}
