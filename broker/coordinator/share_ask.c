/* See share_ask.h. A call to this broker goes straight into its shard's queue. Calls to another one
 * wait for the end of the loop iteration, or for a response while too many requests are in flight,
 * and then go out in as few requests as the protocol allows: one for each group and kind of call.
 */
#include "broker/coordinator/share_ask.h"

#include <stdlib.h>

#include "base/mem.h"
#include "broker/coordinator/share_states.h"
#include "broker/link/peers.h"
#include "broker/share_state/messages.h"
#include "broker/share_state/ranges.h"
#include "metadata/features/levels.h"
#include "metadata/record/format.h"

enum {
    REQUEST_TIMEOUT_MS = 10000, /* twice what a coordinator waits for its replicas by default */
    IN_FLIGHT_MAX = 8,          /* what a broker handles of one connection at a time */
    REQUEST_ASKS_MAX = 1000,
    REQUEST_RANGES_MAX = 10000, /* a request ends with the call that takes it beyond this */
    RETRY_MIN_MS = 20,
    RETRY_MAX_MS = 1000,
};

struct broker_share_asks {
    struct broker *broker;
    struct broker_peers *peers;
    struct map by_broker; /* struct coordinator */
    struct list open;     /* every struct share_ask that is not done */
};

/* Another broker. */
struct coordinator {
    struct broker_share_asks *asks;
    int32_t broker_id;
    struct list waiting;   /* struct share_ask */
    struct list in_flight; /* struct request */
    int in_flight_count;
    bool is_deferred;
};

/* A partition of a request. Writes of one key and the same epochs share one. */
struct part {
    struct share_item item;
    struct share_ranges ranges;
    struct {
        struct uuid topic_id;
        int64_t partition;
    } id;
};

struct request {
    struct list node;
    struct coordinator *to;
    enum share_call call;
    struct net_call *net_call;
    struct arena arena;
    struct map parts; /* struct part, by its id */
    struct carried *first;
    struct carried *last;
};

/* A call in a request. */
struct carried {
    struct carried *next;
    struct share_ask *ask; /* NULL: cancelled */
    struct part *part;
};

/* ---- outcomes ---- */

static bool is_retriable(const struct share_ask *ask, enum err e)
{
    if (e == ERR_UNKNOWN_TOPIC_OR_PARTITION) { /* the coordinator's metadata may be behind */
        return share_key_is_known(ask->asks->broker->image, ask->key);
    }
    return e == ERR_COORDINATOR_NOT_AVAILABLE || e == ERR_COORDINATOR_LOAD_IN_PROGRESS ||
           e == ERR_NOT_COORDINATOR || e == ERR_REQUEST_TIMED_OUT || e == ERR_NETWORK_EXCEPTION;
}

static int64_t age_ms(const struct share_ask *ask)
{
    return net_now_ms(ask->asks->broker->loop) - ask->began_ms;
}

/* The pause grows with the time that the call has taken. */
static void retry_later(struct share_ask *ask)
{
    net_timer_set(&ask->timer, min_i64(RETRY_MIN_MS + age_ms(ask) / 4, RETRY_MAX_MS));
}

static void finish(struct share_ask *ask, enum err e, const struct share_state *state)
{
    broker_share_ask_cancel(ask);
    ask->done(ask, e, state);
}

static void handle_reply(struct share_ask *ask, enum err e, const struct share_state *state)
{
    ask->slot = NULL;
    if (is_retriable(ask, e)) {
        retry_later(ask);
    } else {
        finish(ask, e, state);
    }
}

/* ---- this broker ---- */

struct local_call {
    struct share_token token;
    struct share_ask *ask; /* NULL: cancelled */
};

static void on_local_reply(struct share_token *token, const struct share_state_reply *reply)
{
    struct local_call *call = container_of(token, struct local_call, token);
    struct share_ask *ask = call->ask;
    mem_free(call);
    if (ask != NULL) {
        handle_reply(ask, reply->error, &reply->state);
    }
}

static void call_local(struct share_ask *ask, int32_t partition)
{
    struct local_call *call = MEM_NEW(struct local_call);
    *call = (struct local_call){{on_local_reply}, ask};
    struct share_state_request request = {&call->token, ask->call, ask->key, ask->state};
    if (broker_share_states_submit(ask->asks->broker->share_states, partition, &request) ==
        ERR_NONE) {
        ask->slot = &call->ask;
    } else {
        mem_free(call);
        retry_later(ask);
    }
}

/* ---- other brokers ---- */

static void send_waiting(void *arg);

static void want_send(struct coordinator *to)
{
    if (!to->is_deferred && !list_empty(&to->waiting)) {
        to->is_deferred = true;
        net_defer(to->asks->broker->loop, send_waiting, to);
    }
}

static void request_free(struct request *request)
{
    size_t at = 0;
    for (struct part *part; (part = map_next(&request->parts, &at)) != NULL;) {
        share_ranges_fini(&part->ranges);
    }
    list_remove(&request->node);
    request->to->in_flight_count--;
    map_fini(&request->parts);
    arena_fini(&request->arena);
    mem_free(request);
}

