/* Sessions: kept by Heartbeat, and what follows when they end. */
#include "broker/group/consumer/consumer.h"

static enum err heartbeat(struct step *s, const struct wire_heartbeat_request *body)
{
    if (body->group_id.len == 0) {
        return ERR_INVALID_GROUP_ID;
    }
    struct group *g = group_find(s->shard, body->group_id);
    if (g == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (g->state == GROUP_STATE_DEAD) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    TRY(group_member_validate(g, body->member_id, body->group_instance_id));
    if (body->generation_id != g->generation) {
        return ERR_ILLEGAL_GENERATION;
    }
    group_member_touch(s, group_member_find(g, body->member_id));
    /* In CompletingRebalance it is an ordinary heartbeat: clients send them as soon as they have
     * the answer to JoinGroup. */
    return g->state == GROUP_STATE_PREPARING_REBALANCE ? ERR_REBALANCE_IN_PROGRESS : ERR_NONE;
}

void group_heartbeat_handle(struct step *s, const struct group_request *rq)
{
    const struct wire_heartbeat_request *body = rq->body;
    struct group *g = group_find(s->shard, body->group_id);
    if (g != NULL && g->consumer != NULL && g->state != GROUP_STATE_DEAD) {
        consumer_classic_heartbeat(s, rq, g);
        return;
    }
    struct wire_heartbeat_response *r = ARENA_NEW(&s->out->arena, struct wire_heartbeat_response);
    r->error_code = err_wire(heartbeat(s, rq->body));
    group_reply_now(s, rq, r);
}

/* ---- the end ---- */

void group_member_session_expired(struct step *s, struct group_member *m)
{
    struct group *g = m->group;
    /* Who waits for us is alive, as far as one can know; the session begins anew with the answer.
     * Not so the first join of a member, see GROUP_NEW_MEMBER_TIMEOUT_MS. */
    if (!m->is_new && (m->join.waiting || m->sync.waiting)) {
        return;
    }
    log_info(s->shard->log, "group", "member expired", "group=%.*s member=%.*s", SLICE_ARG(g->id),
             SLICE_ARG(m->id));
    group_member_remove(s, m);
    switch (g->state) {
    case GROUP_STATE_STABLE:
    case GROUP_STATE_COMPLETING_REBALANCE:
        group_rebalance_prepare_or_complete(s, g, "a member's session expired");
        break;
    case GROUP_STATE_PREPARING_REBALANCE:
        if (group_rebalance_all_joined(g)) {
            group_rebalance_complete_join(s, g);
        }
        break;
    case GROUP_STATE_EMPTY:
    case GROUP_STATE_DEAD:
        UNREACHABLE();
    }
    group_rebalance_store_removal(s, g);
}

void group_pending_member_expired(struct step *s, struct group_pending_member *p)
{
    struct group *g = p->group;
    log_info(s->shard->log, "group", "pending member expired", "group=%.*s member=%.*s",
             SLICE_ARG(g->id), SLICE_ARG(p->id));
    group_pending_member_remove(p);
    if (g->state == GROUP_STATE_PREPARING_REBALANCE && group_rebalance_all_joined(g)) {
        group_rebalance_complete_join(s, g);
    }
    group_maybe_forget(g);
}
