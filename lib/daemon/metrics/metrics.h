/* What a node tells Prometheus about itself, whatever it is: its requests, the turns of its loop,
 * its process, its place in the quorum. Each subject has a file of its own with a table of metrics;
 * the names are those by which Apache Kafka's numbers are known (docs/operators/monitoring.md).
 *
 * Nothing is computed before somebody asks: counters are plain fields of whoever does the work. */
#ifndef DAEMON_METRICS_H
#define DAEMON_METRICS_H

#include "base/metrics.h"
#include "daemon/front/front.h"

struct node;

/* Of the requests of one kind, some time ago: quantiles are of the last minutes. */
struct daemon_times_before {
    int64_t at_ms;
    struct histogram total;
    struct histogram local;
    struct histogram remote;
};

/* A mean over the last half minute. */
struct daemon_mean {
    struct metrics_rate sum;
    struct metrics_rate count;
};

struct daemon_metrics {
    struct net_loop *loop;
    const struct daemon_door *door;
    const struct net_server *server; /* NULL: `loop` has all sockets */
    struct node *node;
    const struct histogram *commits; /* from the append of metadata to their commit, in µs; leaders'
                                        alone; NULL: never one */
    double started_s;                /* since 1970 */
    /* Private. */
    struct daemon_times_before *before[DAEMON_KINDS];
    struct metrics_rate busy;
    struct metrics_rate sockets_busy;
    struct metrics_rate records;
    struct daemon_mean commit;
};

/* `door` and `node` live as long. */
void daemon_metrics_init(struct daemon_metrics *m, struct net_loop *loop);
void daemon_metrics_fini(struct daemon_metrics *m);

/* All subjects. */
void daemon_metrics_gather(struct daemon_metrics *m, struct metrics_page *page);

/* One each: metrics_requests.c, metrics_loop.c, metrics_process.c, metrics_quorum.c. */
void daemon_metrics_requests(struct daemon_metrics *m, struct metrics_page *page);
void daemon_metrics_loop(struct daemon_metrics *m, struct metrics_page *page);
void daemon_metrics_process(struct daemon_metrics *m, struct metrics_page *page);
void daemon_metrics_quorum(struct daemon_metrics *m, struct metrics_page *page);

/* Connections of listeners: a sheet, and a row for each of them. */
struct daemon_listener_rates {
    struct metrics_rate opened;
    struct metrics_rate closed;
};
struct metrics_sheet *daemon_metrics_listeners(struct metrics_page *page);
void daemon_metrics_listener(struct metrics_sheet *sheet, const char *name,
                             struct net_listener *listener, struct daemon_listener_rates *rates,
                             int64_t now_ms);

#endif
