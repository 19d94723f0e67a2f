/* The three epochs of a share group: the group's, the target assignment's, and each member's. */
#include "broker/group/share/share.h"

/* The partitions of these topics that have state, or those that have none. */
static struct group_set partitions_of(const struct share_group *sg,
                                      const struct group_known_topic *topics, size_t count,
                                      bool initialized)
{
    struct group_set set = {0};
    for (size_t i = 0; i < count; i++) {
        const struct share_group_topic *t = share_group_topic_find(sg, topics[i].id);
        for (int32_t k = 0; (t == NULL || !t->deleting) && k < topics[i].partitions; k++) {
            struct group_partition p = {topics[i].id, k};
            if (group_set_has(&sg->initialized, &p) == initialized) {
                group_set_add(&set, p.topic, k);
            }
        }
    }
    return set;
}

struct group_set share_group_missing(struct share_group *sg)
{
    struct group_resolved topics = group_subscribed_resolve(&sg->subscribed, sg->group->shard);
    return partitions_of(sg, topics.at, topics.count, false);
}

/* Kafka raises the epoch for new state only at the next heartbeat, so its log may end between. */
static bool target_lacks(const struct share_group *sg, const struct group_set *assignable)
{
    struct group_set all = {0};
    size_t at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        for (size_t i = 0; i < m->target.count; i++) {
            group_set_add(&all, m->target.at[i].topic, (int32_t)m->target.at[i].index);
        }
    }
    group_set_sort(&all);
    bool lacks = !group_set_within(assignable, &all);
    group_set_free(&all);
    return lacks;
}

static void raise_epoch(struct group_change *c, int64_t hash)
{
    struct share_group *sg = c->g->share;
    sg->epoch++;
    sg->metadata_hash = hash;
    share_group_record_epoch(sg, c->append);
    if (sg->roster.members.count == 0) {
        /* Nothing is to be assigned. A mirror needs to know when the group was last used. */
        sg->target_epoch = sg->epoch;
        sg->assigned_ms = max_i64(sg->assigned_ms, sg->heartbeat_ms);
        share_group_record_target_epoch(sg, c->append);
    }
}

void share_group_refresh(struct group_change *c, bool changed)
{
    struct share_group *sg = c->g->share;
    bool same_metadata = sg->metadata_seen == c->s->shard->metadata_serial;
    if (!changed && same_metadata) {
        return;
    }
    sg->metadata_seen = c->s->shard->metadata_serial;
    struct group_resolved topics = group_subscribed_resolve(&sg->subscribed, c->s->shard);
    if (same_metadata && topics.hash == sg->metadata_hash && sg->waiting_since_ms < 0) {
        raise_epoch(c, topics.hash); /* the same partitions, which all have state */
        return;
    }
    struct group_set assignable = partitions_of(sg, topics.at, topics.count, true);
    if (changed || topics.hash != sg->metadata_hash ||
        (sg->epoch == sg->target_epoch && target_lacks(sg, &assignable))) {
        raise_epoch(c, topics.hash);
    }
    size_t subscribed = 0;
    for (size_t i = 0; i < topics.count; i++) {
        subscribed += (size_t)topics.at[i].partitions;
    }
    if (assignable.count == subscribed) {
        sg->waiting_since_ms = -1;
    } else {
        sg->waiting_since_ms = sg->waiting_since_ms < 0 ? c->s->now.mono_ms : sg->waiting_since_ms;
        share_group_schedule(c->s, sg, 0);
    }
    group_set_free(&assignable);
}

void share_group_update_target(struct group_change *c)
{
    struct share_group *sg = c->g->share;
    struct arena arena = {0};
    size_t count = sg->roster.members.count;
    struct share_member **members = group_roster_sorted(&sg->roster, &arena);
    struct share_subscriber *subscribers = ARENA_ARRAY(&arena, count, struct share_subscriber);
    for (size_t i = 0; i < count; i++) {
        struct group_resolved topics = group_subscription_resolve(&members[i]->topics, c->s->shard);
        subscribers[i].topics = topics.at;
        subscribers[i].topics_count = topics.count;
        subscribers[i].before = &members[i]->target;
    }
    share_group_assign(subscribers, count, &sg->initialized);
    for (size_t i = 0; i < count; i++) {
        bool is_new = members[i]->base.epoch == GROUP_EPOCH_JOIN;
        if (group_set_replace(&members[i]->target, subscribers[i].target) || is_new) {
            share_member_record_target(members[i], c->append);
        }
    }
    sg->target_epoch = sg->epoch;
    sg->assigned_ms = c->s->now.wall_ms;
    share_group_record_target_epoch(sg, c->append);
    log_info(c->s->shard->log, "group", "assignment", "group=%.*s epoch=%d members=%zu assignor=%s",
             SLICE_ARG(c->g->id), sg->target_epoch, count, "simple");
    arena_fini(&arena);
}

/* The target may be older than the member's subscription, or than the deletion of a topic. */
static struct group_set valid_target(const struct share_member *m)
{
    struct group_resolved topics = group_subscription_resolve(&m->topics, m->group->group->shard);
    struct group_set valid = {0};
    for (size_t i = 0; i < m->target.count; i++) {
        if (group_topics_have(topics.at, topics.count, m->target.at[i].topic)) {
            group_set_add(&valid, m->target.at[i].topic, (int32_t)m->target.at[i].index);
        }
    }
    return valid;
}

bool share_member_reconcile(struct group_change *c, struct share_member *m)
{
    bool changed = group_set_replace(&m->assigned, valid_target(m));
    bool behind = m->base.epoch != m->group->target_epoch;
    if (behind) {
        group_roster_member_set_epoch(&m->base, m->group->target_epoch);
    }
    if (changed || behind) {
        share_member_record_current(m, c->append);
    }
    return changed;
}
