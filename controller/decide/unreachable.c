/* See unreachable.h. */
#include "controller/decide/unreachable.h"

#include <stdlib.h>

#include "controller/decide/elect.h"
#include "controller/decide/elr.h"

enum { WITNESSES_MIN = 2, NAMED_MAX = 4 };

/* Unlike decide_min_isr() it takes this controller's file as a guess of what the brokers' say. */
static size_t needed_replicas(const struct decide_input *in, const struct metadata_topic *topic,
                              const struct metadata_partition *p)
{
    struct settings_view view = {in->settings, in->image, -1};
    const char *value =
        settings_topic_effective(&view, topic->name, DECIDE_MIN_ISR, in->arena).value;
    return (size_t)min_i64(strtol(value, NULL, 10), p->replica_count);
}

static void remove_from_isr(const struct decide_input *in, struct decide_change *change, int32_t id)
{
    change->isr = decide_ids_without(in->arena, change->isr, (struct metadata_ids){&id, 1});
    change->leaving = id;
}

/* Adds the id to "2, 3", which has `count` so far. A cause has room for only a few. */
static struct slice append_id(const struct decide_input *in, struct slice list, size_t count,
                              int32_t id)
{
    if (count >= NAMED_MAX) {
        return count == NAMED_MAX ? decide_text(in->arena, "%.*s and others", SLICE_ARG(list))
                                  : list;
    }
    return decide_text(in->arena, "%.*s%s%d", SLICE_ARG(list), count == 0 ? "" : ", ", id);
}

/* ---- rule 1 ---- */

static struct slice name_witnesses(const struct decide_input *in, int32_t leader)
{
    struct slice list = slice_str("");
    size_t count = 0;
    struct metadata_iter it = metadata_brokers(in->image);
    for (const struct metadata_broker *from; (from = metadata_broker_next(&it)) != NULL;) {
        if (wire_link_fails(decide_link(in, from->id, leader))) {
            list = append_id(in, list, count++, from->id);
        }
    }
    return decide_text(in->arena, "brokers %.*s cannot reach leader %d", SLICE_ARG(list), leader);
}

static bool hand_over(const struct decide_input *in, int32_t follower, int32_t leader,
                      struct decision *out)
{
    if (decide_links_witnesses(in, leader) < WITNESSES_MIN) {
        return false;
    }
    size_t before = out->count;
    struct metadata_partition_iter it =
        metadata_partition_set(in->image, METADATA_SET_BROKER(follower));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (p->leader != leader) {
            continue;
        }
        struct decide_change change = decide_change_begin(it.topic, it.index, p);
        remove_from_isr(in, &change, leader);
        int32_t successor = decide_best_leader(in, &change);
        bool helps =
            decide_links_is_healthy(in, successor) &&
            (successor == follower || wire_link_works(decide_link(in, follower, successor)));
        if (helps && decide_links_rank(in, change.replicas, successor) <
                         decide_links_rank(in, change.replicas, leader)) {
            decide_change_build(in, &change, out);
        }
    }
    return out->count > before;
}

/* ---- rule 2 ---- */

static bool remove_follower(const struct decide_input *in, int32_t follower, int32_t leader,
                            struct decision *out)
{
    bool is_leader_reached = decide_links_refute(in, follower, leader);
    if (!is_leader_reached && !decide_links_isolate(in, follower, leader)) {
        return false;
    }
    size_t before = out->count;
    struct metadata_partition_iter it =
        metadata_partition_set(in->image, METADATA_SET_BROKER(follower));
    for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
        if (p->leader != leader || !metadata_ids_contain(metadata_isr(p), follower)) {
            continue;
        }
        size_t needed = needed_replicas(in, it.topic, p);
        bool is_last_successor = p->isr_count == 2 && !decide_links_is_healthy(in, leader);
        if (p->isr_count > needed && !is_last_successor && (is_leader_reached || needed == 1)) {
            struct decide_change change = decide_change_begin(it.topic, it.index, p);
            remove_from_isr(in, &change, follower);
            decide_change_build(in, &change, out);
        }
    }
    return out->count > before;
}

/* From the image, so that each broker is named once. */
static struct metadata_ids lost_by(const struct decide_input *in, int32_t follower)
{
    int32_t *ids = ARENA_ARRAY(in->arena, metadata_broker_count(in->image), int32_t);
    size_t count = 0;
    struct metadata_iter it = metadata_brokers(in->image);
    for (const struct metadata_broker *to; (to = metadata_broker_next(&it)) != NULL;) {
        if (to->id != follower && decide_link(in, follower, to->id) == WIRE_LINK_LOST) {
            ids[count++] = to->id;
        }
    }
    return (struct metadata_ids){ids, count};
}

