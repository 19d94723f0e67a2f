/* See salvage.h.
 *
 * Above the recovery point of the last copy, bad bytes are a damaged range if records follow and no
 * lost write explains them: the segment was closed and synced, or none of their sectors is all
 * zeroes. Otherwise the log ends there, and the rest is saved.
 *
 * Below the recovery point, bad bytes at the very end of the log are truncated, unless this is the
 * last copy (after a clean stop: the only replica) and the file has its full length. */
#include "store/salvage.h"

#include "base/mem.h"
#include "store/aside.h"
#include "store/gaps.h"
#include "store/snapshot.h"
#include "store/txn_index.h"

enum { CHUNK_BYTES = 256 << 10 };

/* ---- what a lost write looks like ---- */

/* Is one of the sectors of [from, to) all zeroes, or with `zero` false, is one not? The first and
 * the last count as far as they are in the range. */
static enum err find_sector(struct segment *seg, uint32_t from, uint32_t to, bool zero, bool *found)
{
    static const uint8_t zeroes[SECTOR_BYTES];
    *found = false;
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    uint8_t *bytes = mem_alloc(CHUNK_BYTES);
    enum err e = ERR_NONE;
    while (from < to && e == ERR_NONE && !*found) {
        uint32_t length = (uint32_t)min_size(CHUNK_BYTES - from % SECTOR_BYTES, to - from);
        e = store_file_pread(seg->file, store_room(bytes, length), from);
        for (size_t at = 0; e == ERR_NONE && at < length && !*found;) {
            size_t part = min_size(SECTOR_BYTES - (from + at) % SECTOR_BYTES, length - at);
            *found = (memcmp(bytes + at, zeroes, part) == 0) == zero;
            at += part;
        }
        from += length;
    }
    mem_free(bytes);
    store_file_unpin(seg->file);
    return e;
}

enum err segment_ends_in_zeroes(struct segment *seg, uint32_t position, bool *out)
{
    bool has_data = false;
    TRY(find_sector(seg, position, seg->size, false, &has_data));
    *out = !has_data;
    return ERR_NONE;
}

/* A sector is written as a whole. If it has the end of a batch, and zeroes where the next one's
 * length and magic belong, it was last written before that append. A sector of only zeroes may be
 * damage. */
enum err segment_ends_unwritten(struct segment *seg, uint32_t position, bool *out)
{
    uint32_t used = position % SECTOR_BYTES;
    *out = position < seg->size && used > 0 && used + WIRE_BATCH_CRC_FROM <= SECTOR_BYTES;
    return *out ? segment_ends_in_zeroes(seg, position, out) : ERR_NONE;
}

/* A sector that cannot be read is no lost write. One that also holds intact bytes was written. */
static bool may_be_lost_write(struct segment *seg, const struct store_damage *range)
{
    bool found = false;
    uint32_t to = (range->end_position + UNCHECKED_BYTES) / SECTOR_BYTES * SECTOR_BYTES;
    return range->end_position == seg->size ||
           (find_sector(seg, range->position, to, true, &found) == ERR_NONE && found);
}

/* ---- the decision ---- */

static bool has_later_data(const struct store_log *log, const struct segment *seg)
{
    for (seg++; seg < log->segments + log->segment_count; seg++) {
        if (seg->size > 0) {
            return true;
        }
    }
    return false;
}

enum err salvage_keeps_gap(const struct store_log *log, const struct store_log_options *options,
                           const struct segment *seg, int64_t from, bool *out)
{
    *out = !log->contiguous && has_later_data(log, seg);
    if (*out && from >= log->recovery_point) {
        *out = options->last_copy;
        TRY(*out ? gap_was_segment_synced(log, seg, out) : ERR_NONE);
    }
    return ERR_NONE;
}

static enum err keeps_range(const struct store_log *log, const struct store_log_options *options,
                            struct segment *seg, const struct store_damage *range, bool *out)
{
    TRY(salvage_keeps_gap(log, options, seg, range->from, out));
    if (!*out && range->end_position < seg->size) {
        *out = range->from < log->recovery_point ||
               (options->last_copy && !may_be_lost_write(seg, range));
    }
    return ERR_NONE;
}

enum err salvage_segment(struct store_log *log, const struct store_log_options *options,
                         struct segment *seg, const struct segment_scan *scan,
                         struct store_damage *tail)
{
    TRY(segment_find_damage(log, seg, scan->limit));
    *tail = (struct store_damage){0};
    for (uint32_t i = 0; i < seg->damage_count; i++) {
        struct store_damage *range = &seg->damage[i];
        bool keeps = false;
        TRY(keeps_range(log, options, seg, range, &keeps));
        /* The last copy must not assign synced offsets again, though nothing follows them. */
        if (!keeps && options->last_copy && range->from < options->recovery_point &&
            !scan->is_torn) {
            range->to = min_i64(range->to, options->recovery_point);
        } else if (!keeps) {
            *tail = *range;
            seg->damage_count = i;
        }
    }
    return ERR_NONE;
}

/* ---- what is truncated ---- */

enum err salvage_save_tail(struct store_log *log, struct segment *seg,
                           const struct segment_scan *scan)
{
    uint32_t from = scan->valid_bytes;
    bool only_zeroes = false;
    TRY(segment_ends_in_zeroes(seg, from, &only_zeroes));
    if (only_zeroes || (scan->is_torn && scan->next_offset >= log->recovery_point)) {
        return ERR_NONE;
    }
    return aside_copy_tail(log, seg, from, scan->next_offset);
}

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

/* ---- the two ends of the log ---- */

enum err salvage_start(struct store_log *log, const struct store_log_options *options)
{
    /* Retention raises the first epoch's start and the log start, but a crash can undo both. */
    int64_t base = log->segments[0].base;
    bool are_current = options->clean || (options->keeps_start && options->recovery_point > base);
    if (!are_current || options->keeps_epochs || log->epochs.count == 0) {
        return ERR_NONE;
    }
    int64_t start = max_i64(log->epochs.at[0].start, options->log_start_offset);
    if (start >= base) {
        return ERR_NONE;
    }
    log_warn(log->log, "store", "the first segments are missing",
             "dir=%s from=%" PRId64 " to=%" PRId64, log->dir, start, base);
    /* Apache Kafka keeps the epochs of segments that were removed by hand or before a crash. */
    bool may_be_deleted = !log->has_witness && !log->lacks_first_log && !options->keeps_start;
    if (options->last_copy || may_be_deleted) {
        return ERR_NONE; /* its log start says truly what it has */
    }
    TRY(segment_create(log, start, options->now_ms));
    struct segment seg = *log_active(log);
    memmove(log->segments + 1, log->segments, (log->segment_count - 1) * sizeof seg);
    log->segments[0] = seg;
    segment_add_damage(log->segments,
                       (struct store_damage){start, base, 0, 0, "the file is missing"});
    return ERR_NONE;
}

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
