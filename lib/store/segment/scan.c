/* Reading a whole segment: every batch checked, indexes and epochs built from what is there. */
#include "store/log/log_private.h"

#include <zlib.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/segment/ahead.h"
#include "store/log/resume_private.h"

enum { WINDOW_BYTES = 256 << 10 };

struct window {
    struct store_file *file; /* pinned */
    uint8_t *bytes;
    uint32_t at;
    uint32_t len;
    uint32_t file_end;
    bool nowait;
};

/* Borrows `want` bytes at `position`, or as many as a window holds or the file has. */
static enum err view(struct window *w, uint32_t position, uint32_t want, struct slice *out)
{
    want = (uint32_t)min_size(want, min_size(WINDOW_BYTES, w->file_end - position));
    if (position < w->at || position + want > w->at + w->len) {
        w->at = position;
        w->len = (uint32_t)min_size(WINDOW_BYTES, w->file_end - position);
        TRY(store_file_read(w->file, store_room(w->bytes, w->len), position, w->nowait));
    }
    *out = slice_of(w->bytes + (position - w->at), want);
    return ERR_NONE;
}

/* Is the checksum of the batch right? It covers all behind the crc field. */
static enum err check_batch(struct window *w, const struct store_batch *batch, bool *good)
{
    uint32_t position =
        batch->position + (batch->magic == WIRE_BATCH_MAGIC ? WIRE_BATCH_CRC_FROM : 16);
    uint32_t end = batch->position + batch->size;
    uint32_t crc = batch->magic == WIRE_BATCH_MAGIC ? 0 : (uint32_t)crc32(0, NULL, 0);
    while (position < end) {
        struct slice part;
        /* What the window has is used up first, so that no byte is read twice. */
        bool is_in_window = position >= w->at && position < w->at + w->len;
        uint32_t part_end = is_in_window ? (uint32_t)min_size(end, w->at + w->len) : end;
        TRY(view(w, position, part_end - position, &part));
        crc = batch->magic == WIRE_BATCH_MAGIC ? crc32c(crc, part.data, part.len)
                                               : (uint32_t)crc32(crc, part.data, (uInt)part.len);
        position += (uint32_t)part.len;
    }
    *good = crc == batch->crc;
    return ERR_NONE;
}

enum err batch_verify(const struct store_batch *batch, bool nowait)
{
    struct window w = {.file = batch->file,
                       .bytes = mem_alloc(min_size(WINDOW_BYTES, batch->size)),
                       .file_end = batch->position + batch->size,
                       .nowait = nowait};
    bool good = false;
    enum err e = check_batch(&w, batch, &good);
    mem_free(w.bytes);
    return e == ERR_NONE && !good ? ERR_CORRUPT : e;
}

/* The CRC does not cover a base offset. One that is too high looks like a gap, until the next batch
 * overlaps; so the header behind the piece is read too. */
static enum err verify_batches(struct window *w, struct piece_scan *piece)
{
    uint32_t position = piece->from;
    uint32_t certain_end = position; /* before the last batch if that follows a gap */
    while (position < w->file_end) {
        struct slice head;
        struct store_batch batch;
        TRY(view(w, position, WIRE_BATCH_HEADER, &head));
        bool good = store_batch_parse(head, &batch) == ERR_NONE;
        if (good && batch.base_offset < piece->next_offset) {
            piece->end = certain_end;
            return ERR_NONE;
        }
        if (good && batch.size > piece->end - position) {
            break; /* readers ignore a part of a batch */
        }
        batch.position = position;
        TRY(good ? check_batch(w, &batch, &good) : ERR_NONE);
        if (!good) {
            piece->end = position;
            return ERR_NONE;
        }
        empties_note(piece->empties, &batch, position);
        certain_end = batch.base_offset > piece->next_offset ? position : position + batch.size;
        position += batch.size;
        piece->next_offset = batch.last_offset + 1;
    }
    piece->whole_end = position;
    return ERR_NONE;
}

enum err piece_verify(struct piece_scan *piece)
{
    uint32_t file_end = (uint32_t)min_size(piece->file_end, (size_t)piece->end + WIRE_BATCH_HEADER);
    struct window w = {.file = piece->file,
                       .bytes = mem_alloc(min_size(WINDOW_BYTES, file_end - piece->from)),
                       .file_end = file_end,
                       .nowait = piece->nowait};
    enum err e = verify_batches(&w, piece);
    mem_free(w.bytes);
    return e;
}

