/* The thread that matches clients' regular expressions, so that none holds up the main loop. Work
 * comes in steps, which run and complete in their order, so a costly expression delays the others
 * by one step at a time. It drives the subscription patterns of broker/group/patterns.h. */
#ifndef BROKER_COORDINATOR_MATCHER_H
#define BROKER_COORDINATOR_MATCHER_H

#include <stdatomic.h>

#include "broker/group/patterns.h"
#include "net/loop/loop.h"

struct matcher {
    struct net_loop *loop;
    struct net_work_queue *thread;
    struct group_patterns patterns;
    struct net_timer sweep;
    int scans;               /* of `patterns`, under way */
    int waiters;             /* heartbeats that are queued behind steps */
    atomic_bool is_stopping; /* then a completion must queue no further step */
};

void matcher_init(struct matcher *matcher, struct net_loop *loop);

/* Completes the steps that are queued. */
void matcher_fini(struct matcher *matcher);

/* Any thread: may a step that began at `began_us`, by net_now_us(), match another name? */
bool matcher_has_time(const struct matcher *matcher, int64_t began_us);

/* Is a step of this pattern's scan queued, behind few others? May begin the scan. */
bool matcher_scans_soon(struct matcher *matcher, struct slice text);

#endif
