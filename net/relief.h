/* When a loop gives large messages away (bulk.h), and to whom. Private to net/. */
#ifndef NET_RELIEF_H
#define NET_RELIEF_H

#include "net/bulk.h"

/* Should a message of that size go to another loop? `bulk` may be NULL. */
bool relief_is_due(const struct net_bulk *bulk, struct net_loop *loop, size_t bytes);

/* To which of bulk->loops. */
int relief_next(struct net_bulk *bulk);

#endif
