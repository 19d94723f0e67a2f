/* Transaction coordinators: one pure txn_shard (broker/txn/) per led partition of
 * __transaction_state, with its log, its timers and the markers that it has to bring to others. */
#ifndef BROKER_TXNS_H
#define BROKER_TXNS_H

#include "broker/replica/replica.h"
#include "broker/txn/txn.h"

#define TXN_TOPIC "__transaction_state"

struct broker_txns *broker_txns_new(struct broker *broker);
void broker_txns_free(struct broker_txns *txns);

/* This broker became leader of / stopped leading a partition of __transaction_state. */
void broker_txns_elected(struct broker_txns *txns, struct replica *r);
void broker_txns_resigned(struct broker_txns *txns, int32_t partition);

/* There is a new image: leaders may be others, partitions gone, features raised. */
void broker_txns_publish(struct broker_txns *txns);

/* The partition that owns a transactional id, by the newest image; −1: there is no topic. */
int32_t broker_txns_partition(const struct broker *broker, struct slice transactional_id);

/* What a shard answers; lives where the request does. */
struct txn_token {
    void (*reply)(struct txn_token *token, const struct txn_reply *reply);
};

typedef void txn_shard_call(struct txn_shard *shard, const struct txn_request *request,
                            struct txn_time now, struct txn_effects *out);

/* Gives the request to the id's shard: txn_shard_init or _end. request->token is a struct
 * txn_token; it is told the answer now or later, NOT_COORDINATOR if the shard is not here. */
void broker_txns_submit(struct broker_txns *txns, txn_shard_call *call,
                        const struct txn_request *request);

/* The same for txn_shard_add. A producer begins its next transaction before the markers of its
 * last one are written, and would sleep for long after CONCURRENT_TRANSACTIONS. So brokers try
 * again for it: the coordinator in the first protocol, and the partition's leader in the second.
 * The names in the request must live until the reply. */
void broker_txns_add(struct broker_txns *txns, const struct txn_request *request);

/* The pause before the next of those tries, `age_ms` after the first. 0: the client is told. */
int64_t broker_txns_retry_ms(int64_t age_ms);

/* The shard of an id, for questions that change nothing; NULL: not here. */
struct txn_shard *broker_txns_shard(struct broker_txns *txns, struct slice transactional_id);

/* The same two by the partition of __transaction_state. */
void broker_txns_submit_to(struct broker_txns *txns, int32_t partition, txn_shard_call *call,
                           const struct txn_request *request);
struct txn_shard *broker_txns_shard_of(struct broker_txns *txns, int32_t partition);

/* All shards here; start with *at = 0, NULL ends. */
struct txn_shard *broker_txns_next(struct broker_txns *txns, size_t *at);

#endif
