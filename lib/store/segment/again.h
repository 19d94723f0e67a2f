/* Rewriting what an earlier process wrote and may not have synced.
 *
 * After a failed sync or writeback, Linux keeps the unwritten pages in its cache and marks them
 * clean. The next process reads them and syncs the file without an error, although the disk does
 * not have them. Nothing tells it of the failure, so after every unclean stop the bytes above the
 * recovery point are written again, as part of the first flush. On ext4 that works only after
 * recovery has repaired their blocks (unwritten.h). */
#ifndef STORE_AGAIN_H
#define STORE_AGAIN_H

#include "store/fs/files.h"

/* A range of one segment that is still to be rewritten. The segment and its flushes share it; all
 * functions may be called on any thread. */
struct store_rewrite;

struct rewrite_range {
    struct store_file *file;
    uint32_t from;
    uint32_t to;
    bool unchecked; /* `from` may be inside a batch, so no CRC is checked */
    enum store_reserve_use disk_reserve;
};

struct store_rewrite *rewrite_new(const struct rewrite_range *range);
void rewrite_unref(struct store_rewrite *rewrite); /* NULL is allowed */

/* Before the file is truncated: nothing is written from `size` on. NULL is allowed. */
void rewrite_limit(struct store_rewrite *rewrite, uint32_t size);

/* Adds the part of it in [from, to) to the list of a flush. Parts are added in order. */
void rewrites_add(struct buf *list, struct store_rewrite *rewrite, uint32_t from, uint32_t to);

/* Writes what is left; the caller has pinned the files, and syncs them afterwards. ERR_CORRUPT: a
 * batch that recovery found intact is not any more, because the cache has dropped its pages. */
enum err rewrites_run(const struct buf *list) MUST_USE;
void rewrites_fini(struct buf *list);

#endif
