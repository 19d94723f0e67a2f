/* A set of byte strings of one size, numbered in the order of their addition: the states of an
 * exhaustive search. Unlike base/map.h it keeps its keys itself, and needs 16 more bytes for each,
 * so that tens of millions fit into memory. */
#ifndef TESTS_SIM_ELECTIONS_TABLE_H
#define TESTS_SIM_ELECTIONS_TABLE_H

#include "base/base.h"

struct table {
    size_t size;     /* of an item */
    size_t key_size; /* its first bytes */
    size_t count;
    uint8_t *items;
    struct table_slot *slots;
    size_t slot_count;
};

/* Returns the number of the item with that key. A new one has only its key set. */
size_t table_add(struct table *t, const void *key, bool *is_new);
void table_fini(struct table *t);

static inline void *table_at(const struct table *t, size_t number)
{
    return t->items + number * t->size;
}

#endif
