/* What a listener is made of. Private to net/. */
#ifndef NET_SERVER_LISTENER_STRUCT_H
#define NET_SERVER_LISTENER_STRUCT_H

#include <pthread.h>

#include "net/server/crowd.h"
#include "net/server/held.h"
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
    struct held held;       /* sockets of those who came too soon */
    int64_t starved_say_ms; /* that there are no descriptors, not before that */
    int64_t limit_say_ms;   /* that a limit is reached */
    /* Those of clients, that of nodes on `loop`, those of nodes on the server's bulk loops. */
    struct listener_branch *branches;
    int branch_count;
    int client_branches;
    int next_branch;

    struct crowd *crowd; /* the server's; under its lock: */
    struct list link;    /* in crowd->listeners */
    struct list waiting; /* in crowd->waiting */
    struct places places;

    pthread_mutex_t lock; /* for the connections of all loops; protects what follows */
    int refs;             /* the owner, connections, posted tasks */
    bool closed;
};

/* Any thread. The last reference frees it. */
void listener_ref(struct net_listener *listener);
void listener_unref(struct net_listener *listener);

/* A listener that has stopped accepting tries again. Any thread, with a reference. */
void listener_call(struct net_listener *listener);

/* Listeners that wait until a connection ends look again: one has, or the limits have changed.
 * Under the lock of the crowd. */
void listeners_call_waiting(struct crowd *crowd);

/* A connection from `host` has ended: gives back its place and its reference, and calls the
 * listeners that wait for one. Any thread. */
void listener_conn_gone(struct net_listener *listener, const struct address_text *host);

#endif
