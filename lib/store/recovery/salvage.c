/* See salvage.h. */
#include "store/recovery/salvage.h"

#include "base/mem.h"
#include "store/dir/snapshot.h"
#include "store/log/txn_index.h"

/* ---- seals ---- */

enum err salvage_short_segments(struct store_log *log)
{
    for (struct segment *seg = log->segments; seg < log_active(log); seg++) {
        TRY(seg->size < seg->seal.size ? segment_find_damage(log, seg, seg[1].base) : ERR_NONE);
    }
    return ERR_NONE;
}

/* A rebuild replays the log from the last snapshot before the segment to the end. If it missed a
 * commit marker, it would take that transaction for a part of the producer's next aborted one. */
static bool replay_meets_damage(const struct store_log *log, const struct segment *seg)
{
    struct store_snapshot snapshot;
    if (store_log_damage(log, 0).count == 0) {
        return false;
    }
    enum err e = store_snapshot_load(log->fs, log->dir, seg->base, &snapshot);
    mem_free(snapshot.entries);
    return e != ERR_NONE || store_log_damage(log, max_i64(snapshot.offset, 0)).count > 0;
}

enum err salvage_txn_indexes(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        enum err e = txn_index_check(log->fs, log->dir, seg->base, seg->seal.txns);
        if (e != ERR_CORRUPT) {
            TRY(e);
        } else if (replay_meets_damage(log, seg)) { /* then after the repair */
            log->skipped_from = min_i64(store_log_skipped_from(log), seg->base);
            log->has_skipped = true;
            log->last_aborted = log_segment_end(log, i) - 1;
            seg->txns.is_lost = true;
        } else {
            if (log_segment_end(log, i) < log->recovery_point) { /* else recovery has removed it */
                log_warn(log->log, "store", "rebuilding aborted transactions",
                         "dir=%s segment=%" PRId64, log->dir, seg->base);
            }
            TRY(txn_index_discard(log, seg));
        }
    }
    return ERR_NONE;
}

/* ---- the end of the log ---- */

enum err salvage_last_offset(struct store_log *log, int64_t end)
{
    struct segment *seg = log_active(log);
    struct store_batch last = {.last_offset = seg->base - 1};
    struct store_batch batch;
    struct walk walk;
    int64_t from = seg->base;
    bool got = false;
    TRY(walk_segment(&walk, log, seg, 0));
    enum err e;
    while ((e = walk_next(&walk, &batch, &got)) == ERR_NONE && got) {
        from = last.last_offset + 1;
        last = batch;
    }
    walk_end(&walk);
    TRY(e);
    if (last.magic == WIRE_BATCH_MAGIC && from + (last.last_offset - last.base_offset) == end - 1) {
        segment_add_damage(
            seg, (struct store_damage){from, end, last.position, seg->size, "wrong base offset"});
        log->end = end;
    }
    return ERR_NONE;
}

/* ---- damage that a scan has met ---- */

bool store_log_find_damage(struct store_log *log, enum err e)
{
    if (e == ERR_NONE || e == ERR_BUSY || e == ERR_NO_SPACE || log->contiguous || log->offline) {
        return false;
    }
    uint32_t i = log_segment_floor(log, log->missed);
    struct segment *seg = &log->segments[i];
    uint64_t before = segment_damaged_bytes(seg);
    return segment_find_damage(log, seg, log_segment_end(log, i)) == ERR_NONE &&
           segment_damaged_bytes(seg) > before;
}
