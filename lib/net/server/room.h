/* Room for connections: among the descriptors of this process, and within a server's limit. Private
 * to net/.
 *
 * Files and calls to other nodes must find a descriptor however many connections there are, so
 * connections take none of the last ones (net_spared_descriptors()). When there is no other left, a
 * connection that asks for nothing makes room for the next: it may be a node of the cluster,
 * without which there is no election. */
#ifndef NET_SERVER_ROOM_H
#define NET_SERVER_ROOM_H

#include "net/server/listener_struct.h"

/* May there be one connection more? `fd` is any open descriptor. */
bool room_is_left(int fd);

/* Closes the connection of the branch that is missed least, so that there is room. False: all of
 * them are at work, or it would not help; or they are on another loop, which closes one if it can
 * and calls the listener. On the listener's loop. */
bool room_make(struct listener_branch *branch);

/* Closes connections until the listener's server has no more than it may, those that were silent
 * for longest first, and none of a listener that goes first. On the listener's loop. */
void room_keep_to_limit(struct net_listener *listener);

#endif
