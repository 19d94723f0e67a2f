/* Transactions at a replica: markers, and up to where everything has ended. */
#ifndef BROKER_REPLICA_LOG_TXN_H
#define BROKER_REPLICA_LOG_TXN_H

#include "broker/replica/replica.h"

struct replica_marker {
    int64_t producer_id;
    int16_t producer_epoch;
    bool v2; /* the transaction is of the second protocol */
    bool commit;
    int32_t coordinator_epoch;
};

/* Appends a marker as the leader, with acks=all: done when the high watermark reaches
 * `*required_offset`. Errors: those of replica_append(), INVALID_PRODUCER_EPOCH,
 * TRANSACTION_COORDINATOR_FENCED. */
enum err replica_append_marker(struct replica *r, const struct replica_marker *marker,
                               int64_t *required_offset) MUST_USE;

/* A control batch that is in a log now, or was found there. */
struct replica_control {
    const struct store_batch *batch;
    struct slice bytes; /* null: they are in its file */
    int64_t now_ms;
};

/* Notes it. A transaction that was aborted goes into the .txnindex; if it cannot, nothing has
 * changed. Any thread; the caller owns what he gives. */
enum err replica_note_control(struct producers *ps, struct store_log *log,
                              const struct replica_control *control) MUST_USE;

/* Readers of committed records only get what is below. */
int64_t replica_last_stable_offset(struct replica *r);

#endif
