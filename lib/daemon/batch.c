/* Committed batches; see batch.h. */
#include "daemon/batch.h"

#include "raft/node/node.h"

struct metadata_batch daemon_batch_of(const struct node_batch *batch,
                                      const struct metadata_supported *supported)
{
    return (struct metadata_batch){.base_offset = batch->base_offset,
                                   .last_offset = batch->last_offset,
                                   .epoch = batch->epoch,
                                   .timestamp_ms = batch->append_timestamp_ms,
                                   .values = batch->record_values,
                                   .count = batch->count,
                                   .supported = supported};
}
