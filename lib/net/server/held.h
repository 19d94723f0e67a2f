/* Sockets of those who came too soon: kept for a while, then closed. Private to net/.
 *
 * Closed at once, they would only be back at once. On one loop. */
#ifndef NET_SERVER_HELD_H
#define NET_SERVER_HELD_H

#include "net/loop/loop.h"

struct held {
    struct list sockets; /* who came first is first */
    int count;
};

void held_init(struct held *held);

/* Closes all. */
void held_fini(struct held *held);

/* Takes the socket, and closes it `ms` later, or earlier when there are many. */
void held_put(struct held *held, struct net_loop *loop, int fd, int64_t ms);

/* Closes the first one now; false: there is none. */
bool held_drop(struct held *held);

#endif
