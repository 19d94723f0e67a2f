/* Topics by name and their hash; see topics.h. */
#include "broker/group/topics.h"

#include <stdlib.h>

#include "metadata/image/image.h"
#include "base/search.h"

const struct metadata_topic *group_topic_by_id(const struct group_shard *shard, struct uuid id)
{
    return shard->image == NULL ? NULL : metadata_topic_by_id(shard->image, id);
}

const struct metadata_topic *group_topic_by_name(const struct group_shard *shard, struct slice name)
{
    return shard->image == NULL ? NULL : metadata_topic_by_name(shard->image, name);
}

int group_known_topic_cmp(const void *a, const void *b)
{
    return uuid_cmp(((const struct group_known_topic *)a)->id,
                    ((const struct group_known_topic *)b)->id);
}

size_t group_topics_sort(struct group_known_topic *topics, size_t count)
{
    return sort_unique(topics, count, sizeof *topics, group_known_topic_cmp);
}

void group_topics_add(const struct group_shard *shard, const struct slice *names,
                      size_t names_count, struct group_known_topic *out, size_t *count)
{
    for (size_t i = 0; i < names_count; i++) {
        const struct metadata_topic *t = group_topic_by_name(shard, names[i]);
        if (t != NULL) {
            out[(*count)++] = (struct group_known_topic){t->id, t->partition_count};
        }
    }
}

int64_t group_topics_hash(const struct group_known_topic *topics, size_t count)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < count; i++) {
        struct {
            struct uuid id;
            uint64_t partitions;
        } key = {topics[i].id, (uint64_t)topics[i].partitions};
        sum += map_hash(MAP_KEY(key));
    }
    return (int64_t)sum;
}

bool group_topics_have(const struct group_known_topic *topics, size_t count, struct uuid id)
{
    struct group_known_topic key = {.id = id};
    return count > 0 && bsearch(&key, topics, count, sizeof key, group_known_topic_cmp) != NULL;
}

void *group_topics_describe(const struct group_shard *shard, const struct group_set *set,
                            struct arena *arena, int32_t *count)
{
    int32_t listed = 0;
    const struct group_set_topic *topics = group_set_to_wire(set, arena, &listed);
    struct group_named_topic *out = ARENA_ARRAY(arena, (size_t)listed, struct group_named_topic);
    *count = 0;
    for (int32_t i = 0; i < listed; i++) {
        const struct metadata_topic *t = group_topic_by_id(shard, topics[i].topic_id);
        if (t != NULL) {
            out[(*count)++] = (struct group_named_topic){
                t->id, arena_dup(arena, t->name), topics[i].partitions, topics[i].partitions_count};
        }
    }
    return out;
}
