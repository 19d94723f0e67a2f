/* A consumer group as a whole. */
#include "broker/group/consumer/consumer.h"
#include "metadata/image/image.h"

void consumer_group_init(struct group *g)
{
    struct consumer_group *cg = MEM_NEW(struct consumer_group);
    cg->group = g;
    g->consumer = cg;
    group_set_type(g, GROUP_TYPE_CONSUMER, &cg->roster);
}

void consumer_group_free(struct group *g)
{
    struct consumer_group *cg = g->consumer;
    size_t at = 0;
    for (struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        consumer_member_remove(m);
    }
    ASSERT(cg->owners.count == 0);
    ASSERT(cg->regexes.count == 0);
    group_roster_fini(&cg->roster);
    group_subscribed_fini(&cg->subscribed);
    map_fini(&cg->owners);
    map_fini(&cg->regexes);
    g->consumer = NULL;
    group_set_type(g, GROUP_TYPE_CLASSIC, NULL);
    mem_free(cg);
}

void consumer_group_loaded(struct step *s, struct group *g)
{
    size_t at = 0;
    for (struct consumer_member *m; (m = map_next(&g->roster->members, &at)) != NULL;) {
        consumer_member_touch(s, m);
        if (m->state == CONSUMER_MEMBER_UNREVOKED && m->classic_protocols == NULL) {
            consumer_member_await(s, m, CONSUMER_AWAIT_REVOKE);
        }
    }
}

const char *consumer_group_state(const struct group *g)
{
    const struct consumer_group *cg = g->consumer;
    if (cg->roster.members.count == 0) {
        return "Empty";
    }
    if (cg->epoch > cg->target_epoch) {
        return "Assigning";
    }
    size_t at = 0;
    for (const struct consumer_member *m; (m = map_next(&cg->roster.members, &at)) != NULL;) {
        if (!consumer_member_is_reconciled(m)) {
            return "Reconciling";
        }
    }
    return "Stable";
}

enum err consumer_offsets_allowed(const struct consumer_group *cg, struct slice member_id,
                                  int32_t epoch)
{
    if (epoch < 0 && cg->roster.members.count == 0) {
        return ERR_NONE; /* an administrator */
    }
    const struct consumer_member *m = consumer_member_find(cg, member_id);
    if (m == NULL) {
        return ERR_UNKNOWN_MEMBER_ID;
    }
    if (epoch == m->base.epoch) {
        return ERR_NONE;
    }
    return m->classic_protocols != NULL ? ERR_ILLEGAL_GENERATION : ERR_STALE_MEMBER_EPOCH;
}

bool consumer_member_reads(const struct consumer_member *m, int32_t epoch, struct slice topic,
                           int32_t partition)
{
    const struct metadata_image *image = m->group->group->shard->image;
    const struct metadata_topic *t = image == NULL ? NULL : metadata_topic_by_name(image, topic);
    if (t == NULL) {
        return false;
    }
    struct group_partition p = {t->id, partition};
    int32_t since = consumer_member_since(m, &p);
    return since >= 0 && since <= epoch;
}
