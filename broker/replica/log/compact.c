/* See compact.h. */
#include "broker/replica/log/compact.h"

#include "base/mem.h"
#include "base/system.h"
#include "broker/clock.h"
#include "broker/replica/log/authority.h"
#include "broker/replica/log/job.h"
#include "broker/replica/log/log.h"
#include "broker/replica/log/overlap.h"
#include "broker/replica/log/read.h"
#include "broker/replica/log/remote.h"
#include "broker/replica/log/txn.h"
#include "broker/replica/log/mirrored.h"
#include "metadata/record/format.h"
#include "metadata/way_back.h"

enum { MAP_BYTES_MIN = 1 << 20, BUFFER_BYTES_MIN = 8192 };

/* The buffer is allocated whole, and a larger one makes no disk faster. */
enum { BUFFER_BYTES_MAX = 64 << 20 };

/* The map grows until the keys of one batch fit, which they never would at a load of 0. */
static const double MAP_LOAD_MIN = 0.1;

/* ---- claims ---- */

struct replica_claim *replica_claim(const struct replica *r, struct broker_dir *dir)
{
    struct replica_claim *claim = MEM_NEW(struct replica_claim);
    claim->dir = dir;
    claim->name = store_dir_format(slice_str(r->topic), r->index);
    name_use_add(&dir->names, &claim->use, claim->name.text, NAME_CLAIMED);
    return claim;
}

void replica_claim_end(struct replica_claim *claim)
{
    name_use_remove(&claim->dir->names, &claim->use);
    replica_jobs_wake(claim->dir, claim->name.text);
    mem_free(claim);
}

/* ---- rounds ---- */

/* Features at level 0 alone show no migration. After `craft migrate copy`, which records none, all
 * brokers go back together, and `rollback` drops the batches. */
bool replica_avoids_empty_batches(const struct replica *r)
{
    const struct metadata_image *image = r->broker->image;
    return strcmp(r->topic, "__transaction_state") == 0 &&
           (metadata_format_encoding(image) == METADATA_ENCODING_KAFKA ||
            (metadata_awaits_finalize(image) && metadata_way_back_is_open(image)));
}

bool replica_may_compact(const struct replica *r)
{
    return r->config.compact && !r->compaction.impossible && !replica_is_tiered(r) &&
           r->broker->replicas->all_open && replica_is_online(r) &&
           replica_segment_turn(r, SEGMENT_JOB_COMPACTION) == SEGMENT_TURN_RUN;
}

/* How far this replica may go. Under a leader that does not report, a follower has to go by its own
 * settings, or its log would grow without limit. */
static struct replica_leader_compaction allowance(struct replica *r)
{
    const struct replica_leader_compaction *told = &r->compaction.leader;
    bool is_current =
        r->part.role == PARTITION_ROLE_FOLLOWER && told->leader_id == r->part.state.leader;
    if (replica_has_authority(r) || (is_current && told->done_to < 0)) {
        return (struct replica_leader_compaction){.done_to = replica_compactable_end(r),
                                                  .tombstones_from = INT64_MAX};
    }
    return is_current ? *told : (struct replica_leader_compaction){0};
}

struct clean_wishes replica_compact_wishes(struct replica *r)
{
    struct settings_view view = broker_settings_view(r->broker);
    return (struct clean_wishes){
        .cleaned_to = r->compaction.done_to,
        .last_stable_offset = min_i64(replica_last_stable_offset(r), allowance(r).done_to),
        .now_ms = broker_clock_earliest_ms(r->broker),
        .min_lag_ms = replica_log_setting(r, "min.compaction.lag.ms"),
        .max_lag_ms = replica_log_setting(r, "max.compaction.lag.ms"),
        .min_ratio =
            settings_topic_double(&view, slice_str(r->topic), "min.cleanable.dirty.ratio")};
}

enum err replica_compact_range(struct replica *r, struct clean_range *range)
{
    *range = (struct clean_range){0};
    if (store_log_active_base(r->log) <= max_i64(r->compaction.done_to, replica_local_start(r))) {
        return ERR_NONE; /* as most logs are: no setting needs to be looked up */
    }
    if (r->part.high_watermark < r->producers.markers_unknown_below) {
        return ERR_NONE; /* a record must not replace another before its marker is replicated */
    }
    if (store_log_has_journaled_closed_segment(r->log)) {
        broker_journal_release(r->dir, r->log); /* a later round will take that segment */
    }
    struct clean_wishes wishes = replica_compact_wishes(r);
    store_log_nowait_begin(r->log);
    enum err e = store_log_clean_range(r->log, &wishes, range);
    int64_t missed = store_log_nowait_end(r->log);
    if (e == ERR_WOULD_BLOCK) {
        replica_preload(r, missed, INT64_MAX, NULL);
        return ERR_NONE; /* not due yet; the cleaner asks again */
    }
    return e;
}

