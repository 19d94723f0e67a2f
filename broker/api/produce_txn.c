/* See produce_txn.h. */
#include "broker/api/produce_txn.h"

#include "broker/api/produce_parts.h"
#include "broker/clock.h"
#include "broker/coordinator/txn_ask.h"
#include "proto/kafka/batch.h"

enum {
    PRODUCE_VERSION_IDS = 13,
    PRODUCE_VERSION_ABORTABLE = 11, /* knows TRANSACTION_ABORTABLE */
};

struct guarded {
    uint64_t guard;
    enum err error; /* not led here when the request came: it has no guard, even if it is by now */
    int asked;      /* which of the ask's partitions; −1: none */
    int32_t leader_epoch; /* in which it was asked */
};

struct produce_txn {
    struct txn_ask ask; /* with a count of 0 until the coordinator is asked */
    struct broker *broker;
    struct net_request *req;
    net_fn *ready;
    void *arg;
    bool verifies;  /* transaction.partition.verification.enable */
    enum err error; /* of the whole request */
    struct guarded *partitions;
    struct txn_partition *wanted;
};

enum err produce_find_replica(struct broker *broker, const struct net_request *req,
                              const struct wire_produce_request_topic_data *topic, int32_t index,
                              struct replica **out)
{
    return req->header.api_version >= PRODUCE_VERSION_IDS
               ? broker_replica_find_id(broker, topic->topic_id, index, out)
               : broker_replica_find(broker, topic->name, index, out);
}

/* ---- asking ---- */

/* A batch with an older epoch than is known here is refused, whatever the coordinator says. */
static bool is_fenced(const struct replica *r, const struct wire_batch *batch)
{
    const struct producer *known = producers_find(&r->producers, batch->producer_id);
    return known != NULL && batch->producer_epoch < known->epoch;
}

static void look_at(struct produce_txn *txn, struct guarded *out, struct replica *r,
                    const struct wire_batch *batch)
{
    struct broker *broker = txn->broker;
    struct producer_batch wanted = {.producer_id = batch->producer_id,
                                    .producer_epoch = batch->producer_epoch,
                                    .first_sequence = batch->base_sequence};
    /* The partition is added all the same. If the coordinator accepts that epoch, its log is
     * behind, and it learns so from the refusal of its marker. */
    if (is_fenced(r, batch) && !txn->ask.adds) {
        return;
    }
    if (!txn->ask.adds && !txn->verifies) {
        out->guard = PRODUCER_GUARD_ANY;
        return;
    }
    out->guard =
        producer_guard(&r->producers, &wanted, txn->ask.adds, broker_clock_latest_ms(broker));
    if (out->guard != PRODUCER_GUARD_NONE) {
        txn->ask.producer_id = batch->producer_id;
        txn->ask.producer_epoch = batch->producer_epoch;
        out->asked = (int)txn->ask.count;
        out->leader_epoch = r->part.state.leader_epoch;
        /* The replica may be gone when the question is sent. */
        struct slice topic = arena_dup(&txn->req->arena, slice_str(r->topic));
        txn->wanted[txn->ask.count++] = (struct txn_partition){topic, r->index};
    }
}

static void look_at_partition(struct produce_txn *txn, struct guarded *out,
                              const struct wire_produce_request_topic_data *topic, int32_t i)
{
    struct wire_batch batch;
    struct replica *r;
    const struct wire_produce_request_topic_data_partition_data *data = &topic->partition_data[i];
    *out = (struct guarded){.asked = -1};
    if (wire_batch_parse(data->records, &batch) != ERR_NONE || batch.producer_id < 0 ||
        !wire_batch_has(&batch, WIRE_BATCH_TRANSACTIONAL)) {
        return;
    }
    if (txn->ask.count > 0 && (txn->ask.producer_id != batch.producer_id ||
                               txn->ask.producer_epoch != batch.producer_epoch)) {
        txn->error = ERR_INVALID_PRODUCER_ID_MAPPING; /* the coordinator verifies only one */
        return;
    }
    out->error = produce_find_replica(txn->broker, txn->req, topic, data->index, &r);
    if (out->error == ERR_NONE) {
        out->error = replica_check_leader(r, -1);
    }
    if (out->error == ERR_NONE && !broker_topic_is_internal(slice_str(r->topic))) {
        look_at(txn, out, r, &batch);
    }
}

