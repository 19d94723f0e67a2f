/* Avoids a race in rd_kafka_destroy() of a transactional producer.
 *
 * The main thread of librdkafka 2.0.2 counts an AddPartitionsToTxn request after it has handed it
 * to a broker thread. If the producer is being destroyed, that thread fails the request at once and
 * asserts `txn_req_cnt > 0`. Here it waits until the main thread has left its loop. Nothing that is
 * sent changes. */
#ifndef JEPSEN_CLIENT_SAFE_DESTROY_H
#define JEPSEN_CLIENT_SAFE_DESTROY_H

#include <librdkafka/rdkafka.h>

/* Adds interceptors to `conf`, which must not be duplicated afterwards. */
void safe_destroy_install(rd_kafka_conf_t *conf);

#endif
