/* A sorted array: transactions have few partitions, and records need them by topic. */
#include "broker/txn/partitions.h"

#include "base/mem.h"
#include "base/search.h"

static int compare(const struct txn_partition *a, const struct txn_partition *b)
{
    int topics = slice_cmp(a->topic, b->topic);
    return topics != 0 ? topics : (a->index > b->index) - (a->index < b->index);
}

/* Where it is, or where it belongs. */
static size_t place_of(const struct txn_partitions *set, const struct txn_partition *p, bool *found)
{
    size_t low = BISECT(i, set->count, compare(&set->at[i], p) < 0);
    *found = low < set->count && compare(&set->at[low], p) == 0;
    return low;
}

static struct slice own(struct slice name)
{
    return slice_of(slice_dup_str(name), name.len);
}

void txn_partitions_fini(struct txn_partitions *set)
{
    for (size_t i = 0; i < set->count; i++) {
        mem_free((void *)(uintptr_t)set->at[i].topic.data);
    }
    mem_free(set->at);
    *set = (struct txn_partitions){0};
}

void txn_partitions_copy(struct txn_partitions *to, const struct txn_partitions *from)
{
    ASSERT(to->count == 0);
    txn_partitions_fini(to);
    to->at = mem_zalloc(from->count, sizeof *to->at);
    to->count = from->count;
    to->room = from->count;
    for (size_t i = 0; i < from->count; i++) {
        to->at[i] = (struct txn_partition){own(from->at[i].topic), from->at[i].index};
    }
}

bool txn_partitions_has(const struct txn_partitions *set, const struct txn_partition *p)
{
    bool found;
    place_of(set, p, &found);
    return found;
}

bool txn_partitions_add(struct txn_partitions *set, const struct txn_partition *p)
{
    bool found;
    size_t place = place_of(set, p, &found);
    if (found) {
        return false;
    }
    MEM_GROW(set->at, set->count, set->room);
    memmove(&set->at[place + 1], &set->at[place], (set->count - place) * sizeof *set->at);
    set->at[place] = (struct txn_partition){own(p->topic), p->index};
    set->count++;
    return true;
}

bool txn_partitions_remove(struct txn_partitions *set, const struct txn_partition *p)
{
    bool found;
    size_t place = place_of(set, p, &found);
    if (!found) {
        return false;
    }
    mem_free((void *)(uintptr_t)set->at[place].topic.data);
    set->count--;
    memmove(&set->at[place], &set->at[place + 1], (set->count - place) * sizeof *set->at);
    return true;
}
