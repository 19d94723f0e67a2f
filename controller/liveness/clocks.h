/* The wall clocks that brokers report in their heartbeats, by which each node's is checked.
 *
 * The cluster's time for a node is the median of the clocks of the *other* nodes: this controller
 * and the brokers with a session. So a combined node does not confirm itself, and a controller with
 * a wrong clock is outvoted. Soft state of the active controller. */
#ifndef CONTROLLER_LIVENESS_CLOCKS_H
#define CONTROLLER_LIVENESS_CLOCKS_H

#include "base/map.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "proto/kafka/cluster_time.h"

struct controller_clocks {
    struct net_loop *loop;
    int32_t node_id;
    int64_t session_timeout_ms;
    struct map reports;      /* by broker id; empty at first */
    int64_t own_offset_ms;   /* with any report: the wall clock less the monotonic one */
    int64_t steady_since_ms; /* monotonic: since when that has held */
};

/* TimeMs of a registered broker's heartbeat. */
void controller_clocks_note(struct controller_clocks *clocks, int32_t broker_id, int64_t time_ms);

/* The cluster's time for a node whose own clock shows `own_ms`. The median may be WIRE_TIME_NONE or
 * WIRE_TIME_PENDING. */
struct wire_cluster_time controller_clocks_time_for(const struct controller_clocks *clocks,
                                                    const struct metadata_image *image,
                                                    int32_t node_id, int64_t own_ms);

/* The time by which the controller may delete what is `age_ms` old. That is its own clock if it has
 * been active for so long without a jump: however wrong, it then measures that age correctly. Else
 * it is the earlier of its clock and the cluster's time, and negative while that is pending. */
int64_t controller_clocks_expiry_now_ms(const struct controller_clocks *clocks,
                                        const struct metadata_image *image, int64_t age_ms);

/* Frees all reports. */
void controller_clocks_clear(struct controller_clocks *clocks);

#endif
