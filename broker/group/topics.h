/* The topics that members subscribe to, as the metadata has them. */
#ifndef BROKER_GROUP_TOPICS_H
#define BROKER_GROUP_TOPICS_H

#include "base/uuid.h"
#include "broker/group/private.h"
#include "broker/group/set.h"

struct metadata_topic;

/* NULL: there is none, or the shard has no image yet. */
const struct metadata_topic *group_topic_by_id(const struct group_shard *shard, struct uuid id);
const struct metadata_topic *group_topic_by_name(const struct group_shard *shard,
                                                 struct slice name);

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

/* Among sorted ones. */
bool group_topics_have(const struct group_known_topic *topics, size_t count, struct uuid id);

/* The MetadataHash of distinct topics, in any order. It covers ids and partition counts. Kafka
 * computes another value, so a group's epoch rises once when it changes implementation. */
int64_t group_topics_hash(const struct group_known_topic *topics, size_t count);

/* As struct group_set_topic, for the lists that also have the name. */
struct group_named_topic {
    struct uuid topic_id;
    struct slice topic_name;
    int32_t *partitions;
    int32_t partitions_count;
};
#define GROUP_TOPICS_WIRE_FORM(name) \
    _Static_assert(sizeof(struct name) == sizeof(struct group_named_topic) && \
                       offsetof(struct name, partitions) == \
                           offsetof(struct group_named_topic, partitions), \
                   #name)

/* Such a list of the set, without the topics that have been deleted. */
void *group_topics_describe(const struct group_shard *shard, const struct group_set *set,
                            struct arena *arena, int32_t *count);

#endif
