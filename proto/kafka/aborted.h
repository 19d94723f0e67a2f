/* Which batches of a fetch are not for a reader of committed records (KIP-98): what aborted
 * transactions wrote, and the markers. Without transactions that the response names, only markers
 * are hidden. Pure. */
#ifndef PROTO_KAFKA_ABORTED_H
#define PROTO_KAFKA_ABORTED_H

#include "proto/kafka/batch.h"
#include "proto/kafka/wire.h"

#define WIRE_ABORTED_TRANSACTION \
    struct wire_fetch_response_responses_partitions_aborted_transactions

/* Producers whose records belong to an aborted transaction, where the reading stands. */
struct wire_aborted {
    struct arena arena;
    WIRE_ABORTED_TRANSACTION *transactions; /* of the response, by where they begin */
    int32_t transactions_count;
    int32_t next; /* of them */
    int64_t *producers;
    int32_t count;
};

void wire_aborted_init(struct wire_aborted *aborted,
                       const struct wire_fetch_response_responses_partitions *of);
void wire_aborted_fini(struct wire_aborted *aborted);

/* Has the batch nothing for the reader? Batches must be asked about in their order. Errors: a
 * marker that cannot be read. */
enum err wire_aborted_hides(struct wire_aborted *aborted, const struct wire_batch *batch,
                            bool *hidden) MUST_USE;

/* Is the control batch an abort marker? Not if compaction has emptied it. */
enum err wire_marker_aborts(const struct wire_batch *batch, bool *aborts) MUST_USE;

#endif
