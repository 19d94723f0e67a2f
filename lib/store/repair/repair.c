/* See repair.h. */
#include "store/repair/repair.h"

#include "base/crc32c.h"
#include "base/mem.h"
#include "proto/kafka/aborted.h"
#include "store/cleaning/cleaning_private.h"
#include "store/segment/disk_reader.h"
#include "store/repair/loss.h"
#include "store/log/resume_private.h"
#include "store/dir/snapshot.h"
#include "store/log/txn_index.h"

enum { SLICE_BYTES = 4 << 20, BUFFER_BYTES = 512 << 10 };

/* The old segment is copied up to each range, and the range is fetched. In the wider scopes one
 * range covers everything. */
struct store_repair {
    struct store_repair_options options;
    struct store_cleaning *swap; /* the old segments, the new ones and the phase */
    int64_t log_start;
    int64_t modified_ms;
    struct store_damage *ranges;
    uint32_t count;
    uint32_t at;

    struct disk_reader reader;
    uint32_t position;
    uint32_t size;
    uint32_t sealed_size;   /* larger if it has lost its end */
    struct buf own_aborted; /* the old .txnindex */
    size_t own_next;

    int64_t wanted; /* -1: the old segment is being copied */
    struct buf batches;
    struct buf peer_aborted;
    int64_t peer_high_watermark;
    uint64_t range_bytes;
    int pass;
    uint32_t digests[2]; /* of each pass */
    bool has_met_gap;

    struct loss *loss; /* NULL in the other scopes */
    int64_t lost_to;   /* above `wanted`: is to be given up */
    struct buf lost;

    int64_t next_offset; /* behind the last batch that was written */
    uint64_t bytes;
    struct epochs epochs; /* of the batches that were written */
};

int64_t store_log_base_from(const struct store_log *log, int64_t offset)
{
    return log_segment_end(log, log_segment_floor(log, offset - 1));
}

bool store_log_is_journaled_below(const struct store_log *log, int64_t offset)
{
    return log_journaled_base(log) < offset;
}

struct store_repair *store_repair_new(struct store_log *log,
                                      const struct store_repair_options *options)
{
    bool is_prefix = options->scope == STORE_REPAIR_PREFIX;
    uint32_t first = is_prefix ? 0 : log_segment_floor(log, options->base);
    const struct segment *seg = &log->segments[first];
    struct clean_range range = {.from = seg->base,
                                .to = is_prefix ? options->end : log_segment_end(log, first)};
    struct store_damage all = {.from = range.from, .to = range.to, .end_position = seg->size};
    bool is_all = is_prefix || options->scope == STORE_REPAIR_SEGMENT;
    struct store_repair *repair = MEM_NEW(struct store_repair);
    struct store_cleaning *c =
        store_cleaning_new(log, &(struct store_clean_options){.range = range});
    c->group = first;
    c->next = first;
    c->group_count = c->count - first;
    if (seg->size == 0) { /* no batch of its own needs a lost entry */
        c->txn_sums[first] = txn_index_sum(&seg->txns);
    }
    *repair = (struct store_repair){.options = *options,
                                    .swap = c,
                                    .log_start = log->start,
                                    .modified_ms = log->segments[c->count - 1].written_ms,
                                    .count = is_all ? 1 : seg->damage_count,
                                    .size = seg->size,
                                    .sealed_size = (uint32_t)max_size(seg->size, seg->seal.size),
                                    .wanted = -1,
                                    .next_offset = seg->base};
    repair->ranges = mem_zalloc(repair->count + 1, sizeof all);
    for (uint32_t i = 0; i < repair->count; i++) {
        repair->ranges[i] = is_all ? all : seg->damage[i];
    }
    repair->loss = options->scope == STORE_REPAIR_LOSS ? loss_new(log, options) : NULL;
    return repair;
}

/* ---- writing ---- */

static enum err add_output(struct store_repair *repair, int64_t base)
{
    struct store_cleaning *c = repair->swap;
    if (c->outputs_count > 0) {
        TRY(clean_output_finish(cleaning_output(c), repair->modified_ms));
        buf_fini(&cleaning_output(c)->pending);
    }
    return cleaning_add_output(c, base);
}

