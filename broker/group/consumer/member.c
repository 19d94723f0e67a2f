/* Members of a consumer group: their place, their partitions, their timers. */
#include "broker/group/consumer/consumer.h"

struct consumer_member *consumer_member_new(struct slice id)
{
    struct consumer_member *m = MEM_NEW(struct consumer_member);
    group_roster_member_init(&m->base, id);
    m->rebalance_timeout_ms = -1;
    return m;
}

static void member_free(struct consumer_member *m)
{
    ASSERT(!group_timer_armed(&m->rebalance));
    group_roster_member_fini(&m->base);
    group_disown(&m->regex);
    group_disown(&m->assignor);
    mem_free(m->classic_protocols);
    group_set_free(&m->assigned);
    group_set_free(&m->revoking);
    group_set_free(&m->target);
    mem_free(m);
}

struct consumer_member *consumer_member_find(const struct consumer_group *cg, struct slice id)
{
    return map_get(&cg->roster.members, id);
}

struct consumer_member *consumer_member_of_instance(const struct consumer_group *cg,
                                                    struct slice instance_id)
{
    return map_get(&cg->roster.statics, instance_id);
}

void consumer_member_add(struct consumer_group *cg, struct consumer_member *m)
{
    m->group = cg;
    group_roster_add(&cg->roster, &m->base);
}

void *consumer_member_create(struct group *g, struct slice id)
{
    struct consumer_member *m = consumer_member_new(id);
    consumer_member_add(g->consumer, m);
    return m;
}

/* ---- partitions ---- */

static bool has(const struct consumer_member *m, const struct group_partition *p)
{
    return group_set_has(&m->assigned, p) || group_set_has(&m->revoking, p);
}

/* What of the set the member has no more. */
static void disown_rest(struct consumer_member *m, const struct group_set *set)
{
    struct map *owners = &m->group->owners;
    for (size_t i = 0; i < set->count; i++) {
        struct consumer_owner *owner = map_get(owners, MAP_KEY(set->at[i]));
        if (owner != NULL && owner->member == m && !has(m, &set->at[i])) {
            map_remove(owners, MAP_KEY(set->at[i]));
            mem_free(owner);
        }
    }
}

static void own_all(struct consumer_member *m, const struct group_set *set)
{
    struct map *owners = &m->group->owners;
    for (size_t i = 0; i < set->count; i++) {
        struct consumer_owner *owner = map_get(owners, MAP_KEY(set->at[i]));
        if (owner == NULL) {
            owner = MEM_NEW(struct consumer_owner);
            owner->partition = set->at[i];
            map_put(owners, MAP_KEY(owner->partition), owner);
        }
        owner->since = owner->member == m ? owner->since : m->base.epoch;
        owner->member = m;
    }
}

void consumer_member_set_partitions(struct consumer_member *m, struct group_set take_assigned,
                                    struct group_set take_revoking)
{
    struct group_set assigned = m->assigned;
    struct group_set revoking = m->revoking;
    m->assigned = take_assigned;
    m->revoking = take_revoking;
    own_all(m, &m->assigned);
    own_all(m, &m->revoking);
    disown_rest(m, &assigned);
    disown_rest(m, &revoking);
    group_set_free(&assigned);
    group_set_free(&revoking);
}

int32_t consumer_member_since(const struct consumer_member *m, const struct group_partition *p)
{
    const struct consumer_owner *owner = map_get(&m->group->owners, slice_of(p, sizeof *p));
    return owner == NULL || owner->member != m ? -1 : owner->since;
}

void consumer_member_set_since(struct consumer_member *m, const struct group_partition *p,
                               int32_t epoch)
{
    struct consumer_owner *owner = map_get(&m->group->owners, slice_of(p, sizeof *p));
    if (owner != NULL && owner->member == m) {
        owner->since = epoch;
    }
}

bool consumer_member_is_reconciled(const struct consumer_member *m)
{
    return m->state == CONSUMER_MEMBER_STABLE && m->base.epoch == m->group->target_epoch;
}

/* ---- what it says of itself ---- */

bool consumer_member_set_topics(struct consumer_member *m, const struct slice *names, size_t count)
{
    return group_subscription_set(&m->group->subscribed, &m->topics, names, count);
}

static void count_regex(struct consumer_group *cg, struct slice text, int change)
{
    struct consumer_regex *r = map_get(&cg->regexes, text);
    if (r == NULL) {
        r = MEM_NEW(struct consumer_regex);
        r->text = group_own(text);
        const struct group_shard *shard = cg->group->shard;
        r->result_min = shard->phase == GROUP_SHARD_LOADING ? shard->config.patterns->serial : 0;
        cg->metadata_seen = 0;
        map_put(&cg->regexes, r->text, r);
    }
    ASSERT(change > 0 || r->members > 0);
    r->members += (size_t)change;
    if (r->members == 0) {
        map_remove(&cg->regexes, r->text);
        group_subscription_set(&cg->subscribed, &r->topics, NULL, 0);
        if (r->pattern != NULL) {
            r->pattern->holders--;
        }
        group_disown(&r->text);
        mem_free(r);
    }
}

bool consumer_member_set_regex(struct consumer_member *m, struct slice regex)
{
    if (slice_eq(m->regex, regex) && slice_is_null(m->regex) == slice_is_null(regex)) {
        return false;
    }
    if (!slice_is_null(regex)) {
        count_regex(m->group, regex, 1);
    }
    if (!slice_is_null(m->regex)) {
        count_regex(m->group, m->regex, -1);
    }
    group_own_replace(&m->regex, regex);
    return true;
}

void consumer_member_remove(struct consumer_member *m)
{
    struct consumer_group *cg = m->group;
    struct heap *timers = &cg->group->shard->timers;
    group_timer_cancel(timers, &m->rebalance);
    consumer_member_set_partitions(m, (struct group_set){0}, (struct group_set){0});
    consumer_member_set_topics(m, NULL, 0);
    consumer_member_set_regex(m, SLICE_NULL);
    consumer_member_set_assignor(m, SLICE_NULL);
    group_roster_remove(&cg->roster, &m->base, timers);
    member_free(m);
}

/* ---- time ---- */

void consumer_member_touch(struct step *s, struct consumer_member *m)
{
    int32_t timeout_ms = m->classic_protocols != NULL
                             ? m->classic_session_timeout_ms
                             : group_setting(m->group->group, "consumer.session.timeout.ms");
    group_timer_arm(&s->shard->timers, &m->base.session, GROUP_TIMER_CONSUMER_SESSION,
                    s->now.mono_ms + timeout_ms);
}

void consumer_member_await(struct step *s, struct consumer_member *m, enum consumer_awaited what)
{
    int32_t epoch = what == CONSUMER_AWAIT_JOIN ? m->group->epoch : m->base.epoch;
    if (group_timer_armed(&m->rebalance) && m->awaited == what && m->awaited_epoch == epoch) {
        return; /* asking again gives no more time */
    }
    m->awaited = what;
    m->awaited_epoch = epoch;
    group_timer_arm(&s->shard->timers, &m->rebalance, GROUP_TIMER_CONSUMER_REBALANCE,
                    s->now.mono_ms + m->rebalance_timeout_ms);
}
