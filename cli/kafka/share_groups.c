/* kafka-share-groups. Resetting offsets and deleting groups are those of kafka-consumer-groups. */
#include <stdio.h>
#include <stdlib.h>

#include "cli/kafka/consumer_groups/tool.h"

/* ---- describe ---- */

static void print_offsets(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {{"GROUP          ", NULL, TABLE_TEXT},
                                                  {"TOPIC          ", NULL, TABLE_TEXT},
                                                  {"PARTITION ", NULL, TABLE_NUMBER},
                                                  {"LEADER-EPOCH ", NULL, TABLE_NUMBER},
                                                  {"START-OFFSET ", NULL, TABLE_NUMBER},
                                                  {"LAG", NULL, TABLE_NUMBER},
                                                  {0}};
    if (group->offset_count == 0) {
        printf("\nShare group '%.*s' has no offset information.\n", SLICE_ARG(group->name));
        return;
    }
    tool_table(cli, columns);
    for (const struct group_offset *row = group->offsets;
         row < group->offsets + group->offset_count; row++) {
        TABLE_ROW(&cli->out, group->name, row->topic, row->partition,
                  table_cell_known(row->committed < 0 ? -1 : row->leader_epoch),
                  table_cell_known(row->committed), table_cell_known(row->lag));
    }
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 3);
    }
    groups_print_table(cli);
}

static void say_if_empty(const struct group *group)
{
    if (slice_eq_str(group->state, "Empty")) {
        tool_say("\nShare group '%.*s' has no active members.", SLICE_ARG(group->name));
    }
}

static void print_state(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {{"GROUP          ", NULL, TABLE_TEXT},
                                                  {"COORDINATOR (ID)         ", NULL, TABLE_TEXT},
                                                  {"STATE          ", NULL, TABLE_TEXT},
                                                  {"GROUP-EPOCH ", NULL, TABLE_NUMBER},
                                                  {"ASSIGNMENT-EPOCH ", NULL, TABLE_NUMBER},
                                                  {"#MEMBERS", NULL, TABLE_NUMBER},
                                                  {0}};
    say_if_empty(group);
    tool_table(cli, columns);
    TABLE_ROW(&cli->out, group->name, groups_coordinator_text(cli, group), group->state,
              group->epoch, group->assignment_epoch, group->member_count);
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 4);
        table_drop(&cli->out, 3);
    }
    groups_print_table(cli);
}

static void print_members(struct cli *cli, const struct group *group)
{
    static const struct table_column columns[] = {
        {"GROUP          ", NULL, TABLE_TEXT}, {"CONSUMER-ID    ", NULL, TABLE_TEXT},
        {"HOST           ", NULL, TABLE_TEXT}, {"CLIENT-ID      ", NULL, TABLE_TEXT},
        {"#PARTITIONS ", NULL, TABLE_NUMBER},  {"MEMBER-EPOCH ", NULL, TABLE_NUMBER},
        {"ASSIGNMENT", NULL, TABLE_TEXT},      {0}};
    say_if_empty(group);
    if (group->member_count == 0) {
        return;
    }
    qsort(group->members, (size_t)group->member_count, sizeof *group->members, order_slices);
    tool_table(cli, columns);
    for (const struct group_member *m = group->members; m < group->members + group->member_count;
         m++) {
        struct buf assignment = {0};
        parts_put(&m->assigned, ";", &assignment);
        TABLE_ROW(&cli->out, group->name, m->id, m->host, m->client_id, m->assigned.count, m->epoch,
                  assignment.len == 0 ? slice_str("") : buf_slice(&assignment));
        buf_fini(&assignment);
    }
    if (!cli_has(cli, "verbose")) {
        table_drop(&cli->out, 5);
    }
    groups_print_table(cli);
}

static void describe(struct cli *cli)
{
    const struct groups_tool *tool = cli->state;
    struct group *groups = ARENA_ARRAY(&cli->arena, (size_t)tool->count + 1, struct group);
    for (int32_t i = 0; i < tool->count; i++) {
        ask_need(cli, NULL, group_describe_share(cli, tool->names[i], &groups[i]));
        if (tool_count(cli, "members,state") == 0) {
            ask_need(cli, NULL, group_add_offsets(cli, &groups[i]));
        }
    }
    for (int32_t i = 0; i < tool->count; i++) {
        (cli_has(cli, "members") ? print_members
         : cli_has(cli, "state") ? print_state
                                 : print_offsets)(cli, &groups[i]);
    }
}

/* ---- changes ---- */

/* DeleteGroups would delete a group of any type. Kafka's messages differ from the cluster's here.
 */
static enum err check_deletable(struct cli *cli, struct part *name)
{
    struct group group;
    const char *id = arena_str(&cli->arena, name->topic);
    enum err e = group_describe_share(cli, name->topic, &group);
    if (e == ERR_GROUP_ID_NOT_FOUND) {
        name->message =
            slice_str(arena_printf(&cli->arena, "Group '%s' is not a share group.", id));
    } else if (e == ERR_NONE && group.member_count > 0) {
        name->message = slice_str(arena_printf(&cli->arena, "Share group '%s' is not EMPTY.", id));
        e = ERR_NON_EMPTY_GROUP;
    }
    return e;
}

