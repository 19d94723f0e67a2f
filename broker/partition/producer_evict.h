/* The limit on a broker's producer state, and what a partition keeps of the producers that it
 * evicts.
 *
 * A partition accepts any batch of a producer that it does not know, so merely forgetting one would
 * store its retry twice. Instead, eviction raises the partition's bounds (struct producer_bounds).
 * A retry has the id, epoch and timestamp of its first copy, so it lies within them, and
 * producer_check() refuses it. A new batch normally has a later timestamp, and passes.
 *
 * Each replica evicts by itself and keeps its own bounds, in its snapshots too. Transactional
 * producers are never evicted: their epochs fence zombies and late markers. Pure. */
#ifndef BROKER_PARTITION_PRODUCER_EVICT_H
#define BROKER_PARTITION_PRODUCER_EVICT_H

#include "broker/partition/producer.h"

/* Shared by all replicas of a broker, also while threads load them. An entry is one producer in one
 * replica. */
struct producer_limit {
    _Atomic int64_t entries_max;
    _Atomic int64_t idle_ms; /* a producer that has written within this time is not evicted */
    _Atomic int64_t expiration_ms;
    _Atomic int64_t entries;
    _Atomic int64_t evictions;
    _Atomic int64_t refusals; /* of batches within the bounds */
};

/* If the broker is over its limit, evicts the longest idle producers of these partitions until a
 * tenth of the limit is free or no more may be evicted. Linear in the number of their producers. */
void producers_evict(struct producer_limit *limit, struct producers *const *partitions,
                     size_t count, int64_t now_ms);

/* While a log is loaded, only timestamps tell a producer's age, and an active one may write old
 * timestamps. So of those that look expired, this many that wrote last stay until the next check.
 */
enum { PRODUCERS_EXPIRED_KEPT = 1000 };

/* For a partition that is being loaded: drops expired producers, then evicts. */
void producers_trim(struct producers *ps, int64_t now_ms);

/* A snapshot holds the bounds as a producer without a batch, under an id that no controller
 * reaches. Apache Kafka and older releases take it for an idle producer. False: nothing was
 * evicted. */
bool producer_bounds_encode(const struct producer_bounds *bounds, struct producer *out);

/* Raises the bounds by such an entry. False: it is that of a real producer. */
bool producer_bounds_restore(struct producer_bounds *bounds, const struct producer_entry *entry,
                             int64_t now_ms);

/* The ids of such entries begin here. */
#define PRODUCER_BOUNDS_ID (INT64_C(1) << 62)

#endif
