/* What the files of mirroring.h share. */
#ifndef BROKER_MIRRORING_PRIVATE_H
#define BROKER_MIRRORING_PRIVATE_H

#include "broker/mirror/coordinator.h"
#include "broker/mirror/copy.h"
#include "broker/mirroring/mirroring.h"
#include "broker/mirroring/source.h"
#include "broker/replica/replica.h"

struct broker_mirrors {
    struct map hosts; /* struct mirror_host, by id */
    struct list probes;
    int probe_count;
};

/* One mirror on this broker. */
struct mirror_host {
    struct broker *broker;
    struct uuid id;
    int32_t version;
    int32_t state;
    int64_t checkpoint_ms;
    struct broker_mirror_counts counts;

    /* leader.c and lane.c */
    struct list partitions;
    struct net_timer timer;
    struct outbox *reports;
    struct mirror_source *source; /* NULL: not needed yet */
    struct map lanes;             /* by the source's broker id */
    struct broker_throttle throttle;
    struct arena lookup; /* of the Metadata request in flight */
    bool is_looking_up;
    int64_t looked_up_ms;

    struct coordination *coordination; /* NULL: another broker's */

    /* sync.c: the newest request */
    int32_t coordinator_epoch;
    int64_t serial;
};

/* A partition of a mirror that is not stopped, while it is led here. */
struct mirrored_partition {
    struct mirror_host *host;
    struct replica *replica;
    struct list node;
    struct mirror_copy copy;
    struct outbox_item report;
    struct mirror_load *load; /* these two are under way, or NULL */
    struct mirror_write *write;
    char *problem; /* since the last good response, or NULL */
    int64_t retry_ms;
    int64_t backoff_ms;
    int64_t surveyed_end; /* of the source, by the coordinator */
    int64_t followed_ms;  /* when the followers last had all below `last_append` */
    int64_t last_append;
    struct mirror_location location;
    int32_t least_epoch; /* the leader has refused the one below */
    bool is_locating;

    struct lane *lane; /* from CHECK on, else NULL */
    struct list in_lane;
    struct list changed; /* the lane's next request must name it */
    bool is_asked;       /* by the check in flight, or in the session */
    int64_t sent_offset;
    uint64_t taken_from;  /* the lane's last response that had it */
    int64_t source_start; /* the results of that check */
    int64_t epoch_end;
};

static inline struct mirror_host *mirror_host_of(const struct broker *broker, struct uuid id)
{
    return broker->mirrors == NULL ? NULL : map_get(&broker->mirrors->hosts, MAP_KEY(id));
}

/* ---- lane.c ---- */

/* NULL: this mirror has no such partition here. `topic` may be NULL. */
struct mirrored_partition *mirrored_partition_find(const struct mirror_host *host,
                                                   const struct metadata_topic *topic,
                                                   int32_t index);

/* Its copy, with current facts. */
struct mirror_copy *mirrored_partition_copy(struct mirrored_partition *p);

/* Why its log takes nothing now, or NULL. */
const char *mirrored_partition_obstacle(struct mirrored_partition *p);
void mirrored_partition_set_problem(struct mirrored_partition *p, const char *problem);

void lane_join(struct mirrored_partition *p);

/* Takes it out of its lane, if it has one, and has it back off. */
void lane_leave(struct mirrored_partition *p);

/* The same for one that goes. */
void lane_forget(struct mirrored_partition *p);

/* Sends what the throttle or a new partition has been waiting for. */
void lanes_tick(struct mirror_host *host);

/* After the source was freed. */
void lanes_free(struct mirror_host *host);

/* ---- leader.c ---- */

void mirror_leaders_init(struct mirror_host *host);
void mirror_leaders_fini(struct mirror_host *host);

/* The mirror has a new version, and so maybe another address. */
void mirror_leaders_disconnect(struct mirror_host *host);

/* False: its log is busy. */
bool mirrored_partition_progress(struct mirrored_partition *p, struct wire_mirror_progress *out);

/* ---- coordinate.c ---- */

struct mirror_defaults mirror_broker_defaults(const struct broker *broker);

/* Begins, restarts or ends the coordinator by the newest image. */
void mirror_coordination_update(struct mirror_host *host, const struct metadata_mirror *mirror);
void mirror_coordination_end(struct mirror_host *host);

/* ---- probe.c ---- */

void mirror_probes_end(struct broker_mirrors *mirrors);

#endif
