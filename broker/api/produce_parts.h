/* The partitions of a Produce request, in its order: who keeps something for each of them counts
 * so. */
#ifndef BROKER_API_PRODUCE_PARTS_H
#define BROKER_API_PRODUCE_PARTS_H

#include "proto/kafka/wire.h"

static inline size_t produce_parts_count(const struct wire_produce_request *request)
{
    size_t count = 0;
    for (int32_t t = 0; t < request->topic_data_count; t++) {
        count += (size_t)request->topic_data[t].partition_data_count;
    }
    return count;
}

#endif
