/* One request at a time to each coordinator; what comes meanwhile goes together into the next. */
#include "broker/coordinator/txn_ask.h"

#include "base/map.h"
#include "base/mem.h"
#include "broker/coordinator/txns.h"
#include "broker/link/peers.h"
#include "proto/kafka/wire.h"

enum {
    ASK_VERSION = 5,
    TIMEOUT_MS = 10000,
    ASKS_MAX = 1000,  /* in one request */
    AGAIN_MS = 20,    /* Kafka's: how often, and how long, the end of the last transaction … */
    WAIT_MAX_MS = 100 /* … is waited for */
};

#define REQUEST_TXN struct wire_add_partitions_to_txn_request_transactions
#define REQUEST_TOPIC struct wire_add_partitions_to_txn_request_transactions_topics
#define RESULTS struct wire_add_partitions_to_txn_response_results_by_transaction
#define TOPIC_RESULTS \
    struct wire_add_partitions_to_txn_response_results_by_transaction_topic_results

struct txn_coordinator {
    struct broker_txn_asks *asks;
    int32_t broker_id;
    struct list waiting; /* struct txn_ask */
    struct list sent;
    struct net_call *call; /* NULL: none is on its way */
    bool deferred;
};

struct broker_txn_asks {
    struct broker *broker;
    struct map by_broker; /* struct txn_coordinator */
    struct list nowhere;  /* without a coordinator: answered at the end of the turn */
    bool deferred;
};

/* ---- answers ---- */

static void fill_errors(struct txn_ask *ask, enum err e)
{
    for (size_t i = 0; i < ask->count; i++) {
        ask->errors[i] = e;
    }
}

static void finish(struct txn_ask *ask)
{
    list_remove(&ask->node);
    ask->at = NULL;
    ask->done(ask);
}

static void answer_nowhere(void *arg)
{
    struct broker_txn_asks *asks = arg;
    asks->deferred = false;
    while (!list_empty(&asks->nowhere)) {
        finish(LIST_ENTRY(asks->nowhere.next, struct txn_ask, node));
    }
}

/* ---- requests ---- */

static void fill_transaction(const struct txn_ask *ask, struct arena *arena, REQUEST_TXN *out)
{
    out->transactional_id = ask->id;
    out->producer_id = ask->producer_id;
    out->producer_epoch = ask->producer_epoch;
    out->verify_only = !ask->adds;
    out->topics = wire_new_array(&wire_msg_add_partitions_to_txn_request_transactions_topics, arena,
                                 (int32_t)ask->count);
    int32_t *indexes = ARENA_ARRAY(arena, ask->count, int32_t);
    REQUEST_TOPIC *topic = NULL;
    for (size_t i = 0; i < ask->count; i++) {
        if (topic == NULL || !slice_eq(topic->name, ask->partitions[i].topic)) {
            topic = &out->topics[out->topics_count++];
            topic->name = ask->partitions[i].topic;
            topic->partitions = &indexes[i];
        }
        indexes[i] = ask->partitions[i].index;
        topic->partitions_count++;
    }
}

static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw);

static void send_waiting(void *arg)
{
    struct txn_coordinator *at = arg;
    struct arena arena = {0};
    struct map named = {0}; /* the response goes by transactional id, so each is named once */
    struct wire_add_partitions_to_txn_request request;
    at->deferred = false;
    if (at->call != NULL || list_empty(&at->waiting)) {
        return;
    }
    wire_init(wire_request(WIRE_API_ADD_PARTITIONS_TO_TXN), &request);
    request.transactions =
        wire_new_array(&wire_msg_add_partitions_to_txn_request_transactions, &arena, ASKS_MAX);
    LIST_EACH(node, &at->waiting)
    {
        struct txn_ask *ask = LIST_ENTRY(node, struct txn_ask, node);
        if (request.transactions_count == ASKS_MAX) {
            break;
        }
        if (map_get(&named, ask->id) == NULL) {
            map_put(&named, ask->id, ask);
            list_remove(node);
            list_add_tail(&at->sent, node);
            fill_transaction(ask, &arena, &request.transactions[request.transactions_count++]);
        }
    }
    map_fini(&named);
    struct net_call_args args = {.api = WIRE_API_ADD_PARTITIONS_TO_TXN,
                                 .version = ASK_VERSION,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_answer,
                                 .arg = at};
    at->call = broker_peers_call(at->asks->broker->peers, at->broker_id, &args);
    arena_fini(&arena);
    if (at->call == NULL) {
        on_answer(at, ERR_CLOSED, NULL, NULL);
    }
}

static void want_send(struct txn_coordinator *at)
{
    if (!at->deferred && at->call == NULL) {
        at->deferred = true;
        net_defer(at->asks->broker->loop, send_waiting, at);
    }
}

static struct slice key_of(struct arena *arena, struct slice topic, int32_t index)
{
    uint8_t *key = arena_alloc(arena, sizeof index + topic.len);
    memcpy(key, &index, sizeof index);
    memcpy(key + sizeof index, topic.data, topic.len);
    return slice_of(key, sizeof index + topic.len);
}

