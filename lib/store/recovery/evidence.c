/* See evidence.h. */
#include "store/recovery/evidence.h"

#include "base/mem.h"
#include "store/segment/roll_marker.h"
#include "store/segment/shortened.h"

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

static enum err ends_in_zeroes(struct segment *seg, uint32_t position, bool *out)
{
    bool has_data = false;
    TRY(find_sector(seg, position, seg->size, false, &has_data));
    *out = !has_data;
    return ERR_NONE;
}

/* A sector is written as a whole. If it has the end of a batch, and zeroes where the next one's
 * length and magic belong, it was last written before that append. A sector of only zeroes may be
 * damage. */
static enum err ends_unwritten(struct segment *seg, uint32_t position, bool *out)
{
    uint32_t used = position % SECTOR_BYTES;
    *out = position < seg->size && used > 0 && used + WIRE_BATCH_CRC_FROM <= SECTOR_BYTES;
    return *out ? ends_in_zeroes(seg, position, out) : ERR_NONE;
}

/* Bytes that cannot be read prove nothing. */
bool evidence_is_unfinished(const struct recovery_site *site)
{
    bool found = false;
    return (segment_ends_unfinished(site->seg, &site->scan, &found) == ERR_NONE && found) ||
           (ends_unwritten(site->seg, site->scan.valid_bytes, &found) == ERR_NONE && found);
}

/* A sector that cannot be read is no lost write. One that also holds intact bytes was written. */
static bool has_zero_sector(struct segment *seg, const struct store_damage *range)
{
    bool found = false;
    uint32_t to = (range->end_position + UNCHECKED_BYTES) / SECTOR_BYTES * SECTOR_BYTES;
    return find_sector(seg, range->position, to, true, &found) == ERR_NONE && found;
}

static enum err is_padding(const struct recovery_site *site, const struct store_damage *range,
                           bool *out)
{
    *out = false;
    if (!site->is_unreadable) {
        TRY(ends_in_zeroes(site->seg, range->position, out));
    }
    *out = *out && (site->seg == log_active(site->log) || range->from == range->to);
    return ERR_NONE;
}

/* ---- what the indexes show ---- */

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

static enum err was_flushed(const struct store_log *log, const struct segment *seg, bool *out)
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

static enum err has_indexed_more(const struct segment *seg, int64_t next_offset, bool *out)
{
    uint8_t offset[INDEX_TIME_ENTRY];
    uint8_t time[INDEX_TIME_ENTRY];
    TRY(read_last_entry(&seg->offsets, offset));
    TRY(read_last_entry(&seg->times, time));
    uint32_t position = load_u32(offset + 4);
    int64_t newest_ms = (int64_t)load_u64(time);
    *out = (position > 0 && position >= seg->size) ||
           (newest_ms > 0 && seg->base + load_u32(time + 8) >= next_offset);
    return ERR_NONE;
}

static enum err was_compacted(const struct recovery_site *site, const struct store_damage *gap,
                              bool *out)
{
    const struct segment *seg = site->seg;
    char path[STORE_PATH_MAX];
    struct store_stat st;
    store_segment_path(path, site->log->dir, seg->base, SEGMENT_TIMEINDEX);
    enum err e = store_fs_stat(site->log->fs, path, &st);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        return e;
    }
    /* A cleaner gives the files of a segment one modification time. */
    bool was_emptied = seg->size == 0 && e == ERR_NONE && st.modified_ms == seg->written_ms;
    bool has_reason = site->scan.is_sparse || was_emptied || gap->to - gap->from >= FAR_OFFSETS;
    *out = gap->to <= site->options->cleaned_to;
    return !*out && has_reason ? was_flushed(site->log, seg, out) : ERR_NONE;
}

/* ---- the facts ---- */

static bool has_later_data(const struct store_log *log, const struct segment *seg)
{
    for (seg++; seg < log->segments + log->segment_count; seg++) {
        if (seg->size > 0) {
            return true;
        }
    }
    return false;
}

enum err evidence_examine(const struct recovery_site *site, const struct store_damage *range,
                          enum recovery_fact fact, bool *out)
{
    struct store_log *log = site->log;
    struct segment *seg = site->seg;
    bool is_closed = seg != log_active(log);
    const bool in_memory[FACT_COUNT] = {
        [FACT_CONTIGUOUS] = log->contiguous,
        [FACT_LAST_COPY] = site->options->last_copy,
        [FACT_CLEAN] = site->options->clean,
        [FACT_GAPLESS] = log->gapless,
        [FACT_SYNCED] = range->from < log->recovery_point,
        [FACT_CHECKPOINTED] = range->from < site->options->recovery_point,
        [FACT_PROMISED] = range->from < site->options->promised_end,
        [FACT_TORN] = site->scan.is_torn,
        [FACT_FOLLOWED] = range->end_position < seg->size,
        [FACT_ACTIVE] = !is_closed,
        [FACT_BASE_SYNCED] = seg->base < log->recovery_point,
        [FACT_END_SYNCED] = is_closed && seg[1].base <= log->recovery_point,
        [FACT_LATER_DATA] = has_later_data(log, seg),
        [FACT_MARKED] = seg->has_marker,
        [FACT_SEALED] = is_closed && seg->seal.size > 0,
        [FACT_SEALED_TXNS] = seg->seal.txns.count > 0,
        [FACT_DAMAGED] = seg->damage_count > 0,
    };
    *out = in_memory[fact];
    switch ((int)fact) { /* only those that need the disk */
    case FACT_ZEROES:
        return ends_in_zeroes(seg, range->position, out);
    case FACT_PADDING:
        return is_padding(site, range, out);
    case FACT_ZERO_SECTOR:
        *out = has_zero_sector(seg, range);
        return ERR_NONE;
    case FACT_FLUSHED:
        return in_memory[FACT_LATER_DATA] ? was_flushed(log, seg, out) : ERR_NONE;
    case FACT_GAP_AT_ROLL:
        return roll_marker_explains_gap(log, seg, out);
    case FACT_INDEXED_MORE:
        return has_indexed_more(seg, range->from, out);
    case FACT_COMPACTED:
        return was_compacted(site, range, out);
    default:
        return ERR_NONE;
    }
}
