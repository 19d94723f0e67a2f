/* To whom a loop gives large messages (bulk.h). Private to net/. */
#ifndef NET_SERVER_RELIEF_H
#define NET_SERVER_RELIEF_H

#include "net/server/bulk.h"

/* To which of bulk->loops, when net_bulk_is_due(). */
int relief_next(struct net_bulk *bulk);

#endif
