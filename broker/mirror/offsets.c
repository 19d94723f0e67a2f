/* See offsets.h. */
#include "broker/mirror/offsets.h"

#include "base/grow.h"
#include "base/search.h"
#include "base/text.h"
#include "metadata/settings/rows.h"
#include "proto/kafka/share_finished.h"

#include <inttypes.h>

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
    return slices_contain(ids.items, ids.count, id);
}

static const struct mirror_offset *in_survey(const struct mirror_survey *survey,
                                             const struct mirror_group *g,
                                             const struct mirror_offset *o)
{
    return survey == NULL ? NULL
                          : mirror_groups_get(&survey->groups, g->id, o->topic, o->partition);
}

int64_t mirror_source_start(const struct mirror_view *view, const struct mirror_survey *survey,
                            const struct mirror_offset *floor, struct slice topic, int32_t index)
{
    const struct mirror_topic *t = map_get(&view->topics, topic);
    const struct mirror_source_topic *theirs = mirror_source_of(survey, t);
    bool is_surveyed = theirs != NULL && index < theirs->partition_count;
    int64_t stored = 0;
    if (floor != NULL) {
        (void)text_signed(floor->metadata, &stored);
    }
    return max_i64(stored, is_surveyed ? theirs->partitions[index].log_start : 0);
}

/* Is it the position of a group that consumes here? */
static bool is_local(const struct mirror_offset *ours)
{
    return ours != NULL && (ours->is_local_share || (!ours->is_mirrored && ours->offset >= 0));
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
        /* A client may commit first, so the group's coordinator checks this again. */
        wanted.is_mirrored = ours == NULL || ours->is_mirrored || (g->is_share && !is_local(ours));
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
    if (is_local(ours) && !mirror_group_is_among(view->mirror->reset_groups, g->id)) {
        return;
    }
    struct mirror_offset wanted = at_offset(t, o->partition, p->log_start_offset);
    if (safe != NULL || ours != NULL) {
        wanted = safe != NULL ? *safe : *ours;
    }
    wanted = o->offset <= wanted.offset ? *o : wanted;
    wanted.offset = min_i64(wanted.offset, p->high_watermark);
    /* Only the checkpoint says which records are finished, unless the group has moved back. */
    wanted.finished =
        safe != NULL && safe->offset <= o->offset
            ? share_finished_below(safe->finished, p->high_watermark, &plan->out->arena)
            : slice_str("");
    commit(plan, g, wanted);
}

/* Has the source a group of another type under its name, whose offsets are to be copied? */
static bool is_displaced(const struct mirror_survey *survey, const struct mirror_group *g)
{
    const struct mirror_group *theirs = map_get(&survey->groups.by_id, g->id);
    return theirs->is_share != g->is_share && theirs->offsets.count > 0;
}

/* Does the survey prove that the source no longer has this offset of the group? A share group
 * loses all offsets of a topic together. */
static bool is_lacking(const struct mirror_view *view, const struct mirror_survey *survey,
                       const struct mirror_group *g, struct mirror_offset o)
{
    const struct mirror_group *theirs = map_get(&survey->groups.by_id, g->id);
    const struct mirror_topic *t = map_get(&view->topics, o.topic);
    if (theirs == NULL || !theirs->is_read || t == NULL || mirror_has_problem(&survey->flaw)) {
        return false;
    }
    const struct mirror_source_topic *shown = mirror_source_of(survey, t);
    bool lacks =
        t->is_reached && shown != NULL && shown->flaw == NULL && in_survey(survey, g, &o) == NULL;
    for (o.partition = 0; lacks && g->is_share && o.partition < t->topic->partition_count;
         o.partition++) {
        lacks = in_survey(survey, g, &o) == NULL;
    }
    return lacks || is_displaced(survey, g);
}

/* The source must have had it. Share offsets have no mark, so the first checkpoint of a reverse
 * takes them for copies. A failover, which leaves a gap, may have left a group behind. */
bool mirror_offset_is_deleted(const struct mirror_view *view,
                              const struct mirror_survey *checkpoint,
                              const struct mirror_survey *latest, const struct mirror_group *g,
                              const struct mirror_offset *o)
{
    const struct mirror_topic *t = map_get(&view->topics, o->topic);
    ASSERT(t != NULL);
    struct metadata_mirrored_partition p = mirror_view_partition(view, t, 0);
    bool is_copy = p.join_offset <= p.fork_offset &&
                   (o->is_mirrored || (p.fork_offset >= 0 && !t->record->is_covered));
    return !is_local(o) && is_lacking(view, latest, g, *o) &&
           (is_copy || in_survey(checkpoint, g, o) != NULL || is_displaced(latest, g));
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
            if (survey == plan->latest || (in_survey(plan->latest, g, o) == NULL &&
                                           !is_lacking(plan->view, plan->latest, g, *o))) {
                plan_offset(plan, g, o);
            }
        }
    }
}

