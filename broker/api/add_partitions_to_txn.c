/* AddPartitionsToTxn: from clients, one transaction (up to version 3); from the leaders of
 * partitions, several, each to be added to or only to be asked about (KIP-890). */
#include "broker/api/api.h"
#include "broker/api/txn.h"

enum { ADD_VERSION_FENCED = 2, ADD_VERSION_BATCHED = 4 };

#define V3_TOPIC struct wire_add_partitions_to_txn_request_v3_and_below_topics
#define V3_RESULT struct wire_add_partitions_to_txn_response_results_by_topic_v3_and_below
#define V3_PARTITION \
    struct wire_add_partitions_to_txn_response_results_by_topic_v3_and_below_results_by_partition
#define TOPIC struct wire_add_partitions_to_txn_request_transactions_topics
#define RESULT struct wire_add_partitions_to_txn_response_results_by_transaction
#define TOPIC_RESULT struct wire_add_partitions_to_txn_response_results_by_transaction_topic_results

struct adding;

/* One transaction of the request, its partitions in the order in which they were named. */
struct added {
    struct txn_token token;
    struct adding *adding;
    struct txn_partition *partitions;
    enum err *errors;
    size_t count;
    void (*fill)(struct added *added);
    void *result; /* where `fill` puts it */
    const void *named;
};

struct adding {
    struct broker *broker;
    struct net_request *req;
    struct wire_add_partitions_to_txn_response response;
    int waiting;
    int32_t shard; /* of a query for hanging transactions; else -1 */
};

static void answered(struct adding *adding)
{
    if (--adding->waiting == 0) {
        net_reply(adding->req, &adding->response);
    }
}

static void set_all(struct added *added, enum err e)
{
    for (size_t i = 0; i < added->count; i++) {
        added->errors[i] = e;
    }
}

static void reply(struct txn_token *token, const struct txn_reply *reply)
{
    struct added *added = container_of(token, struct added, token);
    set_all(added, txn_client_error(added->adding->req, reply->error, ADD_VERSION_FENCED));
    added->fill(added);
    answered(added->adding);
}

/* All or none: one that there is not keeps the others out. So does an internal topic that a client
 * names, whatever its ACLs: the transaction's markers would be written there. */
static bool all_can_be_added(struct added *added)
{
    bool all = true;
    bool of_client = added->adding->req->header.api_version < ADD_VERSION_BATCHED;
    set_all(added, ERR_OPERATION_NOT_ATTEMPTED);
    for (size_t i = 0; i < added->count; i++) {
        const struct metadata_topic *topic =
            metadata_topic_by_name(added->adding->broker->image, added->partitions[i].topic);
        int32_t index = added->partitions[i].index;
        if (of_client && broker_topic_is_internal(added->partitions[i].topic)) {
            added->errors[i] = ERR_TOPIC_AUTHORIZATION_FAILED;
            all = false;
        } else if (topic == NULL || index < 0 || index >= topic->partition_count) {
            added->errors[i] = ERR_UNKNOWN_TOPIC_OR_PARTITION;
            all = false;
        }
    }
    return all;
}

static void add(struct added *added, struct txn_request *request)
{
    struct broker_txns *txns = added->adding->broker->txns;
    added->token.reply = reply;
    request->token = &added->token;
    request->partitions = added->partitions;
    request->partitions_count = added->count;
    if (all_can_be_added(added)) {
        added->adding->waiting++;
        broker_txns_add(txns, request);
    } else {
        added->fill(added);
    }
}

static void confirmed(struct txn_token *token, const struct txn_reply *reply)
{
    struct added *added = container_of(token, struct added, token);
    if (reply->error != ERR_NONE) {
        set_all(added, reply->error);
    }
    added->fill(added);
    answered(added->adding);
}

static void ask(struct added *added, struct txn_request *request)
{
    const struct txn_shard *shard = broker_txns_shard(added->adding->broker->txns, request->id);
    request->partitions = added->partitions;
    request->partitions_count = added->count;
    enum err e = shard == NULL ? ERR_NOT_COORDINATOR : txn_shard_ask(shard, request, added->errors);
    if (e != ERR_NONE) {
        set_all(added, e);
    }
    for (size_t i = 0; i < added->count; i++) {
        if (txn_error_is_final(added->errors[i])) {
            added->token.reply = confirmed;
            request->token = &added->token;
            added->adding->waiting++;
            broker_txns_submit(added->adding->broker->txns, txn_shard_confirm, request);
            return;
        }
    }
    added->fill(added);
}

/* One entry of a query for hanging transactions; coordinator/txn_hanging.h has the format. */
static void ask_by_producer(struct added *added, struct txn_request *request)
{
    struct adding *adding = added->adding;
    struct broker_txns *txns = adding->broker->txns;
    bool names_shard = adding->shard < 0 && slice_eq_str(added->partitions->topic, TXN_TOPIC);
    adding->shard = names_shard ? added->partitions->index : adding->shard;
    const struct txn_shard *shard = broker_txns_shard_of(txns, adding->shard);
    enum err e = shard == NULL ? ERR_NOT_COORDINATOR : txn_shard_error(shard);
    set_all(added, e);
    if (e == ERR_NONE && names_shard) {
        added->token.reply = confirmed;
        request->token = &added->token;
        adding->waiting++;
        broker_txns_submit_to(txns, adding->shard, txn_shard_confirm, request);
        return;
    }
    if (e == ERR_NONE && !txn_shard_owes_marker(shard, request->producer_id, added->partitions)) {
        set_all(added, ERR_UNKNOWN_PRODUCER_ID);
    }
    added->fill(added);
}

