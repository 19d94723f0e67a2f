/* Looks up the host names in limits of addresses on a worker thread. Private to net/. */
#ifndef NET_SERVER_PLACES_LOOKUP_H
#define NET_SERVER_PLACES_LOOKUP_H

#include "net/server/listener_struct.h"

/* Starts a lookup if the places of `listener`, or with NULL those of the crowd, want one and have
 * none running. On the crowd's loop, without its lock. */
void places_maybe_look_up(struct crowd *crowd, struct net_listener *listener);

#endif