/* Each old segment gets a new one of its name, even an empty one: a start after a crash would keep
 * an old segment that no new batch overlaps. */
static enum err add_outputs_to(struct store_repair *repair, int64_t offset)
{
    struct store_cleaning *c = repair->swap;
    while (c->next < c->count && c->segments[c->next].base <= offset) {
        TRY(add_output(repair, c->segments[c->next++].base));
    }
    return ERR_NONE;
}

/* The old index may be gone with its segment, so the peer's list counts too. That has no last
 * stable offset; 0 only makes a search go on to the next entry. */
static enum err index_marker(struct store_repair *repair, struct slice bytes)
{
    struct wire_batch marker;
    bool aborts = false;
    TRY(wire_batch_parse(bytes, &marker));
    TRY(wire_marker_aborts(&marker, &aborts));
    struct store_aborted_txn txn = {marker.producer_id, INT64_MAX, marker.base_offset, 0};
    const struct store_aborted_txn *own = (const void *)repair->own_aborted.data;
    for (; repair->own_next < repair->own_aborted.len / sizeof *own &&
           own[repair->own_next].last_offset <= marker.base_offset;
         repair->own_next++) {
        if (own[repair->own_next].last_offset == marker.base_offset) {
            txn = own[repair->own_next];
        }
    }
    struct store_aborted_txn *peer = (void *)repair->peer_aborted.data;
    for (size_t i = 0; i < repair->peer_aborted.len / sizeof *peer; i++) {
        if (peer[i].producer_id == txn.producer_id && peer[i].first_offset <= txn.last_offset) {
            txn.first_offset = min_i64(txn.first_offset, peer[i].first_offset);
            peer[i].first_offset = INT64_MAX;
        }
    }
    if (repair->loss != NULL && txn.first_offset == INT64_MAX) {
        txn.first_offset = loss_txn_start(repair->loss, txn.producer_id);
    }
    if (aborts && txn.first_offset != INT64_MAX) {
        clean_output_add_aborted(cleaning_output(repair->swap), &txn);
    }
    return ERR_NONE;
}

static enum err write_batch(struct store_repair *repair, const struct store_batch *batch,
                            struct slice bytes)
{
    struct store_cleaning *c = repair->swap;
    TRY(add_outputs_to(repair, batch->last_offset));
    const struct segment *seg = &cleaning_output(c)->seg;
    if (batch->base_offset < max_i64(repair->next_offset, seg->base)) {
        return ERR_UNSUPPORTED;
    }
    if (seg->size + bytes.len > c->output_bytes_max || batch->last_offset - seg->base > INT32_MAX) {
        TRY(add_output(repair, batch->base_offset));
    }
    repair->next_offset = batch->last_offset + 1;
    if (batch->leader_epoch >= 0) {
        epochs_assign(&repair->epochs, batch->leader_epoch, batch->base_offset);
    }
    TRY(clean_output_add(cleaning_output(c), bytes, BUFFER_BYTES, c->config.index_interval_bytes));
    bool is_marker =
        batch->magic == WIRE_BATCH_MAGIC && (batch->attributes & WIRE_BATCH_CONTROL) != 0;
    TRY(is_marker ? index_marker(repair, bytes) : ERR_NONE);
    if (repair->loss != NULL) {
        loss_note(repair->loss, batch);
    }
    return ERR_NONE;
}

/* ---- offsets that are given up ---- */

static enum err write_batches(struct store_repair *repair, struct slice rest)
{
    while (rest.len > 0) {
        struct store_batch batch;
        TRY(store_batch_parse(rest, &batch));
        TRY(write_batch(repair, &batch, slice_of(rest.data, batch.size)));
        rest = slice_of(rest.data + batch.size, rest.len - batch.size);
    }
    return ERR_NONE;
}

