/* See offsets.h. */
#include "broker/mirror/offsets.h"

int64_t mirror_floor(const struct mirror_survey *survey, struct uuid topic_id, int32_t index)
{
    const struct mirror_floors *floors =
        survey == NULL ? NULL : map_get(&survey->floors, MAP_KEY(topic_id));
    return floors != NULL && index < floors->count ? floors->offsets[index] : -1;
}

struct slice mirror_checkpoint_group(const struct metadata_mirror *mirror, struct arena *arena)
{
    return slice_str(arena_printf(arena, WIRE_MIRROR_GROUP_PREFIX "%.*s", SLICE_ARG(mirror->name)));
}

bool mirror_group_is_among(struct metadata_texts ids, struct slice id)
{
    for (size_t i = 0; i < ids.count; i++) {
        if (slice_eq(ids.items[i], id)) {
            return true;
        }
    }
    return false;
}

static const struct mirror_offset *in_survey(const struct mirror_survey *survey,
                                             const struct mirror_group *g,
                                             const struct mirror_offset *o)
{
    return survey == NULL ? NULL
                          : mirror_groups_get(&survey->groups, g->id, o->topic, o->partition);
}

/* -1: not known. */
static int64_t source_log_start(const struct mirror_view *view, const struct mirror_survey *survey,
                                const struct mirror_topic *t, int32_t index)
{
    const struct mirror_source_topic *theirs =
        survey == NULL ? NULL : mirror_survey_source_of(survey, view->image, t->topic);
    bool is_known = theirs != NULL && index < theirs->partition_count;
    return is_known ? theirs->partitions[index].log_start : -1;
}

/* Until its first checkpoint, a reversed topic has the offsets from before the other cluster took
 * over. The group has moved on here since if it has read what that cluster wrote, or if it is ahead
 * although a promotion had left both offsets equal. */
static bool is_left_over(const struct mirror_view *view, const struct mirror_topic *t,
                         const struct mirror_offset *ours, const struct mirror_offset *theirs)
{
    struct metadata_mirrored_partition p = mirror_view_partition(view, t, ours->partition);
    bool is_new_reverse = p.fork_offset >= 0 && !t->record->is_covered &&
                          t->record->complete_ms <= view->mirror->since_ms;
    bool was_promotion = p.fork_offset == p.join_offset;
    return is_new_reverse && ours->offset <= p.join_offset &&
           !(was_promotion && theirs != NULL && ours->offset > theirs->offset);
}

/* Is it the position of a group that consumes here? `theirs` is the source's, or NULL. */
static bool is_local(const struct mirror_view *view, const struct mirror_offset *ours,
                     const struct mirror_offset *theirs)
{
    const struct mirror_topic *t = map_get(&view->topics, ours->topic);
    return t != NULL && !ours->is_mirrored && ours->offset >= 0 &&
           !is_left_over(view, t, ours, theirs);
}

struct plan {
    const struct mirror_view *view;
    const struct mirror_survey *reached;
    const struct mirror_survey *latest;
    struct mirror_groups *out;
    bool commits_unchanged;
};

static void commit(const struct plan *plan, const struct mirror_group *g,
                   struct mirror_offset wanted)
{
    const struct mirror_offset *ours =
        mirror_groups_get(&plan->view->groups, g->id, wanted.topic, wanted.partition);
    if (ours == NULL ||
        (!ours->is_subscribed && (plan->commits_unchanged || ours->offset != wanted.offset ||
                                  !slice_eq(ours->metadata, wanted.metadata) ||
                                  (!ours->is_mirrored && !mirror_is_checkpoint_group(g->id))))) {
        struct mirror_group *group = mirror_groups_add(plan->out, g->id);
        group->is_share = g->is_share;
        wanted.is_mirrored = ours == NULL || ours->is_mirrored; /* a client may commit first */
        mirror_groups_put(plan->out, group, wanted);
    }
}

