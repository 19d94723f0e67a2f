/* See file.h. */
#include "raft/node/file.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/text.h"

enum { SEGMENT_DIGITS = 20 };

enum err node_file_open(struct node_file *file, const struct store_fs *fs)
{
    ASSERT(file->fs == NULL);
    TRY(store_fs_open(fs, file->path, STORE_OPEN_READ, &file->fd));
    file->fs = fs;
    file->position = 0;
    return store_fs_size(fs, file->fd, &file->size);
}

void node_file_close(struct node_file *file)
{
    if (file->fs != NULL) {
        store_fs_close(file->fs, file->fd);
        file->fs = NULL;
    }
    buf_fini(&file->bytes);
}

enum err node_file_corrupt(struct node_file *file, const char *fmt, ...)
{
    char what[200];
    va_list args;
    va_start(args, fmt);
    vsnprintf(what, sizeof what, fmt, args);
    va_end(args);
    return store_fail(&file->problem, ERR_CORRUPT, "%.400s: at byte %" PRIu64 ": %s", file->path,
                      file->position, what);
}

enum err node_file_read(struct node_file *file, size_t count)
{
    ASSERT(file->fs != NULL);
    size_t got = 0;
    buf_reset(&file->bytes);
    uint8_t *room = buf_room(&file->bytes, count);
    enum err e = store_fs_pread(file->fs, file->fd, store_room(room, count), file->position, &got);
    if (e != ERR_NONE) {
        return store_fail(&file->problem, e, "%.400s: cannot be read: %s", file->path,
                          store_cause(e));
    }
    file->bytes.len = got;
    return got == count ? ERR_NONE : node_file_corrupt(file, "the file ends in a batch");
}

enum err node_file_read_batch(struct node_file *file, size_t size, int64_t base_offset,
                              struct wire_batch *batch)
{
    TRY(node_file_read(file, size));
    if (wire_batch_parse(buf_slice(&file->bytes), batch) != ERR_NONE ||
        wire_batch_check_crc(batch) != ERR_NONE) { /* KAFKA-14104 */
        return node_file_corrupt(file, "not a record batch, or its CRC is wrong");
    }
    if (base_offset >= 0 && batch->base_offset != base_offset) {
        return node_file_corrupt(file, "a batch begins at offset %" PRId64 ", not %" PRId64,
                                 batch->base_offset, base_offset);
    }
    return ERR_NONE;
}

/* ---- segments ---- */

static void add_segment(void *arg, const char *name)
{
    struct node_segments *segments = arg;
    bool fits = strlen(name) > SEGMENT_DIGITS && strcmp(name + SEGMENT_DIGITS, ".log") == 0;
    int64_t base = fits ? text_digits(slice_of(name, SEGMENT_DIGITS), INT64_MAX) : -1;
    if (base >= 0) {
        MEM_GROW(segments->bases, segments->count, segments->cap);
        segments->bases[segments->count++] = base;
    }
}

enum err node_segments_list(const struct store_fs *fs, const char *dir, struct node_segments *out)
{
    *out = (struct node_segments){0};
    TRY(store_fs_list(fs, dir, add_segment, out));
    if (out->count > 1) {
        qsort(out->bases, out->count, sizeof *out->bases, order_i64);
    }
    return ERR_NONE;
}

enum err node_file_open_segment(struct node_file *file, const struct store_fs *fs, const char *dir,
                                int64_t base)
{
    snprintf(file->path, sizeof file->path, "%.*s/%0*" PRId64 ".log", NODE_PATH_MAX - 64, dir,
             SEGMENT_DIGITS, base);
    return node_file_open(file, fs);
}
