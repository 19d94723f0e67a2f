/* An open hash table with linear probing; nothing is ever taken out. */
#include "store/clean/key_map.h"

#include "base/pages.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

/* As long as it may grow it is at most half full: then a key is found at the first look, as a rule.
 */
enum { SLOTS_MIN = 64, SLOTS_AT_FIRST = 1 << 16, ROOMY = 2 };

_Static_assert(sizeof(struct clean_slot) == CLEAN_SLOT_BYTES, "as the setting's size is computed");
_Static_assert(CLEAN_SECRET_BYTES >= XXH3_SECRET_SIZE_MIN, "what the hash wants");

static void set_slots(struct clean_map *map, uint64_t count)
{
    map->slot_count = count;
    map->slots = pages_map(count * sizeof *map->slots);
    map->used_max =
        count < map->slot_count_max
            ? count / ROOMY
            : min_size(count - 1, max_size(1, (uint64_t)((double)count * map->load_max)));
}

void clean_map_init(struct clean_map *map, const struct clean_map_options *options)
{
    uint64_t most = max_size(options->bytes_max / CLEAN_SLOT_BYTES, SLOTS_MIN);
    uint64_t wanted = min_size(options->keys, most) * ROOMY;
    map->slot_count_max = min_size(max_size(wanted, SLOTS_MIN), most);
    map->load_max = options->load_max;
    map->used = 0;
    set_slots(map, min_size(map->slot_count_max, SLOTS_AT_FIRST));
    memcpy(map->secret, options->secret, sizeof map->secret);
}

void clean_map_fini(struct clean_map *map)
{
    if (map->slots != NULL) {
        pages_unmap(map->slots, map->slot_count * sizeof *map->slots);
    }
    map->slots = NULL;
    map->slot_count = 0;
}

static uint64_t place_of(const struct clean_map *map, struct clean_hash key)
{
    return (uint64_t)(((unsigned __int128)key.high * map->slot_count) >> 64);
}

struct clean_hash clean_map_hash(const struct clean_map *map, struct slice key)
{
    XXH128_hash_t hash =
        XXH3_128bits_withSecret(key.data, key.len, map->secret, sizeof map->secret);
    struct clean_hash found = {hash.low64, hash.high64};
    __builtin_prefetch(&map->slots[place_of(map, found)], 1);
    return found;
}

/* The slot that has the key, or the free one where it belongs. */
static struct clean_slot *slot_of(const struct clean_map *map, struct clean_hash key)
{
    uint64_t i = place_of(map, key);
    while (map->slots[i].next != 0 &&
           (map->slots[i].low != key.low || map->slots[i].high != key.high)) {
        i = i + 1 == map->slot_count ? 0 : i + 1;
    }
    return &map->slots[i];
}

/* Slots are in the order of their hashes, so both tables are walked from the beginning to the end,
 * and what was passed of the old one is given back: never more is used than the new one takes. */
static void grow(struct clean_map *map, uint64_t slot_count)
{
    struct clean_slot *old = map->slots;
    uint64_t count = map->slot_count;
    size_t freed = 0;
    set_slots(map, slot_count);
    for (uint64_t i = 0; i < count; i++) {
        if (old[i].next != 0) {
            *slot_of(map, (struct clean_hash){old[i].low, old[i].high}) = old[i];
        }
        if ((i + 1) * sizeof *old - freed >= PAGES_PART + sizeof *old) {
            pages_unmap((uint8_t *)old + freed, PAGES_PART);
            freed += PAGES_PART;
        }
    }
    pages_unmap((uint8_t *)old + freed, count * sizeof *old - freed);
}

bool clean_map_put(struct clean_map *map, struct clean_hash key, int64_t offset)
{
    struct clean_slot *slot = slot_of(map, key);
    if (slot->next == 0) {
        if (map->used >= map->used_max) { /* more: the last table may be filled less than others */
            if (map->slot_count == map->slot_count_max) {
                return false;
            }
            grow(map, min_size(map->slot_count * 2, map->slot_count_max));
            slot = slot_of(map, key);
        }
        map->used++;
        slot->low = key.low;
        slot->high = key.high;
    }
    slot->next = offset + 1;
    return true;
}

int64_t clean_map_get(const struct clean_map *map, struct clean_hash key)
{
    return slot_of(map, key)->next - 1;
}

void clean_map_exceed(struct clean_map *map)
{
    map->slot_count_max *= 2;
    grow(map, map->slot_count_max);
}
