/* Hands the quorum's leadership to a standby that brokers reach while they cannot reach this
 * controller: rule 4 of decide/unreachable.h. A standby's fetches name those brokers. */
#ifndef CONTROLLER_LIVENESS_STANDBYS_H
#define CONTROLLER_LIVENESS_STANDBYS_H

#include "controller/controller.h"
#include "controller/liveness/heartbeats.h"

struct standby {
    int32_t id;
    bool was_tried;
    int64_t next_check_ms;
};

struct standbys {
    const struct heartbeats *heartbeats;
    const struct settings *settings;
    const struct controller *controller;
    const struct decide_links *links;

    /* Private. It outlasts a term, so that two voters do not hand over to each other for ever. */
    struct standby known[NODE_VOTERS_MAX];
    int count;
    struct standby *chosen; /* by a hand-over whose election is not decided; or NULL */
    int64_t active_since_ms;
    int64_t fault_seen_ms;
    uint64_t incarnations; /* a hash of the voters', at that time: a restart is another fault */
};

/* This controller has become active. */
void controller_standbys_begin(struct standbys *s);

/* Another voter leads. A hand-over counts as a try of the one that has won, whichever was chosen.
 */
void controller_standbys_on_leader(struct standbys *s, int32_t leader_id);

/* A fetch of the metadata log, before the node handles it. */
void controller_standbys_on_fetch(struct standbys *s, struct node *node,
                                  const struct wire_fetch_request *request);

#endif
