/* See rebase.h.
 *
 * The files that do not depend on the base get their new names as links, and renaming the .log file
 * commits. After a crash, load.c removes the names that have no .log. The indexes are rebuilt. */
#include "store/recovery/rebase.h"

#include "store/segment/seal.h"

/* No CRC covers a base offset. One that is too high overlaps the next batch: ERR_CORRUPT. */
static enum err read_first_offset(const struct segment *seg, int64_t *offset)
{
    struct walk walk;
    struct store_batch first;
    struct store_batch second;
    bool got = false;
    TRY(walk_begin(&walk, seg->file, 0, seg->size));
    enum err e = walk_next(&walk, &first, &got);
    if (e == ERR_NONE) {
        *offset = first.base_offset;
        bool has_second = walk_next(&walk, &second, &got) == ERR_NONE && got;
        e = has_second && second.base_offset <= first.last_offset ? ERR_CORRUPT : ERR_NONE;
    }
    walk_end(&walk);
    return e;
}

static enum err link_if_present(const struct store_fs *fs, const char *from, const char *to)
{
    enum err e = store_fs_link(fs, from, to);
    return e == ERR_NOT_FOUND || e == ERR_EXISTS ? ERR_NONE : e;
}

static enum err rename_segment(struct store_log *log, const struct segment *seg, int64_t base)
{
    static const char *const linked[] = {SEGMENT_TXNINDEX, SEGMENT_SNAPSHOT, SEGMENT_UNSYNCED};
    char from[STORE_PATH_MAX];
    char to[STORE_PATH_MAX];
    for (size_t i = 0; i < ARRAY_LEN(linked); i++) {
        store_segment_path(from, log->dir, seg->base, linked[i]);
        store_segment_path(to, log->dir, base, linked[i]);
        TRY(link_if_present(log->fs, from, to));
    }
    seal_path(to, log->dir, base, &seg->seal);
    TRY(seg->seal.exists ? store_fs_create(log->fs, to) : ERR_NONE);
    store_segment_path(from, log->dir, seg->base, SEGMENT_LOG);
    store_segment_path(to, log->dir, base, SEGMENT_LOG);
    TRY(store_fs_rename(log->fs, from, to));
    TRY(log_trash_segment(log, seg->base, true));
    return store_fs_sync_dir(log->fs, log->dir);
}

enum err log_rebase_first(struct store_log *log, int64_t log_start)
{
    const struct segment *seg = log->segments;
    if (log->segment_count == 0 || seg->size == 0 || log_start <= seg->base ||
        log_segment_floor(log, log_start) > 0) {
        return ERR_NONE;
    }
    int64_t first = seg->base;
    enum err e = read_first_offset(seg, &first);
    if (e != ERR_NONE || first <= seg->base) {
        /* A read in front of a damaged batch fails, so it skips no offset. */
        return e == ERR_CORRUPT || e == ERR_IO ? ERR_NONE : e;
    }
    int64_t base = min_i64(first, log_start);
    TRY(rename_segment(log, seg, base));
    log_info(log->log, "store", "renamed the first segment",
             "dir=%s segment=%" PRId64 " base=%" PRId64, log->dir, seg->base, base);
    return ERR_EXISTS;
}
