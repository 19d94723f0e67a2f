/* See stop_report.h. */
#include "broker/mirror/stop_report.h"

#include "base/grow.h"

const struct mirror_survey *mirror_newest_survey(const struct mirror_survey *latest,
                                                 const struct mirror_survey *checkpoint)
{
    return latest != NULL && !mirror_has_problem(&latest->flaw) ? latest : checkpoint;
}

static void add_reader(struct mirror_stop_report *out, bool is_covered, struct slice topic,
                       struct slice id)
{
    struct mirror_readers *readers = map_get(&out->readers[is_covered], topic);
    if (readers == NULL) {
        readers = ARENA_NEW(&out->arena, struct mirror_readers);
        map_put(&out->readers[is_covered], topic, readers);
    }
    if (readers->count == 0 || readers->ids[readers->count - 1].data != id.data) {
        readers->ids = GROW(&out->arena, readers->ids, readers->count);
        readers->ids[readers->count++] = id;
    }
}

/* The checkpoint lacks a group's position if the topic is outside of it, or if the group has
 * committed here and this coordinator knows no offset of the source's. An offset of 0, which an
 * added partition gets, loses nothing. */
static void add_readers(const struct mirror_readings *from, const struct mirror_group *g,
                        bool is_contested, struct mirror_stop_report *out)
{
    size_t at = 0;
    for (const struct mirror_offset *o; (o = map_next(&g->offsets, &at)) != NULL;) {
        if (o->is_mirrored || is_contested || g->is_share) {
            add_reader(out, false, o->topic, g->id);
        }
        if (!o->is_mirrored && is_contested &&
            (from->checkpoint == NULL ||
             (o->offset != 0 && mirror_groups_get(&from->checkpoint->groups, g->id, o->topic,
                                                  o->partition) == NULL))) {
            add_reader(out, true, o->topic, g->id);
        }
    }
}

void mirror_stop_report_make(const struct mirror_readings *from, struct mirror_stop_report *out)
{
    const struct mirror_survey *newest = mirror_newest_survey(from->latest, from->checkpoint);
    const struct mirror_survey *survey = from->checkpoint != NULL ? from->checkpoint : newest;
    out->failover_skips =
        mirror_find_skips(from->view, survey, from->latest, from->groups, &out->arena);
    if (newest != NULL) {
        out->promotion_skips = mirror_find_skips(from->view, newest, newest, NULL, &out->arena);
    }
    for (int32_t i = 0; newest != NULL && i < newest->difference_count; i++) {
        out->differences = GROW(&out->arena, out->differences, out->difference_count);
        out->differences[out->difference_count++] = arena_dup(&out->arena, newest->differences[i]);
    }
    size_t at = 0;
    for (const struct mirror_group *g; (g = map_next(&from->groups->by_id, &at)) != NULL;) {
        bool is_contested =
            mirror_group_is_contested(g, survey) || mirror_group_is_contested(g, newest);
        add_readers(from, g, is_contested, out);
        if (is_contested) {
            out->contested = GROW(&out->arena, out->contested, out->contested_count);
            out->contested[out->contested_count++] =
                (struct wire_describe_mirror_response_contested_groups){
                    .group_id = g->id, .has_members = mirror_group_is_subscribed(g)};
        }
    }
    at = 0;
    for (const struct mirror_group *g;
         from->latest != NULL && (g = map_next(&from->latest->groups.by_id, &at)) != NULL;) {
        out->source_groups += g->offsets.count > 0;
    }
}

void mirror_stop_report_fini(struct mirror_stop_report *report)
{
    map_fini(&report->readers[false]);
    map_fini(&report->readers[true]);
    arena_fini(&report->arena);
    *report = (struct mirror_stop_report){0};
}
