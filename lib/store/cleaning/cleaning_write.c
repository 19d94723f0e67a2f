/* Writing a segment that compaction makes. */
#include "base/mem.h"
#include "store/cleaning/cleaning_private.h"
#include "store/log/txn_index.h"

/* So much is synced at once: other writers to the disk never wait long. */
enum { SYNC_BYTES = 32 << 20 };

enum err clean_output_open(struct clean_output *out, struct store_files *files,
                           const char *const *dir, int64_t base)
{
    *out = (struct clean_output){.fs = store_files_fs(files), .dir = dir};
    struct segment *seg = &out->seg;
    *seg = (struct segment){.base = base, .max_timestamp = -1, .last_time = -1, .loaded = true};
    seg->max_timestamp_offset = base;
    seg->file = store_file_new(files, dir, base, SEGMENT_LOG SUFFIX_CLEANED);
    index_init(&seg->offsets, store_file_new(files, dir, base, SEGMENT_INDEX SUFFIX_CLEANED),
               INDEX_OFFSET_ENTRY);
    index_init(&seg->times, store_file_new(files, dir, base, SEGMENT_TIMEINDEX SUFFIX_CLEANED),
               INDEX_TIME_ENTRY);
    index_clear(&seg->offsets);
    index_clear(&seg->times);
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE));
    store_file_unpin(seg->file);
    return ERR_NONE;
}

bool clean_output_fits(const struct clean_output *out, const struct wire_batch *batch,
                       uint32_t bytes_max)
{
    return out->seg.size == 0 || (out->seg.size + batch->bytes.len <= bytes_max &&
                                  wire_batch_last_offset(batch) - out->seg.base <= INT32_MAX);
}

static enum err write_pending(struct clean_output *out)
{
    struct segment *seg = &out->seg;
    if (out->pending.len == 0) {
        return ERR_NONE;
    }
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    struct slice bytes = buf_slice(&out->pending);
    enum err e = store_file_write(seg->file, (struct store_bulk){&bytes, 1, STORE_RESERVE_NONE},
                                  seg->size - bytes.len);
    out->unsynced += out->pending.len;
    buf_reset(&out->pending);
    if (e == ERR_NONE && out->unsynced >= SYNC_BYTES) {
        e = store_file_sync(seg->file);
        out->unsynced = 0;
    }
    store_file_unpin(seg->file);
    return e;
}

enum err clean_output_add(struct clean_output *out, struct slice bytes, size_t buffer_bytes,
                          int32_t index_interval_bytes)
{
    struct store_batch batch;
    struct segment *seg = &out->seg;
    TRY(store_batch_parse(bytes, &batch));
    segment_note(seg, index_interval_bytes, &batch, seg->size);
    TRY(index_maybe_write(&seg->offsets, 0));
    TRY(index_maybe_write(&seg->times, 0));
    buf_put_slice(&out->pending, bytes);
    seg->size += batch.size;
    return out->pending.len >= buffer_bytes ? write_pending(out) : ERR_NONE;
}

void clean_output_add_aborted(struct clean_output *out, const struct store_aborted_txn *txn)
{
    txn_index_put(&out->seg.txns, txn, &out->aborted);
}

static enum err sync_file(const struct clean_output *out, struct store_file *file,
                          int64_t modified_ms)
{
    TRY(store_file_pin(file, STORE_OPEN_WRITE));
    int fd = store_file_fd(file);
    enum err e = store_file_sync(file);
    if (e == ERR_NONE) {
        e = store_fs_set_modified(out->fs, fd, modified_ms);
    }
    store_file_unpin(file);
    return e;
}

static enum err write_aborted(struct clean_output *out)
{
    char path[STORE_PATH_MAX];
    if (out->aborted.len == 0) {
        return ERR_NONE;
    }
    store_segment_path(path, *out->dir, out->seg.base, SEGMENT_TXNINDEX SUFFIX_CLEANED);
    return store_fs_write_in_place(out->fs, path, buf_slice(&out->aborted), true);
}

enum err clean_output_finish(struct clean_output *out, int64_t modified_ms)
{
    struct segment *seg = &out->seg;
    TRY(write_pending(out));
    TRY(segment_finish(seg));
    TRY(write_aborted(out));
    TRY(sync_file(out, seg->file, modified_ms));
    TRY(sync_file(out, seg->offsets.file, modified_ms));
    TRY(sync_file(out, seg->times.file, modified_ms));
    out->modified_ms = modified_ms;
    return ERR_NONE;
}

void clean_output_fini(struct clean_output *out)
{
    segment_fini(&out->seg);
    buf_fini(&out->pending);
    buf_fini(&out->aborted);
}
