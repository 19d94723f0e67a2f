/* All groups of the cluster, and how far they are behind. An offset is [topic, partition,
 * committed, end of the log or null: its leader has not said yet]. `waits`: so many brokers have
 * not told their groups yet. */
#include "base/grow.h"
#include "broker/console/far_groups.h"
#include "broker/console/private.h"
#include "broker/coordinator/groups.h"
#include "health/health.h"
#include "metadata/record/quote.h"

struct telling {
    const struct viewer *viewer;
    const struct broker_log_ends *ends;
    int32_t broker; /* the coordinator */
    int64_t now_ms;
    double lag_s; /* of the group's oldest uncommitted record */
    struct buf out;
    bool in_group;
    bool in_offsets;
    bool hidden; /* the group that is being told is */
    /* The same for the health checks. */
    struct arena *arena;
    struct health_group *groups;
    size_t group_count;
    bool truncated; /* a broker has more than FAR_GROUPS_MAX */
    bool lacks_ends;
};

static void end_group(struct telling *t)
{
    if (t->in_group) {
        buf_printf(&t->out, "],\"lagSeconds\":%.0f}", t->lag_s);
        t->groups[t->group_count - 1].lag_ms = (int64_t)(t->lag_s * 1000);
    }
    t->lag_s = 0;
}

/* Takes a group's type or its protocol type, which are the same for these two kinds. */
static const char *kind_of(struct slice type)
{
    return slice_eq_str(type, "share")     ? "share"
           : slice_eq_str(type, "streams") ? "streams"
                                           : "consumer";
}

/* `members` −1: not known. */
static void begin_group(struct telling *t, struct slice id, struct slice type, struct slice state,
                        int64_t members)
{
    t->hidden = !viewer_may(t->viewer, WIRE_API_LIST_GROUPS, "Groups.GroupId", id);
    if (t->hidden) {
        return;
    }
    end_group(t);
    t->groups = GROW(t->arena, t->groups, t->group_count);
    t->groups[t->group_count++] = (struct health_group){.id = id, .member_count = (int32_t)members};
    buf_put_str(&t->out, t->in_group ? ",{\"id\":" : "{\"id\":");
    metadata_quote(&t->out, id);
    buf_put_str(&t->out, ",\"state\":");
    metadata_quote(&t->out, state);
    buf_printf(&t->out, ",\"kind\":\"%s\",\"coordinator\":%d", kind_of(type), t->broker);
    if (members >= 0) {
        buf_printf(&t->out, ",\"members\":%" PRId64, members);
    }
    buf_put_str(&t->out, ",\"offsets\":[");
    t->in_group = true;
    t->in_offsets = false;
}

static void put_offset(void *arg, const struct group_committed *committed)
{
    struct telling *t = arg;
    if (t->hidden ||
        !viewer_may(t->viewer, WIRE_API_OFFSET_FETCH, "Groups.Topics.Name", committed->topic)) {
        return;
    }
    const struct log_end *end = broker_log_end(t->ends, committed->topic, committed->partition);
    buf_put_str(&t->out, t->in_offsets ? ",[" : "[");
    metadata_quote(&t->out, committed->topic);
    buf_printf(&t->out, ",%d,%lld,", committed->partition, (long long)committed->offset);
    if (end == NULL) {
        buf_put_str(&t->out, "null]");
        t->lacks_ends = true;
    } else {
        t->groups[t->group_count - 1].lag +=
            max_i64(end->samples[end->count - 1].offset - max_i64(committed->offset, 0), 0);
        buf_printf(&t->out, "%lld]", (long long)end->samples[end->count - 1].offset);
        double age_s = log_end_age_s(end, committed->offset, t->now_ms);
        t->lag_s = age_s > t->lag_s ? age_s : t->lag_s;
    }
    t->in_offsets = true;
}

/* ---- those that are coordinated here ---- */

static void put_group(void *arg, const struct group_view *view)
{
    begin_group(arg, view->id, slice_str(view->type), slice_str(view->state),
                (int64_t)view->members);
}

static void put_near(struct telling *t, const struct broker_groups *groups)
{
    struct group_visitor visitor = {.group = put_group, .offset = put_offset, .arg = t};
    size_t at = 0;
    for (struct group_shard *shard; (shard = broker_groups_next(groups, &at)) != NULL;) {
        if (group_shard_is_active(shard)) {
            group_shard_visit(shard, &visitor);
        }
    }
}

/* ---- the others ---- */

static void put_far_offsets(struct telling *t,
                            const struct wire_offset_fetch_response_groups_topics *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct wire_offset_fetch_response_groups_topics_partitions *row =
            &topic->partitions[i];
        if (row->error_code == 0 && row->committed_offset >= 0) {
            put_offset(t, &(struct group_committed){.topic = topic->name,
                                                    .partition = row->partition_index,
                                                    .offset = row->committed_offset});
        }
    }
}

static void put_far(struct telling *t, const struct far_answer *answer)
{
    t->truncated |= answer->groups->groups_count > FAR_GROUPS_MAX;
    for (int32_t i = 0; i < answer->groups->groups_count && i < FAR_GROUPS_MAX; i++) {
        const struct wire_list_groups_response_groups *group = &answer->groups->groups[i];
        const struct wire_offset_fetch_response_groups *offsets = far_answer_offsets(answer, i);
        begin_group(t, group->group_id, group->protocol_type, group->group_state, -1);
        for (int32_t k = 0; offsets != NULL && k < offsets->topics_count; k++) {
            put_far_offsets(t, &offsets->topics[k]);
        }
    }
}

/* Returns how many brokers have not told their groups yet. */
static int put_all(struct broker_console *console, struct telling *t)
{
    t->ends = console->ends;
    t->broker = console->broker->id;
    t->now_ms = net_now_ms(console->broker->loop);
    put_near(t, console->broker->groups);
    int waits = 0;
    size_t at = 0;
    for (struct far_answer answer; far_groups_next(console->far_groups, &at, &answer);) {
        t->broker = answer.broker;
        if (answer.groups == NULL) {
            waits++;
        } else {
            put_far(t, &answer);
        }
    }
    end_group(t);
    return waits;
}

bool console_add_group_facts(struct broker_console *console, const struct viewer *viewer,
                             struct health_facts *facts, struct arena *arena)
{
    struct telling t = {.viewer = viewer, .arena = arena};
    int waits = put_all(console, &t);
    buf_fini(&t.out);
    facts->groups = t.groups;
    facts->group_count = t.group_count;
    return waits == 0 && !t.lacks_ends && !t.truncated;
}

void console_say_groups(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    struct arena arena = {0};
    struct telling t = {.viewer = &viewer, .arena = &arena};
    buf_put_str(&t.out, "{\"groups\":[");
    int waits = put_all(console, &t);
    buf_printf(&t.out, "],\"waits\":%d%s}\n", waits, t.truncated ? ",\"truncated\":true" : "");
    net_http_reply(req, NET_HTTP_OK, CONSOLE_JSON, buf_slice(&t.out));
    buf_fini(&t.out);
    arena_fini(&arena);
}
