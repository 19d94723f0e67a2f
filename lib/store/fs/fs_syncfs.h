/* `sync_all` of the real file system (fs.h). */
#ifndef STORE_FS_SYNCFS_H
#define STORE_FS_SYNCFS_H

#include "store/fs/fs.h"

enum err posix_sync_all(void *state, int fd, uint64_t bytes_max) MUST_USE;

/* Is the running kernel at least this release, such as "5.17"? */
bool posix_is_linux_since(const char *release);

#endif