/* Our log start follows the source's only after a checkpoint. So with this, a coordinator that
 * cannot read the source still knows which records both sites have deleted. */
static void plan_floor(const struct plan *plan, const struct mirror_group *group,
                       const struct mirror_topic *t, int32_t index)
{
    struct slice topic = t->topic->name;
    const struct mirror_offset *last =
        mirror_groups_get(&plan->view->groups, group->id, topic, index);
    struct mirror_offset floor =
        at_offset(t, index, mirror_floor(plan->reached, t->topic->id, index));
    if (floor.offset < 0) {
        floor.offset = last != NULL ? last->offset : 0;
    }
    int64_t start = mirror_source_start(plan->view, plan->reached, NULL, topic, index);
    floor.metadata = slice_str(arena_printf(&plan->out->arena, "%" PRId64, start));
    commit(plan, group, floor);
}

static void plan_floors(const struct plan *plan)
{
    struct mirror_group group = {
        .id = mirror_checkpoint_group(plan->view->mirror, &plan->out->arena)};
    size_t at = 0;
    for (const struct mirror_topic *t; (t = map_next(&plan->view->topics, &at)) != NULL;) {
        for (int32_t i = 0; t->is_reached && i < t->topic->partition_count; i++) {
            plan_floor(plan, &group, t, i);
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
    wanted.finished = share_finished_below(wanted.finished, end, &plan->out->arena);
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

/* Would a stop raise a position that is below our log start past records that the source has? Fills
 * in the offsets of those records. */
static bool skips_records(const struct mirror_view *view, int64_t source_start, int64_t position,
                          struct wire_mirror_skip *out)
{
    const struct mirror_topic *t = map_get(&view->topics, out->topic);
    const struct wire_mirror_progress *p = mirror_progress_of(t, out->partition);
    ASSERT(p != NULL);
    struct metadata_mirrored_partition record = mirror_view_partition(view, t, out->partition);
    int64_t first = max_i64(position, source_start);
    if (first >= record.fork_offset) { /* the source has left those offsets unused */
        first = max_i64(first, record.join_offset);
    }
    out->first_offset = first;
    out->last_offset = p->log_start_offset - 1;
    return first < p->log_start_offset;
}

struct mirror_skips mirror_find_skips(const struct mirror_view *view,
                                      const struct mirror_survey *survey,
                                      const struct mirror_survey *latest,
                                      const struct mirror_groups *ours, struct arena *arena)
{
    const struct mirror_groups *groups = survey != NULL ? &survey->groups : ours;
    ASSERT(groups != NULL);
    struct slice floors = mirror_checkpoint_group(view->mirror, arena);
    struct mirror_skips skips = {0};
    size_t at = 0;
    for (const struct mirror_group *g; (g = map_next(&groups->by_id, &at)) != NULL;) {
        size_t i = 0;
        for (const struct mirror_offset *o; (o = map_next(&g->offsets, &i)) != NULL;) {
            const struct mirror_offset *copy =
                mirror_groups_get(ours, g->id, o->topic, o->partition);
            const struct wire_mirror_progress *p =
                mirror_progress_of(map_get(&view->topics, o->topic), o->partition);
            bool is_copied = copy != NULL && copy->is_mirrored;
            int64_t position = is_copied ? copy->offset : o->offset;
            if ((survey == NULL && !is_copied) || p == NULL || position >= p->log_start_offset) {
                continue;
            }
            const struct mirror_offset *floor =
                mirror_groups_get(ours, floors, o->topic, o->partition);
            int64_t start = mirror_source_start(view, latest, floor, o->topic, o->partition);
            struct wire_mirror_skip skip = {.topic = o->topic, .partition = o->partition};
            if (skips_records(view, start, position, &skip)) {
                skip.group_id = arena_dup(arena, g->id);
                skip.topic = arena_dup(arena, o->topic);
                skips.items = GROW(arena, skips.items, skips.count);
                skips.items[skips.count++] = skip;
            }
        }
    }
    return skips;
}

bool mirror_group_is_contested(const struct mirror_group *group,
                               const struct mirror_survey *checkpoint)
{
    size_t at = 0;
    for (const struct mirror_offset *o; (o = map_next(&group->offsets, &at)) != NULL;) {
        if ((o->is_subscribed || is_local(o)) &&
            (o->is_mirrored || checkpoint == NULL || in_survey(checkpoint, group, o) != NULL)) {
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
