/* What transactional producers ask their coordinator: AddOffsetsToTxn, EndTxn, and InitProducerId
 * with a transactional id. */
#include "broker/api/txn.h"

#include "broker/api/api.h"
#include "broker/clients/client.h"
#include "broker/coordinator/groups.h"
#include "broker/link/forward.h"

enum {
    INIT_VERSION_FENCED = 4, /* the first versions that know PRODUCER_FENCED */
    ADD_VERSION_FENCED = 2,
    END_VERSION_FENCED = 2,
    END_VERSION_BUMPS = 5 /* of the second protocol */
};

struct txn_origin txn_origin_of(const struct broker *broker, const struct net_request *req)
{
    return (struct txn_origin){
        .connection = broker_client_connection(broker, req),
        .retries = broker_client_has(broker, req->conn, HABIT_RETRIES_TXN_REQUESTS),
        .finishes_commits = broker_client_has(broker, req->conn, HABIT_FINISHES_COMMITS)};
}

enum err txn_client_error(const struct net_request *req, enum err e, int16_t since)
{
    if (e == ERR_NETWORK_EXCEPTION) {
        net_conn_finish(req->conn);
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    return e == ERR_PRODUCER_FENCED && req->header.api_version < since ? ERR_INVALID_PRODUCER_EPOCH
                                                                       : e;
}

struct txn_token *txn_token_new(struct net_request *req,
                                void (*reply)(struct txn_token *token,
                                              const struct txn_reply *reply))
{
    struct txn_client *client = ARENA_NEW(&req->arena, struct txn_client);
    client->token.reply = reply;
    client->req = req;
    return &client->token;
}

/* ---- InitProducerId ---- */

static void reply_init(struct txn_token *token, const struct txn_reply *reply)
{
    struct net_request *req = container_of(token, struct txn_client, token)->req;
    struct wire_init_producer_id_response response;
    wire_init(wire_response(WIRE_API_INIT_PRODUCER_ID), &response);
    response.error_code = err_wire(txn_client_error(req, reply->error, INIT_VERSION_FENCED));
    response.producer_id = reply->producer_id;
    response.producer_epoch = reply->producer_epoch;
    net_reply(req, &response);
}

void txn_init_producer(struct broker *broker, struct net_request *req)
{
    const struct wire_init_producer_id_request *request = req->body;
    struct txn_request wanted = {.token = txn_token_new(req, reply_init),
                                 .id = request->transactional_id,
                                 .producer_id = request->producer_id,
                                 .producer_epoch = request->producer_epoch,
                                 .timeout_ms = request->transaction_timeout_ms};
    broker_txns_submit(broker->txns, txn_shard_init, &wanted);
}

/* ---- AddOffsetsToTxn ---- */

static void answer_offsets(struct net_request *req, enum err e)
{
    struct wire_add_offsets_to_txn_response response;
    wire_init(wire_response(WIRE_API_ADD_OFFSETS_TO_TXN), &response);
    response.error_code = err_wire(txn_client_error(req, e, ADD_VERSION_FENCED));
    net_reply(req, &response);
}

static void reply_offsets(struct txn_token *token, const struct txn_reply *reply)
{
    answer_offsets(container_of(token, struct txn_client, token)->req, reply->error);
}

void broker_api_add_offsets_to_txn(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_add_offsets_to_txn_request *request = req->body;
    const struct metadata_topic *topic =
        metadata_topic_by_name(broker->image, slice_str(OFFSETS_TOPIC));
    if (request->transactional_id.len == 0 || request->group_id.len == 0) {
        answer_offsets(req, ERR_INVALID_REQUEST);
        return;
    }
    if (topic == NULL) {
        broker_forward_create_topic(broker->forward, slice_str(OFFSETS_TOPIC), NULL);
        answer_offsets(req, ERR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    struct txn_partition partition = {
        slice_str(OFFSETS_TOPIC), group_partition_for(request->group_id, topic->partition_count)};
    struct txn_request wanted = {.token = txn_token_new(req, reply_offsets),
                                 .id = request->transactional_id,
                                 .producer_id = request->producer_id,
                                 .producer_epoch = request->producer_epoch,
                                 .partitions = &partition,
                                 .partitions_count = 1,
                                 .origin = txn_origin_of(broker, req)};
    broker_client_commits_offsets(broker, req->conn, true);
    broker_txns_add(broker->txns, &wanted);
}

/* ---- EndTxn ---- */

static void reply_end(struct txn_token *token, const struct txn_reply *reply)
{
    struct net_request *req = container_of(token, struct txn_client, token)->req;
    struct wire_end_txn_response response;
    wire_init(wire_response(WIRE_API_END_TXN), &response);
    response.error_code = err_wire(txn_client_error(req, reply->error, END_VERSION_FENCED));
    response.producer_id = reply->producer_id;
    response.producer_epoch = reply->producer_epoch;
    net_reply(req, &response);
}

void broker_api_end_txn(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_end_txn_request *request = req->body;
    struct txn_request wanted = {.token = txn_token_new(req, reply_end),
                                 .id = request->transactional_id,
                                 .producer_id = request->producer_id,
                                 .producer_epoch = request->producer_epoch,
                                 .v2 = req->header.api_version >= END_VERSION_BUMPS,
                                 .commit = request->committed,
                                 .origin = txn_origin_of(broker, req)};
    broker_client_commits_offsets(broker, req->conn, false);
    broker_txns_submit(broker->txns, txn_shard_end, &wanted);
}
