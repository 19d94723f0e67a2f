/* A leader aborts the transactions in its partitions that no coordinator will end.
 *
 * A transaction hangs if its partition has lost the marker, or if the transaction log has lost the
 * record that added the partition. A partition knows only the producer id, so the leader queries
 * every shard of the transaction log in turn. It aborts a transaction if no shard owes it a marker,
 * and its producer has not written here meanwhile. Any error ends the round without an abort.
 *
 * The query is an AddPartitionsToTxn request. Each entry has VerifyOnly, the empty transactional
 * id, which no producer can have, and one partition:
 *
 *   entry   names                                 result
 *   first   a partition of __transaction_state    NONE once an append shows it has no successor
 *   others  a producer id and its open partition  UNKNOWN_PRODUCER_ID if that shard owes no marker
 *
 * Apache Kafka and releases before 0.5.0 refuse the first entry. ListTransactions would not do: it
 * silently omits shards that have moved, and ids that the caller may not describe. */
#ifndef BROKER_COORDINATOR_TXN_HANGING_H
#define BROKER_COORDINATOR_TXN_HANGING_H

#include "broker/broker.h"

struct txn_hanging;

/* `interval_ms` is the pause between two rounds. */
struct txn_hanging *txn_hanging_new(struct broker *broker, int64_t interval_ms);
void txn_hanging_free(struct txn_hanging *hanging);

#endif
