/* Queues, requests in flight and backoff; see outbox.h. */
#include "broker/link/outbox.h"

#include "base/map.h"
#include "base/mem.h"
#include "broker/link/channel.h"

enum { BACKOFF_MIN_MS = 20, CONTROLLER = -1 };

struct outbox {
    struct broker *broker;
    struct broker_peers *peers; /* NULL: it sends to the controller */
    const struct outbox_type *type;
    void *owner;
    struct map destinations; /* by broker id */
    struct list requests;
    struct list backing_off;
    bool held;
};

struct destination {
    struct outbox *outbox;
    int32_t broker_id;
    struct list queue;
    int in_flight;
    bool flush_deferred;
};

struct request {
    struct outbox_batch batch;
    struct list node;
    struct destination *to;
    struct list *next;     /* in the queue, while it is built */
    struct net_call *call; /* to a broker */
};

static void flush(void *arg);

static bool can_send(const struct destination *to)
{
    return !list_empty(&to->queue) && !to->outbox->held &&
           to->in_flight < to->outbox->type->in_flight_max;
}

static void maybe_defer_flush(struct destination *to)
{
    if (!to->flush_deferred && can_send(to)) {
        to->flush_deferred = true;
        net_defer(to->outbox->broker->loop, flush, to);
    }
}

/* ---- items ---- */

static struct outbox_item *item_of(struct list *node)
{
    return LIST_ENTRY(node, struct outbox_item, node);
}

void outbox_remove(struct outbox_item *item)
{
    if (!outbox_item_is_idle(item)) {
        list_remove(&item->node);
        net_timer_stop(&item->timer);
        item->outbox = NULL;
    }
}

static void route(struct outbox *outbox, struct outbox_item *item)
{
    outbox_remove(item);
    if (outbox->peers == NULL) {
        outbox_queue(outbox, item, CONTROLLER);
    } else {
        outbox->type->route(outbox->owner, item);
    }
}

static void end_backoff(void *arg)
{
    struct outbox_item *item = arg;
    route(item->outbox, item);
}

static void move_item(struct outbox *outbox, struct outbox_item *item, struct list *list)
{
    outbox_remove(item);
    item->outbox = outbox;
    net_timer_init(&item->timer, outbox->broker->loop, end_backoff, item);
    list_add_tail(list, &item->node);
}

void outbox_add(struct outbox *outbox, struct outbox_item *item)
{
    if (outbox_item_is_idle(item)) {
        item->added_ms = net_now_ms(outbox->broker->loop);
        route(outbox, item);
    }
}

void outbox_queue(struct outbox *outbox, struct outbox_item *item, int32_t broker_id)
{
    struct destination *to = map_get(&outbox->destinations, MAP_KEY(broker_id));
    if (to == NULL) {
        to = MEM_NEW(struct destination);
        *to = (struct destination){.outbox = outbox, .broker_id = broker_id};
        list_init(&to->queue);
        map_put(&outbox->destinations, MAP_KEY(to->broker_id), to);
    }
    move_item(outbox, item, &to->queue);
    maybe_defer_flush(to);
}

void outbox_retry(struct outbox *outbox, struct outbox_item *item)
{
    int64_t age_ms = net_now_ms(outbox->broker->loop) - item->added_ms;
    outbox_retry_in(outbox, item,
                    min_i64(BACKOFF_MIN_MS + age_ms / 4, outbox->type->backoff_max_ms));
}

void outbox_retry_in(struct outbox *outbox, struct outbox_item *item, int64_t ms)
{
    move_item(outbox, item, &outbox->backing_off);
    net_timer_set(&item->timer, ms);
}

void outbox_retry_now(struct outbox *outbox)
{
    LIST_EACH(node, &outbox->backing_off)
    {
        net_timer_set(&item_of(node)->timer, 0);
    }
}

static void retry_all(struct outbox *outbox, struct list *items)
{
    while (!list_empty(items)) {
        outbox_retry(outbox, item_of(items->next));
    }
}

/* Without a backoff, in which new items could take their turn again and again. */
static void reroute_queue(struct destination *to)
{
    struct list items;
    list_add_before(&to->queue, &items);
    list_remove(&to->queue);
    while (!list_empty(&items)) {
        route(to->outbox, item_of(items.next));
    }
}

static void remove_all(struct list *items)
{
    while (!list_empty(items)) {
        outbox_remove(item_of(items->next));
    }
}

/* ---- requests ---- */

struct outbox_item *outbox_next(struct outbox_batch *batch)
{
    struct request *request = container_of(batch, struct request, batch);
    struct list *node = request->next;
    if (node == &request->to->queue || batch->count == batch->capacity) {
        return NULL;
    }
    request->next = node->next;
    return item_of(node);
}

