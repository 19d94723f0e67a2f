/* Partitions, with what is asked about them and what is answered. Pure. */
#ifndef CLI_CLIENT_PARTS_H
#define CLI_CLIENT_PARTS_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct part {
    struct slice topic;
    int32_t partition;       /* −1: all of the topic */
    int64_t offset;          /* asked for, and answered */
    const int32_t *replicas; /* where it shall live; NULL: that is not said */
    int32_t replica_count;
    const struct slice *log_dirs; /* one for each replica; NULL: that is not said */
    enum err error;
    struct slice message; /* what the server says about the error; null: nothing */
};

/* `struct parts parts = {0};` everything comes from an arena. */
struct parts {
    struct part *items;
    int32_t count;
    int32_t next; /* behind the one that was found last */
};

/* Adds one, of which the rest is to be filled. */
struct part *parts_add(struct parts *parts, struct arena *arena, struct slice topic,
                       int32_t partition);

/* Adds partitions of one topic, and sorts the list. */
void parts_add_all(struct parts *parts, struct arena *arena, struct slice topic,
                   const int32_t *partitions, int32_t count);

/* NULL: it is not there. Fast when they are looked for in their order. */
struct part *parts_find(struct parts *parts, struct slice topic, int32_t partition);

/* By topic and number; the order of qsort() for anything that begins with both. */
void parts_sort(struct parts *parts);
int parts_compare(const void *a, const void *b);

/* One that stands there before, too; NULL: none does. */
const struct part *parts_twice(const struct parts *parts);

/* The topic of each. */
struct slice *parts_topics(const struct parts *parts, struct arena *arena);

/* "orders-3" */
const char *part_name(const struct part *part, struct arena *arena);

/* "orders:0,1 clicks:2", with the separator between two topics; "" for none. */
void parts_put(const struct parts *parts, const char *separator, struct buf *out);

/* Reads a partition as people name it: "orders:0,1" is added to `out`; "orders" to `topics`, which
 * may be the same. Errors: INVALID_REQUEST with a sentence in `why`. */
enum err parts_read(struct slice text, struct arena *arena, struct parts *out, struct parts *topics,
                    struct buf *why) MUST_USE;

/* ---- calls about partitions ---- */

/* A request that has "Topics" with "Partitions"; `offset` is the field of a partition that has its
 * offset, NULL: none. */
void *parts_request(const struct parts *parts, int16_t api, const char *offset,
                    struct arena *arena);

/* Takes the errors of such an answer, and the offsets likewise. */
void parts_take(struct parts *parts, int16_t api, const void *answer, const char *offset);

#endif
