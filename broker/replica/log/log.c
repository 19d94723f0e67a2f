/* The log of a replica and the producer state that goes with it. */
#include "broker/replica/log/log.h"

#include <stdio.h>

#include "base/prng.h"
#include "broker/clock.h"
#include "broker/replica/ingest/codecs.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/log/producers.h"
#include "broker/replica/log/start.h"
#include "broker/replica/replicas_private.h"
#include "metadata/defaults.h"
#include "proto/kafka/compress.h"
#include "store/log/prefix.h"

/* ---- checkpoints ---- */

/* A log that was just closed has everything flushed. */
static int64_t recovery_point_of(const struct replica *r)
{
    if (r->job != NULL) {
        return r->job->recovery_point;
    }
    return r->log == NULL ? r->part.log_end_offset : store_log_recovery_point(r->log);
}

static struct checkpoint_entry entry_of(const struct hosted_log *h)
{
    const struct replica *r = container_of(h, struct replica, hosted);
    return (struct checkpoint_entry){.high_watermark = r->part.high_watermark,
                                     .recovery_point = recovery_point_of(r),
                                     .log_start = replica_confirmed_start(r),
                                     .compacted = r->compaction.done_to,
                                     .gaps_unsafe_below =
                                         r->config.compact ? r->compaction.gaps_unsafe_below : -1};
}

static void start_synced(struct hosted_log *h)
{
    struct replica *r = container_of(h, struct replica, hosted);
    replica_check_low(r);
    replica_tell(r, BROKER_NEWS_START);
}

void replica_log_init(struct replica *r)
{
    static const struct hosted_owner owner = {entry_of, start_synced};
    hosted_log_init(&r->hosted, &owner, r->topic, r->index);
}

/* ---- producer state ---- */

/* Also by an unconfirmed clock, as just after a start: a producer that stays known by an old batch
 * gets a fatal error for its next one. */
void replica_log_drop_stale_producers(struct replica *r)
{
    if (r->producers.compacted_below > 0) {
        int64_t expiration_ms = settings_int(r->broker->settings, "producer.id.expiration.ms");
        struct broker_time now = broker_clock_now(r->broker);
        int64_t now_ms =
            max_i64(now.earliest_ms, min_i64(net_wall_ms(r->broker->loop), now.latest_ms));
        producers_expire_compacted(&r->producers, now_ms - expiration_ms);
    }
}

/* 0: none is written. One that lacks producers would hide that loss from the next start. */
static int64_t snapshot_offset(const struct replica *r)
{
    return replica_has_lost_producers(r) ? 0 : store_log_end_offset(r->log);
}

struct store_snapshot replica_log_snapshot(const struct replica *r)
{
    return replica_producers_snapshot(&r->producers, snapshot_offset(r), r->remote != NULL);
}

void replica_log_rolled(void *arg, int64_t base_offset)
{
    (void)base_offset;
    replica_flush_in_background(arg, 0); /* the segment that is full now */
}

/* ---- settings ---- */

static int compression_of(const struct replica *r)
{
    static const char *const names[] = {"uncompressed", "gzip", "snappy", "lz4", "zstd"};
    struct settings_view view = broker_settings_view(r->broker);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (settings_topic_has(&view, slice_str(r->topic), "compression.type", names[i])) {
            return (int)i;
        }
    }
    return BROKER_CODEC_OF_PRODUCER;
}

static bool has_items(const struct replica *r, const char *name)
{
    struct settings_view view = broker_settings_view(r->broker);
    struct arena arena = {0};
    const char *list = settings_topic_effective(&view, slice_str(r->topic), name, &arena).value;
    bool has = list != NULL && list[0] != '\0';
    arena_fini(&arena);
    return has;
}

static struct replica_config resolve_replica(const struct replica *r)
{
    struct settings_view view = broker_settings_view(r->broker);
    struct slice topic = slice_str(r->topic);
    return (struct replica_config){
        .max_message_bytes = (int32_t)replica_log_setting(r, "max.message.bytes"),
        .max_decompressed_bytes = (int32_t)replica_log_setting(r, "max.decompressed.message.bytes"),
        .compact = settings_topic_has(&view, topic, "cleanup.policy", "compact"),
        .delete = settings_topic_has(&view, topic, "cleanup.policy", "delete"),
        .log_append_time =
            settings_topic_has(&view, topic, "message.timestamp.type", "LogAppendTime"),
        .timestamp_before_max_ms = replica_log_setting(r, "message.timestamp.before.max.ms"),
        .flush_ms = replica_log_setting(r, "flush.ms"),
        .leader_throttled = has_items(r, "leader.replication.throttled.replicas"),
        .follower_throttled = has_items(r, "follower.replication.throttled.replicas"),
        .timestamp_after_max_ms = replica_log_setting(r, "message.timestamp.after.max.ms"),
        .delete_retention_ms = replica_log_setting(r, "delete.retention.ms"),
        .compression = compression_of(r),
        .check_compressed = settings_bool(r->broker->settings, "craft.produce.check.compressed")};
}

