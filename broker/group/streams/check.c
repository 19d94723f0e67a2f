/* What can be wrong with a StreamsGroupHeartbeat, whatever the state of its group. Each function
 * returns a sentence on it, or NULL. */
#include "broker/group/streams/streams.h"

/* The tags are part of the member's record. Kafka Streams allows 5 tags of 50 bytes. */
enum { TAGS_MAX = 100, TAGS_BYTES_MAX = 8192 };

static bool is_empty(struct slice s)
{
    return !slice_is_null(s) && s.len == 0;
}

static const char *ids_fault(const struct wire_streams_group_heartbeat_request *body)
{
    if (body->group_id.len == 0 || body->member_id.len == 0) {
        return "GroupId and MemberId must not be empty.";
    }
    if (is_empty(body->instance_id) || is_empty(body->rack_id)) {
        return "InstanceId and RackId may be null, but not empty.";
    }
    if (body->member_epoch < GROUP_EPOCH_STATIC_LEAVE) {
        return "MemberEpoch is below -2.";
    }
    if (body->member_epoch == GROUP_EPOCH_STATIC_LEAVE && slice_is_null(body->instance_id)) {
        return "Only a member with an InstanceId can leave with MemberEpoch -2.";
    }
    return NULL;
}

static const char *join_fault(const struct wire_streams_group_heartbeat_request *body)
{
    if (body->member_epoch != GROUP_EPOCH_JOIN) {
        return body->topology == NULL ? NULL : "A Topology may only be sent when joining.";
    }
    if (body->topology == NULL || body->rebalance_timeout_ms < 0) {
        return "A member that joins must send Topology and RebalanceTimeoutMs.";
    }
    if (body->active_tasks_count != 0 || body->standby_tasks_count != 0 ||
        body->warmup_tasks_count != 0) {
        return "A member that joins must send three empty lists of tasks.";
    }
    return NULL;
}

static int64_t tasks_in(const struct wire_streams_tasks *list, int32_t count)
{
    int64_t tasks = 0;
    for (int32_t i = 0; i < count; i++) {
        tasks += list[i].partitions_count;
    }
    return tasks;
}

static const char *sizes_fault(const struct wire_streams_group_heartbeat_request *body,
                               struct arena *arena)
{
    if (tasks_in(body->active_tasks, body->active_tasks_count) > STREAMS_TASKS_MAX ||
        tasks_in(body->standby_tasks, body->standby_tasks_count) > STREAMS_TASKS_MAX ||
        tasks_in(body->warmup_tasks, body->warmup_tasks_count) > STREAMS_TASKS_MAX ||
        body->task_offsets_count > STREAMS_TASKS_MAX ||
        body->task_end_offsets_count > STREAMS_TASKS_MAX) {
        return arena_printf(arena, "A list has more than %d tasks.", STREAMS_TASKS_MAX);
    }
    size_t bytes = 0;
    for (int32_t i = 0; i < body->client_tags_count; i++) {
        bytes += body->client_tags[i].key.len + body->client_tags[i].value.len;
    }
    if (body->client_tags_count > TAGS_MAX || bytes > TAGS_BYTES_MAX) {
        return arena_printf(arena, "ClientTags may have at most %d tags and %d bytes.", TAGS_MAX,
                            TAGS_BYTES_MAX);
    }
    return NULL;
}

static bool names_task_twice(const struct wire_streams_task_offset *offsets, int32_t count)
{
    struct streams_tasks set = {0};
    for (int32_t i = 0; i < count; i++) {
        streams_tasks_add(&set, (struct streams_task){.subtopology = offsets[i].subtopology_id,
                                                      .partition = offsets[i].partition});
    }
    streams_tasks_sort(&set);
    bool twice = (int64_t)set.count < count;
    streams_tasks_free(&set);
    return twice;
}

static const char *lists_fault(const struct wire_streams_group_heartbeat_request *body)
{
    if ((body->active_tasks_count < 0) != (body->standby_tasks_count < 0) ||
        (body->active_tasks_count < 0) != (body->warmup_tasks_count < 0)) {
        return "The three lists of tasks must be sent together.";
    }
    if (names_task_twice(body->task_offsets, body->task_offsets_count) ||
        names_task_twice(body->task_end_offsets, body->task_end_offsets_count)) {
        return "A list of offsets names a task twice.";
    }
    return NULL;
}

enum err streams_heartbeat_init(struct streams_heartbeat *h, const struct group_request *rq,
                                struct arena *arena, struct slice *why)
{
    const struct wire_streams_group_heartbeat_request *body = rq->body;
    *h = (struct streams_heartbeat){
        .rq = rq, .body = body, .reports_owned = body->active_tasks_count >= 0};
    const char *fault = ids_fault(body);
    fault = fault != NULL ? fault : join_fault(body);
    fault = fault != NULL ? fault : sizes_fault(body, arena);
    fault = fault != NULL ? fault : lists_fault(body);
    if (fault != NULL) {
        *why = slice_str(fault);
        return ERR_INVALID_REQUEST;
    }
    streams_tasks_add_list(&h->owned, STREAMS_ACTIVE, body->active_tasks, body->active_tasks_count);
    streams_tasks_add_list(&h->owned, STREAMS_STANDBY, body->standby_tasks,
                           body->standby_tasks_count);
    streams_tasks_add_list(&h->owned, STREAMS_WARMUP, body->warmup_tasks, body->warmup_tasks_count);
    streams_tasks_sort(&h->owned);
    return body->topology == NULL ? ERR_NONE
                                  : streams_topology_new(body->topology, &h->topology, arena, why);
}

void streams_heartbeat_fini(struct streams_heartbeat *h)
{
    streams_topology_free(h->topology);
    streams_tasks_free(&h->owned);
}
