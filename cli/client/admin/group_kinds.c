/* The requests that differ for share groups (KIP-932) and streams groups (KIP-1071); see groups.h.
 */
#include <stdlib.h>

#include "base/grow.h"
#include "cli/client/admin/groups.h"

enum {
    SHARE_DESCRIBE_VERSION = 1,
    STREAMS_DESCRIBE_VERSION = 1,
    OFFSETS_VERSION = 1,
    ALTER_VERSION = 0,
    DELETE_VERSION = 0,
};

/* ---- share groups ---- */

static struct group_member
share_member_of(const struct wire_share_group_describe_response_groups_members *from,
                struct arena *arena)
{
    struct group_member member = {.id = from->member_id,
                                  .instance_id = SLICE_NULL,
                                  .client_id = from->client_id,
                                  .host = from->client_host,
                                  .epoch = from->member_epoch};
    for (int32_t i = 0; i < from->assignment.topic_partitions_count; i++) {
        parts_add_all(&member.assigned, arena, from->assignment.topic_partitions[i].topic_name,
                      from->assignment.topic_partitions[i].partitions,
                      from->assignment.topic_partitions[i].partitions_count);
    }
    member.target = member.assigned;
    return member;
}

enum err group_describe_share(struct cli *cli, struct slice name, struct group *out)
{
    struct wire_share_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    const void *body = NULL;
    *out = (struct group){.name = name, .type = "share", .protocol_type = slice_str("share")};
    TRY(ask_try(cli, arena_str(&cli->arena, name),
                CLIENT_CALL(ASK_GROUP, SHARE_GROUP_DESCRIBE, SHARE_DESCRIBE_VERSION, &request),
                &body));
    const struct wire_share_group_describe_response *response = body;
    if (response->groups_count != 1) {
        return ERR_MALFORMED;
    }
    const struct wire_share_group_describe_response_groups *from = response->groups;
    out->state = from->group_state;
    out->assignor = from->assignor_name;
    out->coordinator = cli->node;
    out->epoch = from->group_epoch;
    out->assignment_epoch = from->assignment_epoch;
    out->members = ARENA_ARRAY(&cli->arena, (size_t)from->members_count + 1, struct group_member);
    for (; out->member_count < from->members_count; out->member_count++) {
        out->members[out->member_count] =
            share_member_of(&from->members[out->member_count], &cli->arena);
    }
    return ERR_NONE;
}

bool group_is_share(const struct group *group)
{
    return group->type != NULL && strcmp(group->type, "share") == 0;
}

enum err group_add_start_offsets(struct cli *cli, struct group *group)
{
    struct wire_describe_share_group_offsets_request_groups wanted = {.group_id = group->name,
                                                                      .topics_count = -1};
    struct wire_describe_share_group_offsets_request request = {.groups = &wanted,
                                                                .groups_count = 1};
    const void *body = NULL;
    TRY(ask_try(cli, arena_str(&cli->arena, group->name),
                CLIENT_CALL(ASK_GROUP, DESCRIBE_SHARE_GROUP_OFFSETS, OFFSETS_VERSION, &request),
                &body));
    const struct wire_describe_share_group_offsets_response *response = body;
    if (response->groups_count != 1) {
        return ERR_MALFORMED;
    }
    for (int32_t i = 0; i < response->groups->topics_count; i++) {
        const struct wire_describe_share_group_offsets_response_groups_topics *topic =
            &response->groups->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            group->offsets = GROW(&cli->arena, group->offsets, group->offset_count);
            group->offsets[group->offset_count++] =
                (struct group_offset){.topic = topic->topic_name,
                                      .partition = topic->partitions[k].partition_index,
                                      .committed = topic->partitions[k].start_offset,
                                      .leader_epoch = topic->partitions[k].leader_epoch,
                                      .log_end = -1,
                                      .lag = topic->partitions[k].lag,
                                      .metadata = SLICE_NULL};
        }
    }
    if (group->offset_count > 0) {
        qsort(group->offsets, (size_t)group->offset_count, sizeof *group->offsets, parts_compare);
    }
    return ERR_NONE;
}

/* The error of the request as a whole; those of its topics and partitions do not count. */
static enum err change(struct cli *cli, const char *group, const struct client_call *call,
                       const void **body)
{
    enum err e = ask_try(cli, group, call, body);
    return *body == NULL ? e : wire_error(wire_response(call->api), *body, false, &cli->message);
}

enum err group_set_start_offsets(struct cli *cli, const char *group, struct parts *parts)
{
    struct wire_alter_share_group_offsets_request request = {.group_id = slice_str(group)};
    struct wire_alter_share_group_offsets_request_topics_partitions *rows = wire_new_array(
        &wire_msg_alter_share_group_offsets_request_topics_partitions, &cli->arena, parts->count);
    request.topics = wire_new_array(&wire_msg_alter_share_group_offsets_request_topics, &cli->arena,
                                    parts->count);
    parts_sort(parts);
    for (int32_t i = 0; i < parts->count; i++) {
        const struct part *part = &parts->items[i];
        if (i == 0 || slice_cmp(part->topic, part[-1].topic) != 0) {
            request.topics[request.topics_count].topic_name = part->topic;
            request.topics[request.topics_count++].partitions = &rows[i];
        }
        request.topics[request.topics_count - 1].partitions_count++;
        rows[i].partition_index = part->partition;
        rows[i].start_offset = part->offset;
    }
    const void *body = NULL;
    TRY(change(cli, group,
               CLIENT_CALL(ASK_GROUP, ALTER_SHARE_GROUP_OFFSETS, ALTER_VERSION, &request), &body));
    const struct wire_alter_share_group_offsets_response *response = body;
    for (int32_t i = 0; i < response->responses_count; i++) {
        const struct wire_alter_share_group_offsets_response_responses *topic =
            &response->responses[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct part *part =
                parts_find(parts, topic->topic_name, topic->partitions[k].partition_index);
            if (part != NULL) {
                part->error = (enum err)topic->partitions[k].error_code;
            }
        }
    }
    return ERR_NONE;
}

