/* Queries: requests that only read the metadata image, and whose responses grow with the cluster.
 *
 * A query is authorized and built from one image, by the same code wherever it runs. A small one
 * runs on the main loop at once. A large one waits for one of two threads, and takes the newest
 * image when it starts. Until then it holds only its request, and is dropped with its connection.
 *
 * The API's row has its daemon_query_type as `query` (net/server/server.h). A connection has one
 * query at a time, so it cannot fill the queue, and never gets an older image after a newer one. */
#ifndef DAEMON_QUERY_H
#define DAEMON_QUERY_H

#include "daemon/front/door.h"

enum { DAEMON_QUERY_LARGE_US = 2000 };

/* What a builder may use. */
struct daemon_query {
    const void *node; /* the handlers' argument; only what never changes may be read */
    struct acl_request
        request; /* with the image and the arena; its body has only what is allowed */
    struct acl_guard *guard;
    struct slice listener;
    int32_t correlation_id;
    int64_t sampled;  /* by sample() */
    struct buf notes; /* for finish(); they must not point into the arena */
};

/* One API. If its response has ThrottleTimeMs, that must be the first field. */
struct daemon_query_type {
    /* On the main loop, before authorization: may normalize the body, and estimates the query's
     * time in microseconds. It may stop counting at DAEMON_QUERY_LARGE_US. */
    int64_t (*plan)(const void *node, struct net_request *req);
    /* On any thread. `response` has its defaults. */
    void (*build)(struct daemon_query *query, void *response);
    /* On the main loop, before the response is sent. False closes the connection. May be NULL. */
    bool (*finish)(void *node, const struct net_request *req, struct slice notes);
    /* On the main loop, before build(): reads a value that changes there. May be NULL. */
    int64_t (*sample)(const void *node);
};

/* Embedded in its owner. */
struct daemon_queries {
    struct daemon_door *door;
    struct net_work_queue *threads; /* NULL until they are needed */
    struct list waiting;
    int running;
};

void daemon_queries_init(struct daemon_queries *queries, struct daemon_door *door);

/* Authorizes the request and responds to it. */
void daemon_queries_handle(struct daemon_queries *queries, const struct daemon_query_type *type,
                           struct net_request *req);

/* Waits for the running queries, and ends the threads. Call it after the listeners are freed. */
void daemon_queries_stop(struct daemon_queries *queries);

#endif
