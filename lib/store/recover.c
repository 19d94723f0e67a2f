/* What opening a log that was not closed cleanly does: every batch from the recovery point's
 * segment on is read and checked; at the first bad one the log ends. */
#include "store/gaps.h"
#include "store/log_private.h"
#include "store/snapshot.h"

/* Removes the segments behind the first `keep`, the last one first, so that a crash in between
 * leaves no hole. */
static enum err remove_from(struct store_log *log, uint32_t keep)
{
    while (log->segment_count > keep) {
        struct segment *seg = log_active(log);
        int64_t base = seg->base;
        log->size -= seg->size;
        segment_fini(seg);
        log->segment_count--;
        log->recovery.segments_deleted++;
        TRY(segment_unlink(log, base));
    }
    return ERR_NONE;
}

/* Durable at once: the recovery point on disk may be the very offset of the cut, so that another
 * crash would not look at this segment again. */
static enum err cut_file(struct store_log *log, struct segment *seg, uint32_t size)
{
    log->recovery.bytes_cut += seg->size - size;
    TRY(segment_cut(log, seg, size));
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    enum err e = store_file_sync(seg->file);
    store_file_unpin(seg->file);
    return e;
}

/* Room is no part of the log. Should it come back after a crash it is taken away again. */
static enum err cut_ahead(struct store_log *log, struct segment *seg, uint32_t size)
{
    log->size -= seg->size - size;
    seg->size = size;
    return segment_cut_ahead(log, seg);
}

static enum err cut(struct store_log *log, uint32_t i, const struct segment_scan *scan)
{
    for (uint32_t k = i + 1; k < log->segment_count; k++) {
        log->recovery.bytes_cut += log->segments[k].size;
    }
    TRY(remove_from(log, i + 1));
    struct segment *seg = &log->segments[i];
    log->recovery.cut_offset = scan->next_offset;
    log->recovery.reason = scan->reason;
    TRY(cut_file(log, seg, scan->valid_bytes));
    TRY(store_fs_sync_dir(log->fs, log->dir));
    log_warn(log->log, "store", "cut log",
             "dir=%s offset=%" PRId64 " position=%" PRIu32 " bytes=%" PRIu64
             " segments_deleted=%" PRIu32 " reason=\"%s\"",
             log->dir, scan->next_offset, scan->valid_bytes, log->recovery.bytes_cut,
             log->recovery.segments_deleted, scan->reason);
    return ERR_NONE;
}

/* The files of an empty segment keep their common time, which is evidence for gaps.c. */
static enum err finish_closed(struct store_log *log, struct segment *seg)
{
    TRY(segment_finish(seg));
    if (seg->size > 0) {
        return ERR_NONE;
    }
    TRY(store_file_pin(seg->times.file, STORE_OPEN_WRITE));
    /* Only the file's owner may set it. */
    (void)!store_fs_set_modified(log->fs, store_file_fd(seg->times.file), seg->written_ms);
    store_file_unpin(seg->times.file);
    return ERR_NONE;
}

/* Sets scan->reason if the log must end at a gap behind the closed segment. */
static enum err check_gap(struct store_log *log, const struct store_log_options *options,
                          const struct segment *seg, struct segment_scan *scan)
{
    enum gap_cause cause;
    TRY(gap_find_cause(log, options, seg, scan, &cause));
    if (cause == GAP_UNKNOWN && options->last_copy) {
        log_warn(log->log, "store", "a gap in the last copy is taken for compaction",
                 "dir=%s from=%" PRId64 " to=%" PRId64, log->dir, scan->next_offset, scan->limit);
    } else if (cause != GAP_EXPLAINED) {
        scan->reason = "offsets are missing behind the segment";
    }
    return ERR_NONE;
}

/* Reads the i-th segment whole; `*stop` when the log was cut there. `*seen` goes from one to the
 * next. */
static enum err recover_segment(struct store_log *log, const struct store_log_options *options,
                                uint32_t i, struct segment_scan *seen, bool *stop)
{
    bool is_last = i + 1 == log->segment_count;
    struct segment_scan scan = *seen;
    scan.limit = is_last ? INT64_MAX : log->segments[i + 1].base;
    TRY(segment_scan(log, &log->segments[i], true, &scan));
    *seen = scan;
    log->recovery.segments_scanned++;
    log->recovery.indexes_rebuilt++;
    log->end = scan.next_offset;
    if (scan.ahead) {
        TRY(cut_ahead(log, &log->segments[i], scan.valid_bytes));
    }
    log->gapless = log->gapless && !scan.is_sparse;
    if (scan.reason == NULL && !is_last && scan.next_offset < scan.limit) {
        TRY(check_gap(log, options, &log->segments[i], &scan));
    }
    *stop = scan.reason != NULL;
    if (*stop && scan.next_offset < log->promised_end) {
        log->recovery.reason = scan.reason;
        return ERR_CORRUPT;
    }
    if (*stop) {
        TRY(cut(log, i, &scan));
    }
    return i + 1 < log->segment_count ? finish_closed(log, &log->segments[i]) : ERR_NONE;
}

