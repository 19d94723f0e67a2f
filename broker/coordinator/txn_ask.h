/* Before a transaction writes to a partition for the first time its leader asks the transaction's
 * coordinator (KIP-890): whether the partition was added, or, for clients of the second protocol,
 * to add it. */
#ifndef BROKER_TXN_ASK_H
#define BROKER_TXN_ASK_H

#include "broker/broker.h"
#include "broker/outbox_item.h"
#include "broker/txn/partitions.h"

/* The owner keeps it, and what it points to, until `done` or broker_txn_ask_cancel(). */
struct txn_ask {
    struct slice id;
    int64_t producer_id;
    int16_t producer_epoch;
    bool adds; /* the client speaks the second protocol */
    const struct txn_partition *partitions;
    enum err *errors; /* one for each partition: the coordinator's word */
    size_t count;     /* at least 1 */
    void (*done)(struct txn_ask *ask);
    struct outbox_item item; /* private; zeroed at first */
};

struct broker_txn_asks *broker_txn_asks_new(struct broker *broker);

/* Nobody may be waiting any more. */
void broker_txn_asks_free(struct broker_txn_asks *asks);

/* `done` is called once, later, from the loop. Errors that only say that there is no answer
 * (NOT_COORDINATOR, COORDINATOR_NOT_AVAILABLE, …) are for the client to try again. */
void broker_txn_ask(struct broker_txn_asks *asks, struct txn_ask *ask);

void broker_txn_ask_cancel(struct txn_ask *ask);

/* Sets the errors of the partitions that `result` names, in any order, in linear time. */
void txn_ask_apply_result(
    struct txn_ask *ask,
    const struct wire_add_partitions_to_txn_response_results_by_transaction *result);

#endif
