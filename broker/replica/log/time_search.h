/* The search for a record by its time. Threads do it, a few segments at once: it
 * reads indexes and batches that are rarely cached, and may decompress. */
#ifndef BROKER_REPLICA_LOG_TIME_SEARCH_H
#define BROKER_REPLICA_LOG_TIME_SEARCH_H

#include "broker/replica/log/read.h"

struct time_found {
    int64_t offset; /* −1: none */
    int64_t timestamp;
};

/* The owner sets the first three members and zeroes the rest. */
struct time_search {
    int64_t timestamp; /* the first record at or after it; or WIRE_OFFSETS_MAX_TIMESTAMP */
    net_fn *ready;
    void *arg;

    struct replica_view_job job;
    bool begun;
    int64_t from; /* what is left to be searched */
    int64_t to;
    int64_t at_least; /* older segments are skipped */
    struct time_found best;
    struct time_found last; /* in the last view */
    enum err result;
    bool counts; /* the last view did */
    int void_views;
    int64_t thread_us; /* of all views so far */
};

/* Goes on with the search in the log of an online replica. ERR_WOULD_BLOCK: ready(arg) will be
 * called, and then this is to be called again; the search must not be ended in between.
 * ERR_OFFSET_NOT_AVAILABLE: the log keeps changing under it. Else the errors of the log. */
enum err time_search_step(struct time_search *search, struct replica *r,
                          struct time_found *out) MUST_USE;

void time_search_fini(struct time_search *search);

/* Replaces `*out` by a better record of one batch, at `start` or behind. Any thread. */
enum err time_search_batch(struct slice bytes, int64_t timestamp, int64_t start,
                           struct time_found *out) MUST_USE;

#endif
