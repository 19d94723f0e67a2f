/* The three epochs of a share group: the group's, the target assignment's, and each member's. */
#include "broker/group/share/share.h"

static struct group_known_topic *topics_of(const struct share_member *m, struct arena *arena,
                                           size_t *count)
{
    struct group_known_topic *topics =
        ARENA_ARRAY(arena, m->topics_count, struct group_known_topic);
    *count = 0;
    group_topics_add(m->group->group->shard, m->topics, m->topics_count, topics, count);
    *count = group_topics_sort(topics, *count);
    return topics;
}

static struct group_known_topic *topics_of_all(const struct share_group *sg, struct arena *arena,
                                               size_t *count)
{
    size_t capacity = 0;
    size_t at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        capacity += m->topics_count;
    }
    struct group_known_topic *topics = ARENA_ARRAY(arena, capacity, struct group_known_topic);
    *count = 0;
    at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        group_topics_add(sg->group->shard, m->topics, m->topics_count, topics, count);
    }
    *count = group_topics_sort(topics, *count);
    return topics;
}

/* Their partitions that have state, or those that have none. */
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

struct group_set share_group_missing(const struct share_group *sg)
{
    struct arena arena = {0};
    size_t count = 0;
    const struct group_known_topic *topics = topics_of_all(sg, &arena, &count);
    struct group_set missing = partitions_of(sg, topics, count, false);
    arena_fini(&arena);
    return missing;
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

void share_group_refresh(struct group_change *c, bool changed)
{
    struct share_group *sg = c->g->share;
    if (!changed && sg->metadata_seen == c->s->shard->metadata_serial) {
        return;
    }
    sg->metadata_seen = c->s->shard->metadata_serial;
    struct arena arena = {0};
    size_t count = 0;
    const struct group_known_topic *topics = topics_of_all(sg, &arena, &count);
    struct group_set assignable = partitions_of(sg, topics, count, true);
    int64_t hash = group_topics_hash(topics, count);
    if (changed || hash != sg->metadata_hash ||
        (sg->epoch == sg->target_epoch && target_lacks(sg, &assignable))) {
        sg->epoch++;
        sg->metadata_hash = hash;
        share_group_record_epoch(sg, c->append);
        if (sg->roster.members.count == 0) {
            /* Nothing is to be assigned, and the next member need not wait. */
            sg->target_epoch = sg->epoch;
            sg->assigned_ms = 0;
            share_group_record_target_epoch(sg, c->append);
        }
    }
    size_t subscribed = 0;
    for (size_t i = 0; i < count; i++) {
        subscribed += (size_t)topics[i].partitions;
    }
    if (assignable.count == subscribed) {
        sg->waiting_since_ms = -1;
    } else {
        sg->waiting_since_ms = sg->waiting_since_ms < 0 ? c->s->now.mono_ms : sg->waiting_since_ms;
        share_group_schedule(c->s, sg, 0);
    }
    group_set_free(&assignable);
    arena_fini(&arena);
}

void share_group_update_target(struct group_change *c)
{
    struct share_group *sg = c->g->share;
    struct arena arena = {0};
    size_t count = sg->roster.members.count;
    struct share_member **members = group_roster_sorted(&sg->roster, &arena);
    struct share_subscriber *subscribers = ARENA_ARRAY(&arena, count, struct share_subscriber);
    for (size_t i = 0; i < count; i++) {
        subscribers[i].topics = topics_of(members[i], &arena, &subscribers[i].topics_count);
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
    struct arena arena = {0};
    size_t count = 0;
    const struct group_known_topic *topics = topics_of(m, &arena, &count);
    struct group_set valid = {0};
    for (size_t i = 0; i < m->target.count; i++) {
        if (group_topics_have(topics, count, m->target.at[i].topic)) {
            group_set_add(&valid, m->target.at[i].topic, (int32_t)m->target.at[i].index);
        }
    }
    arena_fini(&arena);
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
