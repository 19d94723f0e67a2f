/* See shrink.h. */
#include "store/fs/shrink.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* The kernel grants a write lease only on a file that nobody else has open. The signal for a broken
 * lease must be one that is ignored. */
static bool is_only_descriptor(int fd)
{
    return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

__attribute__((weak)) bool store_fs_may_shrink(const struct store_fs *fs)
{
    return fs->ops == store_fs_posix()->ops;
}

/* A truncation inside a folio zeroes its rest, which a socket may still have from sendfile(). So a
 * step is the largest folio: 2 MiB with pages of 4 KiB. */
__attribute__((weak)) uint64_t store_fs_shrink_step(const struct store_fs *fs, int fd)
{
    (void)fs;
    off_t page = sysconf(_SC_PAGESIZE);
    off_t step = page * (page / (off_t)sizeof(uint64_t));
    struct statfs type;
    struct stat st;
    if (fstat(fd, &st) != 0 || st.st_nlink > 0 || st.st_size <= step || fstatfs(fd, &type) != 0 ||
        type.f_type != EXT4_SUPER_MAGIC || !is_only_descriptor(fd)) {
        return 0;
    }
    return (uint64_t)step;
}

static void shrink(const struct store_fs *fs, int fd)
{
    uint64_t step = store_fs_shrink_step(fs, fd);
    uint64_t size = 0;
    enum err e = step == 0 ? ERR_NONE : store_fs_size(fs, fd, &size);
    while (e == ERR_NONE && size > step) {
        size = (size - 1) / step * step;
        e = store_fs_truncate(fs, fd, size);
    }
}

enum err store_fs_unlink_in_steps(const struct store_fs *fs, const char *path)
{
    int fd = -1;
    bool is_open =
        store_fs_may_shrink(fs) && store_fs_open(fs, path, STORE_OPEN_WRITE, &fd) == ERR_NONE;
    enum err e = store_fs_unlink(fs, path);
    if (is_open) {
        shrink(fs, fd);
        store_fs_close(fs, fd);
    }
    return e;
}
