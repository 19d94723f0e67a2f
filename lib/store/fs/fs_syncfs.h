/* `sync_all` and `run_on_threads` of the real file system (fs.h). */
#ifndef STORE_FS_SYNCFS_H
#define STORE_FS_SYNCFS_H

#include "store/fs/fs.h"

enum err posix_sync_all(void *state, int fd, uint64_t bytes_max) MUST_USE;
void posix_run_on_threads(void *state, size_t threads, void (*work)(void *arg), void *arg);

/* Is the running kernel at least this release, such as "5.17"? */
bool posix_is_linux_since(const char *release);

#endif
