/* The values of TimeMs and ClusterTimeMs in BrokerHeartbeat: milliseconds since 1970, or these. */
#ifndef PROTO_KAFKA_CLUSTER_TIME_H
#define PROTO_KAFKA_CLUSTER_TIME_H

#include "base/base.h"

enum {
    WIRE_TIME_NONE = -1, /* the peer does not know the field, or no other node has a time to tell */
    WIRE_TIME_PENDING = -2 /* other nodes have yet to report theirs */
};

/* What the other nodes' clocks show. */
struct wire_cluster_time {
    int64_t median_ms;
    /* Both are WIRE_TIME_NONE unless two brokers are among those nodes. A controller does not
     * count, since it may share a host, and so a clock, with a broker. */
    int64_t slowest_ms;
    int64_t fastest_ms;
};

/* The upper bound keeps sums and differences from overflowing. */
static inline bool wire_is_time(int64_t ms)
{
    return ms >= 0 && ms <= INT64_MAX / 4;
}

#endif
