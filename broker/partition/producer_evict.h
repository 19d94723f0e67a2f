/* Which producers are evicted, and what a partition keeps of them.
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

/* A replica that loads or catches up takes idle times from timestamps, which an active producer may
 * set far back. Until it has watched them for the whole idle time, it spares this many last
 * writers. */
enum { PRODUCERS_LAST_SPARED = 100 };

/* A refused client raises its epoch by one and tries again, until it is above the bounds. So that
 * this ends soon, producers with a higher epoch are not evicted. */
enum { PRODUCER_EVICTED_EPOCH_MAX = 3 };

/* Evicts up to `wanted` producers of these partitions that have not written after `latest_ms`, the
 * longest idle first, and returns how many. Linear in the number of their producers. */
size_t producers_evict(struct producers *const *partitions, size_t count, size_t wanted,
                       int64_t latest_ms);

/* While a log is loaded, only timestamps tell a producer's age, and an active one may write old
 * timestamps. So of those that look expired, this many that wrote last stay until the next check.
 */
enum { PRODUCERS_EXPIRED_KEPT = 1000 };

/* producers_expire() for a partition that is being loaded. */
void producers_drop_expired(struct producers *ps, int64_t before_ms);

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
