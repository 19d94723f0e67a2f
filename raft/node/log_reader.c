/* Reading the segments of a metadata log; see log_reader.h. */
#include "raft/node/log_reader.h"

#include <stdio.h>

#include "base/mem.h"
#include "raft/node/file.h"
#include "store/segment/ahead.h"

struct node_log_reader {
    const struct store_fs *fs;
    char dir[NODE_PATH_MAX];
    struct node_segments segments;
    size_t current;        /* the segment that is being read; their count: the end */
    struct node_file file; /* of it, once it is opened */
    int64_t next_offset;   /* that the next batch must have; -1: any */
    int64_t from;          /* batches before it are passed over */
    struct arena arena;
};

/* ---- segments ---- */

enum err node_log_reader_open(const struct store_fs *fs, const char *dir,
                              struct node_log_reader **out, struct store_error *why)
{
    *out = NULL;
    struct node_log_reader *reader = MEM_NEW(struct node_log_reader);
    reader->fs = fs;
    snprintf(reader->dir, sizeof reader->dir, "%s", dir);
    enum err e = node_segments_list(fs, dir, &reader->segments);
    if (e != ERR_NONE) {
        e = store_fail_errno(why, e, "list the metadata log", dir);
        node_log_reader_close(reader);
        return e;
    }
    node_log_reader_seek(reader, 0);
    *out = reader;
    return ERR_NONE;
}

void node_log_reader_close(struct node_log_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    node_file_close(&reader->file);
    mem_free(reader->segments.bases);
    arena_fini(&reader->arena);
    mem_free(reader);
}

int64_t node_log_reader_start(const struct node_log_reader *reader)
{
    return reader->segments.count == 0 ? -1 : reader->segments.bases[0];
}

void node_log_reader_seek(struct node_log_reader *reader, int64_t offset)
{
    node_file_close(&reader->file);
    reader->current = 0;
    while (reader->current + 1 < reader->segments.count &&
           reader->segments.bases[reader->current + 1] <= offset) {
        reader->current++;
    }
    reader->from = offset;
    reader->next_offset = -1;
}

static enum err enter_segment(struct node_log_reader *reader)
{
    struct node_file *file = &reader->file;
    int64_t base = reader->segments.bases[reader->current];
    enum err e = node_file_open_segment(file, reader->fs, reader->dir, base);
    if (e != ERR_NONE) {
        return store_fail_errno(&file->problem, e, "open", file->path);
    }
    if (reader->next_offset >= 0 && base != reader->next_offset) {
        return node_file_corrupt(file, "the records from %" PRId64 " to %" PRId64 " are missing",
                                 reader->next_offset, base - 1);
    }
    return ERR_NONE;
}

/* ---- batches ---- */

/* A batch that is not whole, at the end of the log. */
static bool is_torn(const struct node_log_reader *reader, size_t size)
{
    bool last = reader->current + 1 == reader->segments.count;
    return last && size > reader->file.size - reader->file.position;
}

static enum err read_batch(struct node_log_reader *reader, struct wire_batch *batch, bool *got)
{
    struct node_file *file = &reader->file;
    uint64_t left = file->size - file->position;
    *got = false;
    if (left < WIRE_BATCH_PREFIX) {
        return left == 0 || is_torn(reader, WIRE_BATCH_PREFIX)
                   ? ERR_NONE
                   : node_file_corrupt(file, "the segment ends in a batch");
    }
    TRY(node_file_read(file, WIRE_BATCH_PREFIX));
    size_t size = wire_batch_size(buf_slice(&file->bytes));
    if (store_is_ahead(buf_slice(&file->bytes)) || is_torn(reader, size)) {
        return ERR_NONE;
    }
    if (size == 0 || size > NODE_FILE_BATCH_BYTES_MAX || size > left) {
        return node_file_corrupt(file, "there is no batch");
    }
    TRY(node_file_read_batch(file, size, reader->next_offset, batch));
    file->position += size;
    reader->next_offset = wire_batch_last_offset(batch) + 1;
    *got = true;
    return ERR_NONE;
}

enum err node_log_reader_next(struct node_log_reader *reader, struct node_batch *batch, bool *got)
{
    struct wire_batch wire;
    *got = false;
    arena_fini(&reader->arena);
    while (reader->current < reader->segments.count) {
        if (reader->file.fs == NULL) {
            TRY(enter_segment(reader));
        }
        bool found;
        TRY(read_batch(reader, &wire, &found));
        if (!found) {
            node_file_close(&reader->file);
            reader->current++;
        } else if (wire_batch_last_offset(&wire) >= reader->from) {
            if (node_batch_describe(&wire, &reader->arena, batch) != ERR_NONE) {
                return node_file_corrupt(&reader->file, "a record cannot be read");
            }
            *got = true;
            return ERR_NONE;
        }
    }
    return ERR_NONE;
}

const char *node_log_reader_problem(const struct node_log_reader *reader)
{
    return reader->file.problem.text;
}
