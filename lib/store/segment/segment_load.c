/* The indexes of a segment are read when somebody first needs them, and built anew from its batches
 * when they are missing or broken. */
#include "store/log/log_private.h"
#include "store/segment/shortened.h"

enum err segment_load_newest(struct segment *seg)
{
    seg->max_timestamp = -1;
    seg->max_timestamp_offset = seg->base;
    uint32_t count = index_count(&seg->times);
    if (count > 0) {
        uint8_t entry[INDEX_TIME_ENTRY];
        TRY(index_get(&seg->times, count - 1, entry));
        seg->max_timestamp = (int64_t)load_u64(entry);
        seg->max_timestamp_offset = seg->base + (int32_t)load_u32(entry + 8);
    }
    seg->last_time = seg->max_timestamp;
    return ERR_NONE;
}

enum err segment_find_newest(struct store_log *log, struct segment *seg)
{
    uint32_t from = 0;
    TRY(segment_position_floor(log, seg, seg->max_timestamp_offset, &from));
    struct walk walk;
    struct store_batch batch;
    bool got = false;
    TRY(walk_segment(&walk, log, seg, from));
    enum err e;
    while ((e = walk_next(&walk, &batch, &got)) == ERR_NONE && got) {
        if (batch_newest(&batch) > seg->max_timestamp) {
            seg->max_timestamp = batch.max_timestamp;
            seg->max_timestamp_offset = batch.last_offset;
        }
    }
    walk_end(&walk);
    return e;
}

/* Damaged batches leave the index as the only evidence. They must not stop retention for ever. */
enum err segment_check_newest(struct store_log *log, struct segment *seg)
{
    if (!seg->newest_unchecked) {
        return ERR_NONE;
    }
    if (log->nowait) {
        log->missed = seg->base;
        return ERR_WOULD_BLOCK;
    }
    enum err e = segment_find_newest(log, seg);
    seg->newest_unchecked = e != ERR_NONE && seg->damage_count == 0;
    return seg->newest_unchecked ? e : ERR_NONE;
}

/* The last entry must lie inside the segment. */
static enum err check_offsets(struct segment *seg)
{
    uint8_t entry[INDEX_OFFSET_ENTRY];
    uint32_t count = index_count(&seg->offsets);
    if (count == 0) {
        return ERR_NONE;
    }
    TRY(index_get(&seg->offsets, count - 1, entry));
    return load_u32(entry + 4) < seg->size && (int32_t)load_u32(entry) >= 0 ? ERR_NONE
                                                                            : ERR_CORRUPT;
}

static enum err load_indexes(struct segment *seg)
{
    TRY(index_load(&seg->offsets));
    TRY(check_offsets(seg));
    TRY(index_load(&seg->times));
    seg->newest_unchecked = seg->size > 0;
    return segment_load_newest(seg);
}

enum err segment_store_rebuilt(struct store_log *log, struct segment *seg)
{
    log->recovery.indexes_rebuilt++;
    log->index_rebuilds++;
    seg->was_reindexed = true;
    seg->index_synced = false;
    log_note_unsynced(log, seg);
    return seg == log_active(log) ? ERR_NONE : segment_finish_or_defer(seg);
}

enum err segment_rebuild_indexes(struct store_log *log, struct segment *seg)
{
    struct segment_scan scan = {.epoch = -1};
    enum err e = segment_scan(log, seg, false, &scan);
    /* New indexes would destroy the evidence of a loss that is not known yet. */
    struct segment_tail tail = {seg->base, seg->size, scan.next_offset,
                                log_segment_end(log, (uint32_t)(seg - log->segments))};
    if (e == ERR_NONE &&
        (scan.reason != NULL || (log->is_view && seg->damage_count == 0 &&
                                 segment_was_shortened(log->fs, log->dir, tail)))) {
        e = ERR_CORRUPT;
    }
    if (e != ERR_NONE) {
        seg->loaded = false;
        seg->offsets.loaded = false;
        seg->times.loaded = false;
        return e;
    }
    return log->is_view ? ERR_NONE : segment_store_rebuilt(log, seg);
}

enum err segment_load(struct store_log *log, struct segment *seg)
{
    if (seg->loaded) {
        return ERR_NONE;
    }
    if (log->nowait) {
        log->missed = seg->base;
        return ERR_WOULD_BLOCK;
    }
    enum err e = load_indexes(seg);
    if (e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        e = segment_rebuild_indexes(log, seg);
        if (e == ERR_NONE) {
            log_warn(log->log, "store", "rebuilt indexes", "dir=%s segment=%" PRId64, log->dir,
                     seg->base);
        }
    }
    seg->loaded = e == ERR_NONE;
    return e;
}
