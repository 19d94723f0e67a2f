/* Consumer groups, as their coordinators tell of them; see groups.h. */
#include "cli/client/admin/groups.h"

#include <stdlib.h>

#include "base/grow.h"

enum {
    CONSUMER_DESCRIBE_VERSION = 1,
    DESCRIBE_VERSION = 6,
    OFFSET_FETCH_VERSION = 7,
    ASSIGNMENT_VERSION_MAX = 3,
    LIST_VERSION = 5,
    COMMIT_VERSION = 8,
    FORGET_VERSION = 0,
    DELETE_VERSION = 2,
};

/* ---- partitions ---- */

void group_assignment(struct slice bytes, struct arena *arena,
                      struct wire_consumer_protocol_assignment *out)
{
    wire_init(&wire_msg_consumer_protocol_assignment, out);
    struct reader r = reader_of(bytes);
    int16_t version = reader_i16(&r);
    if (r.bad || version < 0) {
        return;
    }
    version = version < ASSIGNMENT_VERSION_MAX ? version : ASSIGNMENT_VERSION_MAX;
    if (wire_decode_prefix(&wire_msg_consumer_protocol_assignment, version, &r, arena, out) !=
        ERR_NONE) {
        wire_init(&wire_msg_consumer_protocol_assignment, out);
    }
}

static struct parts classic_partitions(struct slice bytes, struct arena *arena)
{
    struct wire_consumer_protocol_assignment given;
    struct parts parts = {0};
    group_assignment(bytes, arena, &given);
    for (int32_t i = 0; i < given.assigned_partitions_count; i++) {
        const struct wire_consumer_protocol_assignment_assigned_partitions *topic =
            &given.assigned_partitions[i];
        parts_add_all(&parts, arena, topic->topic, topic->partitions, topic->partitions_count);
    }
    return parts;
}

/* ---- groups of the new protocol ---- */

static void take_member(const struct wire_consumer_group_describe_response_groups_members *from,
                        struct arena *arena, struct group_member *out)
{
    *out = (struct group_member){.id = from->member_id,
                                 .instance_id = from->instance_id,
                                 .client_id = from->client_id,
                                 .host = from->client_host,
                                 .epoch = from->member_epoch};
    for (int32_t i = 0; i < from->assignment.topic_partitions_count; i++) {
        parts_add_all(&out->assigned, arena, from->assignment.topic_partitions[i].topic_name,
                      from->assignment.topic_partitions[i].partitions,
                      from->assignment.topic_partitions[i].partitions_count);
    }
    for (int32_t i = 0; i < from->target_assignment.topic_partitions_count; i++) {
        parts_add_all(&out->target, arena, from->target_assignment.topic_partitions[i].topic_name,
                      from->target_assignment.topic_partitions[i].partitions,
                      from->target_assignment.topic_partitions[i].partitions_count);
    }
}

void group_take_consumer(const struct wire_consumer_group_describe_response_groups *from,
                         struct arena *arena, struct group *out)
{
    out->type = "consumer";
    out->state = from->group_state;
    out->protocol_type = slice_str("consumer");
    out->assignor = from->assignor_name;
    out->epoch = from->group_epoch;
    out->assignment_epoch = from->assignment_epoch;
    out->members = ARENA_ARRAY(arena, (size_t)from->members_count + 1, struct group_member);
    out->member_count = from->members_count;
    for (int32_t i = 0; i < from->members_count; i++) {
        take_member(&from->members[i], arena, &out->members[i]);
    }
}

/* ---- classic groups ---- */

