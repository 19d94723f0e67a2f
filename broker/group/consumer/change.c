/* One change of a consumer group: its records in one batch, its answer when they are committed. */
#include "broker/group/consumer/consumer.h"

void consumer_change_begin(struct consumer_change *c, struct step *s, struct group *g)
{
    *c = (struct consumer_change){
        .s = s, .cg = g->consumer, .append = group_change_begin(s, g->id).append};
}

void consumer_change_finish(struct consumer_change *c, const struct group_request *rq, void *body)
{
    struct group_change change = {c->s, c->cg == NULL ? NULL : c->cg->group, c->append};
    group_change_finish(&change, rq, body);
}

void consumer_change_drop(struct consumer_change *c)
{
    group_append_discard(c->s, c->append);
}

static void bump_epoch(struct consumer_change *c)
{
    consumer_subscriptions_changed(c->cg); /* the record has the hash of this epoch */
    c->cg->epoch++;
    consumer_record_group(c->cg, c->append);
}

void consumer_change_remove(struct consumer_change *c, struct consumer_member *m)
{
    consumer_tombstones_member(m, c->append);
    consumer_member_remove(m);
    bump_epoch(c);
    bool is_empty = c->cg->roster.members.count == 0;
    if (is_empty) {
        /* Nobody is left to be assigned anything: there is nothing to wait for. */
        c->cg->target_epoch = c->cg->epoch;
    }
    /* The next assignment is not delayed. Otherwise the member could join again in its former
     * epoch, and its late commits would be accepted. */
    if (is_empty || c->cg->assigned_ms != 0) {
        c->cg->assigned_ms = 0;
        consumer_record_target_epoch(c->cg, c->append);
    }
}

/* ---- the steps that follow a heartbeat ---- */

static void arm_timers(struct step *s, struct consumer_member *m)
{
    if (m->classic_protocols != NULL) {
        return; /* classic.c says what it waits for */
    }
    if (m->state == CONSUMER_MEMBER_UNREVOKED) {
        consumer_member_await(s, m, CONSUMER_AWAIT_REVOKE);
    } else {
        group_timer_cancel(&s->shard->timers, &m->rebalance);
    }
}

static bool subscribes_to_target(const struct consumer_member *m)
{
    struct arena arena = {0};
    size_t count;
    const struct group_known_topic *topics = consumer_member_topics(m, &arena, &count);
    bool subscribes = true;
    for (size_t i = 0; subscribes && i < m->target.count; i++) {
        subscribes = group_topics_have(topics, count, m->target.at[i].topic);
    }
    arena_fini(&arena);
    return subscribes;
}

/* Changes within the interval share one assignment, but no member is left with a topic that it no
 * longer subscribes to. */
static bool is_assignment_due(const struct consumer_change *c, const struct consumer_member *m)
{
    int64_t interval_ms = group_setting(c->cg->group, "consumer.assignment.interval.ms");
    return group_assignment_is_due(c->s, c->cg->assigned_ms, interval_ms) ||
           !subscribes_to_target(m);
}

void consumer_change_advance(struct consumer_change *c, struct consumer_member *m,
                             const struct group_set *owned, bool bump)
{
    struct consumer_group *cg = c->cg;
    struct group_shard *shard = c->s->shard;
    if (cg->metadata_seen != shard->metadata_serial) {
        bump = consumer_subscriptions_changed(cg) || bump;
    }
    if (bump) {
        bump_epoch(c);
    }
    if (cg->epoch > cg->target_epoch && consumer_regexes_are_resolved(cg) &&
        is_assignment_due(c, m)) {
        consumer_target_update(c);
    }
    if (consumer_reconcile(m, owned)) {
        consumer_record_current(m, c->append);
        log_debug(shard->log, "group", "member moves",
                  "group=%.*s member=%.*s epoch=%d assigned=%zu "
                  "revoking=%zu",
                  SLICE_ARG(cg->group->id), SLICE_ARG(m->base.id), m->base.epoch, m->assigned.count,
                  m->revoking.count);
    }
    arm_timers(c->s, m);
}
