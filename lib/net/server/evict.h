/* Closes idle connections to stay within the process's file descriptors and the server's
 * max.connections. Private to net/.
 *
 * Files and connections to other nodes must find a descriptor however many clients there are, so
 * accepted connections never take the last ones (net_spared_descriptors()). When no other is left,
 * an idle connection is closed for the next one: that may be a node of the cluster, without which
 * there is no election. */
#ifndef NET_SERVER_EVICT_H
#define NET_SERVER_EVICT_H

#include "net/server/listener_struct.h"

/* Is there a descriptor for one more connection? `fd` is any open descriptor. */
bool has_free_descriptor(int fd);

/* Closes the branch's longest idle connection to free a descriptor. False: none is idle, or it
 * would not help; or the branch is on another loop, which closes one if it can and resumes the
 * listener. On the main loop. */
bool evict_for_descriptor(struct listener_branch *branch);

/* Closes connections until the server is within max.connections: the longest idle first, and none
 * of a listener that goes first. On the main loop. */
void evict_over_limit(struct net_listener *listener);

#endif
