/* See filter.h. */
#include "store/clean/filter.h"

#include "base/search.h"

/* A batch that unfolds to more cannot have been accepted. */
enum { UNFOLDED_BYTES_MAX = 128 << 20 };

/* What was found out of a batch. */
struct verdict {
    uint8_t *keeps; /* of each record */
    int32_t kept;
    int64_t horizon_ms; /* −1: none */
    bool has_tombstone;
};

static bool has_horizon(const struct wire_batch *batch)
{
    return wire_batch_has(batch, WIRE_BATCH_DELETE_HORIZON);
}

static bool is_over(const struct clean_filter *filter, const struct wire_batch *batch)
{
    return !filter->replicas_lag && has_horizon(batch) && filter->now_ms >= batch->base_timestamp;
}

/* A retention too long to be added gets no horizon, so a shorter one can still set it later. */
static int64_t new_horizon(const struct clean_filter *filter)
{
    if (filter->now_ms < 0) {
        return -1;
    }
    int64_t horizon_ms;
    return __builtin_add_overflow(filter->now_ms, filter->delete_retention_ms, &horizon_ms)
               ? -1
               : horizon_ms;
}

/* ---- looking up keys, some at a time ---- */

enum { WINDOW = 32 };

struct wanted {
    struct clean_hash key;
    int64_t offset;
    int32_t index; /* in the batch */
    bool deletes;  /* it has no value */
};

struct window {
    struct wanted records[WINDOW];
    int count;
};

static void want(struct window *w, const struct clean_map *map, const struct wire_record *record,
                 int32_t index)
{
    w->records[w->count++] = (struct wanted){clean_map_hash(map, record->key), record->offset,
                                             index, slice_is_null(record->value)};
}

/* ---- data ---- */

static void keep(const struct clean_filter *filter, struct verdict *v, const struct wanted *record,
                 bool is_clean)
{
    v->keeps[record->index] = 1;
    v->kept++;
    v->has_tombstone |= record->deletes;
    if (record->deletes && is_clean && v->horizon_ms < 0) {
        v->horizon_ms = new_horizon(filter);
    }
}

static bool is_held(const struct clean_filter *filter, const struct wire_batch *batch)
{
    return filter->held.any && wire_batch_last_offset(batch) >= filter->held.from;
}

/* Judges those of the window, whose keys the map knows. */
static void judge_window(const struct clean_filter *filter, const struct wire_batch *batch,
                         struct window *w, struct verdict *v)
{
    /* Older records of these keys may still be there when the map does not know the batch. */
    bool is_clean = wire_batch_last_offset(batch) < filter->map_end;
    bool over = is_over(filter, batch) && !is_held(filter, batch);
    for (int i = 0; i < w->count; i++) {
        const struct wanted *record = &w->records[i];
        if (record->offset >= clean_map_get(filter->map, record->key) &&
            !(record->deletes && over)) {
            keep(filter, v, record, is_clean);
        }
    }
    w->count = 0;
}

static enum err judge_data(const struct clean_filter *filter, struct wire_records records,
                           struct verdict *v)
{
    struct wire_record record;
    struct window w = {.count = 0};
    bool got = false;
    for (int32_t i = 0;; i++) {
        TRY(wire_record_next(&records, &record, &got));
        if (!got) {
            break;
        }
        if (record.offset >= filter->map_end) {
            keep(filter, v, &(struct wanted){.index = i}, false);
        } else if (!slice_is_null(record.key)) {
            want(&w, filter->map, &record, i);
        }
        if (w.count == WINDOW) {
            judge_window(filter, &records.batch, &w, v);
        }
    }
    judge_window(filter, &records.batch, &w, v);
    return ERR_NONE;
}

/* ---- markers ---- */

