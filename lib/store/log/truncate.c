/* Cutting the end of a log. */
#include "store/log/log_private.h"
#include "store/segment/seal.h"
#include "store/dir/snapshot.h"
#include "store/log/txn_index.h"
#include "proto/kafka/legacy.h"

enum { WRAPPER_BYTES_MAX = 128 << 20 }; /* decompressed */

/* Forgets index entries at or behind `offset`. */
static enum err truncate_indexes(struct segment *seg, int64_t offset)
{
    int64_t slot = -1;
    TRY(index_floor(&seg->offsets, offset - seg->base - 1, &slot));
    index_truncate(&seg->offsets, (uint32_t)(slot + 1));
    uint32_t count = index_count(&seg->times);
    while (count > 0) {
        uint8_t entry[INDEX_TIME_ENTRY];
        TRY(index_get(&seg->times, count - 1, entry));
        if (seg->base + (int32_t)load_u32(entry + 8) < offset) {
            break;
        }
        count--;
    }
    index_truncate(&seg->times, count);
    return ERR_NONE;
}

/* The header of a compressed message of format 0 or 1 has only its last offset. */
static enum err find_first_offset(struct segment *seg, const struct place *place, int64_t *first)
{
    *first = place->base_offset;
    if (place->base_offset != place->last_offset) {
        return ERR_NONE;
    }
    struct arena arena = {0};
    struct wire_batch batch;
    uint8_t *bytes = arena_alloc(&arena, place->size);
    struct slice whole = slice_of(bytes, place->size);
    enum err e = store_file_pin(seg->file, STORE_OPEN_WRITE);
    if (e == ERR_NONE) {
        e = store_file_pread(seg->file, store_room(bytes, place->size), place->position);
        store_file_unpin(seg->file);
    }
    if (e == ERR_NONE && wire_is_legacy(whole)) {
        e = wire_any_batch_parse(whole, WRAPPER_BYTES_MAX, &arena, &batch);
        *first = max_i64(batch.base_offset, seg->base);
    }
    arena_fini(&arena);
    return e;
}

/* Cuts batches whose last offset is ≥ `offset`. `*end`: the base of the batch that `offset` lay
 * inside of, else `offset`. */
static enum err cut_segment(struct store_log *log, struct segment *seg, int64_t offset,
                            int64_t *end)
{
    struct place place;
    bool found = false;
    *end = offset;
    TRY(segment_load(log, seg));
    TRY(segment_locate(log, (uint32_t)(seg - log->segments), offset, &place, &found));
    if (found) {
        TRY(find_first_offset(seg, &place, end));
        *end = min_i64(offset, *end);
    }
    TRY(truncate_indexes(seg, *end));
    uint32_t size = segment_truncate_damage(seg, *end, found ? place.position : seg->size);
    if (size < seg->size) {
        TRY(segment_cut(log, seg, size));
    }
    seg->bytes_since_index = 0;
    seg->first_timestamp = TIMESTAMP_UNKNOWN;
    seg->index_synced = false;
    TRY(segment_load_newest(seg));
    return segment_find_newest(log, seg);
}

/* Removes segments from the end until `keep` are left. Immediately, not by way of .deleted: what
 * was truncated must not come back. */
static enum err drop_newest(struct store_log *log, uint32_t keep)
{
    while (log->segment_count > keep) {
        int64_t base = log_active(log)->base;
        TRY(seal_remove(log, log_active(log)));
        log->size -= log_active(log)->size;
        segment_fini(log_active(log));
        log->segment_count--;
        TRY(segment_unlink(log, base));
    }
    return ERR_NONE;
}

/* The recovery point goes back to the base of the segment that was cut, not only to its new end:
 * that the file is shorter now is not durable before the next flush, and what was cut must be found
 * by recovery should it come back. That flush syncs the directory, too: snapshots were removed. */
static void cut_state(struct store_log *log, int64_t end)
{
    log->generation++;
    log_note_shrunk(log);
    empties_clear(&log_active(log)->empties);
    log->flushed_below = 0;
    log->dir_version++;
    log->end = end;
    log->deferred_end = min_i64(log->deferred_end, end);
    log->start = min_i64(log->start, end);
    log->recovery_point = min_i64(log->recovery_point, log_active(log)->base);
    epochs_cut_end(&log->epochs, end);
}