void group_take_classic(const struct wire_describe_groups_response_groups *from,
                        struct arena *arena, struct group *out)
{
    bool is_of_consumers = slice_eq_str(from->protocol_type, "consumer");
    out->type = "classic";
    out->state = from->group_state;
    out->protocol_type = from->protocol_type;
    out->assignor = from->protocol_data;
    out->members = ARENA_ARRAY(arena, (size_t)from->members_count + 1, struct group_member);
    out->member_count = from->members_count;
    for (int32_t i = 0; i < from->members_count; i++) {
        const struct wire_describe_groups_response_groups_members *m = &from->members[i];
        struct slice bytes = is_of_consumers ? m->member_assignment : SLICE_NULL;
        out->members[i] = (struct group_member){.id = m->member_id,
                                                .instance_id = m->group_instance_id,
                                                .client_id = m->client_id,
                                                .host = m->client_host,
                                                .assigned = classic_partitions(bytes, arena),
                                                .epoch = -1};
        out->members[i].target = out->members[i].assigned;
    }
}

/* A group that is not of the new protocol, or not at all, is GROUP_ID_NOT_FOUND there. */
enum err group_describe(struct cli *cli, struct slice name, struct group *out)
{
    const char *about = arena_str(&cli->arena, name);
    struct wire_consumer_group_describe_request request = {.group_ids = &name,
                                                           .group_ids_count = 1};
    struct client_call call = {ASK_GROUP, WIRE_API_CONSUMER_GROUP_DESCRIBE,
                               CONSUMER_DESCRIBE_VERSION, &request, 0};
    const void *answer;
    *out = (struct group){.name = name, .epoch = -1, .assignment_epoch = -1};
    enum err e = ask_try(cli, about, &call, &answer);
    if (e == ERR_GROUP_ID_NOT_FOUND || e == ERR_UNSUPPORTED_VERSION) {
        struct slice message = cli->message;
        struct wire_describe_groups_request classic;
        wire_init(&wire_msg_describe_groups_request, &classic);
        classic.groups = &name;
        classic.groups_count = 1;
        call = (struct client_call){ASK_GROUP, WIRE_API_DESCRIBE_GROUPS, DESCRIBE_VERSION, &classic,
                                    0};
        e = ask_try(cli, about, &call, &answer);
        cli->message = message.len > 0 ? message : cli->message;
        const struct wire_describe_groups_response *response = answer;
        if (e == ERR_NONE && response->groups_count == 1) {
            group_take_classic(response->groups, &cli->arena, out);
        }
    } else if (e == ERR_NONE) {
        const struct wire_consumer_group_describe_response *response = answer;
        if (response->groups_count == 1) {
            group_take_consumer(response->groups, &cli->arena, out);
        }
    }
    out->coordinator = cli->node;
    return e == ERR_NONE && out->type == NULL ? ERR_MALFORMED : e;
}

/* ---- offsets ---- */

static void add_committed(struct group *group, const struct wire_offset_fetch_response *fetched,
                          struct arena *arena)
{
    for (int32_t i = 0; i < fetched->topics_count; i++) {
        const struct wire_offset_fetch_response_topics *topic = &fetched->topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            const struct wire_offset_fetch_response_topics_partitions *p = &topic->partitions[k];
            if (p->committed_offset < 0) {
                continue;
            }
            group->offsets = GROW(arena, group->offsets, group->offset_count);
            group->offsets[group->offset_count++] =
                (struct group_offset){.topic = topic->name,
                                      .partition = p->partition_index,
                                      .committed = p->committed_offset,
                                      .leader_epoch = p->committed_leader_epoch,
                                      .log_end = -1,
                                      .lag = -1,
                                      .metadata = p->metadata};
        }
    }
}

static void sort_offsets(struct group *group)
{
    if (group->offset_count > 0) {
        qsort(group->offsets, (size_t)group->offset_count, sizeof *group->offsets, parts_compare);
    }
}

bool group_divides_topics(const struct group *group)
{
    return !group_is_share(group) && group->protocol_type.len > 0;
}

