/* One segment: its files, what an append notes in its indexes, how it is cut. */
#include "store/log/log_private.h"

#include "base/mem.h"
#include "store/segment/again.h"
#include "base/search.h"

uint32_t log_segment_floor(const struct store_log *log, int64_t offset)
{
    /* Most ask for the active one. */
    uint32_t high = log->segment_count - 1;
    if (log->segments[high].base <= offset) {
        return high;
    }
    return BISECT(i, high, log->segments[i + 1].base <= offset);
}

void segments_free(struct store_log *log)
{
    if (log->segments != NULL) {
        mem_free(log->segments - log->segments_dropped);
    }
    log->segments = NULL;
    log->segments_dropped = 0;
}

struct segment *segment_push(struct store_log *log, int64_t base)
{
    if (log->segment_count == log->segment_cap) {
        log->segment_cap = log->segment_cap == 0 ? 1 : log->segment_cap * 2;
        struct segment *larger = mem_alloc(log->segment_cap * sizeof *larger);
        if (log->segment_count > 0) {
            memcpy(larger, log->segments, log->segment_count * sizeof *larger);
        }
        segments_free(log);
        log->segments = larger;
    }
    struct segment *seg = &log->segments[log->segment_count++];
    *seg = (struct segment){.base = base, .first_timestamp = TIMESTAMP_UNKNOWN};
    seg->file = store_file_new(log->files, &log->dir, base, SEGMENT_LOG);
    index_init(&seg->offsets, store_file_new(log->files, &log->dir, base, SEGMENT_INDEX),
               INDEX_OFFSET_ENTRY);
    index_init(&seg->times, store_file_new(log->files, &log->dir, base, SEGMENT_TIMEINDEX),
               INDEX_TIME_ENTRY);
    seg->offsets.nowait = &log->nowait;
    seg->times.nowait = &log->nowait;
    seg->max_timestamp = -1;
    seg->max_timestamp_offset = base;
    seg->last_time = -1;
    seg->index_synced = true;
    seg->cut_synced = true;
    seg->txn_index_synced = true;
    return seg;
}

void txn_index_fini(struct txn_index *x)
{
    store_file_drop(x->file);
    mem_free(x->blocks);
    *x = (struct txn_index){0};
}

void segment_fini(struct segment *seg)
{
    store_file_drop(seg->file);
    rewrite_unref(seg->rewrite);
    index_fini(&seg->offsets);
    index_fini(&seg->times);
    txn_index_fini(&seg->txns);
    empties_clear(&seg->empties);
    mem_free(seg->damage);
    seg->damage = NULL;
    seg->damage_count = 0;
}

void segment_adopt(struct store_log *log, int64_t base, struct store_file *take_file,
                   int64_t now_ms)
{
    struct segment *seg = segment_push(log, base);
    store_file_drop(seg->file);
    seg->file = take_file;
    index_clear(&seg->offsets);
    index_clear(&seg->times);
    seg->loaded = true;
    seg->index_synced = false;
    seg->created_ms = now_ms;
    seg->written_ms = now_ms;
    log->dir_version++;
}

enum err segment_create(struct store_log *log, int64_t base, int64_t now_ms)
{
    struct store_file *file = store_file_new(log->files, &log->dir, base, SEGMENT_LOG);
    enum err e = store_file_pin(file, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE);
    if (e != ERR_NONE) {
        store_file_drop(file);
        return e;
    }
    store_file_unpin(file);
    segment_adopt(log, base, file, now_ms);
    return ERR_NONE;
}

/* Entries as they are in the file. */
static void add_offset(struct segment *seg, int64_t offset, uint32_t position)
{
    uint8_t entry[INDEX_OFFSET_ENTRY];
    store_u32(entry, (uint32_t)(offset - seg->base));
    store_u32(entry + 4, position);
    index_add(&seg->offsets, entry);
}

