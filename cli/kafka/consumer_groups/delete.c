/* kafka-consumer-groups --delete and --delete-offsets. */
#include <stdio.h>

#include "cli/kafka/consumer_groups/tool.h"
#include "cli/kafka/java_order.h"

/* ---- delete ---- */

/* The groups whose deletion ended well, as Kafka lists them. */
static void print_deleted(const struct parts *groups)
{
    const char *comma = "";
    for (int32_t i = 0; i < groups->count; i++) {
        if (groups->items[i].error == ERR_NONE) {
            printf("%s%.*s", comma, SLICE_ARG(groups->items[i].topic));
            comma = "', '";
        }
    }
}

struct parts groups_delete_each(struct cli *cli)
{
    const struct groups_tool *tool = cli->state;
    struct parts groups = {0};
    int32_t failed = 0;
    for (int32_t i = 0; i < tool->count; i++) {
        struct part *group = parts_add(&groups, &cli->arena, tool->names[i], 0);
        group->error = tool->check_deletable == NULL ? ERR_NONE : tool->check_deletable(cli, group);
        if (group->error == ERR_NONE) {
            group->error = group_delete(cli, arena_str(&cli->arena, group->topic));
        }
        if (client_why(cli)[0] != '\0') {
            for (const struct part *done = groups.items; done < group; done++) {
                cli_say(cli, "%.*s: %s", SLICE_ARG(done->topic),
                        done->error == ERR_NONE ? "deleted" : err_text(done->error));
            }
            ask_fail(cli, NULL, group->error);
        }
        failed += group->error != ERR_NONE;
    }
    java_sort(groups.items, (size_t)groups.count, sizeof *groups.items, JAVA_STRING, JAVA_CAPACITY);
    if (failed == 0) {
        printf("Deletion of requested %s groups ('", tool->noun);
        print_deleted(&groups);
        puts("') was successful.");
        return groups;
    }
    groups_error("Deletion of some %s groups failed:", tool->noun);
    for (int32_t i = 0; i < groups.count; i++) {
        if (groups.items[i].error != ERR_NONE) {
            printf("* Group '%.*s' could not be deleted due to: %s\n",
                   SLICE_ARG(groups.items[i].topic),
                   tool_exception(cli, groups.items[i].error,
                                  groups.items[i].message.len > 0
                                      ? arena_str(&cli->arena, groups.items[i].message)
                                      : NULL));
        }
    }
    if (failed < groups.count) {
        printf("\nThese %s groups were deleted successfully: '", tool->noun);
        print_deleted(&groups);
        puts("'");
    }
    return groups;
}

void groups_delete(struct cli *cli)
{
    groups_delete_each(cli);
}

/* ---- delete offsets ---- */

static void say_forgotten(struct cli *cli, const char *group, enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
        printf("Request succeeded for deleting offsets from group %s.\n", group);
        return;
    case ERR_INVALID_GROUP_ID:
    case ERR_GROUP_ID_NOT_FOUND:
    case ERR_GROUP_AUTHORIZATION_FAILED:
    case ERR_NON_EMPTY_GROUP:
        groups_error("%s", tool_error_text(e));
        return;
    case ERR_GROUP_SUBSCRIBED_TO_TOPIC:
    case ERR_TOPIC_AUTHORIZATION_FAILED:
    case ERR_UNKNOWN_TOPIC_OR_PARTITION:
        groups_error("Encountered some partition-level error, see the follow-up details.");
        return;
    default:
        if (client_why(cli)[0] != '\0') {
            ask_complain(cli, NULL, e);
        } else {
            groups_error("Encountered some unknown error: %s", err_name(e));
        }
    }
}

static void print_forgotten(struct cli *cli, const struct parts *parts)
{
    static const struct table_column columns[] = {{"TOPIC          ", NULL, TABLE_TEXT},
                                                  {"PARTITION ", NULL, TABLE_NUMBER},
                                                  {"STATUS", NULL, TABLE_TEXT},
                                                  {0}};
    tool_table(cli, columns);
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        const char *status =
            part->error == ERR_NONE
                ? "Successful"
                : arena_printf(&cli->arena, "Error: org.apache.kafka.common.errors.%s: %s",
                               tool_error_class(part->error), tool_error_text(part->error));
        TABLE_ROW(&cli->out, part->topic, table_cell_known(part->partition), status);
    }
    puts("");
    tool_print_table(cli, false, "-");
}

/* Topics that are not known are rows of their own; the others' partitions are asked for. */
void groups_delete_offsets(struct cli *cli)
{
    const struct reset *wanted = &((const struct groups_tool *)cli->state)->reset;
    const char *group = cli_text(cli, "group");
    struct parts parts = wanted->partitions;
    struct parts unknown = {0};
    for (int32_t i = 0; i < wanted->topics.count; i++) {
        struct parts one = {&wanted->topics.items[i], 1, 0};
        struct slice missing;
        enum err e = cluster_expand(cli, &one, &parts, &missing);
        if (e != ERR_NONE) {
            parts_add(&unknown, &cli->arena, missing, -1)->error = e;
        }
    }
    enum err e = group_forget(cli, group, &parts);
    enum err worst = e;
    for (int32_t i = 0; i < parts.count; i++) {
        struct part *part = &parts.items[i];
        part->error = e == ERR_NONE ? part->error : e;
        worst = worst == ERR_NONE ? part->error : worst;
    }
    for (int32_t i = 0; i < unknown.count; i++) {
        *parts_add(&parts, &cli->arena, SLICE_NULL, 0) = unknown.items[i];
    }
    parts_sort(&parts);
    say_forgotten(cli, group, worst);
    print_forgotten(cli, &parts);
}
