/* A cluster id is text. `craft format --new-id` makes a UUID, but Kafka takes any text, and sites
 * have ids like `my-test-cluster`, or 22 characters that no 128 bits encode to. */
#ifndef METADATA_CLUSTER_ID_H
#define METADATA_CLUSTER_ID_H

#include "base/text.h"
#include "base/err.h"

enum { METADATA_CLUSTER_ID_MAX = 128 };

/* Refuses only what meta.properties could not hold unchanged. Errors: ERR_CONFIG with a sentence.
 */
enum err MUST_USE metadata_cluster_id_check(struct slice id, struct buf *why);

#endif
