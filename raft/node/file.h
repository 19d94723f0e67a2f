/* A file of record batches that is read without a store: a snapshot, or a segment of the log. */
#ifndef RAFT_NODE_FILE_H
#define RAFT_NODE_FILE_H

#include "raft/node/private.h"

/* Far above what anybody writes (8 MiB): a length beyond it is damage. */
enum { NODE_FILE_BATCH_BYTES_MAX = 32 << 20 };

/* Zeroed: not open. */
struct node_file {
    const struct store_fs *fs; /* NULL: not open */
    int fd;
    char path[NODE_PATH_MAX];
    uint64_t size;
    uint64_t position; /* of the next batch; the caller advances it */
    struct buf bytes;  /* what was read last */
    struct store_error problem;
};

/* Opens `file->path`. After an error errno says why, and the file must be closed all the same. */
enum err node_file_open(struct node_file *file, const struct store_fs *fs) MUST_USE;
void node_file_close(struct node_file *file);

/* Says in `problem` what is wrong at the position, and returns ERR_CORRUPT. */
enum err node_file_corrupt(struct node_file *file, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Both read at the position. A batch's CRC is checked, and its base offset unless that is −1. */
enum err node_file_read(struct node_file *file, size_t count) MUST_USE;
enum err node_file_read_batch(struct node_file *file, size_t size, int64_t base_offset,
                              struct wire_batch *batch) MUST_USE;

/* The base offsets of a log's segments, ascending. The caller frees `bases`, also after an error.
 */
struct node_segments {
    int64_t *bases;
    size_t count;
    size_t cap;
};

enum err node_segments_list(const struct store_fs *fs, const char *dir,
                            struct node_segments *out) MUST_USE;
enum err node_file_open_segment(struct node_file *file, const struct store_fs *fs, const char *dir,
                                int64_t base) MUST_USE;

#endif
