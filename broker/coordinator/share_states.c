/* The share coordinator as a kind of shard (host.h); see share_states.h. */
#include "broker/coordinator/share_states.h"

#include "base/mem.h"
#include "broker/coordinator/host.h"
#include "broker/link/forward.h"
#include "broker/replica/log/trim.h"

struct broker_share_states {
    struct shard_hosts hosts;
    struct share_state_config config;
};

int32_t broker_share_states_partition(const struct broker_share_states *states,
                                      struct share_key key)
{
    struct arena arena = {0};
    int32_t partition = shard_hosts_partition(&states->hosts, share_key_text(key, &arena));
    arena_fini(&arena);
    return partition;
}

void broker_share_states_create_topic(struct broker *broker)
{
    if (metadata_feature_level(broker->image, slice_str(METADATA_SHARE_FEATURE)) > 0) {
        broker_forward_create_topic(broker->forward, slice_str(SHARE_STATE_TOPIC), NULL);
    }
}

const struct share_state_shard *broker_share_states_next(const struct broker_share_states *states,
                                                         size_t *at)
{
    return shard_of(shard_hosts_next(&states->hosts, at));
}

/* The shard has no effects, but may want an earlier tick. */
static void reschedule(struct shard_host *host)
{
    struct share_state_effects none = {0};
    shard_host_apply(host, &none);
}

enum err broker_share_states_submit(struct broker_share_states *states, int32_t partition,
                                    const struct share_state_request *request)
{
    struct shard_host *host = shard_hosts_get(&states->hosts, partition);
    if (host == NULL) {
        return ERR_NOT_COORDINATOR;
    }
    TRY(share_state_shard_submit(host->shard, request, net_now_ms(states->hosts.broker->loop)));
    reschedule(host);
    return ERR_NONE;
}

/* ---- the shard's type ---- */

/* Without a record that cannot be read, accepted records would be delivered again. */
static enum err replay(struct shard_host *host, const struct wire_batch *batch,
                       const struct wire_record *record)
{
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return ERR_NONE;
    }
    enum err e =
        share_state_shard_replay(host->shard, record->offset,
                                 (struct shard_record){.key = record->key, .value = record->value});
    return e == ERR_NONE ? ERR_NONE : ERR_INVALID_RECORD; /* no fault of the disk */
}

static void step(struct shard_host *host, struct shard_event event, void *out)
{
    const struct broker *broker = host->hosts->broker;
    struct share_state_now now = {net_now_ms(broker->loop), net_wall_ms(broker->loop),
                                  broker->image};
    switch (event.kind) {
    case SHARD_LOADED:
        share_state_shard_loaded(host->shard, host->log.load_end, now);
        break;
    case SHARD_TICK:
        share_state_shard_tick(host->shard, now, out);
        break;
    case SHARD_APPEND_DONE:
        share_state_shard_append_done(host->shard, event.error, out);
        break;
    case SHARD_UNLOAD:
        share_state_shard_unload(host->shard, out);
        break;
    }
}

static int64_t deadline(const struct shard_host *host)
{
    return share_state_shard_deadline(host->shard);
}

static const struct shard_append *appends(const void *out)
{
    return ((const struct share_state_effects *)out)->append;
}

/* A disk that fails here takes the replica offline, and the host with it. */
static void prune(struct broker *broker, struct uuid topic_id, int32_t partition, int64_t below)
{
    struct replica *r = broker_replica(broker, topic_id, partition);
    if (r == NULL || !replica_is_online(r)) {
        return;
    }
    enum err e = replica_trim(r, &below);
    if (e != ERR_NONE) {
        log_warn(broker->log, "share-state", "log not pruned", "partition=%d error=%s", partition,
                 err_name(e));
    }
}

static void deliver(struct shard_host *host, void *effects)
{
    struct share_state_effects *out = effects;
    struct broker *broker = host->hosts->broker;
    struct uuid topic_id = host->log.topic_id;
    int32_t partition = host->partition;
    for (const struct share_state_reply *reply = out->replies; reply != NULL; reply = reply->next) {
        struct share_token *token = reply->token;
        token->reply(token, reply);
    }
    if (out->prune_below > 0) {
        prune(broker, topic_id, partition, out->prune_below);
    }
    share_state_effects_clear(out);
}

static void free_host(struct shard_host *host)
{
    share_state_shard_free(host->shard);
    mem_free(host);
}

static const struct shard_type share_state_type = {
    .name = "share-state",
    .topic = SHARE_STATE_TOPIC,
    .alone_max = SHARE_STATE_SNAPSHOT,
    .effects_size = sizeof(struct share_state_effects),
    .replay = replay,
    .step = step,
    .deadline = deadline,
    .appends = appends,
    .deliver = deliver,
    .free = free_host,
};

/* ---- changes of the metadata ---- */

void broker_share_states_elected(struct broker_share_states *states, struct replica *r)
{
    broker_share_states_resigned(states, r->index);
    struct shard_host *host = MEM_NEW(struct shard_host);
    host->shard = share_state_shard_new(&states->config);
    shard_hosts_add(&states->hosts, host, r);
}

void broker_share_states_resigned(struct broker_share_states *states, int32_t partition)
{
    shard_hosts_remove(&states->hosts, partition);
}

void broker_share_states_topics_changed(struct broker_share_states *states)
{
    size_t at = 0;
    for (struct shard_host *host; (host = shard_hosts_next(&states->hosts, &at)) != NULL;) {
        share_state_shard_topics_changed(host->shard);
        reschedule(host);
    }
}

/* ---- life ---- */

struct broker_share_states *broker_share_states_new(struct broker *broker)
{
    struct broker_share_states *states = MEM_NEW(struct broker_share_states);
    const struct settings *s = broker->settings;
    states->hosts = (struct shard_hosts){.type = &share_state_type, .broker = broker};
    states->config = (struct share_state_config){
        .updates_per_snapshot =
            settings_int(s, "share.coordinator.snapshot.update.records.per.snapshot"),
        .write_timeout_ms = settings_int(s, "share.coordinator.write.timeout.ms"),
        .cold_snapshot_interval_ms =
            settings_int(s, "share.coordinator.cold.partition.snapshot.interval.ms"),
        .prune_interval_ms = settings_int(s, "share.coordinator.state.topic.prune.interval.ms")};
    return states;
}

void broker_share_states_free(struct broker_share_states *states)
{
    if (states == NULL) {
        return;
    }
    shard_hosts_fini(&states->hosts);
    mem_free(states);
}
