/* Transactions, as a walk through a log's batches meets them: which data were aborted, and whether
 * a marker still has data before it.
 *
 * One walk goes over everything that a round compacts, in order, whatever is written to which file:
 * a transaction may begin in one segment and end in another (KAFKA-8351). Pure. */
#ifndef STORE_CLEAN_TXNS_H
#define STORE_CLEAN_TXNS_H

#include "base/map.h"
#include "proto/kafka/batch.h"

/* An aborted transaction of a .txnindex. */
struct store_aborted_txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset; /* of the marker */
    int64_t last_stable_offset;
};

struct clean_txns {
    struct store_aborted_txn *aborted; /* by producer and offset */
    size_t aborted_count;
    struct map seen; /* producers with data since their last marker */
};

/* Takes the list over, in any order. */
void clean_txns_init(struct clean_txns *txns, struct store_aborted_txn *take, size_t count);
void clean_txns_fini(struct clean_txns *txns);

/* Is it data of a transaction that was aborted? */
bool clean_txns_is_aborted(const struct clean_txns *txns, const struct wire_batch *batch);

/* The walk has come to data, or to a marker. `*aborted` is what the marker ended, NULL: it was no
 * abort, or none that anybody knows. True: the marker has data before it. */
void clean_txns_data(struct clean_txns *txns, const struct wire_batch *batch);
bool clean_txns_marker(struct clean_txns *txns, const struct wire_batch *batch,
                       const struct store_aborted_txn **aborted);

#endif
