/* See table.h. */
#include "tests/sim/elections/table.h"

#include "base/crc32c.h"
#include "base/mem.h"

struct table_slot {
    uint32_t hash; /* spares a cache miss for each item that differs */
    uint32_t item; /* its number + 1 */
};

static struct table_slot *slot_of(const struct table *t, uint32_t hash, const void *key)
{
    for (size_t at = hash;; at++) {
        struct table_slot *slot = &t->slots[at & (t->slot_count - 1)];
        if (slot->item == 0 ||
            (slot->hash == hash && memcmp(table_at(t, slot->item - 1), key, t->key_size) == 0)) {
            return slot;
        }
    }
}

static void double_capacity(struct table *t)
{
    struct table_slot *old = t->slots;
    size_t old_count = t->slot_count;
    t->slot_count = old_count == 0 ? 1024 : 2 * old_count;
    t->slots = mem_zalloc(t->slot_count, sizeof *t->slots);
    t->items = mem_realloc(t->items, t->slot_count / 2 * t->size);
    for (size_t i = 0; i < old_count; i++) {
        if (old[i].item != 0) {
            *slot_of(t, old[i].hash, table_at(t, old[i].item - 1)) = old[i];
        }
    }
    mem_free(old);
}

size_t table_add(struct table *t, const void *key, bool *is_new)
{
    if (t->count == t->slot_count / 2) {
        double_capacity(t);
    }
    uint32_t hash = (uint32_t)((crc32c(0, key, t->key_size) * UINT64_C(0x9e3779b97f4a7c15)) >> 32);
    struct table_slot *slot = slot_of(t, hash, key);
    *is_new = slot->item == 0;
    if (*is_new) {
        memcpy(table_at(t, t->count), key, t->key_size);
        *slot = (struct table_slot){hash, (uint32_t)++t->count};
    }
    return slot->item - 1;
}

void table_fini(struct table *t)
{
    mem_free(t->items);
    mem_free(t->slots);
}
