/* The set of states, and the remembered decisions; see state.h. Unlike base/map.h it keeps its
 * keys itself, and needs 8 more bytes for each, so that tens of millions fit into memory. */
#include "base/crc32c.h"
#include "base/mem.h"
#include "tests/sim/elections/state.h"

static uint32_t *slot_of(const struct table *t, const void *key)
{
    size_t at = (size_t)((crc32c(0, key, t->key_size) * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
    for (;; at++) {
        uint32_t *slot = &t->slots[at & (t->slot_count - 1)];
        if (*slot == 0 || memcmp(table_at(t, *slot - 1), key, t->key_size) == 0) {
            return slot;
        }
    }
}

static void double_capacity(struct table *t)
{
    mem_free(t->slots);
    t->slot_count = t->slot_count == 0 ? 1024 : 2 * t->slot_count;
    t->slots = mem_zalloc(t->slot_count, sizeof *t->slots);
    t->items = mem_realloc(t->items, t->slot_count / 2 * t->size);
    for (size_t i = 0; i < t->count; i++) {
        *slot_of(t, table_at(t, i)) = (uint32_t)i + 1;
    }
}

size_t table_add(struct table *t, const void *key, bool *is_new)
{
    if (t->count == t->slot_count / 2) {
        double_capacity(t);
    }
    uint32_t *slot = slot_of(t, key);
    *is_new = *slot == 0;
    if (*is_new) {
        memcpy(table_at(t, t->count), key, t->key_size);
        *slot = (uint32_t)++t->count;
    }
    return *slot - 1;
}

void table_fini(struct table *t)
{
    mem_free(t->items);
    mem_free(t->slots);
}
