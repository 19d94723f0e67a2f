/* Elections in all partitions of a broker, or in all without a leader; see elect.h. */
#include "controller/decide/drained.h"
#include "controller/decide/elect.h"
#include "controller/decide/elr.h"
#include "controller/decide/full.h"
#include "metadata/way_back.h"

/* The settings of the last topic: partitions of one topic come together. */
struct topic_memo {
    const struct metadata_topic *topic;
    enum decide_election election;
    int32_t min_isr;
};

/* The change that changes nothing, by the settings of its topic. */
static struct decide_change begin_by_topic(const struct decide_input *in, struct topic_memo *memo,
                                           const struct metadata_partition_iter *at,
                                           const struct metadata_partition *p)
{
    if (memo->topic != at->topic) {
        struct slice name = at->topic->name;
        memo->topic = at->topic;
        memo->election =
            decide_unclean_enabled(in, name) ? DECIDE_ELECT_UNCLEAN : DECIDE_ELECT_ONLINE;
        memo->min_isr = decide_elr_enabled(in->image) ? decide_min_isr(in, name) : 0;
    }
    struct decide_change change = decide_change_begin(at->topic, at->index, p);
    change.election = memo->election;
    change.by_setting = true;
    change.min_isr = memo->min_isr;
    return change;
}

void decide_remove_from_isrs(const struct decide_input *in, const struct decide_leaver *leaver,
                             struct decision *out)
{
    struct topic_memo memo = {0};
    int32_t id = leaver->broker_id;
    struct metadata_ids gone = {&id, 1};
    struct metadata_partition_iter it = metadata_partition_set(in->image, METADATA_SET_BROKER(id));
    const struct metadata_partition *p;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        bool counts = metadata_ids_contain(metadata_isr(p), id) ||
                      (leaver->lost && metadata_ids_contain(metadata_elr(p), id));
        if (!counts ||
            (leaver->dirs != NULL &&
             !metadata_dirs_contain(*leaver->dirs, metadata_directory_of(in->image, p, id)))) {
            continue;
        }
        struct decide_change change = begin_by_topic(in, &memo, &it, p);
        change.isr = decide_ids_without(in->arena, change.isr, gone);
        change.leaving = id;
        change.lost = leaver->lost ? id : -1;
        decide_change_build(in, &change, out);
    }
}

void decide_give_way(const struct decide_input *in, int32_t broker_id, struct decision *out)
{
    struct metadata_ids demoted = decide_demoted(in->settings, in->image, in->arena);
    struct topic_memo memo = {0};
    struct metadata_partition_iter it =
        metadata_partition_set(in->image, METADATA_SET_BROKER(broker_id));
    const struct metadata_partition *p;
    while ((p = metadata_partition_set_next(&it)) != NULL) {
        if (p->leader != broker_id || p->isr_count < 2) {
            continue;
        }
        bool is_damaged = decide_is_damaged(in, broker_id, it.topic->id, it.index);
        bool is_full =
            decide_is_full(in, broker_id, metadata_directory_of(in->image, p, broker_id));
        if (!is_damaged && !is_full && !metadata_ids_contain(demoted, broker_id)) {
            continue;
        }
        struct decide_change change = begin_by_topic(in, &memo, &it, p);
        change.election = DECIDE_ELECT_WITH_SPACE;
        if (!is_damaged && !is_full &&
            metadata_ids_contain(demoted, decide_best_leader(in, &change))) {
            continue;
        }
        if (decide_change_build(in, &change, out) != NULL) {
            out->reason = slice_str(is_damaged ? "a log of the broker is damaged"
                                    : is_full  ? "a disk of the broker is full"
                                               : "the broker is demoted");
        }
    }
}

void decide_elect_leaderless(const struct decide_input *in, int32_t joining, size_t max,
                             struct decision *out)
{
    struct topic_memo memo = {0};
    size_t end = out->count + max;
    struct metadata_partition_iter it = metadata_partition_set(in->image, METADATA_SET_NO_LEADER);
    const struct metadata_partition *p;
    while (out->count < end && (p = metadata_partition_set_next(&it)) != NULL) {
        struct decide_change change = begin_by_topic(in, &memo, &it, p);
        change.joining = joining;
        decide_change_build(in, &change, out);
    }
}

void decide_skip_old_leaders(const struct decide_input *in, struct decision *out)
{
    struct topic_memo memo = {0};
    struct metadata_partition_iter it = metadata_partition_set(in->image, METADATA_SET_NO_LEADER);
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (metadata_leader_before_copy(in->image, p) != METADATA_NO_LEADER) {
            struct decide_change change = begin_by_topic(in, &memo, &it, p);
            change.skips_old_leader = true;
            decide_change_build(in, &change, out);
        }
    }
}
