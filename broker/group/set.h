/* Sorted sets of partitions. */
#ifndef BROKER_GROUP_SET_H
#define BROKER_GROUP_SET_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/uuid.h"

/* No padding: its bytes are a key. */
struct group_partition {
    struct uuid topic;
    int64_t index;
};

/* Sorted, each once. Zeroed: empty. Owned: group_set_free(). */
struct group_set {
    struct group_partition *at;
    size_t count;
    size_t cap;
};

int group_partition_cmp(const void *a, const void *b);
/* Adds at the end; group_set_sort() must follow before any other use. */
void group_set_add(struct group_set *set, struct uuid topic, int32_t index);
void group_set_sort(struct group_set *set);
void group_set_free(struct group_set *set);
bool group_set_has(const struct group_set *set, const struct group_partition *p);
bool group_set_eq(const struct group_set *a, const struct group_set *b);
/* Is all of `part` in `whole`? */
bool group_set_within(const struct group_set *part, const struct group_set *whole);
/* Has something of the other? */
bool group_set_meets(const struct group_set *a, const struct group_set *b);
struct group_set group_set_copy(const struct group_set *set);
struct group_set group_set_and(const struct group_set *a, const struct group_set *b);
struct group_set group_set_or(const struct group_set *a, const struct group_set *b);
struct group_set group_set_minus(const struct group_set *a, const struct group_set *b);
/* How many of one topic follow from `at` on. */
size_t group_set_run(const struct group_set *set, size_t at);

/* Frees `*set` and takes the other; true if they differ. */
bool group_set_replace(struct group_set *set, struct group_set take);
bool group_set_has_topic(const struct group_set *set, struct uuid topic);
void group_set_remove_topic(struct group_set *set, struct uuid topic);

/* Messages and records list partitions by topic, each in a generated structure of its own. All of
 * those have this form, which GROUP_SET_WIRE_FORM(name) asserts. */
struct group_set_topic {
    struct uuid topic_id;
    int32_t *partitions;
    int32_t partitions_count;
};
#define GROUP_SET_WIRE_FORM(name) \
    _Static_assert(sizeof(struct name) == sizeof(struct group_set_topic) && \
                       offsetof(struct name, partitions) == \
                           offsetof(struct group_set_topic, partitions), \
                   #name)

void *group_set_to_wire(const struct group_set *set, struct arena *arena, int32_t *count);
struct group_set group_set_from_wire(const void *list, int32_t count);

/* Adds " NAME=topic-partition,…" for group_shard_dump(). */
void group_set_dump(const struct group_set *set, const char *name, struct buf *out);

#endif
