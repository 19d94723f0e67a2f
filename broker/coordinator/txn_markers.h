/* Transaction markers on their way from a shard to the leaders of their partitions. */
#ifndef BROKER_COORDINATOR_TXN_MARKERS_H
#define BROKER_COORDINATOR_TXN_MARKERS_H

#include "broker/clock.h"
#include "broker/coordinator/host.h"
#include "broker/txn/txn.h"

struct txn_markers;

/* One led partition of __transaction_state. */
struct txn_host {
    struct shard_host host;
    int32_t epoch;       /* of its leadership: the coordinator epoch of its markers */
    int32_t loss_epoch;  /* while loading: records may be missing before it; -1: none */
    struct list markers; /* struct marker_part, in_host */
};

static inline struct txn_time txn_now(const struct broker *broker)
{
    struct broker_time wall = broker_clock_now(broker);
    return (struct txn_time){net_now_ms(broker->loop), wall.latest_ms,
                             wall.latest_ms - wall.earliest_ms};
}

struct txn_markers *txn_markers_new(struct broker *broker);
void txn_markers_free(struct txn_markers *markers);

void txn_markers_send(struct txn_markers *markers, struct txn_host *host,
                      const struct txn_marker *marker);

/* Forgets those of a host that is unloaded. */
void txn_markers_drop(struct txn_host *host);

/* There is a new image: those without a leader are tried again. */
void txn_markers_publish(struct txn_markers *markers);

#endif
