/* See writeback.h. */
#include "store/fs/writeback.h"

#include <sys/mman.h>

#include "store/fs/files_private.h"

/* Linux reports a failed writeback once to each open file. On the log's own descriptor this call
 * would take that report away from the sync that counts, so it opens another.
 *
 * msync() is the only sync of a range. sync_file_range() would leave the pieces in the device's
 * cache, where they pile up for the next sync of any file. */
void store_fs_write_back(const struct store_fs *fs, const char *dir, int64_t base, uint64_t from)
{
    char path[STORE_PATH_MAX];
    int fd;
    store_segment_path(path, dir, base, ".log");
    if (fs->ops != store_fs_posix()->ops ||
        store_fs_open(fs, path, STORE_OPEN_WRITE, &fd) != ERR_NONE) {
        return;
    }
    void *piece = mmap(NULL, STORE_WRITEBACK_BYTES, PROT_READ, MAP_SHARED, fd, (off_t)from);
    store_fs_close(fs, fd);
    if (piece != MAP_FAILED) {
        (void)msync(piece, STORE_WRITEBACK_BYTES, MS_SYNC);
        (void)munmap(piece, STORE_WRITEBACK_BYTES);
    }
}
