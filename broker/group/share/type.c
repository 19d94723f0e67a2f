/* Share groups as a type of group (broker/group/type.h). */
#include "broker/group/share/share.h"

static void loaded(struct step *s, struct group *g)
{
    struct share_group *sg = g->share;
    size_t at = 0;
    for (struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        share_member_touch(s, m);
    }
    sg->used_epoch = sg->epoch;
    share_group_note_new_topics(sg);
    share_group_schedule(s, sg, 0);
}

static void unload(struct step *s, struct group *g)
{
    if (g->share->job != NULL) {
        share_group_job_abandon(s, g->share, ERR_NOT_COORDINATOR);
    }
}

static void topics_deleted(struct step *s, struct group *g)
{
    share_group_schedule(s, g->share, 0);
}

static void verify_listed(const struct share_group *sg, const struct group_set *set)
{
    for (size_t i = 0; i < set->count; i++) {
        const struct share_group_topic *t = share_group_topic_find(sg, set->at[i].topic);
        ASSERT(t != NULL);
        ASSERT(!t->deleting);
        ASSERT(i == 0 || group_partition_cmp(&set->at[i - 1], &set->at[i]) < 0);
    }
}

static size_t verify(const struct group *g)
{
    const struct share_group *sg = g->share;
    ASSERT(g->persisted);
    ASSERT(sg->target_epoch <= sg->epoch);
    ASSERT(sg->job == NULL || !group_timer_armed(&sg->maintain));
    ASSERT(!group_set_meets(&sg->initializing, &sg->initialized));
    verify_listed(sg, &sg->initializing);
    verify_listed(sg, &sg->initialized);
    group_roster_verify(&sg->roster);
    size_t at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        ASSERT(m->base.epoch <= sg->target_epoch);
        for (size_t i = 0; i < m->target.count; i++) {
            ASSERT(group_set_has(&sg->initialized, &m->target.at[i]) ||
                   group_topic_by_id(g->shard, m->target.at[i].topic) == NULL);
        }
    }
    return sg->job != NULL && sg->job->response != NULL;
}

static void dump(const struct group *g, struct buf *out)
{
    const struct share_group *sg = g->share;
    buf_printf(out, "share group %.*s epoch=%d target_epoch=%d assigned=%" PRId64 " hash=%" PRId64,
               SLICE_ARG(g->id), sg->epoch, sg->target_epoch, sg->assigned_ms, sg->metadata_hash);
    group_set_dump(&sg->initializing, "initializing", out);
    group_set_dump(&sg->initialized, "initialized", out);
    buf_put_str(out, "\n");
    size_t at = 0;
    for (const struct share_group_topic *t; (t = map_next(&sg->topics, &at)) != NULL;) {
        buf_printf(out, "topic %.*s of %.*s id=%s deleting=%d\n", SLICE_ARG(t->name),
                   SLICE_ARG(g->id), uuid_text(t->id).text, t->deleting);
    }
    at = 0;
    for (const struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        buf_printf(out, "member %.*s of %.*s rack=%.*s client=%.*s host=%.*s epoch=%d previous=%d",
                   SLICE_ARG(m->base.id), SLICE_ARG(g->id), SLICE_ARG(m->base.rack_id),
                   SLICE_ARG(m->base.client_id), SLICE_ARG(m->base.client_host), m->base.epoch,
                   m->base.previous_epoch);
        for (size_t i = 0; i < m->topics.count; i++) {
            buf_printf(out, " reads=%.*s", SLICE_ARG(m->topics.names[i]));
        }
        group_set_dump(&m->assigned, "assigned", out);
        group_set_dump(&m->target, "target", out);
        buf_put_str(out, "\n");
    }
}

const struct group_type SHARE_GROUP_TYPE = {
    .name = "share",
    .records = SHARE_GROUP_RECORDS,
    .last_key = SHARE_KEY_GROUP,
    .was_skipped = true,
    .state = share_group_state,
    .init = share_group_init,
    .add_member = share_member_add,
    .loaded = loaded,
    .unload = unload,
    .free = share_group_free,
    .topics_deleted = topics_deleted,
    .delete_alone = share_group_delete,
    .record_all = share_group_record_all,
    .tombstones = share_group_tombstones,
    .verify = verify,
    .dump = dump,
};
