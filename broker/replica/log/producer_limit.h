/* The limit on a broker's producer state. All replicas share it, also while threads load them. An
 * entry is one producer in one replica. The rules are in broker/partition/producer_evict.h. */
#ifndef BROKER_REPLICA_LOG_PRODUCER_LIMIT_H
#define BROKER_REPLICA_LOG_PRODUCER_LIMIT_H

#include "broker/partition/producer_evict.h"

struct producer_limit {
    struct producer_counter counter; /* of each replica's producers */
    _Atomic int64_t entries_max;
    _Atomic int64_t idle_ms; /* a producer that has written within this time is not evicted */
    _Atomic int64_t expiration_ms;
    _Atomic int64_t now_ms_max; /* caps the time of a load while the clock is unconfirmed */
    _Atomic int64_t entries;
    _Atomic int64_t evictions;
    _Atomic int64_t refusals; /* of batches within the bounds */
};

/* Sets up `counter`. The owner sets the limits. */
void producer_limit_init(struct producer_limit *limit);

/* The limit whose counter `ps` has. */
struct producer_limit *producer_limit_of(const struct producers *ps);

/* If the broker is over its limit, evicts producers of these partitions until a tenth of the limit
 * is free or no more may be evicted. */
void producer_limit_enforce(struct producer_limit *limit, struct producers *const *partitions,
                            size_t count, int64_t now_ms);

/* For a partition that is being loaded: drops expired producers, then evicts. Does nothing without
 * a counter. */
void producers_trim(struct producers *ps, int64_t now_ms);

#endif