/* From the wanted offset on. A peer that has given them up before has written the markers. */
static enum err write_lost(struct store_repair *repair, int64_t to, bool with_markers)
{
    int64_t range[] = {repair->wanted, min_i64(to, repair->ranges[repair->at].to)};
    struct buf batches = {0};
    enum err e = ERR_NONE;
    if (with_markers) {
        e = loss_replace(repair->loss, range[0], range[1], &batches);
    } else {
        loss_put_fillers(repair->loss, range[0], range[1], &batches);
    }
    e = e == ERR_NONE ? write_batches(repair, buf_slice(&batches)) : e;
    buf_fini(&batches);
    buf_put(&repair->lost, range, sizeof range);
    repair->wanted = range[1];
    repair->lost_to = 0;
    return e;
}

void store_repair_give_up(struct store_repair *repair, int64_t to)
{
    ASSERT(repair->loss != NULL);
    ASSERT(to > repair->wanted);
    repair->lost_to = to;
}

struct slice store_repair_lost(const struct store_repair *repair)
{
    return buf_slice(&repair->lost);
}

/* ---- the peer's batches ---- */

static void begin_range(struct store_repair *repair)
{
    repair->wanted = max_i64(repair->ranges[repair->at].from, repair->log_start);
    repair->range_bytes = 0;
}

/* Equal sizes show that both replicas have compacted the range alike, and that the batch behind it
 * is not part of a record that merely looks like one. */
static bool fits_range(const struct store_repair *repair, const struct store_damage *range)
{
    bool is_at_end = range->end_position == repair->size;
    uint32_t end = is_at_end ? repair->sealed_size : range->end_position;
    return range->to <= repair->log_start || (repair->options.is_dense && is_at_end) ||
           (repair->range_bytes > 0 && repair->range_bytes == end - range->position);
}

static enum err end_range(struct store_repair *repair)
{
    const struct store_damage *range = &repair->ranges[repair->at];
    if (repair->options.scope == STORE_REPAIR_RANGES && !fits_range(repair, range)) {
        return ERR_UNSUPPORTED;
    }
    if (repair->options.scope == STORE_REPAIR_PREFIX && repair->pass == 0) {
        repair->pass++;
        begin_range(repair);
        return ERR_NONE;
    }
    repair->position = range->end_position;
    repair->wanted = -1;
    repair->at++;
    return repair->pass == 0 || repair->digests[0] == repair->digests[1] ? ERR_NONE
                                                                         : ERR_CORRUPT_MESSAGE;
}

static enum err take_batch(struct store_repair *repair, const struct store_batch *batch,
                           struct slice bytes)
{
    int64_t to = repair->ranges[repair->at].to;
    bool has_base = batch->magic == WIRE_BATCH_MAGIC;
    if (!store_batch_is_intact(batch, bytes.data) || batch->last_offset < repair->wanted ||
        batch->last_offset >= repair->peer_high_watermark ||
        (repair->loss != NULL && !loss_fits_epoch(repair->loss, batch))) {
        return ERR_CORRUPT_MESSAGE;
    }
    if (repair->options.is_dense && has_base && batch->base_offset > repair->wanted) {
        repair->has_met_gap = true;
        return ERR_CORRUPT_MESSAGE;
    }
    if (repair->loss != NULL && loss_is_filler(batch)) { /* the peer's segments may end elsewhere */
        return write_lost(repair, batch->last_offset + 1, false);
    }
    repair->wanted = batch->last_offset + 1;
    if (batch->last_offset >= to) {
        return batch->base_offset < to ? ERR_UNSUPPORTED : ERR_NONE;
    }
    uint32_t *digest = &repair->digests[repair->pass];
    *digest = crc32c(*digest, bytes.data, WIRE_BATCH_CRC_FROM);
    repair->range_bytes += bytes.len;
    return repair->pass == 0 ? write_batch(repair, batch, bytes) : ERR_NONE;
}

/* A base offset behind a gap may be damaged, which shows only in the next batch. Without that one
 * the batch is fetched again as the first, which the peer checks itself. */