/* Snapshots of producers that know more than the log. The epoch file is left to the next flush:
 * what it says too much is about batches behind the recovery point, which recovery reads again. */
static enum err drop_snapshots(struct store_log *log)
{
    return store_snapshot_remove(log->fs, log->dir, log->end + 1, INT64_MAX);
}

/* Snapshots inside the segment stay, and no replay reads the markers below them. A lost index keeps
 * its old seal, which shows the loss. */
static enum err reseal_txns(struct store_log *log)
{
    const struct txn_index *txns = &log_active(log)->txns;
    return txns->is_lost ? ERR_NONE : seal_active_txns(log, txn_index_sum(txns));
}

/* Each step may be made twice: what lacked a descriptor is asked for again, and made whole. */
static enum err truncate_inside(struct store_log *log, int64_t offset)
{
    uint32_t i = log_segment_floor(log, offset);
    log->truncation_unsynced = true;
    log_recent_clear(log);
    TRY(drop_newest(log, i + 1));
    TRY(seal_reopen_active(log));
    int64_t end = offset;
    TRY(cut_segment(log, &log->segments[i], offset, &end));
    TRY(txn_index_truncate(log, &log->segments[i], offset));
    cut_state(log, end);
    TRY(reseal_txns(log));
    return drop_snapshots(log);
}

static enum err over(struct store_log *log, enum err e)
{
    log->cutting = e == ERR_BUSY;
    return e == ERR_NONE || e == ERR_BUSY ? e : log_go_offline(log, "truncate", e);
}

enum err store_log_truncate_to(struct store_log *log, int64_t offset)
{
    ASSERT(!log->writing);
    if (log->offline) {
        return ERR_IO;
    }
    if (offset >= log->end && !log->cutting) {
        return ERR_NONE;
    }
    offset = min_i64(offset, log->end);
    ASSERT(log->member == NULL || offset >= log->member->end_offset);
    if (offset < log->segments[0].base) {
        return store_log_truncate_fully(log, offset);
    }
    log_info(log->log, "store", "truncating", "dir=%s from=%" PRId64 " to=%" PRId64, log->dir,
             log->end, offset);
    return over(log, truncate_inside(log, offset));
}

static enum err sync_end(struct store_log *log)
{
    struct store_file *file = log_active(log)->file;
    TRY(store_file_pin(file, STORE_OPEN_WRITE));
    enum err e = store_file_sync(file);
    store_file_unpin(file);
    TRY(e);
    TRY(store_fs_sync_dir(log->fs, log->dir));
    log->truncation_unsynced = false;
    return ERR_NONE;
}

enum err store_log_sync_truncation(struct store_log *log)
{
    return log->offline ? ERR_IO : over(log, sync_end(log));
}

static enum err drop_all(struct store_log *log)
{
    while (log->empties_in_order && log->segment_count > 0) {
        TRY(drop_newest(log, log->segment_count - 1));
        TRY(store_fs_sync_dir(log->fs, log->dir));
    }
    return drop_newest(log, 0);
}

static enum err begin_anew(struct store_log *log, int64_t offset)
{
    int64_t created_ms = log_active(log)->created_ms;
    log_recent_clear(log);
    enum err e = drop_all(log);
    if (e == ERR_NONE) {
        e = segment_create(log, offset, created_ms);
    }
    if (e != ERR_NONE) {
        /* An offline log has a segment too, if only in name. */
        segment_push(log, offset);
        return e;
    }
    cut_state(log, offset);
    log->start = offset;
    log->truncation_unsynced = false;
    epochs_cut_end(&log->epochs, 0);
    return store_snapshot_remove(log->fs, log->dir, 0, INT64_MAX);
}

enum err store_log_truncate_fully(struct store_log *log, int64_t offset)
{
    ASSERT(!log->writing);
    if (log->offline) {
        return ERR_IO;
    }
    ASSERT(log->member == NULL);
    log_info(log->log, "store", "truncating fully",
             "dir=%s start=%" PRId64 " end=%" PRId64 " to=%" PRId64, log->dir, log->start, log->end,
             offset);
    return over(log, begin_anew(log, offset));
}
