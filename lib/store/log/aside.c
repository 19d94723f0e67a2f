/* See aside.h.
 *
 * After a crash before the truncation, a link shares its bytes with a segment that is still in the
 * log. That loses nothing: a later truncation of those records saves them again. */
#include "store/log/aside.h"

#include <stdio.h>

#include "base/mem.h"
#include "store/log/log_private.h"

enum { CHUNK_BYTES = 256 << 10 };

static void find_free_name(const struct store_log *log, int64_t offset, bool is_loss,
                           char path[STORE_PATH_MAX])
{
    const char *kind = is_loss ? STORE_ASIDE_LOST_SUFFIX : STORE_ASIDE_SUFFIX;
    char suffix[48];
    snprintf(suffix, sizeof suffix, SEGMENT_LOG "%s", kind);
    store_segment_path(path, log->dir, offset, suffix);
    for (unsigned i = 1; store_fs_exists(log->fs, path); i++) {
        snprintf(suffix, sizeof suffix, SEGMENT_LOG ".%u%s", i, kind);
        store_segment_path(path, log->dir, offset, suffix);
    }
}

static enum err copy_bytes(struct store_log *log, struct segment *seg, uint32_t from, int fd)
{
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    uint8_t *bytes = mem_alloc(CHUNK_BYTES);
    enum err e = ERR_NONE;
    for (uint32_t at = from; e == ERR_NONE && at < seg->size; at += CHUNK_BYTES) {
        struct slice part = slice_of(bytes, min_size(CHUNK_BYTES, seg->size - at));
        struct store_bulk data = {&part, 1, STORE_RESERVE_NONE};
        e = store_file_pread(seg->file, store_room(bytes, part.len), at);
        e = e == ERR_NONE ? store_fs_pwrite_bulk(log->fs, fd, data, at - from) : e;
    }
    mem_free(bytes);
    store_file_unpin(seg->file);
    return e == ERR_NONE ? store_fs_sync(log->fs, fd) : e;
}

static enum err copy_segment(struct store_log *log, struct segment *seg, uint32_t from,
                             const char *path)
{
    int fd = -1;
    TRY(store_fs_open(log->fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_EXCLUSIVE,
                      &fd));
    enum err e = copy_bytes(log, seg, from, fd);
    store_fs_close(log->fs, fd);
    if (e != ERR_NONE) {
        (void)!store_fs_unlink(log->fs, path);
    }
    return e;
}

/* ---- before a truncation ---- */

static enum err link_segment(struct store_log *log, struct segment *seg, const char *path)
{
    char source[STORE_PATH_MAX];
    TRY(store_file_pin(seg->file, STORE_OPEN_WRITE));
    enum err e = store_file_sync(seg->file); /* also writes what is deferred */
    store_file_unpin(seg->file);
    if (e != ERR_NONE) {
        return log_go_offline(log, "sync", e);
    }
    store_segment_path(source, log->dir, seg->base, SEGMENT_LOG);
    e = store_fs_link(log->fs, source, path);
    return e == ERR_UNSUPPORTED ? copy_segment(log, seg, 0, path) : e;
}

/* The first batch or damaged range of segment `i` that reaches `from`, or else its end. */
static enum err find_start(struct store_log *log, uint32_t i, int64_t from, struct place *out)
{
    struct segment *seg = &log->segments[i];
    bool found = false;
    *out = (struct place){.base_offset = seg->base};
    if (from <= seg->base) {
        return ERR_NONE;
    }
    TRY(segment_load(log, seg));
    TRY(segment_locate(log, i, from, out, &found));
    if (!found) {
        out->position = seg->size;
    }
    const struct store_damage *damage = segment_damage_from(seg, from);
    if (damage != NULL && damage->position < out->position) {
        *out = (struct place){.base_offset = damage->from, .position = damage->position};
    }
    return ERR_NONE;
}

static enum err save_segments(struct store_log *log, int64_t from, bool is_loss,
                              struct store_names *saved)
{
    for (uint32_t i = log_segment_floor(log, from); i < log->segment_count; i++) {
        struct segment *seg = &log->segments[i];
        char path[STORE_PATH_MAX];
        struct place start;
        TRY(find_start(log, i, from, &start));
        if (start.position < seg->size) {
            find_free_name(log, start.base_offset, is_loss, path);
            TRY(seg->base > from ? link_segment(log, seg, path)
                                 : copy_segment(log, seg, start.position, path));
            saved->at[saved->count++] = mem_strdup(path);
        }
    }
    return store_fs_sync_dir(log->fs, log->dir);
}

static enum err set_aside(struct store_log *log, int64_t from, bool is_loss,
                          struct store_names *out)
{
    ASSERT(!log->writing);
    if (log->offline) {
        return ERR_IO;
    }
    if (from >= log->end || log->cutting) { /* a repeated truncation has saved them before */
        return ERR_NONE;
    }
    struct store_names saved = {.at = mem_alloc(log->segment_count * sizeof *saved.at)};
    enum err e = save_segments(log, from, is_loss, &saved);
    for (size_t i = 0; i < saved.count; i++) {
        if (e == ERR_NONE) {
            log_warn(log->log, "store", "records are set aside", "file=%s", saved.at[i]);
        } else {
            (void)!store_fs_unlink(log->fs, saved.at[i]);
        }
    }
    log->has_set_aside |= saved.count > 0;
    if (e == ERR_NONE) {
        *out = saved;
    } else {
        store_names_fini(&saved);
    }
    return e;
}

enum err store_log_set_aside(struct store_log *log, int64_t from, bool is_loss)
{
    struct store_names saved = {0};
    enum err e = set_aside(log, from, is_loss, &saved);
    store_names_fini(&saved);
    return e;
}

enum err store_log_set_aside_all(struct store_log *log, struct store_names *saved)
{
    *saved = (struct store_names){0};
    return set_aside(log, -1, false, saved);
}

enum err aside_keep_segment(struct store_log *log, struct segment *seg)
{
    char path[STORE_PATH_MAX];
    find_free_name(log, seg->base, false, path);
    TRY(link_segment(log, seg, path));
    return store_fs_sync_dir(log->fs, log->dir);
}

bool store_log_take_aside_flag(struct store_log *log)
{
    bool has_set_aside = log->has_set_aside;
    log->has_set_aside = false;
    return has_set_aside;
}

/* ---- in recovery ---- */

static enum err report_saved(struct store_log *log, const char *path, uint32_t bytes)
{
    log->has_set_aside = true;
    log_error(log->log, "store", "records of the last copy are saved outside the log",
              "file=%s bytes=%" PRIu32, path, bytes);
    return store_fs_sync_dir(log->fs, log->dir);
}

enum err aside_copy_tail(struct store_log *log, struct segment *seg, uint32_t position,
                         int64_t offset)
{
    char path[STORE_PATH_MAX];
    find_free_name(log, offset, false, path);
    TRY(copy_segment(log, seg, position, path));
    return report_saved(log, path, seg->size - position);
}

enum err aside_take_segment(struct store_log *log, const struct segment *seg)
{
    char from[STORE_PATH_MAX];
    char to[STORE_PATH_MAX];
    store_segment_path(from, log->dir, seg->base, SEGMENT_LOG);
    find_free_name(log, seg->base, false, to);
    TRY(store_fs_rename_away(log->fs, from, to));
    return report_saved(log, to, seg->size);
}
