/* LeaveGroup. */
#include "broker/group/consumer/consumer.h"

static void remove_leaver(struct step *s, struct group_member *m, struct slice reason)
{
    log_info(s->shard->log, "group", "member leaves", "group=%.*s member=%.*s reason=\"%.*s\"",
             SLICE_ARG(m->group->id), SLICE_ARG(m->id), SLICE_ARG(reason));
    group_member_remove(s, m);
}

static enum err leave_one(struct step *s, struct group *g,
                          const struct wire_leave_group_request_members *who)
{
    if (who->member_id.len == 0) {
        /* An administrator names the instance only. */
        struct group_member *m = slice_is_null(who->group_instance_id)
                                     ? NULL
                                     : group_member_of_instance(g, who->group_instance_id);
        if (m == NULL) {
            return ERR_UNKNOWN_MEMBER_ID;
        }
        remove_leaver(s, m, who->reason);
        return ERR_NONE;
    }
    struct group_pending_member *pending = group_pending_member_find(g, who->member_id);
    if (pending != NULL) {
        group_pending_member_remove(pending);
        return ERR_NONE;
    }
    TRY(group_member_validate(g, who->member_id, who->group_instance_id));
    remove_leaver(s, group_member_find(g, who->member_id), who->reason);
    return ERR_NONE;
}

static void rebalance_the_rest(struct step *s, struct group *g)
{
    switch (g->state) {
    case GROUP_STATE_STABLE:
    case GROUP_STATE_COMPLETING_REBALANCE:
        group_rebalance_prepare_or_complete(s, g, "members left");
        break;
    case GROUP_STATE_PREPARING_REBALANCE:
        group_rebalance_maybe_complete(s, g);
        break;
    case GROUP_STATE_EMPTY:
    case GROUP_STATE_DEAD:
        break;
    }
}

static void leave(struct step *s, const struct group_request *rq, struct group *g)
{
    struct arena *arena = &s->out->arena;
    struct group_leavers who = group_leavers(rq, arena);
    bool anybody = false;
    for (size_t i = 0; i < who.count; i++) {
        who.errors[i] = g == NULL ? ERR_UNKNOWN_MEMBER_ID : leave_one(s, g, &who.at[i]);
        anybody = anybody || who.errors[i] == ERR_NONE;
    }
    group_reply_now(s, rq, group_leavers_answer(rq, &who, arena));
    if (anybody) {
        rebalance_the_rest(s, g);
        group_rebalance_store_removal(s, g);
    }
}

void group_leave_handle(struct step *s, const struct group_request *rq)
{
    const struct wire_leave_group_request *body = rq->body;
    struct group *g = group_find(s->shard, body->group_id);
    enum err error = ERR_NONE;
    if (body->group_id.len == 0) {
        error = ERR_INVALID_GROUP_ID;
    } else if (g != NULL && g->state == GROUP_STATE_DEAD) {
        error = ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (error != ERR_NONE) {
        group_reply_now(s, rq, group_refusal_body(rq, error, &s->out->arena));
        return;
    }
    if (g != NULL && g->consumer != NULL) {
        consumer_classic_leave(s, rq, g);
    } else {
        leave(s, rq, g);
    }
    if (g != NULL) {
        group_maybe_forget(g);
    }
}
