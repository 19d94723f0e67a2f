/* Order of hash maps; see java_order.h. */
#include "cli/kafka/java_order.h"

#include <stdlib.h>

#include "cli/client/parts.h"

uint32_t java_hash(struct slice text)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < text.len; i++) {
        hash = hash * 31 + text.data[i];
    }
    return hash;
}

uint32_t java_hash_partition(struct slice topic, int32_t partition)
{
    uint32_t hash = 31 + (uint32_t)partition;
    return hash * 31 + java_hash(topic);
}

struct slot {
    uint32_t bucket;
    size_t key;
};

static int compare(const void *a, const void *b)
{
    const struct slot *x = a;
    const struct slot *y = b;
    if (x->bucket != y->bucket) {
        return x->bucket < y->bucket ? -1 : 1;
    }
    return x->key < y->key ? -1 : x->key > y->key;
}

/* A map doubles when more than three quarters of its buckets would be full; doubling keeps the
 * order within a bucket. */
size_t *java_order(const uint32_t *hashes, size_t count, size_t capacity, struct arena *arena)
{
    size_t buckets = 1;
    while (buckets < capacity || count * 4 > buckets * 3) {
        buckets *= 2;
    }
    struct slot *slots = ARENA_ARRAY(arena, count + 1, struct slot);
    size_t *order = ARENA_ARRAY(arena, count + 1, size_t);
    for (size_t i = 0; i < count; i++) {
        uint32_t spread = hashes[i] ^ (hashes[i] >> 16);
        slots[i] = (struct slot){spread & (uint32_t)(buckets - 1), i};
    }
    qsort(slots, count, sizeof *slots, compare);
    for (size_t i = 0; i < count; i++) {
        order[i] = slots[i].key;
    }
    return order;
}

void java_sort(void *items, size_t count, size_t size, enum java_key key, size_t capacity)
{
    struct arena arena = {0};
    uint32_t *hashes = ARENA_ARRAY(&arena, count + 1, uint32_t);
    uint8_t *old = arena_alloc(&arena, count * size + 1);
    for (size_t i = 0; i < count; i++) {
        const void *item = memcpy(old + i * size, (uint8_t *)items + i * size, size);
        const struct part *part = item;
        hashes[i] = key == JAVA_STRING ? java_hash(part->topic)
                                       : java_hash_partition(part->topic, part->partition);
    }
    const size_t *order = java_order(hashes, count, capacity, &arena);
    for (size_t i = 0; i < count; i++) {
        memcpy((uint8_t *)items + i * size, old + order[i] * size, size);
    }
    arena_fini(&arena);
}
