/* Removing a large file without holding up the syncs of others.
 *
 * ext4 that is mounted with `discard` may pass all of a file's blocks to the device in one request,
 * and every sync behind that request waits for it.
 *
 * The directory is not synced first. ext4 journals the removal of the name before the steps, so a
 * power cut brings back the whole file or none. */
#ifndef STORE_FS_SHRINK_H
#define STORE_FS_SHRINK_H

#include "store/fs/fs.h"

/* store_fs_unlink(), which on ext4 frees the blocks in steps, without a pause. A file that has
 * another name, or is open anywhere, keeps its bytes. */
enum err store_fs_unlink_in_steps(const struct store_fs *fs, const char *path) MUST_USE;

#endif
