/* Produce in a transaction: before its first write to a partition the coordinator is asked. */
#ifndef BROKER_API_PRODUCE_TXN_H
#define BROKER_API_PRODUCE_TXN_H

#include "broker/broker.h"
#include "broker/replica/replica.h"
#include "proto/kafka/wire.h"

enum { PRODUCE_VERSION_ADDS = 12 }; /* of the second protocol: the broker adds the partitions */

struct produce_txn;

/* The partition that a Produce request names, by name or id. */
enum err produce_find_replica(struct broker *broker, const struct net_request *req,
                              const struct wire_produce_request_topic_data *topic, int32_t index,
                              struct replica **out) MUST_USE;

/* In the request's arena. NULL: the request has no transactional id. */
struct produce_txn *produce_txn_new(struct broker *broker, struct net_request *req, net_fn *ready,
                                    void *arg);

/* Looks at all batches, once. True: the coordinator is being asked, and `ready` will be called from
 * the loop unless the request is cancelled. */
bool produce_txn_ask(struct produce_txn *txn);
void produce_txn_cancel(struct produce_txn *txn);

/* What came of partition `i`, counted in the order of the request, which has `records`; `*guard` is
 * for the append. Errors: what the client is told. */
enum err produce_txn_guard(const struct produce_txn *txn, int i, const struct replica *r,
                           struct slice records, uint64_t *guard) MUST_USE;

#endif
