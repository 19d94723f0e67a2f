/* The queue of operations that change a replica's log or its leader epoch.
 *
 * Operations run one at a time, in the order in which they were added:
 *
 *     write    appends of clients, coordinators and fetchers; markers; rolls (append.h)
 *     job      opening and truncating, for which a thread takes the log away (job.h)
 *     change   a new leader epoch, a deletion, a failed directory (replicas.c)
 *     swap     the end of a move to another log directory (move/move.h)
 *
 * An operation starts and ends on the main loop and leaves what needs the disk to a thread, so the
 * main loop never waits for it. Reads, flushes, retention, compaction and the copying of a move are
 * not queued: they work on pinned files or closed segments, and never change the end of the log.
 * overlap.h says which of them exclude each other. */
#ifndef BROKER_REPLICA_QUEUE_H
#define BROKER_REPLICA_QUEUE_H

#include "base/err.h"
#include "base/list.h"

struct replica;
struct replica_op;

struct replica_op_type {
    /* The operation is first in the queue. It must not end before this returns. */
    void (*start)(struct replica_op *op, struct replica *r);
    /* Fails as much of the operation with `e` as no thread has begun; if that is all of it, it
     * leaves the queue. NULL: the operation always runs. */
    void (*cancel)(struct replica_op *op, struct replica *r, enum err e);
};

/* Embedded in its owner. */
struct replica_op {
    const struct replica_op_type *type;
    struct list node; /* alone: not queued */
};

void replica_op_init(struct replica_op *op, const struct replica_op_type *type);

static inline bool replica_op_is_queued(const struct replica_op *op)
{
    return !list_empty(&op->node);
}

/* Starts the operation at once if the queue is empty. */
void replica_queue_add(struct replica *r, struct replica_op *op);

/* The operation has ended or is cancelled. If it was running, the next one starts. */
void replica_queue_remove(struct replica *r, struct replica_op *op);

/* Cancels every operation as far as possible. Never waits. */
void replica_queue_cancel(struct replica *r, enum err e);

/* The running operation, and the one that was added last. NULL: the queue is empty. */
struct replica_op *replica_queue_first(const struct replica *r);
struct replica_op *replica_queue_last(const struct replica *r);

#endif