/* Finds out whether a good batch begins at `position`; `*reason` says why not. */
static enum err examine(struct window *w, struct segment_scan *scan, bool check_crc,
                        struct store_batch *batch, const char **reason)
{
    uint32_t position = scan->valid_bytes;
    struct slice head;
    TRY(view(w, position, WIRE_BATCH_HEADER, &head));
    if (store_batch_parse(head, batch) != ERR_NONE) {
        scan->is_torn = w->file_end - position < WIRE_BATCH_HEADER;
        *reason = scan->is_torn ? "torn header" : "not a batch";
        return ERR_NONE;
    }
    batch->position = position;
    batch->file = w->file;
    bool good = true;
    if (batch->size > w->file_end - position) {
        scan->is_torn = true;
        *reason = "torn batch";
    } else if (batch->base_offset < scan->next_offset) {
        *reason = "offset goes back";
    } else {
        if (check_crc) {
            TRY(check_batch(w, batch, &good));
        }
        *reason = good ? NULL : "wrong checksum";
    }
    return ERR_NONE;
}

/* The CRC does not cover the length. If it matches at any byte, the batch is whole. */
static enum err check_unfinished(struct window *w, const struct segment_scan *scan, bool *out)
{
    struct slice part;
    struct store_batch batch;
    TRY(view(w, scan->valid_bytes, WIRE_BATCH_HEADER, &part));
    if (store_batch_parse(part, &batch) != ERR_NONE) {
        *out = part.len < WIRE_BATCH_HEADER;
        return ERR_NONE;
    }
    *out = batch.magic == WIRE_BATCH_MAGIC && batch.base_offset == scan->next_offset &&
           batch.size > w->file_end - scan->valid_bytes;
    uint32_t crc = 0;
    for (uint32_t at = scan->valid_bytes + WIRE_BATCH_CRC_FROM; *out && at < w->file_end; at++) {
        TRY(view(w, at, 1, &part));
        crc = crc32c(crc, part.data, 1);
        *out = crc != batch.crc;
    }
    return ERR_NONE;
}

enum err segment_ends_unfinished(struct segment *seg, const struct segment_scan *scan, bool *out)
{
    *out = seg->has_marker; /* a roll, whose last appends did not reach the file at all */
    if (scan->valid_bytes == seg->size) {
        return ERR_NONE;
    }
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    struct window w = {.file = seg->file, .bytes = mem_alloc(WINDOW_BYTES), .file_end = seg->size};
    enum err e = check_unfinished(&w, scan, out);
    mem_free(w.bytes);
    store_file_unpin(seg->file);
    return e;
}

/* Is there nothing but room from `position` on? */
static enum err look_ahead(struct window *w, uint32_t position, bool *ahead)
{
    struct slice part;
    TRY(view(w, position, STORE_AHEAD_MARK, &part));
    *ahead = store_is_ahead(part);
    position += (uint32_t)part.len;
    while (*ahead && position < w->file_end) {
        TRY(view(w, position, w->file_end - position, &part));
        *ahead = part.data[0] == 0 && memcmp(part.data, part.data + 1, part.len - 1) == 0;
        position += (uint32_t)part.len;
    }
    return ERR_NONE;
}

static void begin(struct segment *seg)
{
    index_clear(&seg->offsets);
    index_clear(&seg->times);
    seg->loaded = true;
    seg->index_synced = false;
    seg->max_timestamp = -1;
    seg->max_timestamp_offset = seg->base;
    seg->last_time = -1;
    seg->first_timestamp = TIMESTAMP_UNKNOWN;
    seg->bytes_since_index = 0;
}

/* Does a good batch follow those before it? NULL, or why not. Only recovery asks. */
static const char *out_of_order(const struct store_log *log, const struct segment_scan *scan,
                                const struct store_batch *batch)
{
    if (log->contiguous && batch->base_offset > scan->next_offset) {
        return "offsets are missing before the batch";
    }
    /* A truncation that a crash undid in part: what was cut is back beside what came after. */
    if (batch->last_offset >= scan->limit) {
        return "segments overlap";
    }
    /* Kafka restarts its list of epochs where those of a partition were reset. If nothing
     * was written since, the epoch falls with the first batch behind the recovery point. */
    bool was_reset = !log->contiguous &&
                     (batch->base_offset == scan->verified_to ||
                      (scan->known->count > 0 && batch->base_offset <= scan->known->at[0].start));
    if (batch->leader_epoch >= 0 && batch->leader_epoch < scan->epoch && !was_reset &&
        batch->last_offset >= scan->verified_to) {
        return "leader epoch goes back";
    }
    return NULL;
}

/* Compaction takes the first batches of an epoch, or all of them. It began where it did: a replica
 * that has more of the epoch before must hear it. */
