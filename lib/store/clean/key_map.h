/* Which offset has the newest record of each key: what compaction goes by.
 *
 * Keys are known by 128 bits of their hash alone, 24 bytes a key with the offset. The hash is keyed
 * with a secret, so that nobody can make two keys that are taken for one. Pure. */
#ifndef STORE_CLEAN_KEY_MAP_H
#define STORE_CLEAN_KEY_MAP_H

#include "base/slice.h"

enum { CLEAN_SECRET_BYTES = 192, CLEAN_SLOT_BYTES = 24 };

struct clean_slot {
    uint64_t low;
    uint64_t high;
    int64_t next; /* behind the newest record; 0: the slot is free */
};

struct clean_map {
    struct clean_slot *slots;
    uint64_t slot_count;
    uint64_t slot_count_max;
    uint64_t used;
    uint64_t used_max; /* then it grows, or is full */
    double load_max;
    uint8_t secret[CLEAN_SECRET_BYTES];
};

/* An empty map that grows to room for so many keys, or for fewer when `bytes_max` is less; of all
 * slots at most the share `load_max` is used then. `secret` is random and has CLEAN_SECRET_BYTES.
 */
struct clean_map_options {
    uint64_t keys;
    uint64_t bytes_max;
    double load_max;
    const uint8_t *secret;
};
void clean_map_init(struct clean_map *map, const struct clean_map_options *options);
void clean_map_fini(struct clean_map *map);

/* What the map knows a key by. The processor begins to fetch its place: ask for the hashes of some
 * keys first, then for what is there. The wait for memory is what compaction costs. */
struct clean_hash {
    uint64_t low;
    uint64_t high;
};
struct clean_hash clean_map_hash(const struct clean_map *map, struct slice key);

/* Notes a record of the key; offsets come in rising order. False: the key is new and there is no
 * room for it. */
bool clean_map_put(struct clean_map *map, struct clean_hash key, int64_t offset);

/* The newest record of the key, −1: none was noted. */
int64_t clean_map_get(const struct clean_map *map, struct clean_hash key);

/* Twice the room that was allowed: for a batch that has more keys than an empty map takes. */
void clean_map_exceed(struct clean_map *map);

#endif
