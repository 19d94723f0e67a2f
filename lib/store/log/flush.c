/* Flushing: what to sync is gathered on the owner's thread, synced on any, noted on the owner's. */
#include "store/log/log_private.h"

#include "base/mem.h"
#include "store/segment/again.h"
#include "store/dir/meta.h"
#include "store/segment/roll_marker.h"
#include "store/segment/seal.h"

int64_t store_log_durable_offset(const struct store_log *log)
{
    return max_i64(log->recovery_point, log->durable.offset);
}

bool store_log_flush_due(const struct store_log *log)
{
    int64_t durable = store_log_durable_offset(log);
    return log->end - durable >= log->config.flush_messages || durable < log->deferred_end;
}

bool store_log_is_unsynced_for(const struct store_log *log, uint32_t rounds)
{
    return store_file_is_unsynced_for(log->segments[log->segment_count - 1].file, rounds);
}

static void add_pinned(struct store_flush *flush, struct store_file *file)
{
    if (flush->count % 8 == 0) {
        flush->files = mem_realloc(flush->files, (flush->count + 8) * sizeof(struct store_file *));
    }
    flush->files[flush->count++] = file;
}

static enum err pin_for(struct store_flush *flush, struct store_file *file)
{
    TRY(store_file_pin(file, STORE_OPEN_WRITE));
    add_pinned(flush, file);
    return ERR_NONE;
}

void flush_include(struct store_flush *flush, struct store_file *file)
{
    bool is_new = file != NULL;
    for (uint32_t i = 0; i < flush->count && is_new; i++) {
        is_new = flush->files[i] != file;
    }
    if (is_new) {
        store_file_pin_again(file);
        add_pinned(flush, file);
    }
}

/* The indexes of the active segment are only worth a sync when close has finished them: after a
 * crash they are built anew. */
static bool indexes_want_sync(const struct segment *seg)
{
    return !seg->index_synced && seg->loaded && seg->offsets.exact && seg->times.exact;
}

/* For VERIFY alone. */
static __attribute__((unused)) bool are_synced(const struct store_log *log, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct segment *seg = &log->segments[i];
        if (!seg->cut_synced || indexes_want_sync(seg) || !seg->txn_index_synced) {
            return false;
        }
    }
    return true;
}

/* Known damage is left out, so that it does not fail the flush. */
static void take_rewrite(const struct store_log *log, struct store_flush *flush,
                         const struct segment *seg)
{
    struct store_verify *v = store_verify_new(log, seg->base, false);
    buf_put(&flush->verifications, &v, sizeof(struct store_verify *));
    for (uint32_t from = 0; from < seg->size;) {
        uint32_t to = segment_skip_damage(seg, &from);
        rewrites_add(&flush->rewrites, seg->rewrite, from, to);
        from = to;
    }
}

/* NULL behind the last. */
static struct store_verify *verification_at(const struct store_flush *flush, size_t i)
{
    struct store_verify *const *all = (const void *)flush->verifications.data;
    return i < flush->verifications.len / sizeof(struct store_verify *) ? all[i] : NULL;
}

/* After a rewrite has met a bad batch: will the next one get further? */
static bool adopt_damage(struct store_log *log, const struct store_flush *flush)
{
    bool has_changed = false;
    struct store_verify *v;
    for (size_t i = 0; (v = verification_at(flush, i)) != NULL; i++) {
        enum err e = store_log_verified(log, v);
        has_changed |= e == ERR_NONE ? store_verify_has_new_damage(v) : e != ERR_IO;
    }
    return has_changed;
}

/* Writes the index entries that have lacked space, from segment `*at` on. It stops at the first
 * that still does, or else at the active one. */
static enum err finish_deferred(struct store_log *log, uint32_t *at)
{
    for (; *at + 1 < log->segment_count; ++*at) {
        struct segment *seg = &log->segments[*at];
        TRY(seg->index_deferred ? segment_finish_or_defer(seg) : ERR_NONE);
        if (seg->index_deferred) {
            break;
        }
    }
    return ERR_NONE;
}

