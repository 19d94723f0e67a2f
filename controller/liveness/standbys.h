/* Which brokers reach a standby while they cannot reach this controller, as the standbys' fetches
 * say, and to which standbys it has handed over: the input of rule 1 in decide/failover.h. */
#ifndef CONTROLLER_LIVENESS_STANDBYS_H
#define CONTROLLER_LIVENESS_STANDBYS_H

#include "controller/controller.h"
#include "controller/liveness/heartbeats.h"

enum { STANDBY_SEEKERS_MAX = 512 }; /* as many as a fetch names (raft/node/seekers.c) */

struct standby {
    int32_t id;
    bool was_tried;
    int64_t fetch_ms;
    int64_t awaited_until_ms; /* 0: no hand-over has waited for it in this term */
    int32_t seekers[STANDBY_SEEKERS_MAX];
    size_t seeker_count;
};

struct standbys {
    const struct heartbeats *heartbeats;
    const struct controller *controller;

    /* Private. It outlasts a term, so that two voters do not hand over to each other for ever. */
    struct standby known[NODE_VOTERS_MAX];
    int count;
    struct standby *chosen; /* by a hand-over whose election is not decided; or NULL */
    int64_t fault_seen_ms;
    uint64_t incarnations; /* a hash of the voters', at that time: a restart is another fault */
};

/* This controller has become active. */
void controller_standbys_begin(struct standbys *s);

/* Should a hand-over wait? A standby that lacks a record would lose the election, and use up its
 * try. It gets a second to catch up. */
bool controller_standbys_await(struct standbys *s, struct node *node, int32_t id);

/* It hands over to that standby. */
void controller_standbys_choose(struct standbys *s, int32_t id);

/* Another voter leads. A hand-over counts as a try of the one that has won, whichever was chosen.
 */
void controller_standbys_on_leader(struct standbys *s, int32_t leader_id);

/* A fetch of replica `id` at the active controller. True: it is a standby's, and names brokers. */
bool controller_standbys_on_fetch(struct standbys *s, struct node *node, int32_t id,
                                  const struct wire_fetch_request *request);

/* Fills in the view's standbys. They borrow from `s` until the next fetch. */
void controller_standbys_view(const struct standbys *s, struct arena *arena,
                              struct failover_view *view);

#endif
