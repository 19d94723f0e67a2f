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

/* Appends its batch to `out`, without an offset. */
void replica_marker_build(const struct replica_marker *marker, int64_t now_ms, struct buf *out);

/* May the leader append it? Errors: INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED. */
enum err replica_marker_check(const struct replica *r,
                              const struct replica_marker *marker) MUST_USE;

/* Is the batch, whose header was parsed from `bytes`, an abort marker? */
bool replica_marker_is_abort(const struct store_batch *batch, const uint8_t *bytes);

/* Does the first of the batches abort an open transaction? Then `*out` is its entry for the
 * .txnindex. */
bool replica_marker_aborts(const struct producers *ps, struct slice batches,
                           struct store_aborted_txn *out);

/* A control batch that is in a log now, or was found there. */
struct replica_control {
    const struct store_batch *batch;
    struct slice bytes; /* null: they are in its file */
    int64_t now_ms;
};

/* Notes it. A transaction that was aborted goes into the .txnindex of `log`, unless that is NULL;
 * if it cannot, nothing has changed. Any thread; the caller owns what he gives. */
enum err replica_note_control(struct producers *ps, struct store_log *log,
                              const struct replica_control *control) MUST_USE;

/* Readers of committed records only get what is below. */
int64_t replica_last_stable_offset(struct replica *r);

#endif
