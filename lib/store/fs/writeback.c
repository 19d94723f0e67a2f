/* See writeback.h. */
#include "store/fs/writeback.h"

#include <fcntl.h>

#include "store/fs/files_private.h"

/* Linux reports a failed writeback once to each open file. On the log's own descriptor this call
 * would take that report away from the sync that counts, so it opens another. */
void store_fs_write_back(const struct store_fs *fs, const char *dir, int64_t base, uint64_t from)
{
    char path[STORE_PATH_MAX];
    int fd;
    store_segment_path(path, dir, base, ".log");
    if (fs->ops == store_fs_posix()->ops &&
        store_fs_open(fs, path, STORE_OPEN_READ, &fd) == ERR_NONE) {
        (void)sync_file_range(fd, (off_t)from, STORE_WRITEBACK_BYTES,
                              SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
        store_fs_close(fs, fd);
    }
}
