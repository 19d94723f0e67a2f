/* One change of a consumer group: its records in one batch, its answer when they are committed. */
#include "broker/group/consumer/consumer.h"
#include "broker/group/records.h"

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
    group_append_record(c->append, consumer_record_group(c->cg, &c->append->arena));
}

void consumer_change_member(struct consumer_change *c, const struct consumer_member *m)
{
    group_append_record(c->append, consumer_record_member(m, &c->append->arena));
}

void consumer_change_current(struct consumer_change *c, const struct consumer_member *m)
{
    group_append_record(c->append, consumer_record_current(m, &c->append->arena));
}

void consumer_change_remove(struct consumer_change *c, struct consumer_member *m)
{
    consumer_tombstones_member(m, c->append);
    consumer_member_remove(m);
    bump_epoch(c);
    if (c->cg->roster.members.count == 0) {
        /* Nobody is left to be assigned anything: there is nothing to wait for. */
        c->cg->target_epoch = c->cg->epoch;
        group_append_record(c->append, consumer_record_target_epoch(c->cg, &c->append->arena));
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
    if (cg->epoch > cg->target_epoch) {
        consumer_target_update(c);
    }
    if (consumer_reconcile(m, owned)) {
        consumer_change_current(c, m);
        log_debug(shard->log, "group", "member moves",
                  "group=%.*s member=%.*s epoch=%d assigned=%zu "
                  "revoking=%zu",
                  SLICE_ARG(cg->group->id), SLICE_ARG(m->base.id), m->base.epoch, m->assigned.count,
                  m->revoking.count);
    }
    arm_timers(c->s, m);
}