static enum err judge_marker(const struct clean_filter *filter, const struct wire_batch *batch,
                             struct verdict *v, struct clean_kept *kept)
{
    bool had_data = clean_txns_marker(filter->txns, batch, &kept->aborted);
    if (!had_data) {
        kept->aborted = NULL;
    }
    bool goes = !had_data && is_over(filter, batch);
    v->kept = goes ? 0 : batch->record_count;
    memset(v->keeps, !goes, (size_t)batch->record_count);
    if (!had_data && v->horizon_ms < 0) {
        v->horizon_ms = new_horizon(filter);
    }
    return ERR_NONE;
}

/* ---- batches without records ---- */

static const struct clean_producer *find_producer(const struct clean_filter *filter, int64_t id)
{
    size_t low = BISECT(i, filter->producers_count, filter->producers[i].id < id);
    bool found = low < filter->producers_count && filter->producers[low].id == id;
    return found ? &filter->producers[low] : NULL;
}

/* An active producer goes on after its last sequence number or epoch, and a replica that copies the
 * log must come to the same end (KAFKA-5490, KAFKA-17076). It must also recognize a retry of any
 * batch that the producer may have in flight, or it would refuse that as out of order. */
static bool stays_empty(const struct clean_filter *filter, const struct wire_batch *batch)
{
    const struct clean_producer *p =
        batch->producer_id < 0 ? NULL : find_producer(filter, batch->producer_id);
    int64_t last = wire_batch_last_offset(batch);
    bool is_marker = wire_batch_has(batch, WIRE_BATCH_CONTROL);
    bool is_producer_state =
        p != NULL && (p->retry_from >= 0 ? !is_marker && last >= p->retry_from
                                         : is_marker && p->epoch == batch->producer_epoch);
    bool may_be_evicted = p == NULL && batch->producer_id >= 0 &&
                          batch->producer_id < filter->evicted.id_end &&
                          batch->max_timestamp >= filter->evicted.since_ms &&
                          !wire_batch_has(batch, WIRE_BATCH_TRANSACTIONAL);
    return is_producer_state || may_be_evicted || last + 1 == filter->high_watermark;
}

/* ---- writing ---- */

static struct wire_builder_options options_of(const struct wire_batch *batch, int64_t horizon_ms)
{
    int attributes = batch->attributes & ~(WIRE_BATCH_CODEC_MASK | WIRE_BATCH_DELETE_HORIZON);
    return (struct wire_builder_options){.base_offset = batch->base_offset,
                                         .producer_id = batch->producer_id,
                                         .delete_horizon_ms = horizon_ms,
                                         .leader_epoch = batch->leader_epoch,
                                         .base_sequence = batch->base_sequence,
                                         .producer_epoch = batch->producer_epoch,
                                         .attributes = (int16_t)attributes,
                                         .compression = wire_batch_compression(batch),
                                         .level = WIRE_LEVEL_DEFAULT};
}

/* A replica that copies the log learns from its batches where leader epochs begin. Without the
 * first one it would, as a leader, let a follower keep records that were never committed. */
static bool begins_epoch(const struct clean_filter *filter, const struct wire_batch *batch)
{
    return batch->leader_epoch >= 0 && batch->leader_epoch != filter->leader_epoch;
}

/* Of no producer and no transaction, so that it brings neither back. */
static struct wire_batch anonymous(struct wire_batch batch)
{
    batch.producer_id = -1;
    batch.producer_epoch = -1;
    batch.base_sequence = -1;
    batch.attributes &= (int16_t) ~(WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL);
    return batch;
}

static struct slice write_empty(const struct wire_batch *batch, struct buf *out)
{
    struct wire_builder_options options = options_of(batch, -1);
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    wire_builder_set_last_offset(&builder, wire_batch_last_offset(batch));
    wire_builder_set_timestamps(&builder, -1, batch->max_timestamp);
    return wire_builder_finish(&builder);
}

