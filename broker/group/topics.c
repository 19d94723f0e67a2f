/* Topics by name and their hash; see topics.h. */
#include "broker/group/topics.h"

#include <stdlib.h>

#include "metadata/image/image.h"

int group_known_topic_cmp(const void *a, const void *b)
{
    return uuid_cmp(((const struct group_known_topic *)a)->id,
                    ((const struct group_known_topic *)b)->id);
}

size_t group_topics_sort(struct group_known_topic *topics, size_t count)
{
    if (count == 0) {
        return 0;
    }
    qsort(topics, count, sizeof *topics, group_known_topic_cmp);
    size_t kept = 1;
    for (size_t i = 1; i < count; i++) {
        if (!uuid_eq(topics[kept - 1].id, topics[i].id)) {
            topics[kept++] = topics[i];
        }
    }
    return kept;
}

void group_topics_add(const struct group_shard *shard, const struct slice *names,
                      size_t names_count, struct group_known_topic *out, size_t *count)
{
    for (size_t i = 0; shard->image != NULL && i < names_count; i++) {
        const struct metadata_topic *t = metadata_topic_by_name(shard->image, names[i]);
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