/* The owner writes it again when it reads the batches for its producers. So it must not be able to
 * begin behind any of them: those snapshots go first, as this may end in between. */
static enum err remove_txn_index(struct store_log *log, struct segment *seg)
{
    char path[STORE_PATH_MAX];
    if (seg->txns.file == NULL) {
        return ERR_NONE;
    }
    TRY(store_snapshot_remove(log->fs, log->dir, seg->base + 1, INT64_MAX));
    store_segment_path(path, log->dir, seg->base, SEGMENT_TXNINDEX);
    TRY(store_fs_unlink(log->fs, path));
    txn_index_fini(&seg->txns);
    return ERR_NONE;
}

static enum err recover_from(struct store_log *log, const struct store_log_options *options,
                             uint32_t first, const struct epochs *known)
{
    struct segment_scan seen = {.epoch = -1, .seen_end = log->segments[first].base, .known = known};
    bool stop = false;
    for (uint32_t i = first; i < log->segment_count && !stop; i++) {
        TRY(remove_txn_index(log, &log->segments[i]));
        TRY(recover_segment(log, options, i, &seen, &stop));
    }
    return ERR_NONE;
}

/* A segment that ends at the recovery point may have been the active one at that flush: all of it
 * is durable but its indexes of offsets and times. Damage in it is found by who reads it. */
static enum err index_before(struct store_log *log, uint32_t first, int64_t recovery_point)
{
    if (first == 0 || log->segments[first].base != recovery_point) {
        return ERR_NONE;
    }
    enum err e = segment_rebuild_indexes(log, &log->segments[first - 1]);
    return e == ERR_CORRUPT ? ERR_NONE : e;
}

enum err log_recover(struct store_log *log, const struct store_log_options *options)
{
    int64_t recovery_point = log->recovery_point;
    /* Room behind a segment that ends at the recovery point may be back. */
    int64_t from = recovery_point - (log->config.ahead_bytes > 0 ? 1 : 0);
    uint32_t first = log_segment_floor(log, from);
    TRY(index_before(log, first, recovery_point));
    struct epochs known = {0};
    epochs_copy(&known, &log->epochs);
    epochs_cut_end(&log->epochs, log->segments[first].base);
    enum err e = recover_from(log, options, first, &known);
    epochs_fini(&known);
    reserve_assume(log);
    return e;
}

/* The end of a log that was closed cleanly: behind the last batch of the active segment. */
static enum err find_end(struct store_log *log)
{
    struct segment *seg = log_active(log);
    log->end = seg->base;
    if (seg->size == 0) {
        return ERR_NONE;
    }
    uint32_t from = 0;
    struct walk walk;
    struct store_batch batch;
    struct store_batch last = {0}; /* the one that gives the end */
    bool got = false;
    TRY(segment_position_floor(log, seg, INT64_MAX, &from));
    TRY(walk_begin(&walk, seg->file, from, seg->size));
    enum err e;
    while ((e = walk_next(&walk, &batch, &got)) == ERR_NONE && got) {
        if (batch.last_offset >= log->end) {
            log->end = batch.last_offset + 1;
            last = batch;
        }
    }
    /* If offsets and records differ in number, the batch is compacted or its header damaged. */
    bool is_dense = last.last_offset - last.base_offset + 1 == last.record_count;
    if (e == ERR_NONE && last.size > 0 && !is_dense) {
        e = batch_verify(&last, false);
    }
    walk_end(&walk);
    return e;
}

enum err log_trust(struct store_log *log, const struct store_log_options *options)
{
    enum err e = find_end(log);
    if (e != ERR_CORRUPT) {
        return e;
    }
    log_warn(log->log, "store", "not as clean as it says", "dir=%s", log->dir);
    return log_recover(log, options);
}

/* The epoch list from all batches, when its file cannot be read. */
static bool assign_epoch_of(void *arg, const struct store_batch *batch)
{
    struct store_log *log = arg;
    if (batch->leader_epoch >= 0) {
        epochs_assign(&log->epochs, batch->leader_epoch, batch->base_offset);
    }
    return true;
}

enum err log_rebuild_epochs(struct store_log *log)
{
    log_warn(log->log, "store", "rebuilding leader epochs", "dir=%s", log->dir);
    log->epochs.count = 0;
    log->epochs.unsynced = true;
    return store_log_scan(log, log->segments[0].base, assign_epoch_of, log);
}
