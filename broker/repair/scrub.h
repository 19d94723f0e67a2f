/* The scrub: verifies every segment of every replica, within craft.log.scrub.bytes.per.second. */
#ifndef BROKER_REPAIR_SCRUB_H
#define BROKER_REPAIR_SCRUB_H

#include "broker/repair/check.h"

/* ---- scrub.c: one pass, in the order of topic ids and partitions ---- */

struct scrub_position {
    struct uuid topic_id;
    int32_t index;
    int64_t offset;
};

/* Embedded in its owner, which sets the first two members. */
struct scrub {
    /* After each segment, and with NULL at the end. */
    void (*progress)(struct scrub *scrub, const struct repair_checked *result);
    struct scrub_position position; /* everything before it is verified */
    bool running;
    int32_t replicas;
    int32_t offline_replicas;
    uint64_t bytes;
    /* Private. */
    struct broker_repairs *repairs;
    struct uuid only;
    struct buf todo; /* struct scrub_position, the next one last */
    bool listed;
    int64_t end_offset; /* of the current log when its turn came; -1: none has the turn */
    struct repair_check *check;
    struct net_timer timer;
};

/* `topic_id` zero: all topics. */
void scrub_start(struct scrub *scrub, struct broker_repairs *repairs, struct uuid topic_id);
void scrub_stop(struct scrub *scrub);

struct wire_damaged_range scrub_describe_range(const struct replica *r,
                                               const struct store_damage *range,
                                               struct arena *arena);

/* ---- scrub_schedule.c: a pass every craft.log.scrub.interval.ms ---- */

struct scrub_schedule *scrub_schedule_new(struct broker_repairs *repairs);
void scrub_schedule_configure(struct scrub_schedule *s);

/* Writes its position, and which replicas are damaged, in the background. */
void scrub_schedule_save(struct scrub_schedule *s);

/* Suspects the damage that the last process knew of in this replica. */
void scrub_schedule_recall(struct scrub_schedule *s, struct replica *r);

/* Before and after the threads have ended. */
void scrub_schedule_stop(struct scrub_schedule *s);
void scrub_schedule_free(struct scrub_schedule *s);

/* ---- scrub_request.c: passes that ScrubLogs has started ---- */

void scrub_requests_free(struct broker_repairs *repairs);

#endif
