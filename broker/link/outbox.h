/* Sends items in batches to other brokers or to the active controller, and retries them.
 *
 *     idle ─add─▶ routed ─▶ queued ─build─▶ in flight ─apply─▶ idle
 *                   ▲                           │
 *                   └──────── backoff ◀─retry───┘
 *
 * Each destination has its own queue, so a stalled broker delays only its own items. A queue is
 * sent in order, at the end of the loop iteration or as soon as a response makes room. The
 * connection negotiates the version. Items for the controller back off until the broker has
 * registered.
 *
 * The retry rule: an item backs off for 20 ms plus a quarter of its age, up to its type's maximum,
 * and is then routed again. Newer items may overtake it. When a request gets no response, the items
 * queued behind it are routed again at once, because their destination may have changed.
 *
 * Everything runs on the main loop. Callbacks must not free the outbox. `route` and `apply` may
 * add, retry and remove any item; `build` may remove only the item that it was just given. */
#ifndef BROKER_LINK_OUTBOX_H
#define BROKER_LINK_OUTBOX_H

#include "broker/link/peers.h"
#include "broker/outbox_item.h"

/* One request, from `build` until `apply` returns. */
struct outbox_batch {
    int32_t broker_id;
    int16_t api; /* those of the type, unless `build` changes them */
    int16_t version;
    int32_t capacity; /* `build` gets no more items once it has taken so many */
    int32_t count;    /* taken so far */
    struct arena arena;
    const void *request;
    struct list items; /* struct outbox_item: taken and not removed since, in order */
};

struct outbox_type {
    int16_t api;
    int16_t version;
    int64_t timeout_ms;
    int64_t backoff_max_ms;
    int32_t batch_max;
    int in_flight_max; /* requests to one destination */
    /* An item becomes idle when it is taken, and may be added again or freed while its request is
     * in flight. `apply` finds it by what the request names. */
    bool idle_in_flight;
    bool once; /* as in struct broker_channel_call */
    /* Gets an idle item, and calls outbox_queue() or outbox_retry() unless the item needs no
     * request. NULL: all items go to the controller. */
    void (*route)(void *owner, struct outbox_item *item);
    /* Returns a request in the batch's arena. Each item of outbox_next() is taken, removed, or left
     * for a later request; the first must not be left. A batch without items is not sent. */
    const void *(*build)(void *owner, struct outbox_batch *batch);
    /* `e` and `response` are as in net_call_done. Items that it leaves in the batch are retried. */
    void (*apply)(void *owner, struct outbox_batch *batch, enum err e, const void *response);
};

/* `peers` outlives the outbox; it is NULL if the type has no `route`. */
struct outbox *outbox_new(struct broker *broker, struct broker_peers *peers,
                          const struct outbox_type *type, void *owner);

/* Cancels the requests in flight. All items become idle, without a callback. */
void outbox_free(struct outbox *outbox);

/* Nothing is sent while the outbox is held. */
void outbox_hold(struct outbox *outbox, bool held);

/* Routes an idle item at once; does nothing to any other. */
void outbox_add(struct outbox *outbox, struct outbox_item *item);

/* Makes an item idle, in any state. A request that carries it may still take effect. */
void outbox_remove(struct outbox_item *item);

/* Makes an item back off, in any state: by the retry rule, or for so long. */
void outbox_retry(struct outbox *outbox, struct outbox_item *item);
void outbox_retry_in(struct outbox *outbox, struct outbox_item *item, int64_t ms);

/* Ends all backoffs in the next loop iteration. */
void outbox_retry_now(struct outbox *outbox);

/* For `route`. A request to an unregistered broker fails with ERR_CLOSED. */
void outbox_queue(struct outbox *outbox, struct outbox_item *item, int32_t broker_id);

/* For `build`: the next queued item, or NULL. */
struct outbox_item *outbox_next(struct outbox_batch *batch);
void outbox_take(struct outbox_batch *batch, struct outbox_item *item);

/* For `apply`: removes the batch's first item and returns it, or NULL. */
struct outbox_item *outbox_pop(struct outbox_batch *batch);

#endif