static enum err take_response(struct store_repair *repair)
{
    struct slice rest = buf_slice(&repair->batches);
    struct store_batch batch;
    struct store_batch next;
    int64_t first = repair->wanted;
    repair->bytes += rest.len;
    while (repair->wanted < repair->ranges[repair->at].to &&
           store_batch_parse(rest, &batch) == ERR_NONE && batch.size <= rest.len) {
        struct slice bytes = slice_of(rest.data, batch.size);
        rest = slice_of(rest.data + batch.size, rest.len - batch.size);
        if (batch.base_offset > repair->wanted) {
            bool has_next = store_batch_parse(rest, &next) == ERR_NONE;
            if (has_next ? next.base_offset <= batch.last_offset : repair->wanted > first) {
                break;
            }
        }
        TRY(take_batch(repair, &batch, bytes));
    }
    buf_reset(&repair->batches);
    return repair->wanted > first ? ERR_NONE : ERR_CORRUPT_MESSAGE;
}

int64_t store_repair_wanted(const struct store_repair *repair)
{
    return repair->wanted;
}

void store_repair_give(struct store_repair *repair, const struct store_fetched *fetched)
{
    buf_put_slice(&repair->batches, fetched->batches);
    repair->peer_high_watermark = fetched->high_watermark;
    buf_reset(&repair->peer_aborted);
    for (size_t i = 0; i < fetched->aborted_count; i++) {
        if (fetched->aborted[i].first_offset < repair->ranges[repair->at].to) {
            buf_put(&repair->peer_aborted, &fetched->aborted[i], sizeof fetched->aborted[i]);
        }
    }
}

/* ---- the old segment ---- */

static void add_own_aborted(void *arg, const struct store_aborted_txn *txn)
{
    struct store_repair *repair = arg;
    if (txn != NULL) {
        buf_put(&repair->own_aborted, txn, sizeof *txn);
    }
}

static enum err begin(struct store_repair *repair)
{
    struct store_cleaning *c = repair->swap;
    c->phase = CLEAN_COPIES;
    if (repair->options.scope != STORE_REPAIR_RANGES && repair->loss == NULL) {
        return ERR_NONE;
    }
    enum err e = txn_index_scan(c->fs, c->dir, repair->options.base, add_own_aborted, repair);
    if (e == ERR_NONE) {
        e = txn_index_check(c->fs, c->dir, repair->options.base, c->txn_sums[c->group]);
    }
    bool is_damaged = e == ERR_IO || e == ERR_CORRUPT;
    if (repair->loss == NULL) {
        return is_damaged ? ERR_UNSUPPORTED : e;
    }
    if (is_damaged) { /* the entries are derived from the batches then */
        buf_reset(&repair->own_aborted);
    }
    return is_damaged || e == ERR_NONE ? loss_begin(repair->loss) : e;
}

static enum err copy_batch(struct store_repair *repair)
{
    struct store_batch batch;
    if (repair->reader.fs == NULL) {
        char path[STORE_PATH_MAX];
        store_segment_path(path, repair->swap->dir, repair->options.base, SEGMENT_LOG);
        TRY(disk_reader_open(&repair->reader, repair->swap->fs, path, repair->size));
    }
    if (disk_reader_batch(&repair->reader, repair->position, &batch) != NULL) {
        return ERR_CORRUPT;
    }
    struct slice bytes = disk_reader_view(&repair->reader, repair->position, batch.size);
    repair->position += batch.size;
    repair->bytes += batch.size;
    return write_batch(repair, &batch, bytes);
}

/* ---- steps ---- */

