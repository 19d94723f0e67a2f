/* Blocks that a failed writeback has left unwritten.
 *
 * ext4 marks new blocks as unwritten until their writeback has succeeded, and they read as zeroes.
 * Since Linux 6.15, 6.12.31 and 6.6.93 the mark stays if the first writeback fails. While the pages
 * are cached, a second write and a successful sync do not remove it. */
#ifndef STORE_FS_UNWRITTEN_H
#define STORE_FS_UNWRITTEN_H

#include "store/fs/fs.h"

/* The position of the first such block in [from, to), or `to`. */
uint64_t store_fs_find_unwritten(const struct store_fs *fs, int fd, uint64_t from, uint64_t to);

/* If the file has such blocks, sets `*found` (NULL is allowed), evicts their pages, writes back
 * what the cache had, and syncs. It may consume earlier writeback errors, and the cache may have
 * lost any page before, so the caller must write its unsynced bytes again. Nobody else writes to
 * the file. ERR_IO with EBUSY: the kernel keeps the pages, as when a program has mapped them. */
enum err store_fs_repair_unwritten(const struct store_fs *fs, int fd, bool *found) MUST_USE;

#endif
