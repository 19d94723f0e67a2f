/* Shards come and go with the leadership of their partitions. */
#include "broker/coordinator/groups.h"

#include "base/mem.h"
#include "broker/coordinator/groups_private.h"
#include "broker/group/records.h"
#include "broker/replica/logdir/dirs.h"
#include "security/acl/guard.h"
#include "metadata/settings/unsupported.h"

enum { MS_PER_MINUTE = 60000 };

struct group_host *group_host_of(struct broker_groups *groups, struct slice group_id)
{
    const struct metadata_topic *topic =
        metadata_topic_by_name(groups->broker->image, slice_str(OFFSETS_TOPIC));
    if (topic == NULL) {
        return NULL;
    }
    int32_t partition = group_partition_for(group_id, topic->partition_count);
    return map_get(&groups->hosts, MAP_KEY(partition));
}

struct group_shard *broker_groups_shard(const struct broker_groups *groups, struct slice group_id)
{
    const struct group_host *host =
        group_host_of((struct broker_groups *)(uintptr_t)groups, group_id);
    return host == NULL ? NULL : host->shard;
}

struct group_shard *broker_groups_shard_of(const struct broker_groups *groups, int32_t partition)
{
    const struct group_host *host = map_get(&groups->hosts, MAP_KEY(partition));
    return host == NULL ? NULL : host->shard;
}

struct replica *broker_groups_replica(const struct broker_groups *groups, struct slice group_id)
{
    const struct group_host *host =
        group_host_of((struct broker_groups *)(uintptr_t)groups, group_id);
    return host == NULL ? NULL
                        : broker_replica(groups->broker, host->log.topic_id, host->partition);
}

struct group_shard *broker_groups_next(const struct broker_groups *groups, size_t *at)
{
    const struct group_host *host = map_next(&groups->hosts, at);
    return host == NULL ? NULL : host->shard;
}

size_t broker_groups_count(const struct broker_groups *groups)
{
    return groups->hosts.count;
}

/* ---- coming and going ---- */

static void on_timer(void *arg)
{
    struct group_host *host = arg;
    struct group_effects out = {0};
    group_shard_tick(host->shard, group_now(host->groups->broker), &out);
    group_host_obey(host, &out);
}

static enum err end_transaction(struct group_host *host, const struct wire_batch *batch,
                                const struct wire_record *record)
{
    int16_t type;
    TRY(wire_control_key_decode(record->key, &type));
    if (type == WIRE_CONTROL_COMMIT || type == WIRE_CONTROL_ABORT) {
        group_shard_end_transaction(host->shard, batch->producer_id, type == WIRE_CONTROL_COMMIT);
    }
    return ERR_NONE;
}

static enum err on_replay(void *arg, const struct wire_batch *batch,
                          const struct wire_record *record)
{
    struct group_host *host = arg;
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return end_transaction(host, batch, record);
    }
    bool transactional = wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL);
    /* A record that cannot be read is logged by the shard and left out. */
    enum err ignored = group_shard_replay(host->shard, transactional ? batch->producer_id : -1,
                                          record->key, record->value);
    (void)ignored;
    return ERR_NONE;
}

static void on_loaded(void *arg)
{
    struct group_host *host = arg;
    struct group_effects out = {0};
    group_shard_loaded(host->shard, group_now(host->groups->broker), &out);
    group_host_obey(host, &out);
}

static void on_failed(void *arg)
{
    struct group_host *host = arg;
    broker_groups_resigned(host->groups, host->partition);
}

static bool is_guarded(const struct broker *broker)
{
    return broker->guard != NULL && broker->guard->authorizer != NULL;
}

void broker_groups_elected(struct broker_groups *groups, struct replica *r)
{
    broker_groups_resigned(groups, r->index);
    struct group_host *host = MEM_NEW(struct group_host);
    struct group_config config = groups->config;
    struct state_log_owner owner = {.replay = on_replay,
                                    .loaded = on_loaded,
                                    .failed = on_failed,
                                    .append_done = group_host_append_done,
                                    .arg = host,
                                    .alone_max = GROUP_OFFSET_TYPE_MAX};
    config.seed = uuid_random().lo;
    config.from_zookeeper = groups->broker->dirs->from_zookeeper;
    config.guarded = is_guarded(groups->broker);
    host->groups = groups;
    host->partition = r->index;
    host->shard = group_shard_new(&config, groups->broker->log);
    group_shard_set_image(host->shard, groups->broker->image, true);
    net_timer_init(&host->timer, groups->broker->loop, on_timer, host);
    map_put(&groups->hosts, MAP_KEY(host->partition), host);
    state_log_open(&host->log, r, &owner);
}

