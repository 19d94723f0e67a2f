/* The room of the numbers: what a broker tells Prometheus. On top of all
 * others: it reads what they count, and nobody knows it but modules.c.
 *
 * A subject is a file with a table of metrics and a function that gathers them (metrics.c has their
 * list). What all nodes tell is daemon/metrics/metrics.h. */
#ifndef BROKER_METRICS_H
#define BROKER_METRICS_H

#include "broker/coordinator/log_ends.h"
#include "daemon/metrics/metrics.h"

struct broker_metrics;
struct daemon_own_controller;

/* For a broker whose craft.http.listener is set; after its parts are made. The controller in this
 * process may be NULL. `started_s`: when the process started, since 1970. */
struct broker_metrics *broker_metrics_new(struct broker *broker,
                                          const struct daemon_own_controller *controller,
                                          double started_s);

/* Before the broker's parts. NULL is allowed. */
void broker_metrics_free(struct broker_metrics *metrics);

/* Where the logs end that groups read. */
struct broker_log_ends *broker_metrics_log_ends(const struct broker_metrics *metrics);

/* How many partitions led here have a transaction that should have timed out. */
int32_t broker_metrics_late_transactions(const struct broker *broker);

/* For struct daemon_pages_source. */
void broker_metrics_gather(void *metrics, struct metrics_page *page);

#endif
