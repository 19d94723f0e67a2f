/* Producer snapshot files: see snapshot.h.
 *
 * A snapshot is written at a roll and at a clean stop. In a tiered log it has the last five batches
 * of each producer, and is synced. A damaged one is removed; an older one and the batches after it
 * are used instead. Recovery takes one from a resume point (resume.h). */
#include "store/dir/snapshot_private.h"

#include <stdio.h>

#include "base/crc32c.h"
#include "base/mem.h"
#include "store/fs/files_private.h"

enum {
    SNAPSHOT_VERSION = 1,
    SNAPSHOT_CRC_AT = 2,
    SNAPSHOT_BODY_AT = 6, /* what the checksum covers */
    SNAPSHOT_HEADER = 10,
    SNAPSHOT_ENTRY = 46,
    SNAPSHOT_FILE_MAX = 1 << 30,
};

#define SNAPSHOT_SUFFIX ".snapshot"

static void put_entry(struct buf *b, const struct store_producer_entry *entry)
{
    buf_put_i64(b, entry->producer_id);
    buf_put_i16(b, entry->producer_epoch);
    buf_put_i32(b, entry->last_sequence);
    buf_put_i64(b, entry->last_offset);
    buf_put_i32(b, entry->offset_delta);
    buf_put_i64(b, entry->timestamp);
    buf_put_i32(b, entry->coordinator_epoch);
    buf_put_i64(b, entry->txn_first_offset);
}

/* In place, without a rename: half of one is no snapshot, by its checksum. */
static enum err write_file(const struct store_fs *fs, const char *path, struct slice content)
{
    int fd = -1;
    TRY(store_fs_open(fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE, &fd));
    enum err e = store_fs_pwrite(fs, fd, content, 0);
    store_fs_close(fs, fd);
    if (e != ERR_NONE) {
        (void)!store_fs_unlink(fs, path);
    }
    return e;
}

void store_snapshot_encode(struct buf *out, const struct store_producer_entry *entries,
                           size_t count)
{
    ASSERT(out->len == 0);
    buf_put_i16(out, SNAPSHOT_VERSION);
    buf_put_u32(out, 0);
    buf_put_i32(out, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_entry(out, &entries[i]);
    }
    uint32_t crc = crc32c(0, out->data + SNAPSHOT_BODY_AT, out->len - SNAPSHOT_BODY_AT);
    store_u32(out->data + SNAPSHOT_CRC_AT, crc);
}

enum err store_snapshot_write(const struct store_fs *fs, const char *dir, int64_t offset,
                              const struct store_producer_entry *entries, size_t count)
{
    char path[STORE_PATH_MAX];
    struct buf b = {0};
    store_snapshot_encode(&b, entries, count);
    store_segment_path(path, dir, offset, SNAPSHOT_SUFFIX);
    enum err e = write_file(fs, path, buf_slice(&b));
    buf_fini(&b);
    return e;
}

static void read_entry(struct reader *r, struct store_producer_entry *out)
{
    out->producer_id = reader_i64(r);
    out->producer_epoch = reader_i16(r);
    out->last_sequence = reader_i32(r);
    out->last_offset = reader_i64(r);
    out->offset_delta = reader_i32(r);
    out->timestamp = reader_i64(r);
    out->coordinator_epoch = reader_i32(r);
    out->txn_first_offset = reader_i64(r);
}

static enum err parse(struct slice content, struct store_producer_entry **entries, size_t *count)
{
    struct reader r = reader_of(content);
    int16_t version = reader_i16(&r);
    uint32_t crc = reader_u32(&r);
    int32_t n = reader_i32(&r);
    if (r.bad || version != SNAPSHOT_VERSION || n < 0 ||
        reader_left(&r) != (size_t)n * SNAPSHOT_ENTRY ||
        crc != crc32c(0, content.data + SNAPSHOT_BODY_AT, content.len - SNAPSHOT_BODY_AT)) {
        return ERR_CORRUPT;
    }
    *count = (size_t)n;
    *entries = mem_zalloc(max_size(*count, 1), sizeof **entries);
    for (size_t i = 0; i < *count; i++) {
        read_entry(&r, &(*entries)[i]);
    }
    return ERR_NONE;
}

enum err store_snapshot_read(const struct store_fs *fs, const char *dir, int64_t offset,
                             struct store_producer_entry **entries, size_t *count)
{
    char path[STORE_PATH_MAX];
    struct buf content = {0};
    *entries = NULL;
    *count = 0;
    store_segment_path(path, dir, offset, SNAPSHOT_SUFFIX);
    enum err e = store_fs_read_file(fs, path, SNAPSHOT_FILE_MAX, &content);
    if (e == ERR_NONE) {
        e = parse(buf_slice(&content), entries, count);
    }
    buf_fini(&content);
    return e;
}

