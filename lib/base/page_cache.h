/* Reading files without waiting for a disk. For the real system behind net/os/ and store/fs/fs.h.
 *
 * RWF_NOWAIT does it where the file system has that flag (ext4, XFS, btrfs). Where it has not
 * (overlayfs, tmpfs, ZFS, FUSE), mincore() tells whether the pages are in memory. Under a system
 * call filter of systemd, such a file counts as not cached. One that cannot be mapped counts as
 * cached, and reading it waits. Any thread. */
#ifndef BASE_PAGE_CACHE_H
#define BASE_PAGE_CACHE_H

#include <sys/types.h>

#include "base/base.h"

/* Like pread() of at least one byte, but fails with EAGAIN where that would wait: for the disk, or
 * on XFS for a write to the same file. Never returns 0: the end of the file is EAGAIN too, because
 * Linux 5.9 and 5.10 report uncached data as the end (readv(2), BUGS). */
ssize_t page_cache_read(int fd, void *to, size_t len, int64_t pos);

/* Can the range, of at least one byte, be read without waiting? May judge by its ends and a byte of
 * every 256 KiB. */
bool page_cache_has(int fd, int64_t pos, size_t len);

/* The same for every page of the range, where mincore() may be called. That starts no read. */
bool page_cache_has_all(int fd, int64_t pos, size_t len);

/* How these functions work on the file system of `fd`, as a phrase for the log. The file's first
 * byte is read, with waiting. */
const char *page_cache_method(int fd);

#endif