static void delete_offsets(struct cli *cli)
{
    static const struct table_column columns[] = {
        {"TOPIC          ", NULL, TABLE_TEXT}, {"STATUS", NULL, TABLE_TEXT}, {0}};
    struct parts topics = {0};
    for (const char **at = cli_texts(cli, "topic"); *at != NULL; at++) {
        if (parts_find(&topics, slice_str(*at), -1) == NULL) {
            parts_add(&topics, &cli->arena, slice_str(*at), -1);
        }
    }
    parts_sort(&topics);
    enum err e = group_delete_start_offsets(cli, cli_text(cli, "group"), &topics);
    if (client_why(cli)[0] != '\0') {
        ask_fail(cli, NULL, e);
    }
    struct slice message = cli->message.len > 0 ? cli->message : slice_str(tool_error_text(e));
    if (e != ERR_NONE) {
        groups_error("%.*s", SLICE_ARG(message));
    }
    tool_table(cli, columns);
    for (const struct part *topic = topics.items; topic < topics.items + topics.count; topic++) {
        struct slice why = e != ERR_NONE            ? message
                           : topic->message.len > 0 ? topic->message
                                                    : slice_str(tool_error_text(topic->error));
        TABLE_ROW(&cli->out, topic->topic,
                  e == ERR_NONE && topic->error == ERR_NONE
                      ? "Successful"
                      : arena_printf(&cli->arena, "Error: %.*s", SLICE_ARG(why)));
    }
    groups_print_table(cli);
}

/* Unlike kafka-consumer-groups, this tool fails for a group with members. */
static void reset(struct cli *cli)
{
    struct group group;
    const char *name = cli_text(cli, "group");
    if (group_describe_share(cli, slice_str(name), &group) == ERR_NONE && group.member_count > 0) {
        cli_fail(cli, "Share group '%s' is not empty.", name);
    }
    groups_reset(cli);
}

/* ---- the command line ---- */

static void check_reset(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "dry-run,execute") < 2,
                "Option [reset-offsets] only accepts one of [execute] and [dry-run]");
    cli_require(cli, tool_count(cli, "dry-run,execute") > 0,
                "Option [reset-offsets] takes the option: [execute] or [dry-run]");
    cli_require(cli, args_times(&cli->args, "group") == 1,
                "Option [reset-offsets] takes the option: [group]");
    cli_require(cli, tool_count(cli, "topic,all-topics,from-file") > 0,
                "Option [reset-offsets] takes one of these options: [all-topics], [from-file], "
                "[topic]");
    tool_allow(cli, "topic", "all-topics,from-file");
    tool_allow(cli, "all-topics", "from-file");
    cli_require(cli,
                tool_count(cli, "to-offset,to-earliest,to-latest,to-datetime,to-current,from-file,"
                                "shift-by,by-duration") > 0,
                "Option [reset-offsets] takes one of these options: [from-file], [to-current], "
                "[to-datetime], [to-earliest], [to-latest], [to-offset]");
    groups_check_reset(cli);
}

static void check_delete(struct cli *cli)
{
    cli_require(cli, tool_count(cli, "group,all-groups") > 0,
                "Option [delete] takes the options [group] or [all-groups].");
    cli_require(cli, tool_count(cli, "group,all-groups") < 2,
                "Option [delete] takes either [group] or [all-groups], not both.");
    cli_require(cli, tool_count(cli, "topic,all-topics") == 0,
                "Option [delete] does not take the options [topic] or [all-topics].");
}

static const struct groups_action actions[] = {
    {"list", NULL, groups_print_list},        {"describe", groups_check_describe, describe},
    {"delete", check_delete, groups_delete},  {"reset-offsets", check_reset, reset},
    {"delete-offsets", NULL, delete_offsets}, {0}};

static void check(struct cli *cli)
{
    static const char *const states[] = {"Stable", "Dead", "Empty", NULL};
    struct groups_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct groups_tool);
    *tool = (struct groups_tool){.noun = "share",
                                 .actions = actions,
                                 .describe = group_describe_share,
                                 .check_deletable = check_deletable,
                                 .filters[GROUPS_TYPES] = {slice_str("share")},
                                 .filter_counts[GROUPS_TYPES] = 1};
    groups_check_available(cli);
    tool_require(cli, "bootstrap-server");
    groups_check_actions(cli);
    cli_require(cli,
                !cli_has(cli, "delete-offsets") ||
                    (args_times(&cli->args, "group") == 1 && cli_has(cli, "topic")),
                "Option [delete-offsets] takes the following options: [group], [topic]");
    tool_allow(cli, "group", "all-groups,list");
    tool_allow(cli, "topic", "describe,list");
    cli_require(cli, tool_count(cli, "list,describe,delete,reset-offsets,delete-offsets") == 1,
                "Command must include exactly one action: --list, --describe, --delete, "
                "--reset-offsets, --delete-offsets.");
    cli_require(cli, groups_read_filters(cli, "state", states, GROUPS_STATES),
                "Invalid state list '%s'. Valid states are: Stable, Dead, Empty",
                cli_text(cli, "state"));
    if (cli_has(cli, "reset-offsets")) {
        cluster_parts_of_option(cli, &tool->reset.partitions, &tool->reset.topics);
    }
}

static const struct args_option options[] = {GROUPS_OPTIONS, {0}};

const struct cli_verb kafka_share_groups = {
    .name = "kafka-share-groups",
    .about = "Lists, describes and deletes share groups, and sets their start offsets",
    .options = options,
    .repeats = "group,topic",
    .check = check,
    .ask = groups_run,
    .complain = groups_complain,
};
