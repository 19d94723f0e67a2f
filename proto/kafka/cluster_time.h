/* The values of TimeMs and ClusterTimeMs in BrokerHeartbeat: milliseconds since 1970, or these. */
#ifndef PROTO_KAFKA_CLUSTER_TIME_H
#define PROTO_KAFKA_CLUSTER_TIME_H

#include "base/base.h"

enum {
    WIRE_TIME_NONE = -1, /* the peer does not know the field, or no other node has a time to tell */
    WIRE_TIME_PENDING = -2 /* other nodes have yet to report theirs */
};

/* The upper bound keeps sums and differences from overflowing. */
static inline bool wire_is_time(int64_t ms)
{
    return ms >= 0 && ms <= INT64_MAX / 4;
}

#endif