void txn_ask_apply_result(struct txn_ask *ask, const RESULTS *result)
{
    struct arena arena = {0};
    struct map codes = {0};
    for (int32_t t = 0; t < result->topic_results_count; t++) {
        const TOPIC_RESULTS *topic = &result->topic_results[t];
        for (int32_t k = 0; k < topic->results_by_partition_count; k++) {
            map_put(&codes,
                    key_of(&arena, topic->name, topic->results_by_partition[k].partition_index),
                    &topic->results_by_partition[k].partition_error_code);
        }
    }
    for (size_t i = 0; i < ask->count; i++) {
        const struct txn_partition *p = &ask->partitions[i];
        const int16_t *code = map_get(&codes, key_of(&arena, p->topic, p->index));
        if (code != NULL) {
            ask->errors[i] = (enum err)(*code);
        }
    }
    map_fini(&codes);
    arena_fini(&arena);
}

/* A transaction that has just ended is not closed everywhere yet: it takes a few milliseconds, and
 * clients of the second protocol have begun the next one. */
static bool must_wait(const struct txn_ask *ask)
{
    int64_t now_ms = net_now_ms(ask->at->asks->broker->loop);
    return ask->adds && ask->errors[0] == ERR_CONCURRENT_TRANSACTIONS &&
           now_ms - ask->began_ms < WAIT_MAX_MS;
}

static void ask_again(void *arg)
{
    struct txn_ask *ask = arg;
    struct broker_txn_asks *asks = ask->at->asks;
    int64_t began_ms = ask->began_ms;
    list_remove(&ask->node);
    broker_txn_ask(asks, ask);
    ask->began_ms = began_ms;
}

static void settle(struct txn_ask *ask)
{
    if (must_wait(ask)) {
        list_remove(&ask->node);
        net_timer_set(&ask->again, AGAIN_MS);
    } else {
        finish(ask);
    }
}

static void on_answer(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct txn_coordinator *at = arg;
    const struct wire_add_partitions_to_txn_response *answer = response;
    at->call = NULL;
    if (e == ERR_NONE) {
        e = (enum err)answer->error_code;
    }
    struct map by_id = {0};
    LIST_EACH(node, &at->sent)
    {
        struct txn_ask *ask = LIST_ENTRY(node, struct txn_ask, node);
        fill_errors(ask, e == ERR_NONE ? ERR_COORDINATOR_NOT_AVAILABLE : ERR_NETWORK_EXCEPTION);
        map_put(&by_id, ask->id, ask);
    }
    for (int32_t i = 0; e == ERR_NONE && i < answer->results_by_transaction_count; i++) {
        const RESULTS *result = &answer->results_by_transaction[i];
        struct txn_ask *ask = map_get(&by_id, result->transactional_id);
        if (ask != NULL) {
            txn_ask_apply_result(ask, result);
        }
    }
    map_fini(&by_id);
    while (!list_empty(&at->sent)) {
        settle(LIST_ENTRY(at->sent.next, struct txn_ask, node));
    }
    want_send(at);
}

/* ---- asking ---- */

static struct txn_coordinator *coordinator_of(struct broker_txn_asks *asks, struct slice id)
{
    const struct metadata_image *image = asks->broker->image;
    const struct metadata_topic *topic = metadata_topic_by_name(image, slice_str(TXN_TOPIC));
    int32_t partition = broker_txns_partition(asks->broker, id);
    int32_t leader = topic == NULL ? -1 : metadata_partition(topic, partition)->leader;
    if (leader < 0) {
        return NULL;
    }
    struct txn_coordinator *at = map_get(&asks->by_broker, MAP_KEY(leader));
    if (at == NULL) {
        at = MEM_NEW(struct txn_coordinator);
        at->asks = asks;
        at->broker_id = leader;
        list_init(&at->waiting);
        list_init(&at->sent);
        map_put(&asks->by_broker, MAP_KEY(at->broker_id), at);
    }
    return at;
}

void broker_txn_ask(struct broker_txn_asks *asks, struct txn_ask *ask)
{
    struct net_loop *loop = asks->broker->loop;
    ask->began_ms = net_now_ms(loop);
    ask->at = coordinator_of(asks, ask->id);
    net_timer_init(&ask->again, loop, ask_again, ask);
    if (ask->at != NULL) {
        list_add_tail(&ask->at->waiting, &ask->node);
        want_send(ask->at);
        return;
    }
    fill_errors(ask, ERR_COORDINATOR_NOT_AVAILABLE);
    list_add_tail(&asks->nowhere, &ask->node);
    if (!asks->deferred) {
        asks->deferred = true;
        net_defer(loop, answer_nowhere, asks);
    }
}

void broker_txn_ask_cancel(struct txn_ask *ask)
{
    list_remove(&ask->node);
    net_timer_stop(&ask->again);
}

/* ---- life ---- */

struct broker_txn_asks *broker_txn_asks_new(struct broker *broker)
{
    struct broker_txn_asks *asks = MEM_NEW(struct broker_txn_asks);
    asks->broker = broker;
    list_init(&asks->nowhere);
    return asks;
}

void broker_txn_asks_free(struct broker_txn_asks *asks)
{
    if (asks == NULL) {
        return;
    }
    size_t at = 0;
    for (struct txn_coordinator *c; (c = map_next(&asks->by_broker, &at)) != NULL;) {
        if (c->call != NULL) {
            net_call_cancel(c->call);
        }
        net_undefer(asks->broker->loop, send_waiting, c);
        mem_free(c);
    }
    net_undefer(asks->broker->loop, answer_nowhere, asks);
    map_fini(&asks->by_broker);
    mem_free(asks);
}
