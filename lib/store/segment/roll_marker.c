/* See roll_marker.h. */
#include "store/segment/roll_marker.h"

enum { SIZE_BYTES = 4 };

bool roll_may_leave_gap(const struct store_log *log, int64_t base)
{
    /* A truncation can end the log inside a gap of compaction. */
    bool ends_at_truncation = log->generation > 0 && log->recent_count == 0;
    return base > log->end || ends_at_truncation;
}

enum err roll_marker_write(const struct segment *seg, const char *dir, bool may_leave_gap)
{
    const struct store_fs *fs = store_file_fs(seg->file);
    char path[STORE_PATH_MAX];
    uint8_t size[SIZE_BYTES];
    int fd = -1;
    store_u32(size, ~seg->size);
    store_segment_path(path, dir, seg->base, SEGMENT_UNSYNCED);
    TRY(store_fs_open(fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE, &fd));
    enum err e = may_leave_gap ? store_fs_pwrite(fs, fd, slice_of(size, sizeof size), 0) : ERR_NONE;
    store_fs_close(fs, fd);
    return e;
}

enum err roll_marker_explains_gap(const struct store_log *log, const struct segment *seg, bool *out)
{
    char path[STORE_PATH_MAX];
    struct buf content = {0};
    store_segment_path(path, log->dir, seg->base, SEGMENT_UNSYNCED);
    enum err e = store_fs_read_file(log->fs, path, SIZE_BYTES, &content);
    *out = e == ERR_NONE && content.len == SIZE_BYTES && load_u32(content.data) == ~seg->size;
    buf_fini(&content);
    return e == ERR_CORRUPT ? ERR_NONE : e;
}

void roll_markers_remove(struct store_log *log, int64_t from)
{
    uint32_t end = log_segment_floor(log, log->recovery_point);
    for (uint32_t i = log_segment_floor(log, from - 1); i < end; i++) {
        struct segment *seg = &log->segments[i];
        if (seg->has_marker && seg->cut_synced) {
            /* A marker that stays does no harm, because its segment is whole. */
            (void)!store_segment_remove(log->fs, log->dir, seg->base, SEGMENT_UNSYNCED);
            seg->has_marker = false;
        }
    }
}
