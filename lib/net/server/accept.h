/* Accepting connections: when the next one may come, and to which loop it goes. Private to net/. */
#ifndef NET_SERVER_ACCEPT_H
#define NET_SERVER_ACCEPT_H

#include "net/server/listener_struct.h"

/* For listener->acceptable and listener->retry; `listener` is a struct net_listener. */
void accept_ready(void *listener);
void accept_again(void *listener);

#endif
