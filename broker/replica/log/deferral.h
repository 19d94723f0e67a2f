/* When a broker defers segment writes (store/fs/deferred.h).
 *
 * After kill -9, deferred records are only in the journal, which neither Apache Kafka nor an older
 * release can replay. So nothing is deferred while the cluster can go back to Apache Kafka, or
 * while a broker of an older release is registered. */
#ifndef BROKER_REPLICA_DEFERRAL_H
#define BROKER_REPLICA_DEFERRAL_H

#include "metadata/image/image.h"

bool broker_may_defer_writes(const struct metadata_image *image);

#endif
