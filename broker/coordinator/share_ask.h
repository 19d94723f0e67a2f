/* Calls to the share coordinator of a key, on whichever broker it is: without a socket if that is
 * this one. The calls of one loop iteration travel together. __share_group_state is created when it
 * is first needed.
 *
 *     w->ask = (struct share_ask){.call = SHARE_CALL_WRITE, .key = …, .state = …, .done = on_done};
 *     broker_share_ask(broker, &w->ask);
 *
 * Calls of one key may take effect in any order; the coordinator's merge makes that harmless for
 * writes. A call that fails or is cancelled may have taken effect. Nothing is copied, so memory is
 * bounded by what the callers have in flight. */
#ifndef BROKER_COORDINATOR_SHARE_ASK_H
#define BROKER_COORDINATOR_SHARE_ASK_H

#include "broker/broker.h"
#include "broker/outbox_item.h"
#include "proto/kafka/share_state.h"

/* A call is retried while its coordinator is missing, loading, moving or out of reach, for so long.
 */
enum { SHARE_ASK_TIMEOUT_MS = 20000 };

/* The caller keeps it, and what it points to, until `done` or broker_share_ask_cancel(). */
struct share_ask {
    enum share_call call;
    struct share_key key;
    struct share_state state; /* what the call takes */
    /* Called once, from the loop, never within broker_share_ask(). It may free `ask`, and make or
     * cancel other calls. `state` is what the call gives, never NULL, and lives until it returns.
     * Errors: FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH, UNKNOWN_TOPIC_OR_PARTITION; INVALID_REQUEST
     * (also: READ or WRITE without state); COORDINATOR_NOT_AVAILABLE after SHARE_ASK_TIMEOUT_MS;
     * whatever else another broker says. */
    void (*done)(struct share_ask *ask, enum err e, const struct share_state *state);
    /* private */
    struct outbox_item item;
    struct list open;
    struct share_ask **slot; /* where a call to this broker points to it */
    struct net_timer timer;  /* the timeout of a call to another broker */
    struct broker_share_asks *asks;
};

struct broker_share_asks *broker_share_asks_new(struct broker *broker);

/* Calls that are still open fail with COORDINATOR_NOT_AVAILABLE, and must not be made again. */
void broker_share_asks_free(struct broker_share_asks *asks);

void broker_share_ask(struct broker *broker, struct share_ask *ask);

/* `done` will not be called. Does nothing to a call that is done, or zeroed and not made. */
void broker_share_ask_cancel(struct share_ask *ask);

#endif
