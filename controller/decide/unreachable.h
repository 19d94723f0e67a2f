/* The rules for nodes that run, but that some other nodes cannot reach (G-PROGRESS).
 *
 * 1. A leader hands over if a replica has lost it, two brokers cannot reach it, and that replica
 *    reaches a healthy successor of a better rank (links.h) that may be elected cleanly. One broken
 *    follower is only one witness. The rank falls with each hand-over, so leadership does not flap.
 * 2. Otherwise a follower that has lost its leader leaves the ISR, if some broker still reaches the
 *    leader and min.insync.replicas remain. It joins again by fetching. Leaders that make no
 *    reports are left to do that themselves: they would go on waiting for it. If no broker
 *    reaches either of the two, the follower leaves only where the leader alone suffices. The last
 *    follower stays while the leader's disk stalls.
 * 3. Every election takes a candidate of the best rank, and a preferred election waits
 *    until another broker reaches the candidate (elect.c, leaders.c).
 * 4. The active controller hands over to a standby that brokers reach while they cannot reach it:
 *    always if they outnumber those that it hears, and once if a partition needs them.
 *
 * Reports only choose among changes that fencing could also make. Epochs give the safety. */
#ifndef CONTROLLER_DECIDE_UNREACHABLE_H
#define CONTROLLER_DECIDE_UNREACHABLE_H

#include "controller/decide/links.h"

/* Rules 1 and 2, after a heartbeat of the follower. The reason names the evidence. */
void decide_lost_leaders(const struct decide_input *in, int32_t follower, struct decision *out);

struct decide_standby {
    struct metadata_ids heard;   /* brokers whose heartbeats reach the active controller */
    struct metadata_ids cut_off; /* others, which reach the standby */
    bool was_tried;              /* this controller has handed over to it during this fault */
};

/* Rule 4. */
bool decide_standby_should_lead(const struct decide_input *in,
                                const struct decide_standby *standby);

#endif
