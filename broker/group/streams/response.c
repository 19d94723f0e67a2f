/* The response to a heartbeat of a member that has joined or stays. */
#include "base/grow.h"
#include "broker/group/streams/streams.h"
#include "metadata/image/image.h"
#include "metadata/settings/group.h"
#include "proto/kafka/wire.h"

/* Clients of version 0 fail on a status that they do not know. */
enum { HEARTBEAT_V_MISSING_CLIENT_TAGS = 1 };

/* Of text from outside in a status, which must stay below the size limit of a string. */
enum { QUOTED_BYTES_MAX = 1000 };

/* ---- statuses ---- */

static void add_status(struct wire_streams_group_heartbeat_response *r, enum streams_status code,
                       struct slice detail, struct arena *arena)
{
    r->status = GROW(arena, r->status, r->status_count);
    r->status[r->status_count++] =
        (struct wire_streams_status){(int8_t)code, arena_dup(arena, detail)};
}

static struct slice quoted(const char *prefix, struct slice text, struct arena *arena)
{
    return slice_str(arena_printf(arena, "%s: %.*s", prefix,
                                  (int)min_size(text.len, QUOTED_BYTES_MAX),
                                  (const char *)text.data));
}

static bool has_required_tags(const struct streams_member *m, struct arena *arena)
{
    static const char separators[] = ", ";
    const char *rest = arena_str(arena, m->group->required_tags);
    while (rest != NULL && rest[strspn(rest, separators)] != '\0') {
        rest += strspn(rest, separators);
        struct slice name = slice_of(rest, strcspn(rest, separators));
        bool found = false;
        for (int32_t i = 0; i < m->tags_count && !found; i++) {
            found = slice_cmp(m->tags[i].key, name) == 0;
        }
        if (!found) {
            return false;
        }
        rest += name.len;
    }
    return true;
}

/* The list is never null, which a client would take as "unchanged". */
static void add_statuses(struct wire_streams_group_heartbeat_response *r,
                         const struct streams_member *m, const char *delay, struct arena *arena)
{
    const struct streams_group *sg = m->group;
    if (m->topology_epoch < sg->topology->epoch) {
        add_status(r, STREAMS_STALE_TOPOLOGY,
                   slice_str(arena_printf(arena, "The member has topology epoch %d, the group %d.",
                                          m->topology_epoch, sg->topology->epoch)),
                   arena);
    }
    if (delay != NULL) {
        add_status(r, STREAMS_ASSIGNMENT_DELAYED, slice_str(delay), arena);
    }
    if (sg->layout.status != STREAMS_READY) {
        add_status(r, sg->layout.status, sg->layout.detail, arena);
    }
    if (!slice_is_null(sg->shutdown_by)) {
        add_status(
            r, STREAMS_SHUTDOWN_APPLICATION,
            quoted("A member has asked the application to shut down", sg->shutdown_by, arena),
            arena);
    }
}

/* ---- endpoints, for interactive queries ---- */

struct partition_list {
    struct wire_streams_topic_partitions *at;
    int32_t count;
};

/* Only partitions that exist: the topics of a subtopology may differ in size, or be missing. */
static void add_topic(struct partition_list *list, const struct metadata_topic *topic,
                      const struct wire_streams_tasks *tasks, struct arena *arena)
{
    int32_t count = 0;
    while (topic != NULL && count < tasks->partitions_count &&
           tasks->partitions[count] < topic->partition_count) {
        count++;
    }
    if (count > 0) {
        list->at = GROW(arena, list->at, list->count);
        list->at[list->count++] = (struct wire_streams_topic_partitions){
            arena_dup(arena, topic->name), tasks->partitions, count};
    }
}

static struct partition_list inputs_of(const struct streams_group *sg,
                                       const struct wire_streams_tasks *tasks, int32_t count,
                                       struct arena *arena)
{
    const struct metadata_image *image = sg->group->shard->image;
    struct partition_list list = {0};
    for (int32_t i = 0; image != NULL && i < count; i++) {
        const struct streams_subtopology *sub =
            map_get(&sg->topology->by_id, tasks[i].subtopology_id);
        for (size_t k = 0; sub != NULL && k < sub->inputs_count; k++) {
            add_topic(&list, metadata_topic_by_name(image, sub->inputs[k]->name), &tasks[i], arena);
        }
    }
    return list;
}

