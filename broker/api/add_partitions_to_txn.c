/* AddPartitionsToTxn: from clients, one transaction (up to version 3); from the leaders of
 * partitions, several, each to be added to or only to be asked about (KIP-890). */
#include "broker/api/api.h"
#include "broker/api/txn.h"

enum { ADD_VERSION_FENCED = 2, ADD_VERSION_BATCHED = 4 };

struct adding;

/* One transaction of the request, its partitions in the order in which they were named. */
struct added {
    struct txn_token token;
    struct adding *adding;
    struct txn_partition *partitions;
    enum err *errors;
    size_t count;
    struct wire_txn_topic_result *results; /* they get the errors */
    int32_t results_count;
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

static void fill(const struct added *added)
{
    const enum err *error = added->errors;
    for (int32_t t = 0; t < added->results_count; t++) {
        for (int32_t i = 0; i < added->results[t].results_by_partition_count; i++) {
            added->results[t].results_by_partition[i].partition_error_code = err_wire(*error++);
        }
    }
    ASSERT(error == added->errors + added->count);
}

static void reply(struct txn_token *token, const struct txn_reply *reply)
{
    struct added *added = container_of(token, struct added, token);
    set_all(added, txn_client_error(added->adding->req, reply->error, ADD_VERSION_FENCED));
    fill(added);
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
        fill(added);
    }
}

static void confirmed(struct txn_token *token, const struct txn_reply *reply)
{
    struct added *added = container_of(token, struct added, token);
    if (reply->error != ERR_NONE) {
        set_all(added, reply->error);
    }
    fill(added);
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
    fill(added);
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
    fill(added);
}

/* Lists the partitions of one transaction, and prepares their results. */
static struct added *added_new(struct adding *adding, const struct wire_txn_topic *topics,
                               int32_t topics_count)
{
    struct arena *arena = &adding->req->arena;
    size_t count = 0;
    for (int32_t t = 0; t < topics_count; t++) {
        count += (size_t)topics[t].partitions_count;
    }
    struct added *added = ARENA_NEW(arena, struct added);
    added->adding = adding;
    added->partitions = ARENA_ARRAY(arena, count, struct txn_partition);
    added->errors = ARENA_ARRAY(arena, count, enum err);
    added->results = ARENA_ARRAY(arena, (size_t)topics_count, struct wire_txn_topic_result);
    added->results_count = topics_count;
    for (int32_t t = 0; t < topics_count; t++) {
        const struct wire_txn_topic *topic = &topics[t];
        struct wire_txn_partition_result *out =
            ARENA_ARRAY(arena, (size_t)topic->partitions_count, struct wire_txn_partition_result);
        added->results[t] =
            (struct wire_txn_topic_result){topic->name, out, topic->partitions_count};
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            out[i].partition_index = topic->partitions[i];
            added->partitions[added->count++] =
                (struct txn_partition){topic->name, topic->partitions[i]};
        }
    }
    return added;
}

static void add_v3(struct adding *adding)
{
    const struct wire_add_partitions_to_txn_request *request = adding->req->body;
    struct added *added =
        added_new(adding, request->v3_and_below_topics, request->v3_and_below_topics_count);
    adding->response.results_by_topic_v3_and_below = added->results;
    adding->response.results_by_topic_v3_and_below_count = added->results_count;
    struct txn_request wanted = {.id = request->v3_and_below_transactional_id,
                                 .producer_id = request->v3_and_below_producer_id,
                                 .producer_epoch = request->v3_and_below_producer_epoch,
                                 .origin = txn_origin_of(adding->broker, adding->req)};
    add(added, &wanted);
}

static void add_batched(struct adding *adding,
                        const struct wire_add_partitions_to_txn_request_transactions *txn,
                        struct wire_add_partitions_to_txn_response_results_by_transaction *result)
{
    struct added *added = added_new(adding, txn->topics, txn->topics_count);
    result->transactional_id = txn->transactional_id;
    result->topic_results = added->results;
    result->topic_results_count = added->results_count;
    struct txn_request wanted = {.id = txn->transactional_id,
                                 .producer_id = txn->producer_id,
                                 .producer_epoch = txn->producer_epoch,
                                 .v2 = true};
    if (txn->verify_only && wanted.id.len == 0 && added->count == 1) {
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