bool produce_txn_ask(struct produce_txn *txn)
{
    const struct wire_produce_request *request = txn->req->body;
    int k = 0;
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        for (int32_t i = 0; i < request->topic_data[t].partition_data_count; i++) {
            look_at_partition(txn, &txn->partitions[k++], &request->topic_data[t], i);
        }
    }
    if (txn->error != ERR_NONE || txn->ask.count == 0) {
        return false;
    }
    txn->ask.partitions = txn->wanted;
    txn->ask.errors = ARENA_ARRAY(&txn->req->arena, txn->ask.count, enum err);
    broker_txn_ask(txn->broker->txn_asks, &txn->ask);
    return true;
}

void produce_txn_cancel(struct produce_txn *txn)
{
    if (txn->ask.count > 0) {
        broker_txn_ask_cancel(&txn->ask);
    }
}

static void on_answer(struct txn_ask *ask)
{
    const struct produce_txn *txn = container_of(ask, struct produce_txn, ask);
    txn->ready(txn->arg);
}

struct produce_txn *produce_txn_new(struct broker *broker, struct net_request *req, net_fn *ready,
                                    void *arg)
{
    const struct wire_produce_request *request = req->body;
    if (slice_is_null(request->transactional_id)) {
        return NULL;
    }
    size_t count = produce_parts_count(request);
    struct produce_txn *txn = ARENA_NEW(&req->arena, struct produce_txn);
    *txn = (struct produce_txn){
        .broker = broker,
        .req = req,
        .ready = ready,
        .arg = arg,
        .verifies = settings_bool(broker->settings, "transaction.partition.verification.enable"),
        .partitions = ARENA_ARRAY(&req->arena, count, struct guarded),
        .wanted = ARENA_ARRAY(&req->arena, count, struct txn_partition)};
    txn->ask.id = request->transactional_id;
    txn->ask.adds = req->header.api_version >= PRODUCE_VERSION_ADDS;
    txn->ask.done = on_answer;
    return txn;
}

/* ---- what came of it ---- */

/* The coordinator's word in that of Produce, as clients of each version understand it. What only
 * says that there was no answer makes them try again. */
static enum err client_error(int16_t version, enum err e)
{
    switch ((int)e) {
    case ERR_NONE:
    case ERR_INVALID_PRODUCER_ID_MAPPING:
        return e;
    case ERR_PRODUCER_FENCED:
    case ERR_INVALID_PRODUCER_EPOCH:
        return ERR_INVALID_PRODUCER_EPOCH;
    case ERR_TRANSACTION_ABORTABLE:
        return version >= PRODUCE_VERSION_ABORTABLE ? e : ERR_INVALID_TXN_STATE;
    case ERR_CONCURRENT_TRANSACTIONS:
        return version >= PRODUCE_VERSION_ADDS ? e : ERR_NOT_ENOUGH_REPLICAS;
    default:
        return ERR_NOT_ENOUGH_REPLICAS;
    }
}

/* Looks at one byte, as this is asked of every batch. */
static bool is_transactional(struct slice records)
{
    return records.len > WIRE_BATCH_HEADER &&
           (load_u16(records.data + WIRE_BATCH_CRC_FROM) & WIRE_BATCH_TRANSACTIONAL) != 0;
}

enum err produce_txn_guard(const struct produce_txn *txn, int i, const struct replica *r,
                           struct slice records, uint64_t *guard)
{
    *guard = PRODUCER_GUARD_NONE;
    if (txn == NULL) {
        return is_transactional(records) ? ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED : ERR_NONE;
    }
    const struct guarded *partition = &txn->partitions[i];
    *guard = partition->guard;
    TRY(txn->error);
    if (partition->asked < 0) {
        return partition->error;
    }
    TRY(client_error(txn->req->header.api_version, txn->ask.errors[partition->asked]));
    /* As a follower in between it may have truncated its log, which drops all guards. */
    return r->part.state.leader_epoch == partition->leader_epoch ? ERR_NONE
                                                                 : ERR_NOT_LEADER_OR_FOLLOWER;
}
