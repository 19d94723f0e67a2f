/* Who may speak as a member: found, made, or refused. */
#include "broker/group/consumer/consumer.h"

static bool owns_only_assigned(const struct group_roster_member *base, const void *owned)
{
    const struct consumer_member *m = (const void *)base;
    return owned != NULL && group_set_within(owned, &m->assigned);
}

static struct consumer_member *make(struct consumer_change *c, const struct consumer_joiner *j)
{
    struct consumer_member *m = consumer_member_new(j->member_id);
    m->base.instance_id = group_own(j->instance_id);
    consumer_member_add(c->cg, m);
    log_info(c->s->shard->log, "group", "member joins", "group=%.*s member=%.*s protocol=%s",
             SLICE_ARG(c->cg->group->id), SLICE_ARG(m->base.id),
             j->classic ? "classic" : "consumer");
    return m;
}

/* A static member comes back under another member id: it gets what the old one had. */
static struct consumer_member *replace(struct consumer_change *c, const struct consumer_joiner *j,
                                       struct consumer_member *old)
{
    struct group_set assigned = group_set_copy(&old->assigned);
    struct group_set target = group_set_copy(&old->target);
    struct slice instance = arena_dup(&c->append->arena, old->base.instance_id);
    consumer_tombstones_member(old, c->append);
    struct slice *topics = ARENA_ARRAY(&c->append->arena, old->topics_count, struct slice);
    size_t count = old->topics_count;
    for (size_t i = 0; i < count; i++) {
        topics[i] = arena_dup(&c->append->arena, old->topics[i]);
    }
    struct slice regex = arena_dup(&c->append->arena, old->regex);
    consumer_member_remove(old);
    struct consumer_joiner own = *j;
    own.instance_id = instance;
    struct consumer_member *m = make(c, &own);
    consumer_member_set_topics(m, topics, count);
    consumer_member_set_regex(m, regex);
    m->target = target;
    consumer_member_set_partitions(m, assigned, (struct group_set){0});
    group_append_record(c->append, consumer_record_target(m, &c->append->arena));
    return m;
}

enum err consumer_member_admit(struct consumer_change *c, const struct consumer_joiner *j,
                               struct consumer_member **out, struct slice *why)
{
    /* Members of the classic protocol have no epoch, and do not say that they leave for a while. */
    struct group_applicant applicant = {.member_id = j->member_id,
                                        .instance_id = j->instance_id,
                                        .epoch = j->classic ? GROUP_EPOCH_JOIN : j->epoch,
                                        .joins = j->joins,
                                        .takes_over = j->classic,
                                        .may_lag = owns_only_assigned,
                                        .may_lag_arg = j->owned,
                                        .size_max = c->s->shard->config.consumer_max_size};
    struct group_admission a;
    enum err e =
        group_roster_admit(&c->cg->roster, c->cg->group, &applicant, &c->append->arena, &a);
    *why = a.why;
    TRY(e);
    *out = a.verdict == GROUP_ADMIT_NEW       ? make(c, j)
           : a.verdict == GROUP_ADMIT_REPLACE ? replace(c, j, a.member)
                                              : a.member;
    return ERR_NONE;
}
