/* The directory of a log that is not open. Nothing in it is recovered or written. */
#ifndef STORE_UNOPENED_H
#define STORE_UNOPENED_H

#include "base/uuid.h"
#include "store/fs/fs.h"

struct store_extent {
    uint64_t bytes;      /* of all segments */
    int64_t base_offset; /* of the first segment that is not empty */
    int64_t end_offset;  /* behind the last batch; 0: there is none; INT64_MAX: not known */
    int32_t epoch;       /* of that batch, or −1 */
    bool has_rest;       /* bytes that are no batch follow it: a torn write, or damage */
};

/* `finds_end` reads the batch headers of the last segment, up to the first that is invalid. After
 * an error the log counts as not empty, and its end is not known. */
enum err store_extent_read(const struct store_fs *fs, const char *dir, bool finds_end,
                           struct store_extent *out) MUST_USE;

/* The renaming of store_log_delete(). `*path` is NULL after an error. */
enum err store_dir_delete(const struct store_fs *fs, const char *dir, struct uuid unique,
                          char **path) MUST_USE;

#endif
