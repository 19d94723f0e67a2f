/* See gaps.h. The marker and the checkpoints decide for the rolls of this release. The index files
 * are for directories of other programs, and for checkpoints that are stale or lost.
 *
 * Above the recovery point, a gap is a loss if the segment before it is marked ".unsynced", or if
 * its seal or indexes name bytes that it lacks. It is compaction below the cleaner's checkpoint, or
 * if the segment has complete indexes and shows compaction itself. In doubt the log is truncated
 * there, but the last copy of a compacted topic keeps the gap, with a warning. The metadata log
 * allows no gap. */
#include "store/gaps.h"

#include "store/roll_marker.h"
#include "store/shortened.h"

/* The last entry of an index file; zeroes if it has none or is missing. */
static enum err read_last_entry(const struct index *index, uint8_t entry[INDEX_TIME_ENTRY])
{
    struct index stored;
    index_init(&stored, index->file, index->entry_size);
    memset(entry, 0, INDEX_TIME_ENTRY);
    enum err e = index_load(&stored);
    if (e == ERR_NONE && index_count(&stored) > 0) {
        e = index_get(&stored, index_count(&stored) - 1, entry);
    }
    return e == ERR_NOT_FOUND || e == ERR_CORRUPT ? ERR_NONE : e;
}

enum err gap_was_segment_synced(const struct store_log *log, const struct segment *seg, bool *out)
{
    char path[STORE_PATH_MAX];
    uint8_t time[INDEX_TIME_ENTRY];
    TRY(read_last_entry(&seg->times, time));
    store_segment_path(path, log->dir, seg->base, SEGMENT_TIMEINDEX);
    /* The index is created before the next segment, so no power cut has removed it. */
    *out =
        !seg->has_marker && (seg->seal.size > 0 || (int64_t)load_u64(time) >= seg->max_timestamp ||
                             !store_fs_exists(log->fs, path));
    return ERR_NONE;
}

static enum err ask_indexes(const struct store_log *log, const struct segment *seg,
                            const struct segment_scan *scan, enum gap_cause *out)
{
    uint8_t offset[INDEX_TIME_ENTRY];
    uint8_t time[INDEX_TIME_ENTRY];
    TRY(read_last_entry(&seg->offsets, offset));
    TRY(read_last_entry(&seg->times, time));
    uint32_t position = load_u32(offset + 4);
    int64_t newest_ms = (int64_t)load_u64(time);
    if ((position > 0 && position >= seg->size) ||
        (newest_ms > 0 && seg->base + load_u32(time + 8) >= scan->next_offset)) {
        *out = GAP_LOSS;
        return ERR_NONE;
    }
    char path[STORE_PATH_MAX];
    struct store_stat st;
    store_segment_path(path, log->dir, seg->base, SEGMENT_TIMEINDEX);
    enum err e = store_fs_stat(log->fs, path, &st);
    TRY(e == ERR_NOT_FOUND ? ERR_NONE : e);
    bool was_synced = false;
    TRY(gap_was_segment_synced(log, seg, &was_synced));
    /* A cleaner gives the files of a segment one modification time. */
    bool was_emptied = seg->size == 0 && e == ERR_NONE && st.modified_ms == seg->written_ms;
    bool has_reason =
        scan->is_sparse || was_emptied || scan->limit - scan->next_offset >= FAR_OFFSETS;
    *out = was_synced && has_reason ? GAP_EXPLAINED : GAP_UNKNOWN;
    return ERR_NONE;
}

enum err gap_find_cause(const struct store_log *log, const struct store_log_options *options,
                        const struct segment *seg, const struct segment_scan *scan,
                        enum gap_cause *out)
{
    *out = GAP_LOSS;
    if (log->contiguous) {
        return ERR_NONE;
    }
    if (seg->has_marker) {
        bool explains = false;
        TRY(roll_marker_explains_gap(log, seg, &explains));
        *out = explains ? GAP_EXPLAINED : GAP_LOSS;
        return ERR_NONE;
    }
    TRY(ask_indexes(log, seg, scan, out));
    if (*out == GAP_UNKNOWN && scan->limit <= options->cleaned_to) {
        *out = GAP_EXPLAINED;
    } else if (*out == GAP_UNKNOWN && log->gapless) {
        *out = GAP_LOSS;
    }
    return ERR_NONE;
}