static enum err gather(struct store_log *log, struct store_flush *flush)
{
    uint32_t first = log_segment_floor(log, min_i64(log->flushed_below, log->recovery_point));
    VERIFY(are_synced(log, first));
    uint32_t unfinished = first;
    TRY(finish_deferred(log, &unfinished));
    flush->no_space = unfinished + 1 < log->segment_count;
    for (uint32_t i = first; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        bool is_new = log_segment_end(log, i) > log->recovery_point && seg->size > 0;
        if (is_new || !seg->cut_synced || store_file_is_unsynced_for(seg->file, 0)) {
            TRY(pin_for(flush, seg->file));
        }
        if (is_new && seg->rewrite != NULL) {
            take_rewrite(log, flush, seg);
        }
        if (is_new && seg == log_active(log)) {
            flush->end = log_end_position(log);
        }
        if (indexes_want_sync(seg) || store_file_awaits_sync(seg->offsets.file)) {
            TRY(pin_for(flush, seg->offsets.file));
        }
        if (indexes_want_sync(seg) || store_file_awaits_sync(seg->times.file)) {
            TRY(pin_for(flush, seg->times.file));
        }
        if (!seg->txn_index_synced) {
            TRY(pin_for(flush, seg->txns.file));
        }
    }
    /* Only now, as a failure above leaves nothing pending. If a sync fails the log goes offline, so
     * that this is true or does not matter. */
    log->flushed_below = log->segments[unfinished].base;
    for (uint32_t i = first; i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        seg->index_synced = seg->index_synced || indexes_want_sync(seg);
        seg->txn_index_synced = true;
        seg->cut_synced = true;
    }
    return ERR_NONE;
}

/* The epochs of what lies below the recovery point cannot be found by recovery any more, so that
 * the file must be durable before the point moves. Its text is taken now: the list goes on
 * changing.
 */
static void take_epochs(struct store_log *log, struct store_flush *flush)
{
    if (log->epochs.unsynced) {
        epochs_print(&log->epochs, &flush->epochs);
        log->epochs.unsynced = false;
        log->dir_version++;
    }
}

/* Takes what there is to sync besides files, and counts the flush. */
static void enter(struct store_log *log, struct store_flush *flush)
{
    flush->alone = log->flushes == 0;
    log->flushes++;
    flush->dir_version = log->dir_version;
    flush->sync_dir = log->dir_version != log->dir_synced;
    flush->sync_parent = flush->sync_dir && !log->parent_synced;
    if (flush->sync_dir) {
        flush->dir = mem_strdup(log->dir);
    }
}

enum err store_log_flush_names_begin(struct store_log *log, struct store_flush *flush)
{
    *flush = (struct store_flush){.offset = log->recovery_point,
                                  .end = POSITION_UNKNOWN,
                                  .generation = log->generation,
                                  .fs = log->fs};
    if (log->offline) {
        return ERR_IO;
    }
    enter(log, flush);
    return ERR_NONE;
}

enum err store_log_flush_begin(struct store_log *log, struct store_flush *flush)
{
    *flush = (struct store_flush){
        .offset = log->end, .end = POSITION_UNKNOWN, .generation = log->generation, .fs = log->fs};
    if (log->offline) {
        return ERR_IO;
    }
    enum err e = gather(log, flush);
    if (e != ERR_NONE) {
        store_flush_drop(flush);
        return e;
    }
    take_epochs(log, flush);
    enter(log, flush);
    return ERR_NONE;
}

/* Syncs the directory too. If it fails the file before stays, and a later flush writes it anew. */
static enum err write_epochs(struct store_flush *flush)
{
    char path[STORE_PATH_MAX];
    store_path(path, flush->dir, EPOCHS_FILE);
    return store_fs_write_file(flush->fs, path, buf_slice(&flush->epochs), true);
}

/* They are written whole each time, so unlike in the sync of a segment a full disk loses nothing.
 */
static enum err write_small_files(struct store_flush *flush)
{
    enum err e = ERR_NONE;
    if (flush->sync_parent) { /* records of an unknown topic would be lost */
        e = store_partition_meta_sync(flush->fs, flush->dir);
    }
    if (e == ERR_NONE && flush->epochs.len > 0) {
        e = write_epochs(flush);
    }
    return e;
}

