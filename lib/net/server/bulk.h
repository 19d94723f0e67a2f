/* Loops for large messages between nodes; no client is ever on them.
 *
 * Connections between nodes live on the loop that decides: a message costs least there, with no
 * thread to wake and its bytes in the processor's cache. While that loop is busy, large messages
 * are sent and read on these loops instead: an accepted connection moves there
 * (net_conn_is_a_node()), a client has each large response read there (net_client_options.bulk). */
#ifndef NET_SERVER_BULK_H
#define NET_SERVER_BULK_H

#include "net/loop/loop.h"

struct net_bulk {
    struct net_loop **loops;
    int count;         /* 0: all stays on the loop that decides */
    int cores;         /* that the node is meant to use */
    size_t from_bytes; /* what is large */
    bool always;       /* for tests: busy or not */
    int next;          /* whose turn it is; on the loop that decides */
};

/* Should `loop`, the one that decides, leave the work on so many bytes to another thread? `bulk`
 * may be NULL. */
bool net_bulk_is_due(const struct net_bulk *bulk, struct net_loop *loop, size_t bytes);

#endif
