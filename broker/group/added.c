/* A group that has offsets in a topic, and has or had members, starts an added partition at its
 * beginning: the coordinator commits offset 0 there. Without an offset, auto.offset.reset=latest
 * would skip what is written until a member gets the partition.
 *
 * That commit precedes every later assignment in the log. If it fails, it is written again before
 * the next request that can write.
 *
 * The former coordinator may have been down, or may have lost its write. So a loaded shard also
 * applies the growths that its broker remembers, but only to groups whose offsets prove that they
 * read the topic before, and whose log has no tombstone for one of the added partitions. */
#include "broker/group/orphans.h"
#include "broker/group/records.h"
#include "broker/group/topics.h"
#include "broker/group/type.h"
#include "metadata/mirror.h"

/* The topic's newest offset of those that were committed by `until_ms`, or NULL. */
static const struct group_offset *newest_offset(const struct group *g,
                                                const struct group_topic *topic, int64_t until_ms)
{
    struct group_current_topic current = group_current_topic(g->shard, topic->name);
    const struct group_offset *newest = NULL;
    size_t at = 0;
    for (const struct group_offset *o; (o = map_next(&topic->offsets, &at)) != NULL;) {
        if (group_offset_is_visible(o, current) && o->commit_ms <= until_ms &&
            (newest == NULL || o->commit_ms > newest->commit_ms)) {
            newest = o;
        }
    }
    return newest;
}

static void note_added(struct group_shard *shard, struct group_topic *topic, int32_t from)
{
    topic->added_from = topic->added_from == 0 ? from : (int32_t)min_i64(topic->added_from, from);
    shard->has_added = true;
}

/* ---- writing ---- */

static void settled(struct step *s, struct group_pending_append *p, enum err error)
{
    const struct group_key *first = p->extra;
    struct group *g = group_find(s->shard, first->group);
    struct group_topic *topic = g == NULL ? NULL : map_get(&g->topics, first->topic);
    if (topic != NULL && error != ERR_NONE) {
        note_added(s->shard, topic, first->partition);
    } else if (topic != NULL) {
        group_expire_note(s, g); /* an abandoned group stays hidden */
    }
}

static struct group_pending_append *append_from(struct step *s, const struct group_key *first)
{
    struct group_pending_append *p = group_append_new(s->shard);
    struct group_key *copy = ARENA_NEW(&p->arena, struct group_key);
    copy->group = arena_dup(&p->arena, first->group);
    copy->topic = arena_dup(&p->arena, first->topic);
    copy->partition = first->partition;
    p->extra = copy;
    p->settled = settled;
    return p;
}

/* The offsets take the times of the newest one, so that the group expires as it would have. */
static void write_topic(struct step *s, const struct group *g, const struct group_topic *topic)
{
    const struct metadata_topic *known = group_topic_by_name(s->shard, topic->name);
    const struct group_offset *newest = newest_offset(g, topic, INT64_MAX);
    if (known == NULL || newest == NULL || g->state == GROUP_STATE_DEAD) {
        return;
    }
    struct group_offset_value value = {.leader_epoch = -1,
                                       .metadata = slice_str(""),
                                       .commit_ms = newest->commit_ms,
                                       .expire_ms = newest->expire_ms,
                                       .topic_id = group_topic_id_to_store(s->shard, topic->name)};
    struct group_key key = {.kind = GROUP_KEY_OFFSET, .group = g->id, .topic = topic->name};
    struct group_pending_append *p = NULL;
    for (key.partition = topic->added_from; key.partition < known->partition_count;
         key.partition++) {
        if (group_offset_find(g, key.topic, key.partition) == NULL) {
            p = p == NULL ? append_from(s, &key) : p;
            group_append_record(p, group_records_offset(&key, &value, &p->arena));
        }
        if (p != NULL && (p->effect.records_count == GROUP_TOMBSTONES_PER_APPEND ||
                          key.partition + 1 == known->partition_count)) {
            group_append_submit(s, p);
            p = NULL;
        }
    }
}

void group_added_write(struct step *s)
{
    size_t at = 0;
    for (struct group *g; s->shard->has_added && (g = map_next(&s->shard->groups, &at)) != NULL;) {
        size_t t_at = 0;
        for (struct group_topic *topic; (topic = map_next(&g->topics, &t_at)) != NULL;) {
            if (topic->added_from > 0) {
                write_topic(s, g, topic);
                topic->added_from = 0;
            }
        }
    }
    s->shard->has_added = false;
}

/* ---- who gets them ---- */

void group_added_note_tombstone(struct group_shard *shard, const struct group_key *key)
{
    const struct group_growths *growths = shard->config.growths;
    if (shard->phase == GROUP_SHARD_LOADING && growths != NULL && growths->count > 0) {
        map_put(&shard->deleted_keys, group_records_offset_tombstone(key, &shard->deleted).key,
                shard);
    }
}

static bool was_missed(const struct group *g, const struct group_topic *topic,
                       const struct group_growth *growth)
{
    struct arena arena = {0};
    struct group_key key = {.kind = GROUP_KEY_OFFSET, .group = g->id, .topic = topic->name};
    int32_t count = group_topic_by_id(g->shard, growth->topic_id)->partition_count;
    bool is_missed = newest_offset(g, topic, growth->seen_ms) != NULL;
    for (key.partition = growth->from; is_missed && key.partition < count; key.partition++) {
        struct slice bytes = group_records_offset_tombstone(&key, &arena).key;
        is_missed = map_get(&g->shard->deleted_keys, bytes) == NULL;
    }
    arena_fini(&arena);
    return is_missed;
}

static void apply_growth(struct group_shard *shard, const struct group_growth *growth, bool is_past)
{
    const struct metadata_topic *known = group_topic_by_id(shard, growth->topic_id);
    if (known == NULL || metadata_mirror_of_topic(shard->image, known->id) != NULL) {
        return;
    }
    size_t at = 0;
    for (struct group *g; (g = map_next(&shard->groups, &at)) != NULL;) {
        struct group_topic *topic = map_get(&g->topics, known->name);
        /* Consumers that choose their own partitions may never read the added ones. */
        if (topic != NULL && group_had_members(g) && (!is_past || was_missed(g, topic, growth))) {
            note_added(shard, topic, growth->from);
        }
    }
}

void group_shard_topics_grew(struct group_shard *shard, size_t first, struct group_time now,
                             struct group_effects *out)
{
    const struct group_growths *growths = shard->config.growths;
    if (shard->phase == GROUP_SHARD_ACTIVE) {
        for (size_t i = first; i < growths->count; i++) {
            apply_growth(shard, &growths->at[i], false);
        }
        group_added_write(&(struct step){shard, now, out});
    }
}

void group_added_loaded(struct step *s)
{
    const struct group_growths *growths = s->shard->config.growths;
    for (size_t i = 0; growths != NULL && i < growths->count; i++) {
        if (s->now.wall_ms - growths->at[i].seen_ms < GROUP_GROWTH_MEMORY_MS) {
            apply_growth(s->shard, &growths->at[i], true);
        }
    }
    group_added_write(s);
}