static struct store_log_config resolve_log(const struct replica *r, bool compact)
{
    struct store_log_config config = STORE_LOG_CONFIG_DEFAULT;
    config.segment_ms = replica_log_setting(r, "segment.ms");
    if (compact) { /* only closed segments are compacted */
        config.segment_ms =
            min_i64(config.segment_ms, replica_log_setting(r, "max.compaction.lag.ms"));
    }
    config.segment_jitter_ms =
        min_i64(replica_log_setting(r, "segment.jitter.ms"), config.segment_ms);
    config.segment_bytes = (int32_t)replica_log_setting(r, "internal.segment.bytes");
    if (config.segment_bytes == 0) {
        config.segment_bytes = (int32_t)replica_log_setting(r, "segment.bytes");
    }
    config.index_interval_bytes = (int32_t)replica_log_setting(r, "index.interval.bytes");
    config.index_bytes_max = (int32_t)replica_log_setting(r, "segment.index.bytes");
    config.flush_messages = replica_log_setting(r, "flush.messages");
    config.removals_max = REPLICA_REMOVALS_MAX;
    return config;
}

/* Valid until the next call. */
static const struct resolved_settings *resolve(const struct replica *r)
{
    const struct metadata_image *image = r->broker->image;
    struct resolved_settings *last = &r->broker->replicas->resolved;
    bool has_own =
        metadata_config_resource(image, METADATA_CONFIG_TOPIC, slice_str(r->topic)) != NULL;
    struct uuid topic_id = has_own ? r->topic_id : UUID_ZERO;
    if (!last->is_valid || !uuid_eq(last->topic_id, topic_id)) {
        *last = (struct resolved_settings){true, topic_id, .replica = resolve_replica(r)};
        last->log = resolve_log(r, last->replica.compact);
        struct settings_view view = broker_settings_view(r->broker);
        last->partition = (struct partition_config){
            .min_insync_replicas = metadata_min_isr_setting(&view, slice_str(r->topic)),
            .skips_adding = metadata_has_safe_defaults(image),
            .replica_lag_time_max_ms =
                settings_long(r->broker->settings, "replica.lag.time.max.ms")};
    }
    return last;
}

/* Partitions that were made together shall not all roll at once; each keeps what it has drawn. */
static int64_t segment_jitter_ms(const struct replica *r, int64_t most_ms)
{
    struct prng draw;
    uint64_t seed = 0;
    memcpy(&seed, r->key, sizeof seed);
    prng_init(&draw, seed + (uint64_t)r->index * 31 + (uint64_t)r->broker->id);
    return most_ms == 0 ? 0 : (int64_t)(prng_next(&draw) % (uint64_t)most_ms);
}

struct store_log_config replica_log_config(const struct replica *r)
{
    struct store_log_config config = resolve(r)->log;
    config.segment_jitter_ms = segment_jitter_ms(r, config.segment_jitter_ms);
    if (broker_topic_is_internal(slice_str(r->topic))) {
        config.disk_reserve = STORE_RESERVE_HALF;
    }
    if (r->broker->replicas->listed_as_synced.count > 0) {
        config.flush_messages = replica_flush_messages(r);
    }
    return config;
}

/* "*", or this partition on this broker. */
static bool is_throttled(const struct replica *r, const char *name)
{
    struct settings_view view = broker_settings_view(r->broker);
    struct slice topic = slice_str(r->topic);
    char pair[32];
    snprintf(pair, sizeof pair, "%" PRId32 ":%" PRId32, r->index, r->broker->id);
    return settings_topic_has(&view, topic, name, "*") ||
           settings_topic_has(&view, topic, name, pair);
}

void replica_log_configure(struct replica *r)
{
    struct store_log_config config = replica_log_config(r);
    const struct resolved_settings *resolved = resolve(r);
    r->part.config = resolved->partition;
    r->config = resolved->replica;
    r->config.asks_for_syncs = config.flush_messages < INT64_MAX || r->config.flush_ms < INT64_MAX;
    r->config.leader_throttled =
        r->config.leader_throttled && is_throttled(r, "leader.replication.throttled.replicas");
    r->config.follower_throttled =
        r->config.follower_throttled && is_throttled(r, "follower.replication.throttled.replicas");
    broker_codecs_set(r->broker->codecs, r->topic_id, r->topic,
                      (struct broker_codec){r->config.compression, r->config.max_message_bytes});
    if (r->job != NULL) {
        r->job->outdated = true;
    }
    if (r->log != NULL) {
        store_log_configure(r->log, &config);
    }
}

/* ---- delete ---- */

void replica_log_delete(struct replica *r)
{
    replica_dispose_fn *dispose =
        r->change.becomes_stray ? replica_job_set_aside : replica_job_delete;
    replica_flush_detach(r);
    replica_job_leave(r, dispose);
    if (r->log != NULL) {
        dispose(r->dir, r->log);
        r->log = NULL;
    } else if (r->failing.open && r->dir->online && !r->change.becomes_stray &&
               !broker_journal_awaits_replay(r->dir)) { /* the replay would miss its files */
        replica_job_delete_unopened(r);
    }
}

void replica_log_give_up(struct replica *r)
{
    replica_job_leave(r, NULL);
    replica_flush_detach(r);
    store_log_abandon(r->log);
    r->log = NULL;
}

/* ---- into another directory ---- */

void replica_log_replace(struct replica *r, struct store_log *log, struct hosted_log *future)
{
    ASSERT(store_log_end_offset(log) == store_log_end_offset(r->log));
    replica_flush_detach(r);
    if (r->part.role == PARTITION_ROLE_LEADER) {
        store_log_assign_epoch(log, r->part.state.leader_epoch);
    }
    if (r->remote != NULL) {
        store_log_inherit_epochs(log, r->log);
    }
    replica_job_retire(r->dir, r->log, future->dir);
    hosted_log_replace(&r->hosted, future);
    r->log = log;
    r->dir = future->dir;
    store_log_set_owner(log, replica_log_rolled, r);
    replica_log_configure(r);
    replica_flush_soon(r, 0); /* its name is new, and records may wait to count */
}
