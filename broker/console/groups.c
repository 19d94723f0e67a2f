/* All groups of the cluster, and how far they are behind. An offset is [topic, partition,
 * committed, end of the log, lag]. The last two are null if the end is unknown, and the lag alone
 * if the offset is beyond the end. `waits`: the groups of so many brokers, or offline partitions of
 * __consumer_offsets, are missing. */
#include "base/grow.h"
#include "base/mem.h"
#include "base/text.h"
#include "broker/console/far_groups.h"
#include "broker/console/private.h"
#include "broker/coordinator/group_walk.h"
#include "broker/mirror/groups.h"
#include "health/health.h"
#include "health/mirrors.h"
#include "metadata/record/quote.h"

enum { PIECE_BYTES = 64 << 10 };

struct telling {
    const struct viewer *viewer;
    const struct broker_log_ends *ends;
    int32_t broker; /* the coordinator */
    int64_t now_ms;
    struct buf *out; /* NULL: only the facts are wanted */
    bool in_group;
    bool in_offsets;
    bool hidden;        /* the group that is being told is */
    struct slice topic; /* of the group's last offset */
    bool topic_hidden;
    /* The same for the health checks. */
    struct arena *arena;
    const struct health_facts *facts; /* NULL with `out` */
    bool is_empty;                    /* the group has no members */
    struct health_group *groups;
    size_t group_count;
    bool truncated; /* a broker has more than FAR_GROUPS_MAX */
    bool lacks_ends;
};

static void end_group(struct telling *t)
{
    if (t->in_group && t->out != NULL) {
        buf_printf(t->out, "],\"lagSeconds\":%" PRId64 "}",
                   t->groups[t->group_count - 1].lag_ms / 1000);
    }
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
    t->hidden = mirror_is_checkpoint_group(id) ||
                !viewer_may(t->viewer, WIRE_API_LIST_GROUPS, "Groups.GroupId", id);
    if (t->hidden) {
        return;
    }
    end_group(t);
    t->groups = GROW(t->arena, t->groups, t->group_count);
    t->is_empty = slice_eq_str(state, "Empty");
    t->groups[t->group_count++] =
        (struct health_group){.id = id, .member_count = t->is_empty ? 0 : (int32_t)members};
    t->in_group = true;
    t->in_offsets = false;
    t->topic = SLICE_NULL;
    if (t->out == NULL) {
        return;
    }
    buf_put_str(t->out, t->group_count > 1 ? ",{\"id\":" : "{\"id\":");
    struct buf shown = {0}; /* read as Latin-1, the id could be that of another group */
    text_put_utf8(&shown, id);
    metadata_quote(t->out, buf_slice(&shown));
    buf_fini(&shown);
    buf_put_str(t->out, ",\"state\":");
    metadata_quote(t->out, state);
    buf_printf(t->out, ",\"kind\":\"%s\",\"coordinator\":%d", kind_of(type), t->broker);
    if (members >= 0) {
        buf_printf(t->out, ",\"members\":%" PRId64, members);
    }
    buf_put_str(t->out, ",\"offsets\":[");
}

static bool may_show(struct telling *t, struct slice topic)
{
    if (slice_is_null(t->topic) || !slice_eq(t->topic, topic)) {
        t->topic = topic;
        t->topic_hidden =
            !viewer_may(t->viewer, WIRE_API_OFFSET_FETCH, "Groups.Topics.Name", topic) ||
            (t->facts != NULL && t->is_empty &&
             health_offset_is_mirrored(t->facts, t->groups[t->group_count - 1].id, topic));
    }
    return !t->topic_hidden;
}

static void write_offset(struct telling *t, const struct group_committed *committed,
                         const struct log_end *end, int64_t lag)
{
    buf_put_str(t->out, t->in_offsets ? ",[" : "[");
    metadata_quote(t->out, committed->topic);
    buf_printf(t->out, ",%d,%" PRId64 ",", committed->partition, committed->offset);
    if (end == NULL) {
        buf_put_str(t->out, "null,null]");
    } else {
        buf_printf(t->out, "%" PRId64 ",", end->samples[end->count - 1].offset);
        buf_printf(t->out, lag < 0 ? "null]" : "%" PRId64 "]", lag);
    }
    t->in_offsets = true;
}

