/* The connection registry: what the listeners and connections of a server share across threads,
 * and the reference counts that keep it and the listeners alive. Private to net/.
 *
 * A connection may end after its listener and its server were freed. So it holds a reference to its
 * listener, and the listener one to the registry. */
#ifndef NET_SERVER_REGISTRY_H
#define NET_SERVER_REGISTRY_H

#include <pthread.h>

#include "net/server/conn_limits.h"

struct registry {
    pthread_mutex_t lock; /* protects what follows, and the conn_limits of the listeners */
    int refs;             /* the server, its listeners */
    struct conn_limits conn_limits;
    struct list listeners; /* net_listener.link */
    struct list waiting;   /* net_listener.waiting: for the end of some connection */
    int remote;            /* connections and tasks on other loops than the main loop */
    bool changed;          /* one of them has posted to the main loop, or is gone */
    pthread_cond_t change;

    /* On the main loop only. */
    struct net_loop *main_loop; /* that of the listeners; NULL: there is none yet */
    struct list conns;          /* net_conn.registered: those that have sent a request */
    struct list leaving;        /* net_conn.leaving: no longer needed */
    bool releases;              /* those, at the end of this iteration */
};

struct registry *registry_new(void);

/* Any thread. The last reference frees it. */
struct registry *registry_ref(struct registry *registry);
void registry_unref(struct registry *registry);

/* ---- work on other loops, which net_server_free() waits for ---- */

/* A socket or a task goes to another loop. On the main loop. */
void registry_add_remote(struct registry *registry);

/* One of those has posted to the main loop, or it `is_gone`. Any thread. */
void registry_notify(struct registry *registry, bool is_gone);

/* Is any left? If so, `waits` for a notification first. On the main loop. */
bool registry_has_remote(struct registry *registry, bool waits);

/* ---- listeners ---- */

/* Any thread. The last reference frees it. */
void listener_ref(struct net_listener *listener);
void listener_unref(struct net_listener *listener);

/* A listener that has paused accepts again. Any thread, with a reference. */
void listener_resume(struct net_listener *listener);

/* Resumes the listeners that wait for a connection to end: one has, or the limits have changed.
 * Under the registry's lock. */
void listeners_resume_waiting(struct registry *registry);

/* A connection from `host` has ended: it counts no more, its reference is dropped, and waiting
 * listeners resume. Any thread. */
void listener_conn_gone(struct net_listener *listener, const struct address_text *host);

/* Resolves the host names in the limits of `listener`, or with NULL in those of the server, on a
 * worker thread, unless that is done or under way. On the main loop, without the lock. */
void registry_maybe_resolve(struct registry *registry, struct net_listener *listener);

#endif
