/* See describe.h. */
#include "broker/mirror/describe.h"

#include "base/grow.h"
#include "broker/mirror/copy.h"
#include "broker/mirror/offsets.h"
#include "broker/mirror/rules.h"
#include "metadata/mirror_reverse.h"

#include <stdlib.h>

#define RESPONSE struct wire_describe_mirror_response

void mirror_describe_cluster(const struct metadata_image *image, struct arena *arena, RESPONSE *out)
{
    struct metadata_iter it = metadata_mirrors(image);
    for (const struct metadata_mirror_entry *e; (e = metadata_mirror_entry_next(&it)) != NULL;) {
        if (e->key.type == METADATA_RECORD_MIRROR) {
            out->names = GROW(arena, out->names, out->names_count);
            out->names[out->names_count++] = e->record.mirror.name;
        } else if (e->key.type == METADATA_RECORD_MIRRORED_TOPIC &&
                   e->record.mirrored_topic.is_frozen) {
            out->frozen_topics = GROW(arena, out->frozen_topics, out->frozen_topics_count);
            out->frozen_topics[out->frozen_topics_count++] =
                metadata_topic_by_id(image, e->key.id)->name;
        }
    }
}

/* ---- the metadata ---- */

static struct wire_mirror_topic topic_of(const struct metadata_image *image,
                                         const struct metadata_mirrored_topic *record,
                                         struct arena *arena)
{
    const struct metadata_topic *topic = metadata_topic_by_id(image, record->topic_id);
    struct wire_mirror_topic out = {
        .name = topic->name,
        .topic_id = topic->id,
        .source_topic_id = record->source_topic_id,
        .is_covered = record->is_covered,
        .complete_ms = record->is_covered ? -1 : record->complete_ms,
        .is_first_copy = record->complete_ms < 0,
        .partitions = wire_new_array(&wire_msg_describe_mirror_response_topics_partitions, arena,
                                     topic->partition_count),
        .partitions_count = topic->partition_count};
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct metadata_mirrored_partition from = metadata_mirrored_partition(image, topic->id, i);
        struct wire_mirror_partition *p = &out.partitions[i];
        p->failure = (int8_t)from.failure;
        p->skipped_to = from.skipped_to;
        p->end_offset = from.end_offset;
        p->first_local_offset = from.first_local_offset;
        p->fork_offset = from.fork_offset;
        p->join_offset = from.join_offset;
        p->tail_end_offset = from.tail_end_offset;
    }
    return out;
}

static int compare_topics(const void *a, const void *b)
{
    return slice_cmp(((const struct wire_mirror_topic *)a)->name,
                     ((const struct wire_mirror_topic *)b)->name);
}

static void add_metadata(const struct metadata_image *image, const struct metadata_mirror *m,
                         struct arena *arena, RESPONSE *out)
{
    const struct metadata_partition *home = metadata_mirror_home(image, m);
    out->mirror_id = m->id;
    out->version = m->version;
    out->state = (int8_t)m->state;
    out->since_ms = m->since_ms;
    out->is_failover = m->is_failover;
    out->may_have_frozen = m->may_have_frozen;
    out->source_cluster_id = m->source_cluster_id;
    out->options = (struct wire_mirror_options){.servers = m->servers,
                                                .topics = m->topics,
                                                .excluded_topics = m->excluded_topics,
                                                .groups = m->groups,
                                                .excluded_groups = m->excluded_groups,
                                                .rate_bytes = m->rate_bytes,
                                                .checkpoint_interval_ms = m->checkpoint_interval_ms,
                                                .replication_factor = m->replication_factor,
                                                .copies_acls = (int8_t)m->copies_acls,
                                                .own_retention = (int8_t)m->own_retention};
    out->checkpoint_ms = metadata_mirror_checkpoint(image, m->id).time_ms;
    out->coordinator_id = home == NULL ? -1 : home->leader;
    struct metadata_iter it = metadata_mirrored_topics(image);
    for (const struct metadata_mirrored_topic *t;
         (t = metadata_mirrored_topic_next(&it, m->id)) != NULL;) {
        out->topics = GROW(arena, out->topics, out->topics_count);
        out->topics[out->topics_count++] = topic_of(image, t, arena);
    }
    if (out->topics_count > 1) {
        qsort(out->topics, (size_t)out->topics_count, sizeof *out->topics, compare_topics);
    }
}

