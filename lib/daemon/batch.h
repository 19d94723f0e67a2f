/* Committed batches on their way from the node to the metadata. */
#ifndef DAEMON_BATCH_H
#define DAEMON_BATCH_H

#include "metadata/image/batch.h"

struct node_batch;

/* The batch as it is replayed, by any node and by the tools. Its values are borrowed. `supported`
 * NULL: any level will do. */
struct metadata_batch daemon_batch_of(const struct node_batch *batch,
                                      const struct metadata_supported *supported);

#endif
