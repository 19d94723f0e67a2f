/* How far the leaders of tiered partitions are, for metrics and `craft doctor`. */
#ifndef BROKER_TIERED_STATS_H
#define BROKER_TIERED_STATS_H

#include "broker/replica/replica.h"

/* As of each leader's last check, which also runs while the store fails. */
struct tiered_stats {
    int64_t partitions;
    int64_t failing_partitions;       /* the last copy has failed */
    int64_t sweep_failing_partitions; /* the last deletion of unused objects has failed */
    int64_t remote_bytes;
    int64_t remote_segments;
    int64_t copy_lag_bytes;
    int64_t copy_lag_segments; /* closed local ones */
    /* How long a committed record may have waited. Topics with remote.copy.lag.* do not count. */
    int64_t copy_lag_ms;
    int64_t delete_lag_bytes;
    int64_t delete_lag_segments;
    int64_t foreign_keys;
};

/* Adds the replica's share, if it leads a partition that is or was tiered. */
void tiered_stats_add(struct tiered_stats *sum, const struct replica *r);

/* Of all partitions that the broker leads. */
struct tiered_stats tiered_stats_of_broker(const struct broker *broker);

/* Has the broker found the cluster's claim in its store, and has the probe passed? */
bool tiered_trusts_store(const struct broker *broker);

/* The replicas whose topic is no longer tiered, and that cannot download or wait for another one.
 */
int32_t tiered_stalled_switch_offs(const struct broker *broker);

/* For how long remote.log.manager.copy.max.bytes.per.second holds up the next upload. */
int64_t tiered_copy_throttle_ms(const struct broker *broker);

#endif