static struct part *find_part(const struct request *request, struct share_key key)
{
    struct part wanted = {.id = {key.topic_id, key.partition}};
    return map_get(&request->parts, MAP_KEY(wanted.id));
}

/* A partition that the response lacks keeps COORDINATOR_NOT_AVAILABLE. */
static void read_response(struct request *request, const void *response)
{
    size_t count;
    const struct share_item *items = share_items_of(wire_response(share_call_api(request->call)),
                                                    response, &request->arena, &count);
    for (size_t i = 0; i < count; i++) {
        struct part *part = find_part(request, items[i].key);
        const struct share_state *state = &items[i].state;
        if (part == NULL || !share_ranges_are_valid(state->ranges, state->ranges_count)) {
            continue;
        }
        share_ranges_fini(&part->ranges);
        share_ranges_merge(&part->ranges, state->ranges, state->ranges_count, state->start_offset);
        part->item = items[i];
        part->item.state.ranges = part->ranges.items;
        part->item.state.ranges_count = part->ranges.count;
    }
}

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct request *request = arg;
    struct coordinator *to = request->to;
    for (const struct carried *c = request->first; c != NULL; c = c->next) {
        c->part->item.error = ERR_COORDINATOR_NOT_AVAILABLE;
        c->part->item.state = SHARE_STATE_NONE;
    }
    if (e == ERR_NONE) {
        read_response(request, response);
    }
    for (const struct carried *c = request->first; c != NULL; c = c->next) {
        if (c->ask != NULL) {
            handle_reply(c->ask, c->part->item.error, &c->part->item.state);
        }
    }
    request_free(request);
    while (e != ERR_NONE &&
           !list_empty(&to->waiting)) { /* they may have a new coordinator by now */
        struct share_ask *ask = LIST_ENTRY(to->waiting.next, struct share_ask, node);
        list_remove(&ask->node);
        retry_later(ask);
    }
    want_send(to);
}

/* The part that carries the call; NULL: the key has one that cannot. */
static struct part *join_part(struct request *request, const struct share_ask *ask)
{
    const struct share_state *state = &ask->state;
    struct part *part = find_part(request, ask->key);
    if (part == NULL) {
        part = ARENA_NEW(&request->arena, struct part);
        *part = (struct part){.item = {.key = ask->key, .state = *state},
                              .id = {ask->key.topic_id, ask->key.partition}};
        map_put(&request->parts, MAP_KEY(part->id), part);
    } else if (ask->call != SHARE_CALL_WRITE ||
               state->state_epoch != part->item.state.state_epoch ||
               state->leader_epoch != part->item.state.leader_epoch) {
        return NULL;
    }
    if (ask->call == SHARE_CALL_WRITE) {
        share_state_advance(&part->item.state, state);
        share_ranges_merge(&part->ranges, state->ranges, state->ranges_count, 0);
    }
    part->item.state.ranges = part->ranges.items;
    part->item.state.ranges_count = part->ranges.count;
    return part;
}

/* Takes the first call that waits, and those that can travel with it. */
static void gather(struct request *request)
{
    const struct share_ask *first = LIST_ENTRY(request->to->waiting.next, struct share_ask, node);
    size_t asks_count = 0;
    size_t ranges_count = 0;
    request->call = first->call;
    LIST_EACH(node, &request->to->waiting)
    {
        struct share_ask *ask = LIST_ENTRY(node, struct share_ask, node);
        bool fits = ask->call == first->call && slice_cmp(ask->key.group, first->key.group) == 0;
        struct part *part = fits ? join_part(request, ask) : NULL;
        if (part == NULL) {
            continue;
        }
        struct carried *carried = ARENA_NEW(&request->arena, struct carried);
        *carried = (struct carried){.ask = ask, .part = part};
        *(request->first == NULL ? &request->first : &request->last->next) = carried;
        request->last = carried;
        ask->slot = &carried->ask;
        list_remove(node);
        ranges_count += ask->state.ranges_count;
        if (++asks_count == REQUEST_ASKS_MAX || ranges_count >= REQUEST_RANGES_MAX) {
            break;
        }
    }
}

