/* Reading a piece of a replica's log together with the headers of its batches, for a caller that
 * sends only some of them. What is not cached is left to a thread, or is downloaded. */
#ifndef BROKER_QUEUES_HEADERS_H
#define BROKER_QUEUES_HEADERS_H

#include "broker/replica/log/read.h"
#include "broker/tiered/read.h"

/* Listing so many takes the main loop about a millisecond. */
enum { QUEUE_HEADERS_MAX = 1024 };

struct queue_headers_query {
    struct store_read_query piece;
    int64_t last_offset; /* the list ends with the batch that has it */
    bool with_aborted;
    bool verifies; /* as in struct replica_read */
};

struct queue_headers {
    struct store_read piece; /* the caller may take it, and leave a zeroed one */
    struct buf batches;      /* struct store_batch: whole ones, from the beginning of the piece */
    struct buf aborted;      /* struct store_aborted_txn */
    bool waiting;            /* for a thread, or for the object store */
    bool remote;             /* the last read was from there */

    /* The rest is private. */
    struct queue_headers_query query;
    struct replica_lookup *lookup;
    struct tiered_reader reader;
    net_fn *ready;
    void *arg;
    enum err result;
    bool listing;   /* a thread reads the headers */
    bool abandoned; /* it was freed meanwhile */
};

struct queue_headers *queue_headers_new(struct net_loop *loop, net_fn *ready, void *arg);

/* ERR_WOULD_BLOCK: `waiting` is set until ready(arg) is called, and then the read is to be
 * repeated. A repeated read at the same offset gets what was found for the first query. The replica
 * must not have been truncated in between. Other errors are those of the log. */
enum err queue_headers_read(struct replica *r, struct queue_headers *headers,
                            const struct queue_headers_query *query) MUST_USE;

/* At any time; `ready` is not called afterwards. NULL is allowed. */
void queue_headers_free(struct queue_headers *headers);

/* Of its first record if the header has that, otherwise the largest; -1: none. */
int64_t queue_batch_timestamp(const struct store_batch *batch);

#endif
