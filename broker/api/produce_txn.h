/* Produce in a transaction: before its first write to a partition the coordinator is asked.
 *
 * Meanwhile the next such requests of its connection wait, too. They may have later batches for a
 * partition that needs no question, and a producer that is told OUT_OF_ORDER_SEQUENCE_NUMBER has to
 * abort. */
#ifndef BROKER_API_PRODUCE_TXN_H
#define BROKER_API_PRODUCE_TXN_H

#include "broker/broker.h"
#include "broker/replica/replica.h"
#include "proto/kafka/wire.h"

struct produce_txn;

/* The partition that a Produce request names, by name or id. */
enum err produce_find_replica(struct broker *broker, const struct net_request *req,
                              const struct wire_produce_request_topic_data *topic, int32_t index,
                              struct replica **out) MUST_USE;

/* Looks at all batches of a request with a transactional id; without one `*out` is NULL. True: it
 * waits; `ready` will be called from the loop, unless the connection closes, which ends the
 * request. What is noted lives in the request's arena. */
bool produce_txn_begin(struct broker *broker, struct net_request *req, net_fn *ready, void *arg,
                       struct produce_txn **out);

/* What came of partition `i`, counted in the order of the request, which has `records`; `*guard` is
 * for the append. Errors: what the client is told. */
enum err produce_txn_guard(const struct produce_txn *txn, int i, const struct replica *r,
                           struct slice records, uint64_t *guard) MUST_USE;

#endif