/* ---- the progress ---- */

/* Of a topic that the checkpoint no longer waits for, or that the source has stopped showing. */
static struct slice problem_of(const struct mirror_coordinator *c, const struct mirror_topic *t,
                               struct arena *arena)
{
    const struct mirror_survey *survey = mirror_newest_survey(c->latest, NULL);
    struct mirror_problem why = {0};
    if (survey != NULL && t->failed < 0 && c->view->mirror->state < METADATA_MIRROR_STOPPING &&
        ((t->wait.is_overdue && !t->record->is_covered) || mirror_source_of(survey, t) == NULL)) {
        (void)mirror_judge_topic(c->view, t, survey, &why);
    }
    return mirror_problem_dup(&why, arena);
}

/* The end of the tails, if they keep the log start from following the source's; else 0. */
static int64_t kept_below(const struct mirror_coordinator *c, const struct mirror_topic *t,
                          const struct mirror_offset *floor, int32_t index)
{
    const struct metadata_mirror *mirror = c->view->mirror;
    struct metadata_mirrored_partition p = mirror_view_partition(c->view, t, index);
    bool is_held_back = !mirror->own_retention && mirror->state < METADATA_MIRROR_STOPPING &&
                        metadata_reverse_start_limit(&p, t->progress[index].log_start_offset) <
                            mirror_source_start(c->view, c->latest, floor, t->topic->name, index);
    return is_held_back ? metadata_reverse_tails_end(&p) : 0;
}

/* The lag is known while fetches see the source's end. The last survey may be old, so it can only
 * show that there is a lag. */
static void add_progress(const struct mirror_coordinator *c, struct slice group,
                         struct arena *arena, struct wire_mirror_topic *out)
{
    const struct mirror_topic *t = map_get(&c->view->topics, out->name);
    if (t == NULL || !uuid_eq(t->topic->id, out->topic_id)) {
        return;
    }
    const struct mirror_source_topic *theirs = mirror_source_of(c->latest, t);
    out->problem = problem_of(c, t, arena);
    out->is_at_source = c->latest != NULL && map_get(&c->latest->topics, out->name) != NULL;
    for (int32_t i = 0; i < out->partitions_count; i++) {
        struct wire_mirror_partition *p = &out->partitions[i];
        const struct wire_mirror_progress *from = mirror_progress_of(t, i);
        const struct mirror_offset *floor = mirror_groups_get(&c->groups, group, out->name, i);
        int64_t surveyed = theirs != NULL && i < theirs->partition_count
                               ? theirs->partitions[i].high_watermark
                               : -1;
        p->checkpoint_offset = floor == NULL ? -1 : floor->offset;
        p->source_end_offset = max_i64(surveyed, from == NULL ? -1 : from->source_end_offset);
        if (from != NULL) {
            p->log_start_offset = from->log_start_offset;
            p->high_watermark = from->high_watermark;
            p->problem = from->problem;
            p->kept_below = kept_below(c, t, floor, i);
            bool is_known =
                p->source_end_offset >= 0 &&
                (surveyed > from->high_watermark || (from->is_valid && from->problem.len == 0));
            p->lag = is_known ? max_i64(p->source_end_offset - from->high_watermark, 0) : -1;
        }
    }
}

