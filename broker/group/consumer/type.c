/* Consumer groups as a type of group (broker/group/type.h). */
#include "broker/group/consumer/consumer.h"

enum { COMMIT_V_MEMBER_EPOCH = 9 };

/* An expression may mean any topic until it is resolved, so no offset is deleted meanwhile. */
static bool subscribes(const struct group *g, struct slice topic)
{
    return group_subscribed_has(&g->consumer->subscribed, topic) ||
           !consumer_regexes_are_resolved(g->consumer);
}

/* A member that has not heard of the newest epoch yet may commit what has been its own since. */
static enum err check_commit(const struct group *g, struct group_committer *c)
{
    if (c->transactional && c->generation < 0 && c->member_id.len == 0) {
        return ERR_NONE;
    }
    const struct consumer_member *m = consumer_member_find(g->consumer, c->member_id);
    if (m != NULL && m->classic_protocols == NULL && !c->transactional &&
        c->version < COMMIT_V_MEMBER_EPOCH) {
        return ERR_UNSUPPORTED_VERSION;
    }
    enum err e = consumer_offsets_allowed(g->consumer, c->member_id, c->generation);
    if (e == ERR_NONE || m == NULL || c->generation < 0 || c->generation > m->base.epoch) {
        return e;
    }
    c->late = m;
    c->late_error = e;
    return ERR_NONE;
}

static bool may_commit(const struct group_committer *c, struct slice topic, int32_t partition)
{
    return consumer_member_reads(c->late, c->generation, topic, partition);
}

static enum err check_fetch(const struct group *g, struct slice member_id, int32_t epoch)
{
    return consumer_offsets_allowed(g->consumer, member_id, epoch);
}

static void dump(const struct group *g, struct buf *out)
{
    const struct consumer_group *cg = g->consumer;
    buf_printf(out, "group %.*s state=%s epoch=%d target_epoch=%d hash=%" PRId64,
               SLICE_ARG(cg->group->id), consumer_group_state(g), cg->epoch, cg->target_epoch,
               cg->metadata_hash);
    buf_put_str(out, "\n");
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        buf_printf(out,
                   "member %.*s of %.*s instance=%.*s rack=%.*s client=%.*s host=%.*s "
                   "rebalance=%d regex=%.*s assignor=%.*s classic=%d epoch=%d previous=%d state=%d",
                   SLICE_ARG(m->base.id), SLICE_ARG(cg->group->id), SLICE_ARG(m->base.instance_id),
                   SLICE_ARG(m->base.rack_id), SLICE_ARG(m->base.client_id),
                   SLICE_ARG(m->base.client_host), m->rebalance_timeout_ms, SLICE_ARG(m->regex),
                   SLICE_ARG(m->assignor), m->classic_protocols != NULL, m->base.epoch,
                   m->base.previous_epoch, (int)m->state);
        for (size_t i = 0; i < m->topics.count; i++) {
            buf_printf(out, " reads=%.*s", SLICE_ARG(m->topics.names[i]));
        }
        group_set_dump(&m->assigned, "assigned", out);
        group_set_dump(&m->revoking, "revoking", out);
        group_set_dump(&m->target, "target", out);
        buf_put_str(out, "\n");
    }
}

const struct group_type CONSUMER_TYPE = {
    .name = "consumer",
    .records = CONSUMER_RECORDS,
    .last_key = CONSUMER_KEY_GROUP,
    .has_offsets = true,
    .yields_to_classic = true,
    .state = consumer_group_state,
    .init = consumer_group_init,
    .add_member = consumer_member_create,
    .loaded = consumer_group_loaded,
    .free = consumer_group_free,
    .record_all = consumer_record_all,
    .tombstones = consumer_tombstones_group,
    .subscribes = subscribes,
    .check_commit = check_commit,
    .may_commit = may_commit,
    .check_fetch = check_fetch,
    .verify = consumer_group_verify,
    .dump = dump,
};