static enum err sync_names(struct store_flush *flush)
{
    enum err e = write_small_files(flush);
    if (e != ERR_NONE && e != ERR_NO_SPACE) {
        return e;
    }
    if (flush->sync_dir && (flush->epochs.len == 0 || e == ERR_NO_SPACE)) {
        TRY(store_fs_sync_dir(flush->fs, flush->dir));
    }
    TRY(flush->sync_parent ? store_fs_sync_parent(flush->fs, flush->dir) : ERR_NONE);
    flush->no_space = e == ERR_NO_SPACE;
    return e;
}

/* `*is_durable`: the records are, even if indexes or epochs lack space. */
static enum err run(struct store_flush *flush, bool *is_durable)
{
    bool lacks_indexes = flush->no_space;
    flush->no_space = false;
    /* The syncs follow even if this lacks space, because gather() counts the indexes as synced. */
    enum err rewritten = rewrites_run(&flush->rewrites);
    for (uint32_t i = 0; i < flush->count; i++) {
        TRY(store_file_sync(flush->files[i]));
    }
    flush->no_space = rewritten == ERR_NO_SPACE;
    TRY(rewritten);
    enum err e = sync_names(flush);
    *is_durable = e == ERR_NONE || flush->no_space;
    TRY(e);
    flush->no_space = lacks_indexes;
    return lacks_indexes ? ERR_NO_SPACE : ERR_NONE;
}

static bool run_and_verify(struct store_flush *flush)
{
    bool is_durable = false;
    flush->result = run(flush, &is_durable);
    for (size_t i = 0; flush->result == ERR_CORRUPT && verification_at(flush, i) != NULL; i++) {
        (void)store_verify_run(verification_at(flush, i), UINT64_MAX);
    }
    return is_durable;
}

void store_flush_run(struct store_flush *flush)
{
    (void)run_and_verify(flush);
}

bool store_flush_has_failed(const struct store_flush *flush)
{
    return flush->result != ERR_NONE && flush->result != ERR_BUSY && !flush->no_space;
}

void store_flush_drop(struct store_flush *flush)
{
    for (uint32_t i = 0; i < flush->count; i++) {
        store_file_unpin(flush->files[i]);
    }
    for (size_t i = 0; verification_at(flush, i) != NULL; i++) {
        store_verify_free(verification_at(flush, i));
    }
    buf_fini(&flush->verifications);
    rewrites_fini(&flush->rewrites);
    mem_free(flush->files);
    mem_free(flush->dir);
    buf_fini(&flush->epochs);
    flush->files = NULL;
    flush->dir = NULL;
    flush->count = 0;
}

enum err store_log_flush_done(struct store_log *log, struct store_flush *flush)
{
    bool had_epochs = flush->epochs.len > 0;
    bool is_damaged = flush->result == ERR_CORRUPT && !log->contiguous && adopt_damage(log, flush);
    store_flush_drop(flush);
    log->flushes--;
    if (flush->result == ERR_BUSY || flush->no_space || is_damaged) {
        /* The files were synced, but not the epochs or an index. */
        log->epochs.unsynced = log->epochs.unsynced || had_epochs;
        return flush->result;
    }
    if (flush->result != ERR_NONE) {
        return log_go_offline(log, "flush", flush->result);
    }
    if (log->offline) {
        return ERR_IO;
    }
    if (flush->sync_dir) {
        log->dir_synced = flush->dir_version;
        log->parent_synced = log->parent_synced || flush->sync_parent;
    }
    log_note_durable(log, flush->end);
    /* After a truncation, `offset` may be of other records than those that were synced. And an
     * index that an earlier flush took upon itself is durable only when that one is done; the
     * epochs only if it had the space to write them. */
    bool first = flush->alone || (log->flushes == 0 && !log->epochs.unsynced);
    if (first && flush->generation == log->generation) {
        int64_t before = log->recovery_point;
        log->recovery_point = max_i64(before, flush->offset);
        roll_markers_remove(log, before);
        seals_update(log, before);
    }
    return ERR_NONE;
}

enum err store_log_flush(struct store_log *log)
{
    struct store_flush flush;
    TRY(store_log_flush_begin(log, &flush));
    store_flush_run(&flush);
    return store_log_flush_done(log, &flush);
}

enum err log_flush_records(struct store_log *log)
{
    struct store_flush flush;
    TRY(store_log_flush_begin(log, &flush));
    bool is_durable = run_and_verify(&flush);
    enum err e = store_log_flush_done(log, &flush);
    return is_durable && e == ERR_NO_SPACE ? ERR_NONE : e;
}
