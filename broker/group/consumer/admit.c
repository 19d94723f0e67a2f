/* Who may speak as a member: found, made, or refused. */
#include "broker/group/consumer/consumer.h"

static bool owns_only_assigned(const struct group_roster_member *base, const void *owned)
{
    const struct consumer_member *m = (const void *)base;
    return owned != NULL && group_set_within(owned, &m->assigned);
}

static struct consumer_member *make(struct consumer_change *c, const struct consumer_joiner *j)
{
    struct consumer_member *m = consumer_member_create(c->cg->group, j->member_id);
    log_info(c->s->shard->log, "group", "member joins", "group=%.*s member=%.*s protocol=%s",
             SLICE_ARG(c->cg->group->id), SLICE_ARG(m->base.id),
             j->classic ? "classic" : "consumer");
    return m;
}

/* A static member comes back under another member id: it gets what the old one had. It subscribes
 * before the old one is removed, so that their expression stays resolved. */
static void replace(struct consumer_change *c, struct consumer_member *old,
                    struct consumer_member *m)
{
    consumer_member_set_topics(m, old->topics.names, old->topics.count);
    consumer_member_set_regex(m, old->regex);
    m->target = group_set_copy(&old->target);
    consumer_member_set_partitions(m, group_set_copy(&old->assigned), (struct group_set){0});
    consumer_tombstones_member(old, c->append);
    consumer_member_remove(old);
    consumer_record_target(m, c->append);
}

/* A static member of the classic protocol never says that it leaves. So an instance id must be
 * released first only between two members of the consumer protocol (KAFKA-17228). */
static bool takes_over(const struct consumer_group *cg, const struct consumer_joiner *j)
{
    const struct consumer_member *old =
        slice_is_null(j->instance_id) ? NULL : consumer_member_of_instance(cg, j->instance_id);
    return old != NULL && (j->classic || old->classic_protocols != NULL);
}

enum err consumer_member_admit(struct consumer_change *c, const struct consumer_joiner *j,
                               struct consumer_member **out, struct slice *why)
{
    struct group_applicant applicant = {.member_id = j->member_id,
                                        .instance_id = j->instance_id,
                                        .epoch = j->classic ? GROUP_EPOCH_JOIN : j->epoch,
                                        .joins = j->joins,
                                        .takes_over = takes_over(c->cg, j),
                                        .may_lag = owns_only_assigned,
                                        .may_lag_arg = j->owned,
                                        .size_max = c->s->shard->config.consumer_max_size};
    struct group_admission a;
    enum err e =
        group_roster_admit(&c->cg->roster, c->cg->group, &applicant, &c->append->arena, &a);
    *why = a.why;
    TRY(e);
    if (a.verdict == GROUP_ADMIT_KNOWN) {
        *out = a.member;
        return ERR_NONE;
    }
    *out = make(c, j);
    if (a.verdict == GROUP_ADMIT_REPLACE) {
        replace(c, a.member, *out);
    }
    group_roster_set_instance(&c->cg->roster, &(*out)->base, j->instance_id);
    return ERR_NONE;
}
