/* The topics that members subscribe to, as the metadata has them. */
#ifndef BROKER_GROUP_TOPICS_H
#define BROKER_GROUP_TOPICS_H

#include "base/uuid.h"
#include "broker/group/private.h"

struct group_known_topic {
    struct uuid id;
    int32_t partitions;
};

/* Orders by id; for qsort() and bsearch(). */
int group_known_topic_cmp(const void *a, const void *b);

/* Adds the named topics that exist at out[*count], which must have capacity for all. */
void group_topics_add(const struct group_shard *shard, const struct slice *names,
                      size_t names_count, struct group_known_topic *out, size_t *count);

/* Sorts by id and drops repeats; returns how many are left. */
size_t group_topics_sort(struct group_known_topic *topics, size_t count);

/* The MetadataHash of distinct topics, in any order. It covers ids and partition counts. Kafka
 * computes another value, so a group's epoch rises once when it changes implementation. */
int64_t group_topics_hash(const struct group_known_topic *topics, size_t count);

#endif
