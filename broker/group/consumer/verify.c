/* The invariants of consumer groups, as code. */
#include "broker/group/consumer/consumer.h"

static size_t verify_owned(const struct consumer_member *m, const struct group_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct consumer_owner *owner = map_get(&m->group->owners, MAP_KEY(set->at[i]));
        ASSERT(owner != NULL); /* nobody else may read it */
        ASSERT(owner->member == m);
        ASSERT(i == 0 || group_partition_cmp(&set->at[i - 1], &set->at[i]) < 0);
    }
    return set->count;
}

static size_t verify_member(const struct consumer_group *cg, const struct consumer_member *m)
{
    ASSERT(m->group == cg);
    ASSERT(slice_is_null(m->regex) || map_get(&cg->regexes, m->regex) != NULL);
    ASSERT(m->base.epoch <= cg->epoch);
    ASSERT(m->base.epoch <= cg->target_epoch);
    ASSERT((m->state == CONSUMER_MEMBER_UNREVOKED) == (m->revoking.count > 0));
    ASSERT(!group_set_meets(&m->assigned, &m->revoking));
    return verify_owned(m, &m->assigned) + verify_owned(m, &m->revoking);
}

size_t consumer_group_verify(const struct group *g)
{
    const struct consumer_group *cg = g->consumer;
    ASSERT(cg->group == g);
    ASSERT(g->members.count == 0);
    ASSERT(cg->target_epoch <= cg->epoch);
    size_t owned = 0;
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        owned += verify_member(cg, m);
    }
    ASSERT(owned == cg->owners.count);
    group_roster_verify(&cg->roster);
    return 0;
}