enum err group_delete_start_offsets(struct cli *cli, const char *group, struct parts *topics)
{
    struct wire_delete_share_group_offsets_request request = {.group_id = slice_str(group),
                                                              .topics_count = topics->count};
    request.topics = wire_new_array(&wire_msg_delete_share_group_offsets_request_topics,
                                    &cli->arena, topics->count);
    for (int32_t i = 0; i < topics->count; i++) {
        request.topics[i].topic_name = topics->items[i].topic;
    }
    const void *body = NULL;
    TRY(change(cli, group,
               CLIENT_CALL(ASK_GROUP, DELETE_SHARE_GROUP_OFFSETS, DELETE_VERSION, &request),
               &body));
    const struct wire_delete_share_group_offsets_response *response = body;
    for (int32_t i = 0; i < response->responses_count; i++) {
        struct part *part = parts_find(topics, response->responses[i].topic_name, -1);
        if (part != NULL) {
            part->error = (enum err)response->responses[i].error_code;
            part->message = response->responses[i].error_message;
        }
    }
    return ERR_NONE;
}

/* ---- streams groups ---- */

/* A task reads its partition of every source and repartition topic of its subtopology. */
static void add_sources(struct parts *out, const struct wire_streams_described_subtopology *sources,
                        const struct wire_streams_tasks *tasks, struct arena *arena)
{
    for (int32_t i = 0; i < sources->source_topics_count; i++) {
        parts_add_all(out, arena, sources->source_topics[i], tasks->partitions,
                      tasks->partitions_count);
    }
    for (int32_t i = 0; i < sources->repartition_source_topics_count; i++) {
        parts_add_all(out, arena, sources->repartition_source_topics[i].name, tasks->partitions,
                      tasks->partitions_count);
    }
}

static struct parts partitions_of(const struct wire_streams_group_describe_response_groups *group,
                                  const struct wire_streams_assignment *assignment,
                                  struct arena *arena)
{
    struct parts parts = {0};
    for (int32_t i = 0; i < group->topology->subtopologies_count; i++) {
        const struct wire_streams_described_subtopology *sources =
            &group->topology->subtopologies[i];
        for (int32_t k = 0; k < assignment->active_tasks_count; k++) {
            if (slice_cmp(assignment->active_tasks[k].subtopology_id, sources->subtopology_id) ==
                0) {
                add_sources(&parts, sources, &assignment->active_tasks[k], arena);
            }
        }
    }
    return parts;
}

enum err group_describe_streams(struct cli *cli, struct slice name, struct group *out)
{
    struct wire_streams_group_describe_request request = {.group_ids = &name, .group_ids_count = 1};
    const void *body = NULL;
    *out = (struct group){.name = name, .type = "streams", .protocol_type = slice_str("streams")};
    TRY(ask_try(cli, arena_str(&cli->arena, name),
                CLIENT_CALL(ASK_GROUP, STREAMS_GROUP_DESCRIBE, STREAMS_DESCRIBE_VERSION, &request),
                &body));
    const struct wire_streams_group_describe_response *response = body;
    if (response->groups_count != 1 || response->groups->topology == NULL) {
        return ERR_MALFORMED;
    }
    const struct wire_streams_group_describe_response_groups *from = response->groups;
    out->streams = from;
    out->state = from->group_state;
    out->assignor = slice_is_null(from->assignor_name) ? slice_str("") : from->assignor_name;
    out->coordinator = cli->node;
    out->epoch = from->group_epoch;
    out->assignment_epoch = from->assignment_epoch;
    out->members = ARENA_ARRAY(&cli->arena, (size_t)from->members_count + 1, struct group_member);
    for (; out->member_count < from->members_count; out->member_count++) {
        const struct wire_streams_described_member *m = &from->members[out->member_count];
        out->members[out->member_count] =
            (struct group_member){.id = m->member_id,
                                  .instance_id = m->instance_id,
                                  .client_id = m->client_id,
                                  .host = m->client_host,
                                  .assigned = partitions_of(from, &m->assignment, &cli->arena),
                                  .target = partitions_of(from, &m->target_assignment, &cli->arena),
                                  .epoch = m->member_epoch};
    }
    return ERR_NONE;
}

/* ---- any kind ---- */

enum err group_describe_any(struct cli *cli, struct slice name, struct group *out)
{
    static enum err (*const kinds[])(struct cli *, struct slice, struct group *) = {
        group_describe, group_describe_share, group_describe_streams};
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        enum err e = kinds[i](cli, name, out);
        if (e != ERR_GROUP_ID_NOT_FOUND && (e != ERR_UNSUPPORTED_VERSION || i == 0)) {
            return e;
        }
    }
    /* Once more, so that the reason is not that of an API which the cluster lacks. */
    return group_describe(cli, name, out);
}