static struct mirror_offset at_offset(const struct mirror_topic *t, int32_t index, int64_t offset)
{
    return (struct mirror_offset){
        .topic = t->topic->name, .partition = index, .offset = offset, .metadata = slice_str("")};
}

/* ---- while it mirrors ---- */

/* `o` is the newest offset that is known of the source. */
static void plan_offset(const struct plan *plan, const struct mirror_group *g,
                        const struct mirror_offset *o)
{
    const struct mirror_view *view = plan->view;
    const struct mirror_topic *t = map_get(&view->topics, o->topic);
    const struct wire_mirror_progress *p = mirror_progress_of(t, o->partition);
    if (p == NULL || t->failed >= 0) {
        return;
    }
    const struct mirror_offset *ours =
        mirror_groups_get(&view->groups, g->id, o->topic, o->partition);
    const struct mirror_offset *safe = t->is_reached ? in_survey(plan->reached, g, o) : NULL;
    if (safe == NULL && ours != NULL && (!ours->is_mirrored || o->offset >= ours->offset)) {
        return;
    }
    if (ours != NULL && is_local(view, ours, o) &&
        !mirror_group_is_among(view->mirror->reset_groups, g->id)) {
        return;
    }
    struct mirror_offset wanted = at_offset(t, o->partition, p->log_start_offset);
    if (safe != NULL || ours != NULL) {
        wanted = safe != NULL ? *safe : *ours;
    }
    wanted = o->offset <= wanted.offset ? *o : wanted;
    wanted.offset = min_i64(wanted.offset, p->high_watermark);
    /* A coordinator without a survey could not tell that both sites have deleted those records. */
    int64_t their_start =
        source_log_start(view, safe != NULL ? plan->reached : plan->latest, t, o->partition);
    wanted.offset = max_i64(wanted.offset, min_i64(their_start, p->log_start_offset));
    commit(plan, g, wanted);
}

static void plan_survey(const struct plan *plan, const struct mirror_survey *survey)
{
    size_t at = 0;
    for (const struct mirror_group *g; (g = map_next(&survey->groups.by_id, &at)) != NULL;) {
        size_t i = 0;
        if (mirror_group_is_among(plan->view->mirror->kept_groups, g->id)) {
            continue;
        }
        for (const struct mirror_offset *o; (o = map_next(&g->offsets, &i)) != NULL;) {
            if (survey == plan->latest || in_survey(plan->latest, g, o) == NULL) {
                plan_offset(plan, g, o);
            }
        }
    }
}

static void plan_floors(const struct plan *plan)
{
    struct mirror_group group = {
        .id = mirror_checkpoint_group(plan->view->mirror, &plan->out->arena)};
    size_t at = 0;
    for (const struct mirror_topic *t; (t = map_next(&plan->view->topics, &at)) != NULL;) {
        for (int32_t i = 0; t->is_reached && i < t->topic->partition_count; i++) {
            int64_t floor = mirror_floor(plan->reached, t->topic->id, i);
            if (floor >= 0) {
                commit(plan, &group, at_offset(t, i, floor));
            }
        }
    }
}

void mirror_offsets_plan(const struct mirror_view *view, const struct mirror_survey *reached,
                         const struct mirror_survey *latest, struct mirror_groups *out)
{
    struct plan plan = {.view = view, .reached = reached, .latest = latest, .out = out};
    plan_survey(&plan, latest);
    if (reached != NULL && reached != latest) {
        plan_survey(&plan, reached);
    }
    if (reached != NULL) {
        plan_floors(&plan);
    }
}

/* ---- when it stops ---- */