/* Returns the partition's row among the first `sorted_count`, or appends one without a commit. */
static struct group_offset *row_of(struct group *group, int32_t sorted_count, struct slice topic,
                                   int32_t partition, struct arena *arena)
{
    struct group_offset row = {.topic = topic,
                               .partition = partition,
                               .committed = -1,
                               .leader_epoch = -1,
                               .log_end = -1,
                               .lag = -1,
                               .metadata = SLICE_NULL};
    struct group_offset *found =
        sorted_count == 0
            ? NULL
            : bsearch(&row, group->offsets, (size_t)sorted_count, sizeof row, parts_compare);
    if (found == NULL) {
        group->offsets = GROW(arena, group->offsets, group->offset_count);
        found = &group->offsets[group->offset_count++];
        *found = row;
    }
    return found;
}

/* A partition that a member was given has its row already if an offset was committed. */
void group_add_assigned(struct group *group, struct arena *arena)
{
    sort_offsets(group);
    int32_t committed_count = group->offset_count;
    for (int32_t m = 0; m < group->member_count; m++) {
        const struct parts *assigned = &group->members[m].assigned;
        for (int32_t i = 0; i < assigned->count; i++) {
            const struct part *part = &assigned->items[i];
            row_of(group, committed_count, part->topic, part->partition, arena)->member =
                &group->members[m];
        }
    }
    sort_offsets(group);
}

void group_add_uncommitted(struct cli *cli, struct group *group)
{
    int32_t count = group->offset_count;
    const struct wire_metadata_response_topics *done = NULL;
    for (int32_t i = 0; i < count; i++) {
        struct slice name = group->offsets[i].topic;
        const struct wire_metadata_response_topics *topic = cluster_find(cli, name);
        if (topic == NULL || topic == done || group->offsets[i].committed < 0) {
            continue;
        }
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            row_of(group, count, name, topic->partitions[k].partition_index, &cli->arena);
        }
        done = topic;
    }
    sort_offsets(group);
}

enum err group_add_offsets(struct cli *cli, struct group *group)
{
    if (group_is_share(group)) {
        return group_add_start_offsets(cli, group);
    }
    struct wire_offset_fetch_request request;
    wire_init(&wire_msg_offset_fetch_request, &request);
    request.group_id = group->name;
    request.topics_count = -1; /* all */
    struct client_call call = {ASK_GROUP, WIRE_API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request, 0};
    const void *answer;
    TRY(ask_try(cli, arena_str(&cli->arena, group->name), &call, &answer));
    group->offsets = NULL;
    group->offset_count = 0;
    add_committed(group, answer, &cli->arena);
    group_add_assigned(group, &cli->arena);
    return ERR_NONE;
}

enum err group_refresh_topics(struct cli *cli, const struct group *group)
{
    struct slice *topics = ARENA_ARRAY(&cli->arena, (size_t)group->offset_count + 1, struct slice);
    int32_t count = 0;
    for (int32_t i = 0; i < group->offset_count; i++) {
        struct slice topic = group->offsets[i].topic;
        if (count == 0 || !slice_eq(topics[count - 1], topic)) {
            topics[count++] = topic;
        }
    }
    return count == 0 ? ERR_NONE : cluster_refresh(cli, topics, count);
}

enum err group_add_log_ends(struct cli *cli, struct group *group)
{
    struct parts ends = {0};
    enum err why;
    struct group_offset **led =
        ARENA_ARRAY(&cli->arena, (size_t)group->offset_count + 1, struct group_offset *);
    TRY(group_refresh_topics(cli, group));
    for (int32_t i = 0; i < group->offset_count; i++) {
        struct group_offset *offset = &group->offsets[i];
        offset->log_end = -1;
        /* One without a leader would be waited for until the time is up (KAFKA-19435). */
        if (cluster_leader(cli, offset->topic, offset->partition, &why) >= 0) {
            led[ends.count] = offset;
            parts_add(&ends, &cli->arena, offset->topic, offset->partition);
        }
    }
    cluster_try_offsets(cli, &ends, CLUSTER_LATEST);
    (void)client_name_silent(cli, "end offsets");
    for (int32_t i = 0; i < ends.count; i++) {
        led[i]->log_end = ends.items[i].error == ERR_NONE ? ends.items[i].offset : -1;
        if (!group_is_share(group) && led[i]->log_end >= 0 && led[i]->committed >= 0) {
            led[i]->lag = max_i64(led[i]->log_end - led[i]->committed, 0);
        }
    }
    return ERR_NONE;
}

