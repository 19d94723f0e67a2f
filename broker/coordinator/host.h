/* The driver of every coordinator. A coordinator is a pure state machine, a shard, for each
 * partition of its internal topic that this broker leads. The shard's host loads it from the
 * partition's log, runs its timer, and applies its effects: first the appends, in order, then
 * whatever else the coordinator has. A kind of coordinator is a struct shard_type.
 *
 *     struct group_effects out = {0};
 *     group_shard_request(host->shard, &request, now, &out);
 *     shard_host_apply(host, &out);
 */
#ifndef BROKER_COORDINATOR_HOST_H
#define BROKER_COORDINATOR_HOST_H

#include "base/map.h"
#include "broker/coordinator/state_log.h"
#include "proto/kafka/shard_append.h"

struct shard_host;

/* What happens to a shard of any kind. */
struct shard_event {
    enum { SHARD_LOADED, SHARD_TICK, SHARD_APPEND_DONE, SHARD_UNLOAD } kind;
    uint64_t append_id; /* these two with SHARD_APPEND_DONE */
    enum err error;
};

/* `out` is the shard's own structure of effects. */
struct shard_type {
    const char *name; /* in the broker's log */
    const char *topic;
    int16_t alone_max; /* these two as in struct state_log_owner */
    bool outlives_epoch;
    size_t effects_size;
    enum err (*replay)(struct shard_host *host, const struct wire_batch *batch,
                       const struct wire_record *record);
    void (*step)(struct shard_host *host, struct shard_event event, void *out);
    /* Monotonic time of the next tick; INT64_MAX: none. */
    int64_t (*deadline)(const struct shard_host *host);
    const struct shard_append *(*appends)(const void *out);
    /* Applies the other effects, and clears `out`. */
    void (*deliver)(struct shard_host *host, void *out);
    /* Frees the shard and the host's memory. */
    void (*free)(struct shard_host *host);
};

/* The hosts of one kind on a broker. */
struct shard_hosts {
    const struct shard_type *type;
    struct broker *broker;
    struct map by_partition;
    int64_t loading_bytes; /* see struct state_log_owner */
};

/* May be embedded in a larger structure of its coordinator. */
struct shard_host {
    void *shard;
    struct shard_hosts *hosts;
    int32_t partition;
    struct state_log log;
    struct net_timer timer; /* the shard's deadline */
};

/* This broker leads `r`, which has no host: takes `host`, whose shard is new, and loads it. */
void shard_hosts_add(struct shard_hosts *hosts, struct shard_host *host, struct replica *r);

/* Unloads and frees the partition's shard, if there is one. */
void shard_hosts_remove(struct shard_hosts *hosts, int32_t partition);

/* Removes all. */
void shard_hosts_fini(struct shard_hosts *hosts);

/* The partition that owns a group id or transactional id; -1: the topic does not exist. */
int32_t shard_hosts_partition(const struct shard_hosts *hosts, struct slice id);

/* NULL: the partition is not led here. */
struct shard_host *shard_hosts_get(const struct shard_hosts *hosts, int32_t partition);
struct shard_host *shard_hosts_find(const struct shard_hosts *hosts, struct slice id);

/* Start with *at = 0; NULL ends. */
struct shard_host *shard_hosts_next(const struct shard_hosts *hosts, size_t *at);

/* Applies the effects of a step, and clears them. */
void shard_host_apply(struct shard_host *host, void *out);

static inline void *shard_of(const struct shard_host *host)
{
    return host == NULL ? NULL : host->shard;
}

#endif
