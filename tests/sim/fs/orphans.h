/* Files that are unlinked while they are open, as on ext4 (store/fs/shrink.h). */
#ifndef TESTS_SIM_FS_ORPHANS_H
#define TESTS_SIM_FS_ORPHANS_H

#include "tests/sim/fs/sim_fs.h"

/* Has the file no name, and no descriptor or watch but this one? Its truncations then reach the
 * disk only after the removal of its name. */
bool sim_disk_make_orphan(struct sim_disk *disk, int fd);

/* False once the descriptor is closed, as that of a deleted segment is by its last reader. */
bool sim_fs_is_open(const struct sim_fs *fs, int fd);

/* Sets that member of struct store_fs_ops. At first it is NULL. */
void sim_disk_set_shrink_step(struct sim_disk *disk, uint64_t (*shrink_step)(void *disk, int fd));

#endif
