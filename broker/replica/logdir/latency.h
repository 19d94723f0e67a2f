/* Estimates how long a disk's syncs take without the bytes of replicas that catch up. For
 * watchdog.h; it reads no clock.
 *
 * The estimate falls with the median sync. Beside a catch-up it rises only to the part of two syncs
 * in a row that those bytes do not explain. So if the syncs become long while many partitions catch
 * up, it may stay low until the disk is found to be slow (slowness.h). */
#ifndef BROKER_REPLICA_LOGDIR_LATENCY_H
#define BROKER_REPLICA_LOGDIR_LATENCY_H

#include "broker/replica/logdir/slowness.h"

/* It begins zeroed. */
struct disk_latency {
    int64_t estimate_ms;
    int64_t explained_ms;
    int64_t explained_until_ms; /* of syncs that begin before then */
    int64_t rest_ms;            /* the unexplained part of the last sync that counted */
    int64_t ended_ms;           /* its end */
};

/* The bytes that now wait for a sync may need so long. */
void disk_latency_note_catch_up(struct disk_latency *l, int64_t now_ms, int64_t needs_ms);

/* Bytes explain no sync of a disk that `is_slow`. */
void disk_latency_note_sync(struct disk_latency *l, struct disk_sync sync, int64_t median_ms,
                            bool is_slow);

#endif
