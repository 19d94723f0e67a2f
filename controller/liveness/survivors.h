/* Asks replicas how far their logs go, for unclean elections (decide/unclean.h has the rules).
 *
 * Decisions say what they want to know; brokers are asked by the answers to their heartbeats and
 * tell by their next ones. Whatever is new (an answer, one that did not come in time, a change of
 * the metadata) is a reason to look at partitions without a leader again, and to decide
 * ElectLeaders again that waited for it, or for reports on links (decide/links.h).
 *
 * SOFT STATE of the active controller, as sessions are. */
#ifndef CONTROLLER_LIVENESS_SURVIVORS_H
#define CONTROLLER_LIVENESS_SURVIVORS_H

#include "controller/controller.h"
#include "controller/decide/unclean.h"
#include "net/net.h"

struct periodic;
struct rpc;

struct survivors {
    struct net_loop *loop;
    const struct log *log;
    struct periodic *periodic;
    void (*dispatch)(struct rpc *rpc); /* decides a request again */
    struct decide_unclean unclean;     /* what decisions read; its waits are given */

    /* Private. */
    struct net_timer timer;
    int64_t looked_ms;   /* when the last look ended */
    struct list waiting; /* requests that are to be decided again */
    uint64_t news;       /* reasons to look again, so far */
};

/* The caller has set the members above the private ones. */
void controller_survivors_init(struct survivors *s);

/* Refuses the requests that wait: this controller is not active any more. */
void controller_survivors_clear(struct survivors *s);

/* What a decision wants to know; and tells what it may have cost. */
void controller_survivors_obey(struct survivors *s, const struct decision *decision);

/* The metadata have changed. */
void controller_survivors_look(struct survivors *s);

/* A heartbeat of the registered broker: what it tells, and what it is asked. */
void controller_survivors_hear(struct survivors *s,
                               const struct wire_broker_heartbeat_request *request);
void controller_survivors_ask(struct survivors *s, const struct metadata_image *image,
                              int32_t broker_id, struct arena *arena,
                              struct wire_broker_heartbeat_response *response);

/* A request whose decision waits for answers, made when there had been so much news. */
void controller_survivors_wait(struct survivors *s, struct rpc *rpc, uint64_t news);

#endif
