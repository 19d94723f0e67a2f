/* See bulk_sync.h. */
#include "store/log/bulk_sync.h"

#include "store/segment/again.h"
#include "store/log/log_private.h"
#include "store/dir/meta.h"

#define NEW_EPOCHS_FILE EPOCHS_FILE ".tmp"

bool store_log_needs_sync(const struct store_log *log)
{
    const struct segment *seg = &log->segments[log->segment_count - 1];
    bool has_open_indexes = seg->loaded && (!seg->offsets.exact || !seg->times.exact ||
                                            seg->max_timestamp > seg->last_time);
    return log->recovery_point < log->end || log->epochs.unsynced ||
           log->dir_version != log->dir_synced || (seg->size > 0 && has_open_indexes);
}

/* ---- step 1 ---- */

/* A partition's directory may be a mount point or a symbolic link. */
static enum err check_device(const struct store_log *log, const char *root)
{
    struct store_stat of_root;
    struct store_stat of_log;
    TRY(store_fs_stat(log->fs, root, &of_root));
    TRY(store_fs_stat(log->fs, log->dir, &of_log));
    return of_root.device == of_log.device ? ERR_NONE : ERR_UNSUPPORTED;
}

/* See again.h. Damage is left to an ordinary flush. */
static enum err rewrite_segment(const struct segment *seg)
{
    struct buf rewrites = {0};
    TRY(seg->damage_count == 0 ? store_file_pin(seg->file, STORE_OPEN_WRITE) : ERR_CORRUPT);
    rewrites_add(&rewrites, seg->rewrite, 0, seg->size);
    enum err e = rewrites_run(&rewrites);
    rewrites_fini(&rewrites);
    store_file_unpin(seg->file);
    return e;
}

static enum err write_segments(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        if (seg->index_deferred) {
            return ERR_NO_SPACE;
        }
        if (seg->rewrite != NULL && log_segment_end(log, i) > log->recovery_point) {
            TRY(rewrite_segment(seg));
        }
    }
    TRY(segment_cut_ahead(log, log_active(log))); /* writes the deferred bytes too */
    return segment_finish(log_active(log));
}

static enum err skip_sync(void *state, int fd)
{
    (void)state;
    (void)fd;
    return ERR_NONE;
}

/* As a first flush does, since the writeback of an earlier process may have failed. */
static enum err rewrite_partition_meta(const struct store_log *log)
{
    struct store_fs_ops ops = *log->fs->ops;
    struct store_fs unsynced = *log->fs;
    ops.sync = skip_sync;
    unsynced.ops = &ops;
    return store_partition_meta_sync(&unsynced, log->dir);
}

static enum err write_new_epochs(const struct store_log *log)
{
    char path[STORE_PATH_MAX];
    struct buf text = {0};
    store_path(path, log->dir, NEW_EPOCHS_FILE);
    epochs_print(&log->epochs, &text);
    enum err e = store_fs_write_in_place(log->fs, path, buf_slice(&text), false);
    buf_fini(&text);
    if (e != ERR_NONE) {
        (void)!store_fs_unlink(log->fs, path);
    }
    return e;
}

enum err store_log_bulk_write(struct store_log *log, const char *root)
{
    ASSERT(!log->writing);
    TRY(log->offline ? ERR_IO : check_device(log, root));
    TRY(write_segments(log));
    TRY(log->parent_synced ? ERR_NONE : rewrite_partition_meta(log));
    return log->epochs.unsynced ? write_new_epochs(log) : ERR_NONE;
}

/* ---- the other steps ---- */

enum err store_bulk_sync(const struct store_fs *fs, int fd, uint64_t bytes_max)
{
    VERIFY(store_fs_may_wait(fs));
    return fs->ops->sync_all == NULL ? ERR_UNSUPPORTED
                                     : fs->ops->sync_all(fs->state, fd, bytes_max);
}

enum err store_log_bulk_rename(struct store_log *log)
{
    char from[STORE_PATH_MAX];
    char to[STORE_PATH_MAX];
    store_path(from, log->dir, NEW_EPOCHS_FILE);
    store_path(to, log->dir, EPOCHS_FILE);
    return log->epochs.unsynced ? store_fs_rename(log->fs, from, to) : ERR_NONE;
}

void store_log_bulk_done(struct store_log *log)
{
    for (uint32_t i = 0; i < log->segment_count; i++) {
        const struct segment *seg = &log->segments[i];
        store_file_note_durable(seg->file);
        store_file_note_durable(seg->offsets.file);
        store_file_note_durable(seg->times.file);
        store_file_note_durable(seg->txns.file);
    }
    log->epochs.unsynced = false;
    log->dir_synced = log->dir_version;
    log->parent_synced = true;
}
