/* A share group in memory: its members, and the topics that have state. */
#include "broker/group/share/share.h"

const char *share_group_state(const struct group *g)
{
    return g->share->roster.members.count == 0 ? "Empty" : "Stable";
}

void share_group_init(struct group *g)
{
    struct share_group *sg = MEM_NEW(struct share_group);
    *sg = (struct share_group){.group = g, .epoch = 1, .target_epoch = 1, .waiting_since_ms = -1};
    g->share = sg;
    group_set_type(g, GROUP_TYPE_SHARE, &sg->roster);
}

void share_group_free(struct group *g)
{
    struct share_group *sg = g->share;
    ASSERT(sg->job == NULL);
    group_timer_cancel(&sg->group->shard->timers, &sg->maintain);
    group_set_free(&sg->initializing);
    group_set_free(&sg->initialized);
    size_t at = 0;
    for (struct share_member *m; (m = map_next(&sg->roster.members, &at)) != NULL;) {
        share_member_remove(m);
    }
    at = 0;
    for (struct share_group_topic *t; (t = map_next(&sg->topics, &at)) != NULL;) {
        share_group_topic_remove(sg, t);
    }
    group_roster_fini(&sg->roster);
    group_subscribed_fini(&sg->subscribed);
    map_fini(&sg->topics);
    g->share = NULL;
    group_set_type(g, GROUP_TYPE_CLASSIC, NULL);
    mem_free(sg);
}

enum err share_group_open(struct group_change *c, bool create, struct slice *why)
{
    struct slice id = c->append->group_id;
    struct group *g = group_find(c->s->shard, id);
    if (g == NULL && create) {
        g = group_find_or_create(c->s->shard, id);
        share_group_init(g);
    }
    if (g != NULL && g->state == GROUP_STATE_DEAD) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (g == NULL || g->share == NULL) {
        *why = slice_str(arena_printf(&c->append->arena, "Group %.*s %s.", SLICE_ARG(id),
                                      g == NULL ? "not found" : "is not a share group"));
        return ERR_GROUP_ID_NOT_FOUND;
    }
    if (g->share->job != NULL && g->share->job->deletes_group) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    c->g = g;
    return ERR_NONE;
}

void share_group_schedule(struct step *s, struct share_group *sg, int32_t delay_ms)
{
    if (sg->job == NULL && !group_timer_armed(&sg->maintain)) {
        group_timer_arm(&s->shard->timers, &sg->maintain, GROUP_TIMER_SHARE_MAINTAIN,
                        s->now.mono_ms + delay_ms);
    }
}

/* ---- members ---- */

void *share_member_add(struct group *g, struct slice id)
{
    struct share_member *m = MEM_NEW(struct share_member);
    group_roster_member_init(&m->base, id);
    m->group = g->share;
    group_roster_add(g->roster, &m->base);
    return m;
}

void share_member_remove(struct share_member *m)
{
    group_roster_remove(&m->group->roster, &m->base, &m->group->group->shard->timers);
    group_roster_member_fini(&m->base);
    group_subscription_set(&m->group->subscribed, &m->topics, NULL, 0);
    group_set_free(&m->assigned);
    group_set_free(&m->target);
    mem_free(m);
}

void share_member_touch(struct step *s, struct share_member *m)
{
    group_timer_arm(&s->shard->timers, &m->base.session, GROUP_TIMER_SHARE_SESSION,
                    s->now.mono_ms + group_setting(m->group->group, "share.session.timeout.ms"));
}

/* ---- topics ---- */

struct share_group_topic *share_group_topic_find(const struct share_group *sg, struct uuid id)
{
    return map_get(&sg->topics, MAP_KEY(id));
}

struct share_group_topic *share_group_topic_add(struct share_group *sg, struct uuid id,
                                                struct slice name)
{
    struct share_group_topic *t = share_group_topic_find(sg, id);
    if (t == NULL) {
        t = MEM_NEW(struct share_group_topic);
        *t = (struct share_group_topic){.id = id, .name = group_own(name)};
        map_put(&sg->topics, MAP_KEY(t->id), t);
    }
    return t;
}

void share_group_topic_mark_deleting(struct share_group *sg, struct share_group_topic *t)
{
    t->deleting = true;
    group_set_remove_topic(&sg->initializing, t->id);
    group_set_remove_topic(&sg->initialized, t->id);
}

void share_group_topic_remove(struct share_group *sg, struct share_group_topic *t)
{
    share_group_topic_mark_deleting(sg, t);
    map_remove(&sg->topics, MAP_KEY(t->id));
    group_disown(&t->name);
    mem_free(t);
}
