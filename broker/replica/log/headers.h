/* Reading a piece of a replica's log together with the headers of its batches, for a caller that
 * sends only some of them. As in read.h, what is not cached is left to a thread. */
#ifndef BROKER_REPLICA_LOG_HEADERS_H
#define BROKER_REPLICA_LOG_HEADERS_H

#include "broker/replica/log/read.h"

/* Listing so many takes the main loop about a millisecond. */
enum { REPLICA_HEADERS_MAX = 1024 };

struct replica_headers_query {
    struct store_read_query piece;
    int64_t last_offset; /* the list ends with the batch that has it */
    bool with_aborted;
};

struct replica_headers {
    struct store_read piece; /* the caller may take it, and leave a zeroed one */
    struct buf batches;      /* struct store_batch: whole ones, from the beginning of the piece */
    struct buf aborted;      /* struct store_aborted_txn */
    bool waiting;            /* for a thread */

    /* The rest is private. */
    struct replica_headers_query query;
    struct replica_lookup *lookup;
    net_fn *ready;
    void *arg;
    enum err result;
    bool listing;   /* a thread reads the headers */
    bool abandoned; /* it was freed meanwhile */
};

struct replica_headers *replica_headers_new(net_fn *ready, void *arg);

/* ERR_WOULD_BLOCK: `waiting` is set until ready(arg) is called, and then the read is to be
 * repeated. A repeated read at the same offset gets what was found for the first query. The replica
 * must not have been truncated in between. Other errors are those of the log. */
enum err replica_headers_read(struct replica *r, struct replica_headers *headers,
                              const struct replica_headers_query *query) MUST_USE;

/* At any time; `ready` is not called afterwards. NULL is allowed. */
void replica_headers_free(struct replica_headers *headers);

#endif