void broker_groups_resigned(struct broker_groups *groups, int32_t partition)
{
    struct group_host *host = map_remove(&groups->hosts, MAP_KEY(partition));
    if (host == NULL) {
        return;
    }
    struct group_effects out = {0};
    state_log_close(&host->log);
    group_shard_unload(host->shard, &out);
    group_host_obey(host, &out);
    net_timer_stop(&host->timer);
    group_shard_free(host->shard);
    mem_free(host);
}

void broker_groups_topic_deleted(struct broker_groups *groups, struct slice topic,
                                 struct uuid topic_id)
{
    (void)topic_id;
    size_t at = 0;
    for (struct group_host *host = map_next(&groups->hosts, &at); host != NULL;
         host = map_next(&groups->hosts, &at)) {
        struct group_effects out = {0};
        group_shard_topics_deleted(host->shard, &topic, 1, group_now(groups->broker), &out);
        group_host_obey(host, &out);
    }
}

void broker_groups_publish(struct broker_groups *groups, bool topics_changed)
{
    size_t at = 0;
    int64_t acls_offset = metadata_acls_offset(groups->broker->image);
    /* What expressions find depends on both. */
    topics_changed |= is_guarded(groups->broker) && acls_offset != groups->acls_offset;
    groups->acls_offset = acls_offset;
    for (struct group_host *host; (host = map_next(&groups->hosts, &at)) != NULL;) {
        group_shard_set_image(host->shard, groups->broker->image, topics_changed);
    }
}

/* ---- life ---- */

/* By its short name, or by that of Kafka's class. */
static void read_assignors(const struct settings *s, struct group_config *config)
{
    static const char setting[] = "group.consumer.assignors";
    struct arena arena = {0};
    char **names = settings_list(s, setting, &arena);
    bool range = names[0] != NULL && strcasestr(names[0], "range") != NULL;
    config->consumer_assignor = range ? "range" : "uniform";
    config->has_one_assignor =
        names[0] != NULL && names[1] == NULL &&
        !settings_is_ignored(settings_str(s, SETTINGS_IGNORED), slice_str(setting));
    arena_fini(&arena);
}

/* Which ways a group may change its protocol. */
static void read_migration_policy(const struct settings *s, struct group_config *config)
{
    const char *policy = settings_str(s, "group.consumer.migration.policy");
    bool both = strcasecmp(policy, "BIDIRECTIONAL") == 0;
    config->consumer_upgrade = both || strcasecmp(policy, "UPGRADE") == 0;
    config->consumer_downgrade = both || strcasecmp(policy, "DOWNGRADE") == 0;
}

static struct group_config read_config(const struct settings *s)
{
    struct group_config config = group_config_defaults();
    config.min_session_timeout_ms = settings_int(s, "group.min.session.timeout.ms");
    config.max_session_timeout_ms = settings_int(s, "group.max.session.timeout.ms");
    config.initial_rebalance_delay_ms = settings_int(s, "group.initial.rebalance.delay.ms");
    config.max_size = settings_int(s, "group.max.size");
    config.offset_metadata_max_bytes = settings_int(s, "offset.metadata.max.bytes");
    config.offsets_retention_ms =
        (int64_t)settings_int(s, "offsets.retention.minutes") * MS_PER_MINUTE;
    config.offsets_retention_check_ms = settings_long(s, "offsets.retention.check.interval.ms");
    config.commit_timeout_ms = settings_int(s, "offsets.commit.timeout.ms");
    config.consumer_session_timeout_ms = settings_int(s, "group.consumer.session.timeout.ms");
    config.consumer_heartbeat_interval_ms = settings_int(s, "group.consumer.heartbeat.interval.ms");
    config.consumer_min_session_timeout_ms =
        settings_int(s, "group.consumer.min.session.timeout.ms");
    config.consumer_max_session_timeout_ms =
        settings_int(s, "group.consumer.max.session.timeout.ms");
    config.consumer_min_heartbeat_interval_ms =
        settings_int(s, "group.consumer.min.heartbeat.interval.ms");
    config.consumer_max_heartbeat_interval_ms =
        settings_int(s, "group.consumer.max.heartbeat.interval.ms");
    config.consumer_max_size = settings_int(s, "group.consumer.max.size");
    read_assignors(s, &config);
    read_migration_policy(s, &config);
    return config;
}

struct broker_groups *broker_groups_new(struct broker *broker)
{
    struct broker_groups *groups = MEM_NEW(struct broker_groups);
    groups->broker = broker;
    groups->config = read_config(broker->settings);
    return groups;
}

void broker_groups_free(struct broker_groups *groups)
{
    if (groups == NULL) {
        return;
    }
    size_t at = 0;
    for (struct group_host *host = map_next(&groups->hosts, &at); host != NULL;
         host = map_next(&groups->hosts, &at)) {
        broker_groups_resigned(groups, host->partition);
    }
    map_fini(&groups->hosts);
    mem_free(groups);
}