/* A decision has one reason. The rest follows with the heartbeat that a new leader triggers. */
void decide_lost_leaders(const struct decide_input *in, int32_t follower, struct decision *out)
{
    if (in->links == NULL || in->links->failing == 0) {
        return;
    }
    struct metadata_ids lost = lost_by(in, follower);
    for (size_t i = 0; i < lost.count; i++) {
        if (hand_over(in, follower, lost.items[i], out)) {
            out->reason = name_witnesses(in, lost.items[i]);
            return;
        }
    }
    struct slice leaders = slice_str("");
    size_t count = 0;
    for (size_t i = 0; i < lost.count; i++) {
        if (remove_follower(in, follower, lost.items[i], out)) {
            leaders = append_id(in, leaders, count++, lost.items[i]);
            out->reason = decide_text(in->arena, "broker %d cannot reach leader%s %.*s", follower,
                                      count == 1 ? "" : "s", SLICE_ARG(leaders));
        }
    }
}

/* ---- rule 4 ---- */

static size_t count_within(struct metadata_ids ids, struct metadata_ids set)
{
    size_t count = 0;
    for (size_t i = 0; i < ids.count; i++) {
        count += metadata_ids_contain(set, ids.items[i]);
    }
    return count;
}

static bool has_leader_within(const struct metadata_partition *p, struct metadata_ids set)
{
    if (p->isr_count + metadata_elr(p).count == 0) { /* it waits for an unclean recovery */
        return count_within(metadata_last_known_elr(p), set) > 0;
    }
    return count_within(metadata_isr(p), set) + count_within(metadata_elr(p), set) > 0;
}

/* A broker whose disk hangs is heard, but stays fenced. */
static bool serves(const struct decide_input *in, struct metadata_ids heard, int32_t id)
{
    const struct metadata_broker *broker = metadata_broker(in->image, id);
    return broker != NULL && !broker->fenced && metadata_ids_contain(heard, id);
}

/* It is not eligible, and cannot fetch from the leader to become so. */
static bool cannot_lead(const struct decide_input *in, const struct metadata_partition *p,
                        int32_t id)
{
    return !metadata_ids_contain(metadata_isr(p), id) &&
           !metadata_ids_contain(metadata_elr(p), id) &&
           wire_link_fails(decide_link(in, id, p->leader));
}

/* The largest ISR that one of the replicas among `brokers` could lead. */
static size_t largest_isr(const struct decide_input *in, const struct metadata_partition *p,
                          struct metadata_ids brokers)
{
    struct metadata_ids replicas = metadata_replicas(p);
    size_t largest = 0;
    for (size_t i = 0; i < replicas.count; i++) {
        int32_t leader = replicas.items[i];
        if (!serves(in, brokers, leader) || cannot_lead(in, p, leader)) {
            continue;
        }
        size_t size = 0;
        for (size_t k = 0; k < replicas.count; k++) {
            size += serves(in, brokers, replicas.items[k]) &&
                    !wire_link_fails(decide_link(in, replicas.items[k], leader));
        }
        largest = max_size(largest, size);
    }
    return largest;
}

/* Could it take writes with the brokers that are cut off, but not without them? */
static bool needs(const struct decide_input *in, const struct metadata_partition *p, size_t needed,
                  const struct decide_standby *standby)
{
    if (!has_leader_within(p, standby->heard)) {
        return has_leader_within(p, standby->cut_off);
    }
    size_t heard = largest_isr(in, p, standby->heard);
    return heard < needed && heard + count_within(metadata_replicas(p), standby->cut_off) >= needed;
}

bool decide_standby_should_lead(const struct decide_input *in, const struct decide_standby *standby)
{
    if (standby->cut_off.count > standby->heard.count) {
        return true;
    }
    for (size_t i = 0; i < standby->cut_off.count && !standby->was_tried; i++) {
        struct metadata_partition_iter it =
            metadata_partition_set(in->image, METADATA_SET_BROKER(standby->cut_off.items[i]));
        for (const struct metadata_partition *p; (p = metadata_partition_set_next(&it)) != NULL;) {
            if (needs(in, p, needed_replicas(in, it.topic, p), standby)) {
                return true;
            }
        }
    }
    return false;
}