static void note_epoch(struct store_log *log, const struct segment_scan *scan,
                       const struct store_batch *batch)
{
    bool is_new = scan->known != NULL && batch->leader_epoch > scan->epoch;
    for (uint32_t i = 0; is_new && i < scan->known->count; i++) {
        const struct epoch_entry *known = &scan->known->at[i];
        if (known->epoch > scan->epoch && known->epoch <= batch->leader_epoch &&
            known->start >= scan->seen_end && known->start <= batch->base_offset) {
            epochs_assign(&log->epochs, known->epoch, known->start);
        }
    }
    epochs_assign(&log->epochs, batch->leader_epoch, batch->base_offset);
}

static enum err scan_window(struct store_log *log, struct segment *seg, struct window *w,
                            bool check_crc, struct segment_scan *out)
{
    for (;;) {
        w->file_end = segment_skip_damage(seg, &out->valid_bytes);
        if (out->valid_bytes >= w->file_end) {
            break;
        }
        struct store_batch batch;
        TRY(examine(w, out, check_crc, &batch, &out->reason));
        if (out->reason == NULL && batch.last_offset - seg->base > INT32_MAX) {
            out->is_too_far = true;
            out->reason = "offset too far from the segment's base";
        }
        if (out->reason == NULL && check_crc) {
            out->reason = out_of_order(log, out, &batch);
        }
        if (out->reason != NULL && log->config.ahead_bytes > 0) {
            TRY(look_ahead(w, out->valid_bytes, &out->ahead));
            out->reason = out->ahead ? NULL : out->reason;
        }
        if (out->reason != NULL || out->ahead) {
            return ERR_NONE;
        }
        segment_note(seg, log->config.index_interval_bytes, &batch, batch.position);
        if (check_crc && batch.leader_epoch >= 0) {
            note_epoch(log, out, &batch);
            out->epoch = batch.leader_epoch;
        }
        out->is_sparse |= batch.last_offset - out->next_offset >=
                          (batch.record_count < 0 ? 1 : batch.record_count);
        out->valid_bytes += batch.size;
        out->next_offset = batch.last_offset + 1;
        out->seen_end = out->next_offset;
    }
    return ERR_NONE;
}

/* As after a scan, they are all in memory and will be written again. */
static void restore_index(struct index *x, const struct buf *entries)
{
    for (size_t at = 0; at < entries->len; at += x->entry_size) {
        index_add(x, entries->data + at);
    }
}

/* Puts a scan that has just begun into the state that it would have at `scan->resume`. */
static void resume_scan(struct store_log *log, struct segment *seg, struct segment_scan *scan)
{
    const struct resume_point *p = scan->resume;
    const struct buf *times = &p->times.entries;
    restore_index(&seg->offsets, &p->offsets.entries);
    restore_index(&seg->times, times);
    if (times->len > 0) {
        seg->last_time = (int64_t)load_u64(times->data + times->len - INDEX_TIME_ENTRY);
    }
    seg->max_timestamp = p->max_timestamp;
    seg->max_timestamp_offset = p->max_timestamp_offset;
    seg->newest_unchecked = true; /* after a clean start it came from the time index */
    seg->bytes_since_index = p->bytes_since_index;
    for (uint32_t i = 0; i < scan->known->count; i++) {
        const struct epoch_entry *known = &scan->known->at[i];
        if (known->start >= seg->base && known->start < p->offset) {
            epochs_assign(&log->epochs, known->epoch, known->start);
        }
    }
    scan->epoch = p->epoch;
    scan->valid_bytes = p->position;
    scan->next_offset = p->offset;
    scan->seen_end = p->offset;
}

enum err segment_scan(struct store_log *log, struct segment *seg, bool check_crc,
                      struct segment_scan *out)
{
    *out = (struct segment_scan){.resume = out->resume,
                                 .epoch = out->epoch,
                                 .seen_end = out->seen_end,
                                 .known = out->known,
                                 .limit = out->limit,
                                 .verified_to = out->verified_to,
                                 .next_offset = seg->base};
    log->missed = seg->base;
    struct window w = {.file = seg->file, .file_end = seg->size};
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    begin(seg);
    if (out->resume != NULL) {
        resume_scan(log, seg, out);
    }
    uint32_t skipped = out->valid_bytes;
    w.bytes = mem_alloc(min_size(WINDOW_BYTES, seg->size));
    enum err e = scan_window(log, seg, &w, check_crc, out);
    mem_free(w.bytes);
    store_file_unpin(seg->file);
    log->recovery.bytes_scanned += out->valid_bytes - skipped;
    return e;
}
