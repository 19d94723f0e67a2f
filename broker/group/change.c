/* One change of a group: its records in one batch, its response when they are committed. */
#include "broker/group/change.h"

#include "broker/group/type.h"

struct group_change group_change_begin(struct step *s, struct slice group_id)
{
    struct group_change c = {.s = s, .append = group_append_new(s->shard)};
    c.append->group_id = arena_dup(&c.append->arena, group_id);
    return c;
}

/* The whole group as it is, behind the tombstones of what it was. */
static void rewrite(struct group *g, struct group_pending_append *p)
{
    group_lost_take(g, p);
    group_type_of(g)->record_all(g, p);
    g->rewrite = false;
}

static void settled(struct step *s, struct group_pending_append *p, enum err error)
{
    struct group *g = group_find(s->shard, p->group_id);
    if (g == NULL) {
        return;
    }
    if (g->last_append == p->id) {
        g->last_append = 0;
    }
    if (error != ERR_NONE) {
        group_lost_keep(g, p);
        g->rewrite = g->type != GROUP_TYPE_CLASSIC;
    }
}

/* The log lacks a batch of the group and would refuse the whole group now, too. Members go on with
 * their heartbeats meanwhile: what it takes to write it is not spent on each of them. */
static bool is_stuck(const struct group_change *c, const struct group_request *rq)
{
    return c->g != NULL && c->g->rewrite && c->append->effect.records_count == 0 && rq != NULL &&
           rq->append_error != ERR_NONE;
}

static void refuse(struct group_change *c, const struct group_request *rq, void *body)
{
    group_refusal_spoil(rq->api_key, body, group_append_client_error(rq->append_error));
    group_reply_now(c->s, rq, body);
    group_append_discard(c->s, c->append);
}

void group_change_finish(struct group_change *c, const struct group_request *rq, void *body)
{
    struct group_pending_append *p = c->append;
    struct group *g = c->g;
    if (is_stuck(c, rq)) {
        refuse(c, rq, body);
        return;
    }
    /* A response reveals what memory says, also if this request changed nothing of it. */
    if (g != NULL && g->rewrite && (rq != NULL || p->effect.records_count > 0)) {
        rewrite(g, p);
    }
    if (p->effect.records_count == 0) {
        uint64_t before = g == NULL ? 0 : g->last_append;
        if (rq == NULL) {
            group_append_discard(c->s, p);
        } else {
            group_append_answer_after(c->s, before, rq, p, body);
        }
        return;
    }
    p->settled = settled;
    if (rq != NULL) {
        group_append_submit_or_answer(c->s, rq, p, body);
    } else {
        group_append_submit(c->s, p);
    }
    if (g != NULL) {
        g->persisted = true;
        g->last_append = p->id;
    }
}

void group_change_replace_classic(struct group_pending_append *p, struct group *g)
{
    ASSERT(g->type == GROUP_TYPE_CLASSIC);
    /* A rebalance can outlast the last member. */
    size_t at = 0;
    for (struct group_pending_member *m; (m = map_next(&g->pending, &at)) != NULL;) {
        group_pending_member_remove(m);
    }
    group_timer_cancel(&g->shard->timers, &g->join_timer);
    group_timer_cancel(&g->shard->timers, &g->sync_timer);
    g->assign_append_id = 0;
    g->new_member_added = false;
    group_lost_take(g, p);
    if (g->persisted) {
        group_type_of(g)->tombstones(g, p);
    }
    group_make_blank(g);
}

void group_change_to_classic(struct step *s, struct group *g)
{
    const struct group_type *type = group_type_of(g);
    ASSERT(group_member_count(g) == 0);
    struct group_pending_append *p = group_append_new(s->shard);
    group_lost_take(g, p);
    type->tombstones(g, p);
    type->free(g);
    group_append_submit(s, p);
}

bool group_assignment_is_due(const struct step *s, int64_t assigned_ms, int64_t interval_ms)
{
    /* A timestamp in the future is from a clock that was set back, or from another broker. */
    return assigned_ms <= 0 || s->now.wall_ms < assigned_ms ||
           s->now.wall_ms - assigned_ms >= interval_ms;
}