/* Apache Kafka keeps one list of partitions for each topic id. */
static int compare_topics(const void *a, const void *b)
{
    const struct share_key *x = &((const struct share_item *)a)->key;
    const struct share_key *y = &((const struct share_item *)b)->key;
    int order = uuid_cmp(x->topic_id, y->topic_id);
    return order != 0 ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static void send_request(struct request *request)
{
    struct broker_share_asks *asks = request->to->asks;
    struct share_item *items =
        ARENA_ARRAY(&request->arena, request->parts.count, struct share_item);
    size_t count = 0;
    size_t at = 0;
    for (const struct part *part; (part = map_next(&request->parts, &at)) != NULL;) {
        items[count++] = part->item;
    }
    qsort(items, count, sizeof *items, compare_topics);
    const struct wire_message *m = wire_request(share_call_api(request->call));
    struct net_call_args args = {.api = share_call_api(request->call),
                                 .version = wire_version_max(m),
                                 .request = share_message_of(m, items, count, &request->arena),
                                 .timeout_ms = REQUEST_TIMEOUT_MS,
                                 .done = on_response,
                                 .arg = request};
    request->net_call = broker_peers_call(asks->peers, request->to->broker_id, &args);
    if (request->net_call == NULL) {
        on_response(request, ERR_CLOSED, NULL, NULL);
    }
}

static void send_waiting(void *arg)
{
    struct coordinator *to = arg;
    to->is_deferred = false;
    while (!list_empty(&to->waiting) && to->in_flight_count < IN_FLIGHT_MAX) {
        struct request *request = MEM_NEW(struct request);
        request->to = to;
        list_add_tail(&to->in_flight, &request->node);
        to->in_flight_count++;
        gather(request);
        send_request(request);
    }
}

static void call_remote(struct share_ask *ask, int32_t broker_id)
{
    struct coordinator *to = map_get(&ask->asks->by_broker, MAP_KEY(broker_id));
    if (to == NULL) {
        to = MEM_NEW(struct coordinator);
        to->asks = ask->asks;
        to->broker_id = broker_id;
        list_init(&to->waiting);
        list_init(&to->in_flight);
        map_put(&ask->asks->by_broker, MAP_KEY(to->broker_id), to);
    }
    list_add_tail(&to->waiting, &ask->node);
    net_timer_set(&ask->timer, SHARE_ASK_TIMEOUT_MS - age_ms(ask));
    want_send(to);
}

/* ---- calls ---- */

static void attempt(struct share_ask *ask)
{
    struct broker *broker = ask->asks->broker;
    int32_t partition = broker_share_states_partition(broker->share_states, ask->key);
    if (partition < 0) {
        broker_share_states_create_topic(broker);
        retry_later(ask);
        return;
    }
    const struct metadata_topic *topic =
        metadata_topic_by_name(broker->image, slice_str(SHARE_STATE_TOPIC));
    int32_t leader = metadata_partition(topic, partition)->leader;
    if (leader == broker->id) {
        call_local(ask, partition);
    } else if (leader >= 0) {
        call_remote(ask, leader);
    } else {
        retry_later(ask);
    }
}

static void on_timer(void *arg)
{
    struct share_ask *ask = arg;
    if (age_ms(ask) < SHARE_ASK_TIMEOUT_MS) {
        attempt(ask);
    } else {
        finish(ask, ERR_COORDINATOR_NOT_AVAILABLE, &SHARE_STATE_NONE);
    }
}

void broker_share_ask(struct broker *broker, struct share_ask *ask)
{
    ASSERT(ask->call != SHARE_CALL_WRITE ||
           share_ranges_are_valid(ask->state.ranges, ask->state.ranges_count));
    ask->asks = broker->share_asks;
    ask->slot = NULL;
    ask->began_ms = net_now_ms(broker->loop);
    list_init(&ask->node);
    list_add_tail(&ask->asks->open, &ask->open);
    net_timer_init(&ask->timer, broker->loop, on_timer, ask);
    attempt(ask);
}

void broker_share_ask_cancel(struct share_ask *ask)
{
    if (ask->asks == NULL) {
        return;
    }
    if (ask->slot != NULL) {
        *ask->slot = NULL;
    }
    list_remove(&ask->node);
    list_remove(&ask->open);
    net_timer_stop(&ask->timer);
    ask->slot = NULL;
    ask->asks = NULL;
}

/* ---- life ---- */

struct broker_share_asks *broker_share_asks_new(struct broker *broker)
{
    struct broker_share_asks *asks = MEM_NEW(struct broker_share_asks);
    asks->broker = broker;
    list_init(&asks->open);
    asks->peers = broker_peers_new(broker, "share-state");
    return asks;
}

void broker_share_asks_free(struct broker_share_asks *asks)
{
    if (asks == NULL) {
        return;
    }
    while (!list_empty(&asks->open)) {
        finish(LIST_ENTRY(asks->open.next, struct share_ask, open), ERR_COORDINATOR_NOT_AVAILABLE,
               &SHARE_STATE_NONE);
    }
    size_t at = 0;
    for (struct coordinator *to; (to = map_next(&asks->by_broker, &at)) != NULL;) {
        ASSERT(list_empty(&to->waiting));
        LIST_EACH(node, &to->in_flight)
        {
            struct request *request = LIST_ENTRY(node, struct request, node);
            net_call_cancel(request->net_call);
            request_free(request);
        }
        net_undefer(asks->broker->loop, send_waiting, to);
        mem_free(to);
    }
    map_fini(&asks->by_broker);
    broker_peers_free(asks->peers);
    mem_free(asks);
}
