/* Writing a segment back to the disk while it grows.
 *
 * Otherwise the sync after a roll would write the whole segment at once, and every other sync on
 * that disk would wait for it. */
#ifndef STORE_FS_WRITEBACK_H
#define STORE_FS_WRITEBACK_H

#include "store/fs/fs.h"

enum { STORE_WRITEBACK_BYTES = 8 << 20 };

/* Writes the dirty pages among STORE_WRITEBACK_BYTES of a segment's .log, and waits for them.
 * Nothing may count as durable for it: it reports no error, and hides none from a sync. Only the
 * real file system does anything. */
void store_fs_write_back(const struct store_fs *fs, const char *dir, int64_t base, uint64_t from);

#endif
