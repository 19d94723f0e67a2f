/* What the listeners of a server share: the places of all its connections, who waits for one, and
 * the connections themselves. Private to net/.
 *
 * Connections may end after their server has been freed, so each listener keeps this alive. */
#ifndef NET_SERVER_CROWD_H
#define NET_SERVER_CROWD_H

#include <pthread.h>

#include "net/server/places.h"

struct crowd {
    pthread_mutex_t lock; /* protects what follows, and the places of the listeners */
    int refs;             /* the server, its listeners */
    struct places places;
    struct list listeners; /* net_listener.link */
    struct list waiting;   /* net_listener.waiting: for the end of some connection */
    int far;               /* connections and tasks on other loops than `home` */
    bool news;             /* one of them has ended, or is gone */
    pthread_cond_t told;   /* of it */

    /* On `home` only. */
    struct net_loop *home; /* where requests are handled: that of the listeners; NULL: none yet */
    struct list conns;     /* net_conn.at_home: those that have asked for something */
    struct list leaving;   /* net_conn.leaving: nobody needs them any more */
    bool releases;         /* at the end of this iteration */
};

struct crowd *crowd_new(void);
struct crowd *crowd_ref(struct crowd *crowd);

/* The last reference frees it. Any thread. */
void crowd_unref(struct crowd *crowd);

/* A socket goes to another loop. On `home`. */
void crowd_send_far(struct crowd *crowd);

/* Such a connection has ended and told so, or it `is_gone`. */
void crowd_tell(struct crowd *crowd, bool is_gone);

/* Are there such connections? If so, `waits` for news of them first. On `home`. */
bool crowd_has_far(struct crowd *crowd, bool waits);

#endif