/* Warm-up tasks can serve queries like standbys. */
static struct wire_streams_endpoint_partitions endpoint_of(const struct streams_member *m,
                                                           struct arena *arena)
{
    struct streams_tasks two_roles = {0};
    for (size_t i = 0; i < m->assigned.count; i++) {
        struct streams_task task = m->assigned.at[i];
        task.role = task.role == STREAMS_ACTIVE ? STREAMS_ACTIVE : STREAMS_STANDBY;
        streams_tasks_add(&two_roles, task);
    }
    streams_tasks_sort(&two_roles);
    struct wire_streams_assignment lists = streams_tasks_lists(&two_roles, arena);
    streams_tasks_free(&two_roles);
    struct partition_list active =
        inputs_of(m->group, lists.active_tasks, lists.active_tasks_count, arena);
    struct partition_list standby =
        inputs_of(m->group, lists.standby_tasks, lists.standby_tasks_count, arena);
    return (struct wire_streams_endpoint_partitions){
        .user_endpoint = {arena_dup(arena, m->endpoint.host), m->endpoint.port},
        .active_partitions = active.at,
        .active_partitions_count = active.count,
        .standby_partitions = standby.at,
        .standby_partitions_count = standby.count};
}

static void add_endpoints(struct wire_streams_group_heartbeat_response *r,
                          const struct streams_group *sg, struct arena *arena)
{
    struct wire_streams_endpoint_partitions *list = NULL;
    int32_t count = 0;
    size_t at = 0;
    for (const struct streams_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        if (streams_member_has_endpoint(m)) {
            list = GROW(arena, list, count);
            list[count++] = endpoint_of(m, arena);
        }
    }
    r->partitions_by_user_endpoint = list;
    r->partitions_by_user_endpoint_count = count;
}

/* ---- the whole ---- */

struct wire_streams_group_heartbeat_response *
streams_response_new(const struct streams_heartbeat *h, const struct streams_member *m,
                     const char *delay, struct arena *arena)
{
    const struct streams_group *sg = m->group;
    struct settings_view view = group_settings_view(sg->group->shard);
    struct wire_streams_group_heartbeat_response *r =
        wire_new(&wire_msg_streams_group_heartbeat_response, arena);
    r->member_id = arena_dup(arena, m->base.id);
    r->member_epoch = m->base.epoch;
    r->heartbeat_interval_ms = group_setting(sg->group, "streams.heartbeat.interval.ms");
    r->task_offset_interval_ms = group_setting(sg->group, "streams.task.offset.interval.ms");
    r->acceptable_recovery_lag =
        settings_group_long(&view, sg->group->id, "streams.acceptable.recovery.lag");
    add_statuses(r, m, delay, arena);
    if (h->rq->version >= HEARTBEAT_V_MISSING_CLIENT_TAGS && !has_required_tags(m, arena)) {
        add_status(r, STREAMS_MISSING_CLIENT_TAGS,
                   quoted("Set client.tag.<name> for each of", sg->required_tags, arena), arena);
    }
    r->endpoint_information_epoch = sg->endpoints_epoch;
    if (h->body->endpoint_information_epoch != sg->endpoints_epoch) {
        add_endpoints(r, sg, arena);
    }
    return r;
}

void streams_response_add_tasks(struct wire_streams_group_heartbeat_response *r,
                                const struct streams_member *m, struct arena *arena)
{
    struct wire_streams_assignment lists = streams_tasks_lists(&m->assigned, arena);
    r->active_tasks = lists.active_tasks;
    r->active_tasks_count = lists.active_tasks_count;
    r->standby_tasks = lists.standby_tasks;
    r->standby_tasks_count = lists.standby_tasks_count;
    r->warmup_tasks = lists.warmup_tasks;
    r->warmup_tasks_count = lists.warmup_tasks_count;
}
