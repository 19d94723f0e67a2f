/* What a listener is made of. Private to net/. */
#ifndef NET_SERVER_LISTENER_STRUCT_H
#define NET_SERVER_LISTENER_STRUCT_H

#include <pthread.h>

#include "net/server/failures.h"
#include "net/server/held.h"
#include "net/server/registry.h"
#include "net/stream/stream_struct.h"

/* The connections of a listener that live on one loop: the clients', or the nodes'. */
struct listener_branch {
    struct net_listener *listener;
    struct net_loop *loop;
    const struct stream_limits *limits;
    bool of_nodes;
    /* Touched on `loop` only. */
    struct list newcomers; /* have not sent a request yet, oldest first */
    struct list conns;     /* the others; whose last request is longest ago comes first */
};

struct net_listener {
    struct net_loop *loop;
    char *name;
    struct net_server *server;
    struct net_listener_options options;
    struct stream_limits limits;       /* of its connections */
    struct stream_limits login_limits; /* until they are logged in */
    struct stream_limits node_limits;  /* of those that are known as nodes */
    int fd;                            /* -1: stopped */
    int port;
    struct os_watch acceptable;
    struct net_timer retry;
    struct held held;                 /* sockets of those who came too soon */
    _Atomic int64_t starved_say_ms;   /* that there are no descriptors, not before that */
    _Atomic int64_t limit_say_ms;     /* that a limit is reached */
    _Atomic int64_t handshake_say_ms; /* that an unfinished handshake was closed */
    /* Those of clients, that of nodes on `loop`, those of nodes on the replication threads. */
    struct listener_branch *branches;
    int branch_count;
    int client_branches;
    int next_branch;
    _Atomic int64_t failures[NET_AUTH_FAILURES];

    struct registry *registry; /* the server's; under its lock: */
    struct list link;          /* in registry->listeners */
    struct list waiting;       /* in registry->waiting */
    struct conn_limits conn_limits;

    pthread_mutex_t lock; /* for the connections of all loops; protects what follows */
    int refs;             /* the owner, connections, posted tasks */
    bool closed;
};

/* Limits the rate of a log line. `loop` is the caller's. */
static inline bool listener_may_log(struct net_loop *loop, _Atomic int64_t *next_ms)
{
    enum { INTERVAL_MS = 10 * 1000 };
    int64_t due_ms = *next_ms;
    return net_now_ms(loop) >= due_ms &&
           atomic_compare_exchange_strong(next_ms, &due_ms, net_now_ms(loop) + INTERVAL_MS);
}

#endif
