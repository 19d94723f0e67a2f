/* Limits for the lists of requests, so that repeating a name does not multiply a request's cost.
 *
 * A node applies them to every request before authorization. Each list of each API has a rule in
 * list_rules.c; a test fails for one that has none. Pure. */
#ifndef PROTO_KAFKA_LISTS_H
#define PROTO_KAFKA_LISTS_H

#include "proto/kafka/wire.h"

enum {
    /* The innermost entries of one list, unless its rule allows fewer. */
    WIRE_LIST_ENTRIES_MAX = 1000000,
    /* For lists whose entries take a node 400 to 1,000 bytes each. It is above the partitions of
     * any broker, with a topic for each. */
    WIRE_LIST_COSTLY_MAX = 250000,
    /* The elements of all arrays of a request, at any depth. The decoder applies this one, so it
     * also bounds a refusal, which repeats the entries. */
    WIRE_LIST_ELEMENTS_MAX = 2 * WIRE_LIST_ENTRIES_MAX,
    /* A client that has joined overlapping lists may name everything a few times. */
    WIRE_LIST_MENTIONS_FREE = 4,
    WIRE_LIST_REPEATS_MAX = 100,
    /* A name is implied in each entry below it, and handlers may copy it for each. Names longer
     * than any topic's may add up to so many bytes in that way. */
    WIRE_LIST_LONG_NAME_BYTES = 255,
    WIRE_LIST_IMPLIED_BYTES_MAX = 16 << 20,
    WIRE_LIST_LEVELS_MAX = 3,
};

/* What happens to entries that name the same thing. */
enum wire_repeats {
    WIRE_REPEATS_PASS,    /* nothing: each costs little, or the handler has a rule of its own */
    WIRE_REPEATS_FIRST,   /* all but the first are removed */
    WIRE_REPEATS_LAST,    /* all but the last are removed */
    WIRE_REPEATS_LIMITED, /* beyond the free mentions, WIRE_LIST_REPEATS_MAX in all are allowed */
    WIRE_REPEATS_MERGED,  /* as LIMITED, but beyond the limit as LAST instead of a refusal */
};

struct wire_list_level {
    const char *list;
    /* The fields that name an entry; none in a list of plain values. An id that is not zero is
     * the whole name. */
    const char *keys[2];
};

struct wire_list_rule {
    int16_t api;
    enum wire_repeats repeats;
    /* From the outermost list inward. None: the API's other lists are left to its handler. */
    struct wire_list_level levels[WIRE_LIST_LEVELS_MAX];
    int32_t entries_max; /* 0: WIRE_LIST_ENTRIES_MAX */
};

/* In the order of API keys. */
extern const struct wire_list_rule wire_list_rules[];
extern const size_t wire_list_rules_count;

/* Applies the rules to a request that was decoded from `size` bytes; entries may be removed from
 * `body`. Returns NULL, or the response that refuses the request with INVALID_REQUEST, and then
 * the reason in `*why`. Both are from `arena`. */
void *wire_lists_apply(const struct wire_header *header, void *body, size_t size,
                       struct arena *arena, const char **why);

#endif
