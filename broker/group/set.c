/* Sorted sets of partitions. */
#include "broker/group/set.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/search.h"

int group_partition_cmp(const void *a, const void *b)
{
    const struct group_partition *x = a;
    const struct group_partition *y = b;
    int by_topic = uuid_cmp(x->topic, y->topic);
    if (by_topic != 0) {
        return by_topic;
    }
    return x->index == y->index ? 0 : x->index < y->index ? -1 : 1;
}

void group_set_add(struct group_set *set, struct uuid topic, int32_t index)
{
    MEM_GROW(set->at, set->count, set->cap);
    set->at[set->count++] = (struct group_partition){topic, index};
}

void group_set_sort(struct group_set *set)
{
    set->count = sort_unique(set->at, set->count, sizeof *set->at, group_partition_cmp);
}

void group_set_free(struct group_set *set)
{
    mem_free(set->at);
    *set = (struct group_set){0};
}

bool group_set_has(const struct group_set *set, const struct group_partition *p)
{
    return set->count > 0 &&
           bsearch(p, set->at, set->count, sizeof *set->at, group_partition_cmp) != NULL;
}

bool group_set_within(const struct group_set *part, const struct group_set *whole)
{
    for (size_t i = 0; i < part->count; i++) {
        if (!group_set_has(whole, &part->at[i])) {
            return false;
        }
    }
    return true;
}

bool group_set_eq(const struct group_set *a, const struct group_set *b)
{
    return a->count == b->count && group_set_within(a, b);
}

bool group_set_meets(const struct group_set *a, const struct group_set *b)
{
    for (size_t i = 0; i < a->count; i++) {
        if (group_set_has(b, &a->at[i])) {
            return true;
        }
    }
    return false;
}

/* Those of `a` that are in `b`, or those that are not. */
static struct group_set filter(const struct group_set *a, const struct group_set *b, bool present)
{
    struct group_set out = {0};
    for (size_t i = 0; i < a->count; i++) {
        if (group_set_has(b, &a->at[i]) == present) {
            group_set_add(&out, a->at[i].topic, (int32_t)a->at[i].index);
        }
    }
    return out;
}

struct group_set group_set_copy(const struct group_set *set)
{
    return filter(set, set, true);
}

struct group_set group_set_and(const struct group_set *a, const struct group_set *b)
{
    return filter(a, b, true);
}

struct group_set group_set_or(const struct group_set *a, const struct group_set *b)
{
    struct group_set out = group_set_copy(a);
    for (size_t i = 0; i < b->count; i++) {
        if (!group_set_has(a, &b->at[i])) {
            group_set_add(&out, b->at[i].topic, (int32_t)b->at[i].index);
        }
    }
    group_set_sort(&out);
    return out;
}

struct group_set group_set_minus(const struct group_set *a, const struct group_set *b)
{
    return filter(a, b, false);
}

size_t group_set_run(const struct group_set *set, size_t at)
{
    size_t end = at;
    while (end < set->count && uuid_eq(set->at[end].topic, set->at[at].topic)) {
        end++;
    }
    return end - at;
}

bool group_set_replace(struct group_set *set, struct group_set take)
{
    bool differ = !group_set_eq(set, &take);
    group_set_free(set);
    *set = take;
    return differ;
}

static int by_topic(const void *topic, const void *partition)
{
    return uuid_cmp(*(const struct uuid *)topic,
                    ((const struct group_partition *)partition)->topic);
}

bool group_set_has_topic(const struct group_set *set, struct uuid topic)
{
    return set->count > 0 &&
           bsearch(&topic, set->at, set->count, sizeof *set->at, by_topic) != NULL;
}

void group_set_remove_topic(struct group_set *set, struct uuid topic)
{
    size_t first = 0;
    for (size_t high = set->count; first < high;) {
        size_t middle = first + ((high - first) / 2);
        if (uuid_cmp(set->at[middle].topic, topic) < 0) {
            first = middle + 1;
        } else {
            high = middle;
        }
    }
    if (first < set->count && uuid_eq(set->at[first].topic, topic)) {
        size_t run = group_set_run(set, first);
        set->count -= run;
        memmove(&set->at[first], &set->at[first + run], (set->count - first) * sizeof *set->at);
    }
}

void *group_set_to_wire(const struct group_set *set, struct arena *arena, int32_t *count)
{
    struct group_set_topic *topics = ARENA_ARRAY(arena, set->count, struct group_set_topic);
    *count = 0;
    size_t run = 0;
    for (size_t at = 0; at < set->count; at += run) {
        run = group_set_run(set, at);
        int32_t *partitions = ARENA_ARRAY(arena, run, int32_t);
        for (size_t i = 0; i < run; i++) {
            partitions[i] = (int32_t)set->at[at + i].index;
        }
        topics[(*count)++] = (struct group_set_topic){set->at[at].topic, partitions, (int32_t)run};
    }
    return topics;
}

struct group_set group_set_from_wire(const void *list, int32_t count)
{
    const struct group_set_topic *topics = list;
    struct group_set set = {0};
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < topics[i].partitions_count; k++) {
            group_set_add(&set, topics[i].topic_id, topics[i].partitions[k]);
        }
    }
    group_set_sort(&set);
    return set;
}

void group_set_dump(const struct group_set *set, const char *name, struct buf *out)
{
    buf_printf(out, " %s=", name);
    for (size_t i = 0; i < set->count; i++) {
        buf_printf(out, "%s-%" PRId64 ",", uuid_text(set->at[i].topic).text, set->at[i].index);
    }
}
