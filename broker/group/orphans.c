/* Offsets that have outlived their topic; see orphans.h. */
#include "broker/group/orphans.h"

#include "broker/group/records.h"
#include "metadata/image/image.h"

struct group_current_topic group_current_topic(const struct group_shard *shard, struct slice name)
{
    if (shard->image == NULL || shard->is_migrating) {
        return (struct group_current_topic){0};
    }
    const struct metadata_topic *topic = metadata_topic_by_name(shard->image, name);
    return (struct group_current_topic){true, topic == NULL ? UUID_ZERO : topic->id};
}

static bool is_missing(struct group_current_topic topic)
{
    return topic.is_certain && uuid_is_zero(topic.id);
}

bool group_offset_is_orphan(const struct group_offset *o, struct group_current_topic topic)
{
    return o->was_orphan || is_missing(topic) ||
           (topic.is_certain && !uuid_is_zero(o->topic_id) && !uuid_eq(o->topic_id, topic.id));
}

static void remove_of_topic(struct tombstones *t, const struct group *g,
                            const struct group_topic *topic)
{
    struct group_current_topic current = group_current_topic(g->shard, topic->name);
    size_t removed = 0;
    size_t at = 0;
    for (struct group_offset *o; (o = map_next(&topic->offsets, &at)) != NULL;) {
        o->was_orphan = group_offset_is_orphan(o, current);
        /* A tombstone would also remove a pending commit for the topic's successor. */
        if (o->was_orphan && (o->pending == 0 || is_missing(current))) {
            group_tombstone_offset(t, &(struct group_key){.kind = GROUP_KEY_OFFSET,
                                                          .group = g->id,
                                                          .topic = topic->name,
                                                          .partition = o->partition});
            removed++;
        }
    }
    if (removed > 0) {
        log_info(g->shard->log, "group", "offsets of a deleted topic are removed",
                 "group=%.*s topic=%.*s partitions=%zu", SLICE_ARG(g->id), SLICE_ARG(topic->name),
                 removed);
    }
}

void group_orphans_remove(struct step *s)
{
    struct tombstones t = {.s = s};
    size_t at = 0;
    for (const struct group *g; (g = map_next(&s->shard->groups, &at)) != NULL;) {
        size_t t_at = 0;
        for (const struct group_topic *topic; (topic = map_next(&g->topics, &t_at)) != NULL;) {
            remove_of_topic(&t, g, topic);
        }
    }
    group_tombstones_finish(&t);
}
