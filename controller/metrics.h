/* What a controller tells Prometheus. What all nodes tell is
 * daemon/metrics/metrics.h. */
#ifndef CONTROLLER_METRICS_H
#define CONTROLLER_METRICS_H

#include "daemon/isr_log.h"
#include "daemon/metrics/metrics.h"

struct controller_server;
struct node_batch;

enum { CONTROLLER_LISTENERS_RATED = 4 };

struct controller_metrics {
    struct controller_server *server;
    struct daemon_metrics node;
    struct histogram commits;
    int64_t unclean_elections;
    struct isr_log isr_log;
    struct daemon_listener_rates listeners[CONTROLLER_LISTENERS_RATED];
};

/* After the server's parts are made. */
void controller_metrics_init(struct controller_metrics *m, struct controller_server *server);
void controller_metrics_fini(struct controller_metrics *m);

/* The active controller's own batch is committed and applied; the image was `before`. */
void controller_metrics_committed(struct controller_metrics *m, const struct node_batch *batch,
                                  const struct metadata_image *before);

/* For struct daemon_pages_source. */
void controller_metrics_gather(void *metrics, struct metrics_page *page);

#endif
