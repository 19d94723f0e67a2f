/* Asks the controllers for the cluster id. Apache Kafka before 2.4 did not write it to
 * meta.properties, and a broker can neither fetch the metadata nor register without it. */
#ifndef BROKER_LINK_CLUSTER_ID_H
#define BROKER_LINK_CLUSTER_ID_H

#include "broker/broker.h"

struct broker_cluster_id;

/* `id` is borrowed, not empty, and at most STORE_CLUSTER_ID_MAX bytes long. */
typedef void broker_cluster_id_fn(void *arg, struct slice id);

/* Sends DescribeCluster to the configured controllers in turn until one responds; then calls
 * `done`, once. Errors: ERR_CONFIG, with a sentence in `why`. */
enum err broker_cluster_id_ask(struct broker *broker, broker_cluster_id_fn *done, void *arg,
                               struct broker_cluster_id **out, struct buf *why) MUST_USE;

/* `done` is not called afterwards. NULL is allowed. */
void broker_cluster_id_free(struct broker_cluster_id *query);

#endif