/* It was written a moment ago, so a bad checksum means that its writeback has failed. */
static enum err sync_file(const struct store_fs *fs, const char *dir, int64_t offset)
{
    char path[STORE_PATH_MAX];
    struct buf content = {0};
    struct store_producer_entry *entries = NULL;
    size_t count = 0;
    store_segment_path(path, dir, offset, SNAPSHOT_SUFFIX);
    enum err e = store_fs_read_file(fs, path, SNAPSHOT_FILE_MAX, &content);
    if (e == ERR_NONE) {
        bool is_intact = parse(buf_slice(&content), &entries, &count) == ERR_NONE;
        e = is_intact ? store_fs_sync_again(fs, path, buf_slice(&content)) : ERR_IO;
    }
    mem_free(entries);
    buf_fini(&content);
    return e;
}

enum err store_snapshot_sync(const struct store_fs *fs, const char *dir, int64_t offset)
{
    TRY(sync_file(fs, dir, offset));
    return store_fs_sync_dir(fs, dir);
}

/* The offsets of the snapshots in a directory. */
struct offsets {
    int64_t *at;
    size_t count;
};

static void gather(void *arg, const char *name)
{
    struct offsets *offsets = arg;
    int64_t offset = 0;
    int digits = 0;
    if (sscanf(name, "%20" SCNd64 "%n", &offset, &digits) != 1 || digits != 20 ||
        strcmp(name + digits, SNAPSHOT_SUFFIX) != 0) {
        return;
    }
    offsets->at = mem_realloc(offsets->at, (offsets->count + 1) * sizeof *offsets->at);
    offsets->at[offsets->count++] = offset;
}

enum err store_snapshot_remove(const struct store_fs *fs, const char *dir, int64_t from, int64_t to)
{
    struct offsets offsets = {0};
    enum err e = store_fs_list(fs, dir, gather, &offsets);
    for (size_t i = 0; i < offsets.count && e == ERR_NONE; i++) {
        if (offsets.at[i] >= from && offsets.at[i] < to) {
            e = store_segment_remove(fs, dir, offsets.at[i], SNAPSHOT_SUFFIX);
        }
    }
    mem_free(offsets.at);
    return e;
}

static enum err copy_one(const struct store_fs *fs, const char *dir, int64_t offset, const char *to,
                         bool *read_failed)
{
    struct store_producer_entry *entries = NULL;
    size_t count = 0;
    enum err e = store_snapshot_read(fs, dir, offset, &entries, &count);
    if (e != ERR_NONE) {
        *read_failed = e != ERR_CORRUPT && e != ERR_NOT_FOUND;
        return *read_failed ? e : ERR_NONE;
    }
    e = store_snapshot_write(fs, to, offset, entries, count);
    mem_free(entries);
    return e == ERR_NONE ? sync_file(fs, to, offset) : e;
}

enum err store_snapshots_copy(const struct store_fs *fs, const char *dir, int64_t offset,
                              const char *to, bool *read_failed)
{
    struct offsets offsets = {0};
    enum err e = store_fs_list(fs, dir, gather, &offsets);
    *read_failed = e != ERR_NONE;
    for (size_t i = 0; i < offsets.count && e == ERR_NONE; i++) {
        e = offsets.at[i] < offset ? ERR_NONE : copy_one(fs, dir, offsets.at[i], to, read_failed);
    }
    mem_free(offsets.at);
    return e == ERR_NONE ? store_fs_sync_dir(fs, to) : e;
}

/* The largest that is ≤ `max`, −1: none. */
static int64_t newest(const struct offsets *offsets, int64_t max)
{
    int64_t best = -1;
    for (size_t i = 0; i < offsets->count; i++) {
        if (offsets->at[i] <= max) {
            best = max_i64(best, offsets->at[i]);
        }
    }
    return best;
}

enum err store_snapshot_load(const struct store_fs *fs, const char *dir, int64_t max_offset,
                             struct store_snapshot *out)
{
    struct offsets offsets = {0};
    *out = (struct store_snapshot){.offset = -1};
    enum err e = store_fs_list(fs, dir, gather, &offsets);
    int64_t at = max_offset;
    while (e == ERR_NONE && (at = newest(&offsets, at)) >= 0) {
        e = store_snapshot_read(fs, dir, at, &out->entries, &out->count);
        if (e != ERR_CORRUPT) {
            break;
        }
        e = store_segment_remove(fs, dir, at, SNAPSHOT_SUFFIX);
        at--;
    }
    out->offset = e == ERR_NONE ? at : -1;
    mem_free(offsets.at);
    return e;
}