static enum err step(struct store_repair *repair)
{
    struct store_cleaning *c = repair->swap;
    const struct store_damage *range = &repair->ranges[repair->at];
    if (c->phase == CLEAN_BEGINS) {
        return begin(repair);
    }
    if (repair->lost_to > 0) {
        return write_lost(repair, repair->lost_to, true);
    }
    if (repair->wanted >= 0) {
        return repair->wanted < range->to ? take_response(repair) : end_range(repair);
    }
    if (repair->position < (repair->at < repair->count ? range->position : repair->size)) {
        return copy_batch(repair);
    }
    if (repair->at < repair->count) {
        begin_range(repair);
        return ERR_NONE;
    }
    disk_reader_close(&repair->reader);
    TRY(repair->lost.len > 0 ? loss_finish(repair->loss, &repair->modified_ms) : ERR_NONE);
    TRY(add_outputs_to(repair, INT64_MAX));
    TRY(clean_output_finish(cleaning_output(c), repair->modified_ms));
    c->phase = CLEAN_SWAPS;
    return ERR_NONE;
}

uint64_t store_repair_run(struct store_repair *repair)
{
    struct store_cleaning *c = repair->swap;
    if (c->phase == CLEAN_SWAPPED) {
        return store_cleaning_run(c, SLICE_BYTES);
    }
    repair->bytes = 0;
    while (repair->bytes < SLICE_BYTES && store_repair_state(repair) == STORE_REPAIR_WORKS) {
        c->error = step(repair);
        c->phase = c->error == ERR_NONE ? c->phase : CLEAN_FAILED;
    }
    return repair->bytes;
}

enum store_repair_state store_repair_state(const struct store_repair *repair)
{
    switch (store_cleaning_state(repair->swap)) {
    case STORE_CLEANING_SWAPS:
        return STORE_REPAIR_SWAPS;
    case STORE_CLEANING_DONE:
        return STORE_REPAIR_DONE;
    case STORE_CLEANING_FAILED:
        return STORE_REPAIR_FAILED;
    case STORE_CLEANING_WORKS:
        break;
    }
    bool wants = repair->wanted >= 0 && repair->wanted < repair->ranges[repair->at].to;
    bool has_response = repair->batches.len > 0 || repair->lost_to > 0;
    return wants && !has_response ? STORE_REPAIR_FETCHES : STORE_REPAIR_WORKS;
}

enum err store_repair_error(const struct store_repair *repair)
{
    return store_cleaning_error(repair->swap);
}

bool store_repair_has_met_gap(const struct store_repair *repair)
{
    return repair->has_met_gap;
}

void store_repair_swap(struct store_repair *repair, struct store_log *log)
{
    store_cleaning_swap(repair->swap, log);
    log->last_aborted = max_i64(log->last_aborted, repair->next_offset - 1);
    /* A list that was rebuilt or cut around the damage lacks the epochs that began in it. */
    for (uint32_t i = 0; i < repair->epochs.count; i++) {
        epochs_insert(&log->epochs, repair->epochs.at[i].epoch, repair->epochs.at[i].start);
    }
    log_cut_epochs(log);
}

enum err store_repair_discard(struct store_repair *repair)
{
    disk_reader_close(&repair->reader);
    return store_cleaning_discard(repair->swap);
}

void store_repair_free(struct store_repair *repair)
{
    if (repair == NULL) {
        return;
    }
    disk_reader_close(&repair->reader);
    store_cleaning_free(repair->swap);
    epochs_fini(&repair->epochs);
    buf_fini(&repair->own_aborted);
    buf_fini(&repair->peer_aborted);
    buf_fini(&repair->batches);
    buf_fini(&repair->lost);
    loss_free(repair->loss);
    mem_free(repair->ranges);
    mem_free(repair);
}

enum err store_log_forget_skipped(struct store_log *log)
{
    if (!log->has_skipped) {
        return ERR_NONE;
    }
    int64_t from = log->skipped_from;
    log->generation++; /* a verification that is under way would miss the entries */
    TRY(store_snapshot_remove(log->fs, log->dir, from + 1, INT64_MAX));
    TRY(resume_points_remove(log));
    TRY(store_fs_sync_dir(log->fs, log->dir));
    for (uint32_t i = log_segment_floor(log, from); i < log->segment_count; i++) {
        TRY(txn_index_truncate(log, &log->segments[i], from));
        log_note_unsynced(log, &log->segments[i]);
    }
    log->has_skipped = false;
    return ERR_NONE;
}
