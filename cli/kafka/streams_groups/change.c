/* kafka-streams-groups --reset-offsets, --delete-offsets and --delete: what they do beyond those of
 * kafka-consumer-groups. They know the group's input topics, and can delete its internal ones. */
#include <fnmatch.h>
#include <stdio.h>

#include "cli/client/admin/topics.h"
#include "cli/kafka/streams_groups/tool.h"

/* ---- the topics of a group ---- */

static bool is_input(const struct group *group, struct slice topic)
{
    const struct wire_streams_group_describe_response_groups_topology *t = group->streams->topology;
    for (int32_t i = 0; i < t->subtopologies_count; i++) {
        for (int32_t k = 0; k < t->subtopologies[i].source_topics_count; k++) {
            if (slice_cmp(t->subtopologies[i].source_topics[k], topic) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Any member can call any topic a changelog, so only names that Kafka Streams makes up count. */
static bool has_internal_name(struct cli *cli, const struct group *group, struct slice topic)
{
    static const char *const patterns[] = {
        "-*-changelog", "-*-repartition", "-*-subscription-registration-topic",
        "-*-subscription-response-topic", "-*KTABLE-FK-JOIN-SUBSCRIPTION-*-topic"};
    const char *name = arena_str(&cli->arena, topic);
    if (topic.len < group->name.len || memcmp(name, group->name.data, group->name.len) != 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        if (fnmatch(patterns[i], name + group->name.len, 0) == 0) {
            return true;
        }
    }
    return false;
}

static void add_internal(struct cli *cli, const struct group *group,
                         const struct wire_streams_topic_info *topics, int32_t count,
                         struct parts *out)
{
    for (int32_t i = 0; i < count; i++) {
        if (is_input(group, topics[i].name) || parts_find(out, topics[i].name, -1) != NULL) {
            continue;
        }
        if (has_internal_name(cli, group, topics[i].name)) {
            parts_add(out, &cli->arena, topics[i].name, -1);
        } else {
            groups_error("The topic '%.*s' is not named like an internal topic of the group "
                         "'%.*s', and is not deleted.",
                         SLICE_ARG(topics[i].name), SLICE_ARG(group->name));
        }
    }
}

static struct parts internal_topics(struct cli *cli, const struct group *group)
{
    const struct wire_streams_group_describe_response_groups_topology *t = group->streams->topology;
    struct parts topics = {0};
    for (int32_t i = 0; i < t->subtopologies_count; i++) {
        const struct wire_streams_described_subtopology *sub = &t->subtopologies[i];
        add_internal(cli, group, sub->repartition_source_topics,
                     sub->repartition_source_topics_count, &topics);
        add_internal(cli, group, sub->state_changelog_topics, sub->state_changelog_topics_count,
                     &topics);
    }
    return topics;
}

/* Those that the options name. True: none of them is left. */
static bool delete_internal_topics(struct cli *cli, const struct group *group)
{
    struct parts topics = internal_topics(cli, group);
    bool deleted = true;
    for (int32_t i = 0; i < topics.count; i++) {
        struct slice name = topics.items[i].topic;
        bool is_meant = cli_has(cli, "delete-all-internal-topics");
        for (const char **at = cli_texts(cli, "delete-internal-topic"); *at != NULL; at++) {
            is_meant = is_meant || slice_cmp(name, slice_str(*at)) == 0;
        }
        enum err e = is_meant ? topics_delete(cli, name) : ERR_NONE;
        if (e != ERR_NONE && e != ERR_UNKNOWN_TOPIC_OR_PARTITION) {
            groups_error("Internal topic '%.*s' could not be deleted due to: %s", SLICE_ARG(name),
                         tool_exception(cli, e, NULL));
            cli->has_failed = true;
            deleted = false;
        }
    }
    return deleted;
}

/* ---- offsets ---- */

static bool has_offset(const struct group *group, struct slice topic, int32_t partition)
{
    for (int32_t i = 0; i < group->offset_count; i++) {
        if (slice_cmp(group->offsets[i].topic, topic) == 0 &&
            (partition < 0 || group->offsets[i].partition == partition)) {
            return true;
        }
    }
    return false;
}

static bool has_offsets(const struct group *group, const struct parts *parts)
{
    for (int32_t i = 0; i < parts->count; i++) {
        if (!has_offset(group, parts->items[i].topic, parts->items[i].partition)) {
            return false;
        }
    }
    return true;
}

static void keep_input_offsets(struct group *group)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < group->offset_count; i++) {
        if (group->offsets[i].committed >= 0 && is_input(group, group->offsets[i].topic)) {
            group->offsets[kept++] = group->offsets[i];
        }
    }
    group->offset_count = kept;
}

bool streams_groups_before_reset(struct cli *cli, struct group *group)
{
    const struct reset *reset = &((const struct groups_tool *)cli->state)->reset;
    if (group->streams == NULL) {
        ask_fail(cli, NULL, ERR_GROUP_ID_NOT_FOUND); /* a commit would create a classic group */
    }
    if (!has_offsets(group, &reset->topics) || !has_offsets(group, &reset->partitions)) {
        groups_error("One or more topics are not part of the group '%.*s'.",
                     SLICE_ARG(group->name));
        return false;
    }
    if (cli_has(cli, "delete-internal-topic")) {
        struct parts internal = internal_topics(cli, group);
        for (const char **at = cli_texts(cli, "delete-internal-topic"); *at != NULL; at++) {
            if (parts_find(&internal, slice_str(*at), -1) == NULL) {
                tool_fail(cli, "'%s' is not an internal topic of the group '%.*s'.", *at,
                          SLICE_ARG(group->name));
            }
        }
    }
    if (cli_has(cli, "all-input-topics")) {
        keep_input_offsets(group);
    }
    return true;
}

void streams_groups_after_reset(struct cli *cli, const struct group *group)
{
    if (tool_count(cli, "delete-internal-topic,delete-all-internal-topics") > 0) {
        delete_internal_topics(cli, group);
    }
}

void streams_groups_delete_offsets(struct cli *cli)
{
    struct groups_tool *tool = cli->state;
    struct group group;
    ask_need(cli, NULL, group_describe_streams(cli, tool->names[0], &group));
    if (cli_has(cli, "all-input-topics")) {
        ask_need(cli, NULL, group_add_offsets(cli, &group));
        keep_input_offsets(&group);
    }
    for (int32_t i = 0; i < group.offset_count; i++) {
        parts_add(&tool->reset.partitions, &cli->arena, group.offsets[i].topic,
                  group.offsets[i].partition);
    }
    groups_delete_offsets(cli);
}

/* ---- groups ---- */

/* DeleteGroups would delete a group of any type. */
enum err streams_groups_check_deletable(struct cli *cli, struct part *name)
{
    struct group group;
    enum err e = group_describe_streams(cli, name->topic, &group);
    if (e == ERR_GROUP_ID_NOT_FOUND) {
        name->message = slice_str(
            arena_printf(&cli->arena, "Group '%.*s' does not exist or is not a streams group.",
                         SLICE_ARG(name->topic)));
    } else if (e == ERR_NONE && group.member_count > 0) {
        name->message = slice_str(arena_printf(&cli->arena, "Streams group '%.*s' is not EMPTY.",
                                               SLICE_ARG(name->topic)));
        e = ERR_NON_EMPTY_GROUP;
    }
    return e;
}

/* The topology goes with its group, so it is read first. */
void streams_groups_delete(struct cli *cli)
{
    const struct groups_tool *tool = cli->state;
    struct group *groups = ARENA_ARRAY(&cli->arena, (size_t)tool->count + 1, struct group);
    for (int32_t i = 0; i < tool->count && cli_has(cli, "delete-all-internal-topics"); i++) {
        if (group_describe_streams(cli, tool->names[i], &groups[i]) != ERR_NONE) {
            groups[i].streams = NULL; /* the deletion says why */
        }
    }
    struct parts outcomes = groups_delete_each(cli);
    const char *cleaned = NULL;
    for (int32_t i = 0; i < tool->count; i++) {
        if (groups[i].streams != NULL &&
            parts_find(&outcomes, tool->names[i], 0)->error == ERR_NONE &&
            delete_internal_topics(cli, &groups[i])) {
            cleaned = arena_printf(&cli->arena, "%s%s%.*s", cleaned == NULL ? "" : cleaned,
                                   cleaned == NULL ? "" : "', '", SLICE_ARG(tool->names[i]));
        }
    }
    if (cleaned != NULL) {
        printf("Deletion of associated internal topics of the streams groups ('%s') was "
               "successful.\n",
               cleaned);
    }
}
