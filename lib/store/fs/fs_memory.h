/* A file system in this process's memory, for files that may be lost with it.
 *
 * Any thread may use it. It is never full, syncs do nothing, and it has no locks. Its descriptors
 * are not the operating system's. Paths are compared as strings, and a name needs no parent. */
#ifndef STORE_FS_MEMORY_H
#define STORE_FS_MEMORY_H

#include "store/fs/fs.h"

struct store_fs *store_fs_memory_new(void);

/* All descriptors must be closed. NULL is allowed. */
void store_fs_memory_free(struct store_fs *fs);

#endif
