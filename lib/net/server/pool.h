/* The state of the memory pool that a server's clients share. Any thread may read it. */
#ifndef NET_SERVER_POOL_H
#define NET_SERVER_POOL_H

#include "base/base.h"

struct net_server;

struct net_server_pool {
    int64_t used_bytes;
    int64_t available_bytes; /* negative while it is overdrawn */
    int64_t full_ms;         /* for so long, requests have waited for memory in every second */
};

/* The server must have a `budget`. */
struct net_server_pool net_server_pool(const struct net_server *server, int64_t now_ms);

#endif
