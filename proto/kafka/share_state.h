/* The durable state of a share partition (KIP-932), as the leader of a partition and the share
 * coordinator exchange it. */
#ifndef PROTO_KAFKA_SHARE_STATE_H
#define PROTO_KAFKA_SHARE_STATE_H

#include "base/slice.h"
#include "base/uuid.h"

/* Kafka's numbers. ACQUIRED is never stored. */
enum share_delivery_state {
    SHARE_AVAILABLE = 0,
    SHARE_ACQUIRED = 1,
    SHARE_ACKNOWLEDGED = 2,
    SHARE_ARCHIVING = 3, /* its dead letter is being written */
    SHARE_ARCHIVED = 4,
};

struct share_key {
    struct slice group;
    struct uuid topic_id;
    int32_t partition;
};

/* Kafka's StateBatch: the offsets from `first` to `last`, both included. */
struct share_range {
    int64_t first;
    int64_t last;
    int8_t state; /* enum share_delivery_state */
    int16_t delivery_count;
};

struct share_state {
    int32_t state_epoch;    /* set by the group coordinator when it initializes the partition */
    int32_t leader_epoch;   /* of the newest leader that has read the state */
    int64_t start_offset;   /* -1: the leader has yet to choose it */
    int32_t complete_count; /* finished offsets from start_offset on; -1: unknown */
    const struct share_range *ranges;
    size_t ranges_count;
    bool wants_ranges;
};

/* The five calls of the share coordinator, in the order of their APIs, 83 to 87.
 *
 *     call        takes                          gives
 *     INITIALIZE  state_epoch, start_offset, ranges
 *     READ        leader_epoch                   state_epoch, start_offset, ranges
 *     WRITE       all
 *     DELETE
 *     SUMMARY     wants_ranges                   all; without state start_offset is -1
 *
 * Ranges that are read ascend, do not overlap, and begin at start_offset or later. Those of
 * INITIALIZE are finished. Apache Kafka and release 0.10.0 have none there, nor in SUMMARY. */
enum share_call {
    SHARE_CALL_INITIALIZE,
    SHARE_CALL_READ,
    SHARE_CALL_WRITE,
    SHARE_CALL_DELETE,
    SHARE_CALL_SUMMARY,
    SHARE_CALLS
};

#endif
