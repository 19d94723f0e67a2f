/* Batches of idempotent and transactional producers for tests. Each has one record. */
#ifndef TESTS_LIB_TXN_BATCHES_H
#define TESTS_LIB_TXN_BATCHES_H

#include "base/buf.h"

enum txn_batch_kind { TXN_BATCH_IDEMPOTENT, TXN_BATCH_DATA, TXN_BATCH_ABORT, TXN_BATCH_COMMIT };

struct txn_batch {
    enum txn_batch_kind kind;
    int64_t offset;
    int64_t producer_id; /* its epoch is 0 */
    int32_t sequence;    /* ignored for a marker */
    int32_t leader_epoch;
    int64_t timestamp;
};

/* Appends the batch to `out`. */
void txn_batch_put(struct buf *out, struct txn_batch batch);

#endif
