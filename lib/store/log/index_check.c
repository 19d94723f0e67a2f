/* See index_check.h. */
#include "store/log/index_check.h"

static struct checked_index checked_index_of(const struct segment *seg, const struct index *x)
{
    return (struct checked_index){.length =
                                      seg->loaded ? (size_t)x->in_file * x->entry_size : SIZE_MAX};
}

void index_check_init(struct index_check *check, const struct store_log *log,
                      const struct segment *seg)
{
    *check = (struct index_check){.offsets = checked_index_of(seg, &seg->offsets),
                                  .times = checked_index_of(seg, &seg->times),
                                  .rebuilt = {.base = seg->base,
                                              .max_timestamp = -1,
                                              .max_timestamp_offset = seg->base,
                                              .last_time = -1,
                                              .loaded = true},
                                  .interval_bytes = log->config.index_interval_bytes,
                                  .is_finished = seg->base < store_log_active_base(log) &&
                                                 (!seg->loaded || seg->times.exact)};
    index_init(&check->rebuilt.offsets, NULL, INDEX_OFFSET_ENTRY);
    index_init(&check->rebuilt.times, NULL, INDEX_TIME_ENTRY);
    index_clear(&check->rebuilt.offsets);
    index_clear(&check->rebuilt.times);
}

static enum err read_index(struct checked_index *x, const struct store_fs *fs, const char *path)
{
    int fd = -1;
    if (x->length == 0) {
        return ERR_NONE;
    }
    if (x->length == SIZE_MAX) {
        return store_fs_read_file(fs, path, INT32_MAX, &x->entries);
    }
    TRY(store_fs_open(fs, path, STORE_OPEN_READ, &fd));
    size_t got = 0;
    enum err e =
        store_fs_pread(fs, fd, store_room(buf_room(&x->entries, x->length), x->length), 0, &got);
    store_fs_close(fs, fd);
    TRY(e);
    x->entries.len = got;
    return got == x->length ? ERR_NONE : ERR_CORRUPT;
}

enum err index_check_read(struct index_check *check, const struct store_fs *fs, const char *dir)
{
    char path[STORE_PATH_MAX];
    store_segment_path(path, dir, check->rebuilt.base, SEGMENT_INDEX);
    enum err e = read_index(&check->offsets, fs, path);
    if (e == ERR_NONE) {
        store_segment_path(path, dir, check->rebuilt.base, SEGMENT_TIMEINDEX);
        e = read_index(&check->times, fs, path);
    }
    check->is_wrong = e != ERR_NONE;
    return e == ERR_BUSY ? e : ERR_NONE;
}

/* The next entry, if its last field, a position or an offset, is at most `limit`; or NULL. */
static const uint8_t *take_entry(struct checked_index *x, size_t entry_size, int64_t limit)
{
    if (x->at + entry_size > x->entries.len ||
        load_u32(x->entries.data + x->at + entry_size - 4) > limit) {
        return NULL;
    }
    x->at += entry_size;
    return x->entries.data + x->at - entry_size;
}

void index_check_batch(struct index_check *check, const struct store_batch *batch)
{
    struct segment *seg = &check->rebuilt;
    const uint8_t *entry;
    segment_note(seg, check->interval_bytes, batch, batch->position);
    while ((entry = take_entry(&check->offsets, INDEX_OFFSET_ENTRY, batch->position)) != NULL) {
        check->is_wrong |= load_u32(entry + 4) != batch->position || batch->position == 0 ||
                           (int32_t)load_u32(entry) < batch->base_offset - seg->base;
    }
    while ((entry = take_entry(&check->times, INDEX_TIME_ENTRY, batch->last_offset - seg->base)) !=
           NULL) {
        check->is_wrong |= (int64_t)load_u64(entry) != seg->max_timestamp;
    }
}

bool index_check_has_failed(const struct index_check *check)
{
    const struct checked_index *times = &check->times;
    int64_t last_ms =
        times->at == 0 ? -1 : (int64_t)load_u64(times->entries.data + times->at - INDEX_TIME_ENTRY);
    return check->is_wrong || check->offsets.at < check->offsets.entries.len ||
           times->at < times->entries.len ||
           (check->is_finished && last_ms != check->rebuilt.max_timestamp);
}

void index_check_fini(struct index_check *check)
{
    buf_fini(&check->offsets.entries);
    buf_fini(&check->times.entries);
    segment_fini(&check->rebuilt);
}
