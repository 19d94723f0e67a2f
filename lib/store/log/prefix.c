/* The epochs of records that are kept elsewhere, and restarting behind them: see prefix.h. */
#include "store/log/prefix.h"

#include "store/log/log_private.h"
#include "store/log/resume_private.h"

void store_log_keep_epochs(struct store_log *log, int64_t offset)
{
    log->epochs_from = offset;
    log_cut_epochs(log);
}

bool store_log_prepend_epoch(struct store_log *log, int32_t epoch, int64_t start_offset)
{
    return start_offset < log->end && epochs_prepend(&log->epochs, epoch, start_offset);
}

void store_log_inherit_epochs(struct store_log *log, const struct store_log *original)
{
    for (uint32_t i = original->epochs.count; i-- > 0;) {
        store_log_prepend_epoch(log, original->epochs.at[i].epoch, original->epochs.at[i].start);
    }
    store_log_keep_epochs(log, original->epochs_from);
}

/* A snapshot of the old log must not be taken for that of the new one, and no old segment may come
 * back in front of it. */
static enum err remove_all(struct store_log *log, int64_t offset)
{
    TRY(store_snapshot_remove(log->fs, log->dir, offset, INT64_MAX));
    TRY(resume_points_remove(log));
    TRY(store_fs_sync_dir(log->fs, log->dir));
    bool in_order = log->empties_in_order;
    log->empties_in_order = true;
    enum err e = store_log_truncate_fully(log, offset);
    log->empties_in_order = in_order;
    return e;
}

enum err store_log_restart(struct store_log *log, const struct store_prefix *prefix)
{
    ASSERT(log->flushes == 0);
    TRY(remove_all(log, prefix->end_offset));
    for (size_t i = prefix->epoch_count; i-- > 0;) {
        store_log_prepend_epoch(log, prefix->epochs[i].epoch, prefix->epochs[i].start_offset);
    }
    log->epochs.unsynced = true;
    TRY(store_log_flush(log));
    TRY(store_snapshot_write(log->fs, log->dir, prefix->end_offset, prefix->producers,
                             prefix->producer_count));
    return store_snapshot_sync(log->fs, log->dir, prefix->end_offset);
}

bool store_log_is_synced(const struct store_log *log, int64_t offset)
{
    return log->recovery_point >= offset && !log->epochs.unsynced &&
           log->dir_synced == log->dir_version;
}

void store_log_lower_start(struct store_log *log, int64_t offset)
{
    log->start = min_i64(log->start, max_i64(offset, log->segments[0].base));
}
