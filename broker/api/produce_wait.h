/* What a Produce request waits for before its batches are appended: on a slow disk for the rest of
 * its producer's window (clients/window.h); briefly for the log of a new partition, whose leader
 * Metadata already names; then for its transaction's coordinator.
 *
 * The later requests of its connection queue behind it. They may have later batches for the same
 * partitions, which would be appended out of order. */
#ifndef BROKER_API_PRODUCE_WAIT_H
#define BROKER_API_PRODUCE_WAIT_H

#include "broker/api/produce_txn.h"

struct produce_queue;

/* Lives in the request's arena. */
struct produce_wait {
    struct broker *broker;
    struct net_request *req;
    void (*ready)(struct produce_wait *wait);
    struct produce_txn *txn; /* out; NULL: the request has no transactional id */
    /* Private. */
    size_t bytes;
    struct produce_queue *queue;
    struct list node;
};

/* Calls `ready` once, now or from the loop. If the connection closes first, a transactional request
 * is ended instead. */
void produce_wait_begin(struct produce_wait *wait);

/* Right before its response. `sync_ms` is the usual time of the syncs that it has waited for. */
void produce_wait_end(const struct produce_wait *wait, int64_t sync_ms);

#endif
