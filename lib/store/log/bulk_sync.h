/* Makes many logs durable with two syncs of their file system, right before they are closed.
 *
 *     1. store_log_bulk_write() of each log     writes what its close would write
 *     2. store_bulk_sync()
 *     3. store_log_bulk_rename() of each log    a new file gets its name only when it is durable
 *     4. store_bulk_sync()
 *     5. store_log_bulk_done() of each log      its flush and its close need no sync any more
 *
 * After that the log must not be truncated.
 *
 * Only the last step counts anything as synced. So after any step the owner may leave out a log, or
 * all of them, and close it as usual. No file stays pinned between the steps. Any thread may make
 * them, while nothing else uses the log. */
#ifndef STORE_BULK_SYNC_H
#define STORE_BULK_SYNC_H

#include "store/log/log.h"

/* Would its close sync anything? */
bool store_log_needs_sync(const struct store_log *log);

/* ERR_UNSUPPORTED: the log is not on the file system of the directory `root`. */
enum err store_log_bulk_write(struct store_log *log, const char *root) MUST_USE;
enum err store_log_bulk_rename(struct store_log *log) MUST_USE;
void store_log_bulk_done(struct store_log *log);

/* `fd` is of `root` or a file in it, and has been open since before the logs were. `sync_all` in
 * fs.h has the errors; after one that is not named there, nobody knows what is on the disk. */
enum err store_bulk_sync(const struct store_fs *fs, int fd, uint64_t bytes_max) MUST_USE;

#endif