static struct clean_producer *active_producers(const struct producers *ps, size_t *count)
{
    struct clean_producer *list = mem_zalloc(ps->by_id.count + 1, sizeof *list);
    size_t at = 0;
    *count = 0;
    for (const struct producer *p = producers_next(ps, &at); p != NULL;
         p = producers_next(ps, &at)) {
        int64_t retry_from = p->batches_count == 0 ? -1 : p->batches[0].last_offset;
        list[(*count)++] = (struct clean_producer){p->id, retry_from, p->epoch};
    }
    return list;
}

int64_t replica_join_period_ms(const struct replica *r)
{
    return clean_period_ms(
        (struct clean_policy){.compacts = r->config.compact,
                              .deletes = r->config.delete,
                              .segment_ms = replica_log_setting(r, "segment.ms"),
                              .retention_ms = replica_log_setting(r, "retention.ms")});
}

void replica_compact_options(struct replica *r, struct store_clean_options *options)
{
    const struct settings *s = r->broker->settings;
    int64_t threads = max_i64(1, settings_int(s, "log.cleaner.threads"));
    int64_t map_bytes = settings_long(s, "log.cleaner.dedupe.buffer.size") / threads;
    int64_t buffer_bytes = settings_int(s, "log.cleaner.io.buffer.size") / threads;
    options->map_bytes = (uint64_t)max_i64(map_bytes, MAP_BYTES_MIN);
    /* Once any number was taken. */
    double load = settings_double(s, "log.cleaner.io.buffer.load.factor");
    options->map_load = load < MAP_LOAD_MIN ? MAP_LOAD_MIN : load > 1 ? 1 : load;
    options->buffer_bytes =
        (uint32_t)min_i64(max_i64(buffer_bytes, BUFFER_BYTES_MIN), BUFFER_BYTES_MAX);
    system_random(options->secret, sizeof options->secret);
    options->period_ms = replica_join_period_ms(r);
    options->high_watermark = r->part.high_watermark;
    struct broker_time now = broker_clock_now(r->broker);
    options->now_ms = now.earliest_ms;
    struct replica_leader_compaction allowed = allowance(r);
    options->held = (struct clean_held){.any = true, .from = allowed.tombstones_from};
    options->delete_retention_ms =
        max_i64(replica_log_setting(r, "delete.retention.ms"), allowed.delete_retention_ms);
    /* A delete horizon is a stamp, so it counts from the latest time. */
    options->delete_retention_ms += min_i64(now.latest_ms - now.earliest_ms,
                                            INT64_MAX - max_i64(options->delete_retention_ms, 0));
    options->take_producers = active_producers(&r->producers, &options->producers_count);
    options->evicted =
        (struct clean_evicted){r->producers.evicted.id_end,
                               options->now_ms - settings_int(s, "producer.id.expiration.ms")};
}

void replica_compact_swap(struct replica *r, struct store_cleaning *cleaning)
{
    store_cleaning_swap(cleaning, r->log);
    replica_empty_trash_later(r);
}

void replica_empty_trash_later(struct replica *r)
{
    replicas_empty_later(r->broker, store_log_take_trash(r->log),
                         replica_log_setting(r, "file.delete.delay.ms"));
}

void replica_compacted(struct replica *r, int64_t offset)
{
    r->compaction.done_to = offset;
    r->compaction.tombstones_from = min_i64(r->compaction.tombstones_from, offset);
    replicas_checkpoints_hurry(r->broker);
}

bool replica_note_unsafe_gaps(struct replica *r, int64_t below)
{
    if (below <= r->compaction.gaps_unsafe_below) {
        return false;
    }
    r->compaction.gaps_unsafe_below = below;
    replicas_checkpoints_hurry(r->broker);
    return true;
}

void replica_compact_cut(struct replica *r, const struct store_log *log)
{
    r->compaction.done_to = min_i64(r->compaction.done_to, store_log_active_base(log));
    r->compaction.tombstones_from =
        min_i64(r->compaction.tombstones_from, store_log_active_base(log));
}
