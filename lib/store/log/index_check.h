/* Checks the offset and time indexes of a segment, which have no checksum, against its batches.
 * Programs space the entries differently, so only an entry that would mislead a search is wrong. */
#ifndef STORE_INDEX_CHECK_H
#define STORE_INDEX_CHECK_H

#include "store/log/log_private.h"

struct checked_index {
    struct buf entries;
    size_t length; /* that the file must have at least; SIZE_MAX: all of it counts */
    size_t at;
};

struct index_check {
    struct checked_index offsets;
    struct checked_index times;
    struct segment rebuilt; /* the indexes that the batches give, without files */
    int32_t interval_bytes;
    bool is_finished; /* the last time entry is the segment's maximum */
    bool is_wrong;
};

/* The log's owner. All others on any thread. */
void index_check_init(struct index_check *check, const struct store_log *log,
                      const struct segment *seg);

/* Reads the files. The only error is ERR_BUSY. */
enum err index_check_read(struct index_check *check, const struct store_fs *fs,
                          const char *dir) MUST_USE;

/* For each batch in order. */
void index_check_batch(struct index_check *check, const struct store_batch *batch);

/* After the last one. */
bool index_check_has_failed(const struct index_check *check);
void index_check_fini(struct index_check *check);

#endif