static void put_offset(void *arg, const struct group_committed *committed)
{
    struct telling *t = arg;
    if (t->hidden || committed->offset < 0 || !may_show(t, committed->topic)) {
        return;
    }
    struct health_group *group = &t->groups[t->group_count - 1];
    const struct log_end *end = broker_log_end(t->ends, committed->topic, committed->partition);
    int64_t lag = end == NULL ? 0 : log_end_lag(end, committed->offset);
    t->lacks_ends |= end == NULL;
    group->unknown += end == NULL;
    group->beyond += lag < 0;
    if (lag > 0) {
        double age_s = log_end_age_s(end, committed->offset, t->now_ms);
        group->lag += lag;
        group->lag_ms = max_i64(group->lag_ms, (int64_t)(age_s * 1000));
    }
    if (t->out != NULL) {
        write_offset(t, committed, end, lag);
    }
}

/* ---- those that are coordinated here ---- */

static void put_group(void *arg, const struct group_view *view)
{
    begin_group(arg, view->id, slice_str(view->type), slice_str(view->state),
                (int64_t)view->members);
}

static void put_near(struct telling *t, const struct broker_groups *groups)
{
    struct group_visitor visitor = {
        .group = put_group, .offset = put_offset, .arg = t, .omits_overdue = true};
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
        if (row->error_code == 0) {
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

static int count_offline_coordinators(const struct metadata_image *image)
{
    const struct metadata_topic *topic = metadata_topic_by_name(image, slice_str(OFFSETS_TOPIC));
    int count = 0;
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        count += metadata_partition(topic, i)->leader == METADATA_NO_LEADER;
    }
    return count;
}

/* Returns how many coordinators have not listed their groups. */
static int put_all_far(struct broker_console *console, struct telling *t)
{
    int waits = count_offline_coordinators(console->broker->image);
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

static struct telling telling_of(const struct broker_console *console, const struct viewer *viewer,
                                 struct arena *arena)
{
    return (struct telling){.viewer = viewer,
                            .ends = console->ends,
                            .broker = console->broker->id,
                            .now_ms = net_now_ms(console->broker->loop),
                            .arena = arena};
}

bool console_add_group_facts(struct broker_console *console, const struct viewer *viewer,
                             struct health_facts *facts, struct arena *arena)
{
    struct telling t = telling_of(console, viewer, arena);
    t.facts = facts;
    put_near(&t, console->broker->groups);
    int waits = put_all_far(console, &t);
    facts->groups = t.groups;
    facts->group_count = t.group_count;
    return waits == 0 && !t.lacks_ends && !t.truncated;
}

/* ---- the response, in pieces ---- */

struct response {
    struct broker_console *console;
    struct arena arena;
    struct viewer viewer; /* with texts in the arena */
    struct group_walk walk;
    struct telling telling;
};

static bool fill(void *arg, struct buf *out)
{
    struct response *r = arg;
    struct telling *t = &r->telling;
    if (t->out == NULL) {
        buf_put_str(out, "{\"groups\":[");
    }
    t->out = out;
    t->now_ms = net_now_ms(r->console->broker->loop);
    struct group_visitor visitor = {.group = put_group, .offset = put_offset, .arg = t};
    while (group_walk_next(&r->walk, &visitor)) {
        if (out->len >= PIECE_BYTES) {
            return true;
        }
    }
    int waits = put_all_far(r->console, t);
    buf_printf(out, "],\"waits\":%d%s}\n", waits, t->truncated ? ",\"truncated\":true" : "");
    return false;
}

static void done(void *arg)
{
    struct response *r = arg;
    group_walk_fini(&r->walk);
    arena_fini(&r->arena);
    mem_free(r);
}

void console_say_groups(void *arg, struct net_http_request *req)
{
    struct broker_console *console = arg;
    struct viewer viewer;
    if (!viewer_of(&console->viewers, req, &viewer)) {
        return;
    }
    struct response *r = MEM_NEW(struct response);
    r->console = console;
    r->viewer = (struct viewer){
        viewer.broker,
        {arena_dup(&r->arena, viewer.client.principal), arena_dup(&r->arena, viewer.client.host)}};
    r->telling = telling_of(console, &r->viewer, &r->arena);
    group_walk_init(&r->walk, console->broker->groups);
    net_http_reply_from(req, CONSOLE_JSON,
                        &(struct net_http_source){console->broker->loop, fill, done, r});
}
