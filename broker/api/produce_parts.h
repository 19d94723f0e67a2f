/* The partitions of a Produce request, in its order: who keeps something for each of them counts
 * so. */
#ifndef BROKER_API_PRODUCE_PARTS_H
#define BROKER_API_PRODUCE_PARTS_H

#include "proto/kafka/wire.h"

/* Earlier versions may carry message formats 0 and 1. */
enum { PRODUCE_VERSION_BATCHES = 3 };

static inline size_t produce_parts_count(const struct wire_produce_request *request)
{
    size_t count = 0;
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        count += (size_t)request->topic_data[t].partition_data_count;
    }
    return count;
}

#endif