/* A topic that is reported as failed or left out does not hide the lag of the others. */
static int64_t total_lag(const RESPONSE *status)
{
    int64_t sum = -1;
    for (int32_t t = 0; t < status->topics_count; t++) {
        const struct wire_mirror_topic *topic = &status->topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct wire_mirror_partition *p = &topic->partitions[i];
            if (p->lag >= 0) {
                sum = min_i64(max_i64(sum, 0) + p->lag, MIRROR_OFFSET_MAX);
            } else if (p->failure == METADATA_MIRROR_NO_FAILURE && topic->problem.len == 0) {
                return -1;
            }
        }
    }
    return sum;
}

static void add_source(const struct mirror_coordinator *c, struct arena *arena, RESPONSE *out)
{
    size_t at = 0;
    for (const struct mirror_source_topic *t; (t = map_next(&c->latest->topics, &at)) != NULL;) {
        bool is_missing = map_get(&c->view->topics, t->name) == NULL;
        const char *reason =
            t->refusal == NULL && is_missing && t->settings == NULL ? t->flaw : t->refusal;
        if (reason != NULL) {
            out->omitted = GROW(arena, out->omitted, out->omitted_count);
            out->omitted[out->omitted_count++] = (struct wire_describe_mirror_response_omitted){
                .name = t->name, .reason = slice_str(reason)};
        } else if (is_missing) {
            out->lag = -1;
        }
    }
}

static void add_stop(const struct mirror_coordinator *c, struct arena *arena, RESPONSE *out)
{
    const struct mirror_stop_report *report = &c->stop_report;
    const struct mirror_survey *newest = mirror_newest_survey(c->latest, c->checkpoint);
    out->promotion_awaits = mirror_problem_dup(&report->promotion_awaits, arena);
    out->groups = report->source_groups;
    out->skips = report->failover_skips.items;
    out->skips_count = report->failover_skips.count;
    out->promotion_skips = report->promotion_skips.items;
    out->promotion_skips_count = report->promotion_skips.count;
    out->contested_groups = report->contested;
    out->contested_groups_count = report->contested_count;
    if (newest != NULL) {
        out->lone_users = newest->lone_users;
        out->lone_users_count = newest->lone_user_count;
    }
    out->differences = report->differences;
    out->differences_count = report->difference_count;
    for (int32_t i = 0; i < out->topics_count; i++) {
        struct wire_mirror_topic *t = &out->topics[i];
        const struct mirror_readers *readers = map_get(&report->readers[t->is_covered], t->name);
        if (readers != NULL) {
            t->groups = readers->ids;
            t->groups_count = readers->count;
        }
    }
}

void mirror_describe(const struct metadata_image *image, const struct metadata_mirror *mirror,
                     const struct mirror_coordinator *coordinator, struct arena *arena,
                     RESPONSE *out)
{
    const struct mirror_coordinator *c = coordinator;
    add_metadata(image, mirror, arena, out);
    if (c == NULL || c->view == NULL) {
        return;
    }
    out->has_progress = true;
    out->rounds = c->rounds;
    out->surveys = c->surveys;
    out->late_records = c->late_records;
    struct slice group = mirror_checkpoint_group(mirror, arena);
    for (int32_t t = 0; t < out->topics_count; t++) {
        add_progress(c, group, arena, &out->topics[t]);
    }
    bool is_empty = out->topics_count == 0 && c->latest != NULL && c->latest->has_topics;
    out->lag = is_empty ? 0 : total_lag(out);
    /* A survey of a source that hangs ends long after its first timeout. */
    const struct mirror_problem *hold = c->running != NULL && !mirror_has_problem(&c->held_back_by)
                                            ? &c->running->flaw
                                            : &c->held_back_by;
    out->held_back_by = mirror->state == METADATA_MIRROR_PAUSED ? slice_str("the mirror is paused")
                                                                : mirror_problem_dup(hold, arena);
    if (mirror->state < METADATA_MIRROR_STOPPING) {
        add_stop(c, arena, out);
        if (c->latest != NULL) {
            add_source(c, arena, out);
        }
    }
}
