/* A listening socket on a host's port. Private to net/. */
#ifndef NET_SERVER_BIND_H
#define NET_SERVER_BIND_H

#include "net/server/server.h"

/* NULL or "": every address; port 0: the system chooses, and *port says which. What fails is told
 * as net_listen() does. */
enum err bind_port(const char *host, int *port, int backlog, int *fd,
                   struct net_error *why) MUST_USE;

#endif