static void plan_stop_partition(const struct plan *plan, const struct mirror_group *g,
                                const struct mirror_topic *t, int32_t index)
{
    const struct mirror_view *view = plan->view;
    const struct mirror_offset *ours =
        mirror_groups_get(&view->groups, g->id, t->topic->name, index);
    const struct wire_mirror_progress *p = mirror_progress_of(t, index);
    int64_t end = mirror_view_partition(view, t, index).end_offset;
    /* A promotion has copied all that the source had. A share group never resets its position. */
    bool is_unknown = view->mirror->is_failover &&
                      (ours == NULL || (!ours->is_mirrored &&
                                        mirror_group_is_among(view->mirror->reset_groups, g->id)));
    if (p == NULL || end < 0 || (!is_unknown && (ours == NULL || !ours->is_mirrored))) {
        return;
    }
    struct mirror_offset wanted = at_offset(t, index, p->log_start_offset);
    const struct mirror_offset *known = ours;
    if (is_unknown) {
        known = t->record->is_covered ? in_survey(plan->reached, g, &wanted) : NULL;
    }
    wanted = known != NULL ? *known : wanted;
    wanted.offset = max_i64(min_i64(wanted.offset, end), p->log_start_offset);
    commit(plan, g, wanted);
}

static void plan_stop_group(const struct plan *plan, const struct mirror_group *g)
{
    bool is_all = g->is_share || mirror_group_is_among(plan->view->mirror->reset_groups, g->id);
    struct map done = {0};
    size_t at = 0;
    for (const struct mirror_offset *o; (o = map_next(&g->offsets, &at)) != NULL;) {
        struct mirror_topic *t = map_get(&plan->view->topics, o->topic);
        if (!o->is_subscribed && (o->is_mirrored || is_all) &&
            map_put(&done, o->topic, t) == NULL) {
            for (int32_t i = 0; i < t->topic->partition_count; i++) {
                plan_stop_partition(plan, g, t, i);
            }
        }
    }
    map_fini(&done);
}

void mirror_offsets_plan_stop(const struct mirror_view *view,
                              const struct mirror_survey *checkpoint, bool is_last,
                              struct mirror_groups *out)
{
    struct plan plan = {
        .view = view, .reached = checkpoint, .out = out, .commits_unchanged = is_last};
    size_t at = 0;
    for (const struct mirror_group *g; (g = map_next(&view->groups.by_id, &at)) != NULL;) {
        plan_stop_group(&plan, g);
    }
}

bool mirror_offset_skips(const struct mirror_view *view, const struct mirror_survey *survey,
                         const struct mirror_offset *offset, struct wire_mirror_skip *out)
{
    const struct mirror_topic *t = map_get(&view->topics, offset->topic);
    const struct wire_mirror_progress *p = mirror_progress_of(t, offset->partition);
    if (p == NULL || offset->offset >= p->log_start_offset) {
        return false;
    }
    struct metadata_mirrored_partition record = mirror_view_partition(view, t, offset->partition);
    int64_t first = max_i64(offset->offset, source_log_start(view, survey, t, offset->partition));
    if (first >= record.fork_offset) { /* the source has left those offsets unused */
        first = max_i64(first, record.join_offset);
    }
    out->topic = offset->topic;
    out->partition = offset->partition;
    out->first_offset = first;
    out->last_offset = p->log_start_offset - 1;
    return first < p->log_start_offset;
}

bool mirror_group_is_contested(const struct mirror_view *view, const struct mirror_group *group,
                               const struct mirror_survey *checkpoint)
{
    size_t at = 0;
    for (const struct mirror_offset *o; (o = map_next(&group->offsets, &at)) != NULL;) {
        const struct mirror_offset *theirs = in_survey(checkpoint, group, o);
        if ((o->is_subscribed || is_local(view, o, theirs)) &&
            (o->is_mirrored || checkpoint == NULL || theirs != NULL)) {
            return !mirror_is_checkpoint_group(group->id);
        }
    }
    return false;
}

bool mirror_group_is_subscribed(const struct mirror_group *group)
{
    size_t at = 0;
    const struct mirror_offset *o = map_next(&group->offsets, &at);
    while (o != NULL && !o->is_subscribed) {
        o = map_next(&group->offsets, &at);
    }
    return o != NULL;
}
