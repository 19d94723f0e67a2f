/* GET /health/may-stop: 200 if this node may stop now, else 503 with the reason.
 *
 *     ?wait=SECONDS     responds as soon as it may, or when that time is over; a 200 then comes
 *                       with the lease to stop, if the caller is entitled to it
 *     ?outage=accept    also 200 if the cluster has too few voters or replicas by design
 *
 * The route has no authentication, and the node takes the lease with its own permissions. So a
 * caller is entitled only on the loopback address, or if any client could take the lease anyway. */
#ifndef DAEMON_MAY_STOP_H
#define DAEMON_MAY_STOP_H

#include "health/survey/monitor.h"

struct daemon_groups_file;
struct daemon_secure;

struct daemon_may_stop {
    struct net_loop *loop;
    struct health_monitor *monitor; /* freeing it responds to the requests that wait */
    const struct daemon_secure *secure;
    const struct daemon_groups_file *groups_file; /* may be NULL */
    bool has_authorizer;
    int32_t node_id;
    struct list questions; /* oldest first; the owner initializes it */
    int waiting;
};

void daemon_may_stop_handle(struct daemon_may_stop *route, struct net_http_request *req);

#endif
