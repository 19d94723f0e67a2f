/* The disk operations behind aside.h. They wait for the disks, and may run on any thread. */
#ifndef BROKER_REPLICA_LOGDIR_ASIDE_FILES_H
#define BROKER_REPLICA_LOGDIR_ASIDE_FILES_H

#include <stdatomic.h>

#include "broker/replica/logdir/aside.h"

/* Fills an empty list from the directories in `roots`, which ends with NULL. A directory that
 * cannot be read is skipped. ERR_BUSY: the list is incomplete, because descriptors ran out or
 * `is_stopped` was set. A stray is deleted instead if it has no set-aside file and all its segments
 * have 0 bytes. */
enum err aside_files_scan(const struct store_fs *fs, const char *const *roots,
                          const atomic_bool *is_stopped, struct aside_list *out) MUST_USE;

/* Deletes a listed file. A stray directory goes with the last thing that was listed in it. */
enum err aside_files_delete(const struct store_fs *fs,
                            const struct wire_set_aside_file *file) MUST_USE;

/* Durably renames a file of WIRE_ASIDE_LOST to one of WIRE_ASIDE_TRUNCATED. */
enum err aside_files_accept_loss(const struct store_fs *fs,
                                 const struct wire_set_aside_file *file) MUST_USE;

/* Whether a partition's directory has set-aside records. */
bool aside_files_exist(const struct store_fs *fs, const char *dir);

/* Removes everything else from such a directory. */
enum err aside_files_remove_others(const struct store_fs *fs, const char *dir) MUST_USE;

#endif