/* Kafka adds only what is newer than the last entry, so that timestamps rise strictly. */
static void maybe_add_time(struct segment *seg)
{
    if (seg->max_timestamp <= seg->last_time) {
        return;
    }
    uint8_t entry[INDEX_TIME_ENTRY];
    store_u64(entry, (uint64_t)seg->max_timestamp);
    store_u32(entry + 8, (uint32_t)(seg->max_timestamp_offset - seg->base));
    index_add(&seg->times, entry);
    seg->last_time = seg->max_timestamp;
}

void segment_note(struct segment *seg, int32_t interval_bytes, const struct store_batch *batch,
                  uint32_t position)
{
    ASSERT(seg->loaded);
    if (position == 0) {
        seg->first_timestamp = batch->max_timestamp;
    }
    if (batch_newest(batch) > seg->max_timestamp) {
        seg->max_timestamp = batch->max_timestamp;
        seg->max_timestamp_offset = batch->last_offset;
    }
    if (seg->bytes_since_index > (uint32_t)interval_bytes) {
        add_offset(seg, batch->last_offset, position);
        maybe_add_time(seg);
        seg->bytes_since_index = 0;
    }
    seg->bytes_since_index += batch->size;
}

enum err segment_finish(struct segment *seg)
{
    if (!seg->loaded) {
        return ERR_NONE;
    }
    maybe_add_time(seg);
    if (!seg->offsets.exact || !seg->times.exact) {
        seg->index_synced = seg->size == 0;
    }
    enum err e = index_finish(&seg->offsets);
    TRY(e == ERR_NO_SPACE ? ERR_NONE : e);
    TRY(index_finish(&seg->times));
    return e;
}

enum err segment_finish_or_defer(struct segment *seg)
{
    enum err e = segment_finish(seg);
    seg->index_deferred = e == ERR_NO_SPACE || (seg->index_deferred && e != ERR_NONE);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err segment_first_timestamp(struct store_log *log, struct segment *seg, int64_t *out)
{
    if (seg->first_timestamp == TIMESTAMP_UNKNOWN && seg->size == 0) {
        *out = -1;
        return ERR_NONE;
    }
    if (seg->first_timestamp == TIMESTAMP_UNKNOWN) {
        struct walk walk;
        struct store_batch batch = {.max_timestamp = -1};
        bool got = false;
        TRY(walk_segment(&walk, log, seg, 0));
        enum err e = walk_next(&walk, &batch, &got);
        walk_end(&walk);
        TRY(e);
        seg->first_timestamp = got ? batch.max_timestamp : TIMESTAMP_UNKNOWN;
        *out = got ? batch.max_timestamp : -1;
        return ERR_NONE;
    }
    *out = seg->first_timestamp;
    return ERR_NONE;
}

enum err segment_cut(struct store_log *log, struct segment *seg, uint32_t size)
{
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    rewrite_limit(seg->rewrite, size);
    enum err e = store_file_truncate(seg->file, size);
    store_file_unpin(seg->file);
    TRY(e);
    log->size -= seg->size - size;
    seg->size = size;
    seg->file_size = size;
    seg->may_have_space = false;
    return ERR_NONE;
}

enum err segment_unlink(struct store_log *log, int64_t base)
{
    /* The .log first: what is left of an unlink that was cut short has no log and is swept at the
     * next start. */
    TRY(store_segment_remove(log->fs, log->dir, base, SEGMENT_LOG));
    TRY(store_segment_remove(log->fs, log->dir, base, SEGMENT_INDEX));
    TRY(store_segment_remove(log->fs, log->dir, base, SEGMENT_TIMEINDEX));
    TRY(store_segment_remove(log->fs, log->dir, base, SEGMENT_TXNINDEX));
    TRY(store_segment_remove(log->fs, log->dir, base, SEGMENT_UNSYNCED));
    return store_segment_remove(log->fs, log->dir, base, SEGMENT_SNAPSHOT);
}
