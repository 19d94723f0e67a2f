/* The range assignor: of every topic each subscriber gets one run of partitions, the first ones of
 * the order one more if they do not come out even. Topics with as many partitions and the same
 * subscribers are cut alike. */
#include <stdlib.h>

#include "broker/group/consumer/consumer.h"

static int by_name(const void *a, const void *b)
{
    return slice_cmp((*(struct consumer_subscriber *const *)a)->name,
                     (*(struct consumer_subscriber *const *)b)->name);
}

static void assign_topic(struct consumer_subscriber **readers, size_t count,
                         const struct group_known_topic *topic)
{
    int32_t each = topic->partitions / (int32_t)count;
    int32_t extra = topic->partitions % (int32_t)count;
    int32_t next = 0;
    for (size_t i = 0; next < topic->partitions; i++) {
        int32_t end = next + each + ((int32_t)i < extra);
        for (; next < end; next++) {
            group_set_add(&readers[i]->target, topic->id, next);
        }
    }
}

void consumer_assign_range(struct consumer_subscriber *members, size_t count,
                           struct group_resolved topics)
{
    struct arena arena = {0};
    struct consumer_subscriber **sorted = ARENA_ARRAY(&arena, count, struct consumer_subscriber *);
    struct consumer_subscriber **readers = ARENA_ARRAY(&arena, count, struct consumer_subscriber *);
    for (size_t i = 0; i < count; i++) {
        sorted[i] = &members[i];
    }
    qsort(sorted, count, sizeof *sorted, by_name);
    bool all_read_all = consumer_subscribers_read_all(members, count, topics);
    for (size_t t = 0; t < topics.count; t++) {
        if (all_read_all) {
            assign_topic(sorted, count, &topics.at[t]);
            continue;
        }
        size_t readers_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (consumer_subscriber_reads(sorted[i], topics.at[t].id)) {
                readers[readers_count++] = sorted[i];
            }
        }
        ASSERT(readers_count > 0);
        assign_topic(readers, readers_count, &topics.at[t]);
    }
    arena_fini(&arena);
}