/* ---- lists ---- */

static void take(struct group_list *list, const struct wire_list_groups_response *response,
                 int32_t broker, struct arena *arena)
{
    size_t total = (size_t)list->count + (size_t)max_i64(response->groups_count, 0);
    struct group_listing *all = ARENA_ARRAY(arena, total + 1, struct group_listing);
    if (list->count > 0) {
        memcpy(all, list->items, (size_t)list->count * sizeof *all);
    }
    list->items = all;
    for (int32_t i = 0; i < response->groups_count; i++) {
        const struct wire_list_groups_response_groups *group = &response->groups[i];
        all[list->count++] = (struct group_listing){.name = group->group_id,
                                                    .type = group->group_type,
                                                    .state = group->group_state,
                                                    .protocol_type = group->protocol_type,
                                                    .coordinator = broker};
    }
}

enum err group_list(struct cli *cli, struct group_list *list)
{
    struct wire_list_groups_request request = {.states_filter = (struct slice *)list->states,
                                               .states_filter_count = list->state_count,
                                               .types_filter = (struct slice *)list->types,
                                               .types_filter_count = list->type_count,
                                               .omit_overdue = list->omits_overdue};
    list->items = ARENA_ARRAY(&cli->arena, 1, struct group_listing);
    list->failed_broker = -1;
    TRY(cluster_refresh(cli, &SLICE_NULL, 0));
    struct client_query *all;
    enum err failed = cluster_query_brokers(
        cli, CLIENT_CALL(CLIENT_ANY, LIST_GROUPS, LIST_VERSION, &request), &all);
    list->failed_broker = failed == ERR_NONE ? -1 : cli->node;
    for (int32_t i = 0; i < cli->metadata->brokers_count; i++) {
        if (all[i].error == ERR_NONE) {
            take(list, all[i].response, all[i].call.node, &cli->arena);
        }
    }
    qsort(list->items, (size_t)list->count, sizeof *list->items, order_slices);
    return failed;
}

/* ---- changes ---- */

/* Each partition has its error, unless there is no answer. */
static enum err change(struct cli *cli, const char *group, struct parts *parts,
                       const struct client_call *call)
{
    const void *answer;
    enum err e = ask_try(cli, group, call, &answer);
    if (answer != NULL) {
        parts_take(parts, call->api, answer, NULL);
        e = wire_error(wire_response(call->api), answer, false, &cli->message);
    }
    return e;
}

enum err group_commit(struct cli *cli, const char *group, struct parts *parts)
{
    struct wire_offset_commit_request *request =
        parts_request(parts, WIRE_API_OFFSET_COMMIT, "committedOffset", &cli->arena);
    request->group_id = slice_str(group);
    return change(cli, group, parts,
                  CLIENT_CALL(ASK_GROUP, OFFSET_COMMIT, COMMIT_VERSION, request));
}

enum err group_forget(struct cli *cli, const char *group, struct parts *parts)
{
    struct wire_offset_delete_request *request =
        parts_request(parts, WIRE_API_OFFSET_DELETE, NULL, &cli->arena);
    request->group_id = slice_str(group);
    return change(cli, group, parts,
                  CLIENT_CALL(ASK_GROUP, OFFSET_DELETE, FORGET_VERSION, request));
}

enum err group_delete(struct cli *cli, const char *group)
{
    struct slice name = slice_str(group);
    struct wire_delete_groups_request request = {.groups_names = &name, .groups_names_count = 1};
    const void *answer;
    return ask_try(cli, group, CLIENT_CALL(ASK_GROUP, DELETE_GROUPS, DELETE_VERSION, &request),
                   &answer);
}
