/* See transaction.h. */
#include "cli/client/producer/transaction.h"

/* The last versions in which the client adds the partitions and keeps its epoch (before KIP-890).
 */
enum { INIT_VERSION = 4, ADD_VERSION = 3, END_VERSION = 3 };

void transaction_init(struct cli *cli, struct transaction *transaction)
{
    struct wire_init_producer_id_request request;
    wire_init(&wire_msg_init_producer_id_request, &request);
    request.transactional_id = slice_str(transaction->id);
    request.transaction_timeout_ms = transaction->timeout_ms;
    const struct wire_init_producer_id_response *response =
        ask_cluster(cli, transaction->id,
                    CLIENT_CALL(ASK_TRANSACTION, INIT_PRODUCER_ID, INIT_VERSION, &request));
    transaction->producer = (struct producer_id){response->producer_id, response->producer_epoch};
}

/* These versions have an error for each partition only. One that failed spoils all. */
static enum err add_partitions(struct cli *cli,
                               const struct wire_add_partitions_to_txn_request *request)
{
    const void *body = NULL;
    TRY(ask_try(cli, arena_str(&cli->arena, request->v3_and_below_transactional_id),
                CLIENT_CALL(ASK_TRANSACTION, ADD_PARTITIONS_TO_TXN, ADD_VERSION, request), &body));
    const struct wire_add_partitions_to_txn_response *response = body;
    if (response->results_by_topic_v3_and_below_count != 1) {
        return ERR_MALFORMED;
    }
    enum err e = ERR_NONE;
    int32_t count = response->results_by_topic_v3_and_below->results_by_partition_count;
    for (int32_t i = 0; i < count && (e == ERR_NONE || e == ERR_OPERATION_NOT_ATTEMPTED); i++) {
        e = (enum err)response->results_by_topic_v3_and_below->results_by_partition[i]
                .partition_error_code;
    }
    return e;
}

void transaction_begin(struct cli *cli, const struct transaction *transaction,
                       const struct wire_metadata_response_topics *topic)
{
    struct wire_add_partitions_to_txn_request request;
    wire_init(&wire_msg_add_partitions_to_txn_request, &request);
    request.v3_and_below_transactional_id = slice_str(transaction->id);
    request.v3_and_below_producer_id = transaction->producer.id;
    request.v3_and_below_producer_epoch = transaction->producer.epoch;
    int32_t *partitions = ARENA_ARRAY(&cli->arena, (size_t)topic->partitions_count, int32_t);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        partitions[i] = i;
    }
    request.v3_and_below_topics = arena_alloc(&cli->arena, sizeof *request.v3_and_below_topics);
    request.v3_and_below_topics_count = 1;
    request.v3_and_below_topics->name = topic->name;
    request.v3_and_below_topics->partitions = partitions;
    request.v3_and_below_topics->partitions_count = topic->partitions_count;
    client_restart_clock(cli);
    enum err e = ERR_NONE;
    do { /* CONCURRENT_TRANSACTIONS: the markers of the previous one are being written */
        e = add_partitions(cli, &request);
    } while (client_retry(cli, e));
    ask_need(cli, transaction->id, e);
}

void transaction_commit(struct cli *cli, const struct transaction *transaction)
{
    struct wire_end_txn_request request = {.transactional_id = slice_str(transaction->id),
                                           .producer_id = transaction->producer.id,
                                           .producer_epoch = transaction->producer.epoch,
                                           .committed = true};
    client_restart_clock(cli);
    (void)ask_cluster(cli, transaction->id,
                      CLIENT_CALL(ASK_TRANSACTION, END_TXN, END_VERSION, &request));
}
