/* The target assignment: what every member should have, computed for a group epoch. */
#include "broker/group/consumer/consumer.h"

void consumer_target_update(struct consumer_change *c)
{
    struct consumer_group *cg = c->cg;
    struct arena arena = {0};
    size_t count = cg->roster.members.count;
    struct consumer_member **members = group_roster_sorted(&cg->roster, &arena);
    struct consumer_subscriber *subscribers =
        ARENA_ARRAY(&arena, count, struct consumer_subscriber);
    for (size_t i = 0; i < count; i++) {
        const struct consumer_member *m = members[i];
        if (i > 0 && m->topics.names == members[i - 1]->topics.names &&
            slice_eq(m->regex, members[i - 1]->regex)) {
            subscribers[i] = subscribers[i - 1]; /* names and an expression are merged once */
        } else {
            subscribers[i].topics = consumer_member_topics(m, &arena, &subscribers[i].topics_count);
        }
        subscribers[i].name = slice_is_null(m->base.instance_id) ? m->base.id : m->base.instance_id;
        subscribers[i].before = &m->target;
    }
    const struct consumer_assignor *assignor = consumer_group_assignor(cg);
    assignor->assign(subscribers, count, group_subscribed_resolve(&cg->subscribed, c->s->shard));
    for (size_t i = 0; i < count; i++) {
        group_set_sort(&subscribers[i].target);
        if (group_set_eq(&members[i]->target, &subscribers[i].target)) {
            group_set_free(&subscribers[i].target);
            continue;
        }
        group_set_free(&members[i]->target);
        members[i]->target = subscribers[i].target;
        consumer_record_target(members[i], c->append);
    }
    cg->target_epoch = cg->epoch;
    cg->assigned_ms = c->s->now.wall_ms;
    consumer_record_target_epoch(cg, c->append);
    log_info(c->s->shard->log, "group", "assignment", "group=%.*s epoch=%d members=%zu assignor=%s",
             SLICE_ARG(cg->group->id), cg->target_epoch, count, assignor->name);
    arena_fini(&arena);
}
