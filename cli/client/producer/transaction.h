/* The transactions of a producer that writes to one topic (KIP-98). A function that fails ends the
 * command; the coordinator then aborts the open transaction after its timeout. */
#ifndef CLI_CLIENT_PRODUCER_TRANSACTION_H
#define CLI_CLIENT_PRODUCER_TRANSACTION_H

#include "cli/client/producer/producer_id.h"

struct transaction {
    const char *id;
    int32_t timeout_ms;
    struct producer_id producer;
};

/* Sets `producer`, which fences earlier producers with this id. */
void transaction_init(struct cli *cli, struct transaction *transaction);

/* Begins a transaction on all partitions of the topic. */
void transaction_begin(struct cli *cli, const struct transaction *transaction,
                       const struct wire_metadata_response_topics *topic);

/* All of its records must have been written. */
void transaction_commit(struct cli *cli, const struct transaction *transaction);

#endif
