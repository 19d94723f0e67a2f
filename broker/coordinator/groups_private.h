/* What the files of broker/coordinator/groups.h share: hosts of shards and requests in flight. */
#ifndef BROKER_GROUPS_PRIVATE_H
#define BROKER_GROUPS_PRIVATE_H

#include "base/map.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/state_log.h"

/* One led partition of __consumer_offsets. */
struct group_host {
    struct broker_groups *groups;
    struct state_log log;
    int32_t partition;
    struct group_shard *shard;
    struct net_timer timer; /* the shard's deadline */
};

struct broker_groups {
    struct broker *broker;
    struct map hosts; /* struct group_host, by partition */
    struct group_config config;
    int64_t acls_offset; /* of the image that shards have */
};

static inline struct group_time group_now(const struct broker *broker)
{
    return (struct group_time){net_now_ms(broker->loop), net_wall_ms(broker->loop)};
}

/* The host of a group's partition, or NULL: not led here. */
struct group_host *group_host_of(struct broker_groups *groups, struct slice group_id);

/* groups_effects.c: obeys `out` and clears it. */
void group_host_obey(struct group_host *host, struct group_effects *out);

/* What state_log tells. */
void group_host_append_done(void *arg, uint64_t append_id, enum err e);

#endif