static struct added *added_new(struct adding *adding, size_t count)
{
    struct arena *arena = &adding->req->arena;
    struct added *added = ARENA_NEW(arena, struct added);
    added->adding = adding;
    added->partitions = ARENA_ARRAY(arena, count, struct txn_partition);
    added->errors = ARENA_ARRAY(arena, count, enum err);
    return added;
}

/* ---- up to version 3 ---- */

static void fill_v3(struct added *added)
{
    const struct wire_add_partitions_to_txn_request *request = added->named;
    struct wire_add_partitions_to_txn_response *response = added->result;
    struct arena *arena = &added->adding->req->arena;
    int32_t count = request->v3_and_below_topics_count;
    size_t k = 0;
    response->results_by_topic_v3_and_below = ARENA_ARRAY(arena, (size_t)count, V3_RESULT);
    response->results_by_topic_v3_and_below_count = count;
    for (int32_t t = 0; t < count; t++) {
        const V3_TOPIC *topic = &request->v3_and_below_topics[t];
        V3_RESULT *out = &response->results_by_topic_v3_and_below[t];
        out->name = topic->name;
        out->results_by_partition =
            ARENA_ARRAY(arena, (size_t)topic->partitions_count, V3_PARTITION);
        out->results_by_partition_count = topic->partitions_count;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            out->results_by_partition[i].partition_index = topic->partitions[i];
            out->results_by_partition[i].partition_error_code = err_wire(added->errors[k++]);
        }
    }
}

static void add_v3(struct adding *adding)
{
    const struct wire_add_partitions_to_txn_request *request = adding->req->body;
    size_t count = 0;
    for (int32_t t = 0; t < request->v3_and_below_topics_count; t++) {
        count += (size_t)request->v3_and_below_topics[t].partitions_count;
    }
    struct added *added = added_new(adding, count);
    for (int32_t t = 0; t < request->v3_and_below_topics_count; t++) {
        const V3_TOPIC *topic = &request->v3_and_below_topics[t];
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            added->partitions[added->count++] =
                (struct txn_partition){topic->name, topic->partitions[i]};
        }
    }
    added->fill = fill_v3;
    added->named = request;
    added->result = &adding->response;
    struct txn_request wanted = {.id = request->v3_and_below_transactional_id,
                                 .producer_id = request->v3_and_below_producer_id,
                                 .producer_epoch = request->v3_and_below_producer_epoch,
                                 .origin = txn_origin_of(adding->broker, adding->req)};
    add(added, &wanted);
}

/* ---- from version 4 ---- */

static void fill_batched(struct added *added)
{
    const struct wire_add_partitions_to_txn_request_transactions *txn = added->named;
    RESULT *result = added->result;
    struct arena *arena = &added->adding->req->arena;
    size_t k = 0;
    result->transactional_id = txn->transactional_id;
    result->topic_results = ARENA_ARRAY(arena, (size_t)txn->topics_count, TOPIC_RESULT);
    result->topic_results_count = txn->topics_count;
    for (int32_t t = 0; t < txn->topics_count; t++) {
        const TOPIC *topic = &txn->topics[t];
        TOPIC_RESULT *out = &result->topic_results[t];
        out->name = topic->name;
        out->results_by_partition = arena_array(arena, (size_t)topic->partitions_count,
                                                sizeof out->results_by_partition[0]);
        out->results_by_partition_count = topic->partitions_count;
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            out->results_by_partition[i].partition_index = topic->partitions[i];
            out->results_by_partition[i].partition_error_code = err_wire(added->errors[k++]);
        }
    }
}

static void add_batched(struct adding *adding,
                        const struct wire_add_partitions_to_txn_request_transactions *txn,
                        RESULT *result)
{
    size_t count = 0;
    for (int32_t t = 0; t < txn->topics_count; t++) {
        count += (size_t)txn->topics[t].partitions_count;
    }
    struct added *added = added_new(adding, count);
    for (int32_t t = 0; t < txn->topics_count; t++) {
        for (int32_t i = 0; i < txn->topics[t].partitions_count; i++) {
            added->partitions[added->count++] =
                (struct txn_partition){txn->topics[t].name, txn->topics[t].partitions[i]};
        }
    }
    added->fill = fill_batched;
    added->named = txn;
    added->result = result;
    struct txn_request wanted = {.id = txn->transactional_id,
                                 .producer_id = txn->producer_id,
                                 .producer_epoch = txn->producer_epoch,
                                 .v2 = true};
    if (txn->verify_only && wanted.id.len == 0 && count == 1) {
        ask_by_producer(added, &wanted);
    } else if (txn->verify_only) {
        ask(added, &wanted);
    } else {
        add(added, &wanted);
    }
}

void broker_api_add_partitions_to_txn(void *broker, struct net_request *req)
{
    const struct wire_add_partitions_to_txn_request *request = req->body;
    struct adding *adding = ARENA_NEW(&req->arena, struct adding);
    adding->broker = broker;
    adding->req = req;
    adding->shard = -1;
    adding->waiting = 1; /* until all were looked at */
    wire_init(wire_response(WIRE_API_ADD_PARTITIONS_TO_TXN), &adding->response);
    if (req->header.api_version < ADD_VERSION_BATCHED) {
        add_v3(adding);
    } else {
        int32_t count = request->transactions_count;
        WIRE_ALLOC(adding->response.results_by_transaction,
                   add_partitions_to_txn_response_results_by_transaction, &req->arena, count);
        for (int32_t i = 0; i < count; i++) {
            add_batched(adding, &request->transactions[i],
                        &adding->response.results_by_transaction[i]);
        }
    }
    answered(adding);
}