static enum err write_kept(struct wire_records records, const struct verdict *v, struct buf *out,
                           struct slice *bytes)
{
    const struct wire_batch *batch = &records.batch;
    struct wire_builder_options options = options_of(batch, v->horizon_ms);
    struct wire_builder builder;
    struct wire_record record;
    bool got = false;
    wire_builder_init(&builder, &options, out);
    for (int32_t i = 0;; i++) {
        TRY(wire_record_next(&records, &record, &got));
        if (!got) {
            break;
        }
        if (v->keeps[i]) {
            wire_builder_add_at(&builder, &record);
        }
    }
    wire_builder_set_last_offset(&builder, wire_batch_last_offset(batch));
    if (wire_batch_has(batch, WIRE_BATCH_LOG_APPEND_TIME)) {
        wire_builder_set_timestamps(&builder, -1, batch->max_timestamp);
    }
    *bytes = wire_builder_finish(&builder);
    return ERR_NONE;
}

static enum err judge(const struct clean_filter *filter, struct wire_records records,
                      struct verdict *v, struct clean_kept *kept)
{
    const struct wire_batch *batch = &records.batch;
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
        return batch->record_count == 0 ? ERR_NONE : judge_marker(filter, batch, v, kept);
    }
    clean_txns_data(filter->txns, batch);
    return clean_txns_is_aborted(filter->txns, batch) ? ERR_NONE : judge_data(filter, records, v);
}

enum err clean_filter_batch(const struct clean_filter *filter, const struct wire_batch *batch,
                            struct arena *arena, struct buf *out, struct clean_kept *kept)
{
    struct wire_records records;
    int64_t horizon_ms = has_horizon(batch) ? batch->base_timestamp : -1;
    struct verdict v = {.horizon_ms = horizon_ms};
    *kept = (struct clean_kept){.bytes = SLICE_NULL};
    arena_reset(arena);
    TRY(wire_records_open(&records, batch, UNFOLDED_BYTES_MAX, arena));
    if ((size_t)batch->record_count > reader_left(&records.r) / WIRE_RECORD_MIN) {
        return ERR_INVALID_RECORD;
    }
    if (wire_batch_last_offset(batch) >= filter->dirty_from) {
        records.batch.attributes &= (int16_t)~WIRE_BATCH_DELETE_HORIZON;
        v.horizon_ms = -1;
    }
    v.keeps = arena_array(arena, (size_t)batch->record_count + 1, 1);
    TRY(judge(filter, records, &v, kept));
    kept->has_tombstone = v.has_tombstone;
    if (v.kept == batch->record_count && v.horizon_ms == horizon_ms &&
        (v.kept > 0 || stays_empty(filter, batch))) {
        kept->bytes = batch->bytes;
        return ERR_NONE;
    }
    if (v.kept > 0) {
        return write_kept(records, &v, out, &kept->bytes);
    }
    if (stays_empty(filter, batch)) {
        kept->bytes = write_empty(batch, out);
    } else if (begins_epoch(filter, batch)) {
        struct wire_batch place = anonymous(*batch);
        kept->bytes = write_empty(&place, out);
    }
    return ERR_NONE;
}

/* ---- the map ---- */

static bool note_window(const struct clean_filter *filter, struct window *w)
{
    for (int i = 0; i < w->count; i++) {
        if (!clean_map_put(filter->map, w->records[i].key, w->records[i].offset)) {
            return false;
        }
    }
    w->count = 0;
    return true;
}

enum err clean_filter_note(const struct clean_filter *filter, const struct wire_batch *batch,
                           int64_t from, struct arena *arena, bool *fits)
{
    struct wire_records records;
    struct wire_record record;
    struct window w = {.count = 0};
    bool got = true;
    *fits = true;
    if (wire_batch_has(batch, WIRE_BATCH_CONTROL) || clean_txns_is_aborted(filter->txns, batch)) {
        return ERR_NONE; /* a marker's key is no key (KAFKA-14055) */
    }
    arena_reset(arena);
    TRY(wire_records_open(&records, batch, UNFOLDED_BYTES_MAX, arena));
    while (*fits && got) {
        TRY(wire_record_next(&records, &record, &got));
        if (got && record.offset >= from && !slice_is_null(record.key)) {
            want(&w, filter->map, &record, 0);
        }
        if (!got || w.count == WINDOW) {
            *fits = note_window(filter, &w);
        }
    }
    return ERR_NONE;
}