void outbox_take(struct outbox_batch *batch, struct outbox_item *item)
{
    ASSERT(batch->count < batch->capacity);
    batch->count++;
    if (item->outbox->type->idle_in_flight) {
        outbox_remove(item);
    } else {
        move_item(item->outbox, item, &batch->items);
    }
}

struct outbox_item *outbox_pop(struct outbox_batch *batch)
{
    if (list_empty(&batch->items)) {
        return NULL;
    }
    struct outbox_item *item = item_of(batch->items.next);
    outbox_remove(item);
    return item;
}

static struct request *build_request(struct destination *to)
{
    const struct outbox_type *type = to->outbox->type;
    struct list *first = to->queue.next;
    struct request *request = MEM_NEW(struct request);
    struct outbox_batch *batch = &request->batch;
    *request = (struct request){
        .batch = {.broker_id = to->broker_id, .api = type->api, .version = type->version},
        .to = to,
        .next = first};
    list_init(&batch->items);
    list_add_tail(&to->outbox->requests, &request->node);
    to->in_flight++;
    for (struct list *n = first; n != &to->queue && batch->capacity < type->batch_max;
         n = n->next) {
        batch->capacity++;
    }
    batch->request = type->build(to->outbox->owner, batch);
    ASSERT(to->queue.next != first);
    return request;
}

static void free_request(struct request *request)
{
    request->to->in_flight--;
    list_remove(&request->node);
    remove_all(&request->batch.items);
    arena_fini(&request->batch.arena);
    mem_free(request);
}

static void on_response(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct request *request = arg;
    struct destination *to = request->to;
    struct outbox *outbox = to->outbox;
    if (e != ERR_NONE) {
        reroute_queue(to);
    }
    outbox->type->apply(outbox->owner, &request->batch, e, response);
    retry_all(outbox, &request->batch.items);
    free_request(request);
    maybe_defer_flush(to);
}

static void send_to_controller(struct outbox *outbox, struct request *request)
{
    struct broker_channel_call call = {.line = BROKER_CHANNEL_REQUESTS,
                                       .api = request->batch.api,
                                       .version = request->batch.version,
                                       .request = request->batch.request,
                                       .timeout_ms = outbox->type->timeout_ms,
                                       .once = outbox->type->once,
                                       .done = on_response,
                                       .arg = request};
    broker_channel_send(outbox->broker->channel, &call);
}

static void send_to_broker(struct outbox *outbox, struct request *request)
{
    struct net_call_args args = {.api = request->batch.api,
                                 .version = request->batch.version,
                                 .request = request->batch.request,
                                 .timeout_ms = outbox->type->timeout_ms,
                                 .done = on_response,
                                 .arg = request};
    request->call = broker_peers_call(outbox->peers, request->to->broker_id, &args);
    if (request->call == NULL) {
        on_response(request, ERR_CLOSED, NULL, NULL);
    }
}

static void flush(void *arg)
{
    struct destination *to = arg;
    struct outbox *outbox = to->outbox;
    if (outbox->peers == NULL && outbox->broker->epoch < 0) {
        retry_all(outbox, &to->queue);
    }
    while (can_send(to)) {
        struct request *request = build_request(to);
        if (request->batch.count == 0) {
            free_request(request);
        } else if (outbox->peers == NULL) {
            send_to_controller(outbox, request);
        } else {
            send_to_broker(outbox, request);
        }
    }
    to->flush_deferred = false;
}

/* ---- the outbox ---- */

struct outbox *outbox_new(struct broker *broker, struct broker_peers *peers,
                          const struct outbox_type *type, void *owner)
{
    ASSERT((peers == NULL) == (type->route == NULL));
    ASSERT(type->in_flight_max > 0);
    ASSERT(type->backoff_max_ms >= BACKOFF_MIN_MS);
    struct outbox *outbox = MEM_NEW(struct outbox);
    *outbox = (struct outbox){.broker = broker, .peers = peers, .type = type, .owner = owner};
    list_init(&outbox->requests);
    list_init(&outbox->backing_off);
    return outbox;
}

void outbox_hold(struct outbox *outbox, bool held)
{
    outbox->held = held;
    size_t at = 0;
    for (struct destination *to; (to = map_next(&outbox->destinations, &at)) != NULL;) {
        maybe_defer_flush(to);
    }
}

void outbox_free(struct outbox *outbox)
{
    LIST_EACH(node, &outbox->requests)
    {
        struct request *request = LIST_ENTRY(node, struct request, node);
        if (outbox->peers == NULL) {
            broker_channel_cancel(outbox->broker->channel, request);
        } else {
            net_call_cancel(request->call);
        }
        free_request(request);
    }
    size_t at = 0;
    for (struct destination *to; (to = map_next(&outbox->destinations, &at)) != NULL;) {
        remove_all(&to->queue);
        net_undefer(outbox->broker->loop, flush, to);
        mem_free(to);
    }
    remove_all(&outbox->backing_off);
    map_fini(&outbox->destinations);
    mem_free(outbox);
}
