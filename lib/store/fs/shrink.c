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

/* A truncation inside a folio zeroes its rest, which a socket may still have from sendfile(). So a
 * step is the largest folio: 2 MiB with pages of 4 KiB. */
static void shrink(int fd)
{
    off_t page = sysconf(_SC_PAGESIZE);
    off_t step = page * (page / (off_t)sizeof(uint64_t));
    struct statfs type;
    struct stat st;
    if (fstat(fd, &st) != 0 || st.st_nlink > 0 || st.st_size <= step || fstatfs(fd, &type) != 0 ||
        type.f_type != EXT4_SUPER_MAGIC || !is_only_descriptor(fd)) {
        return;
    }
    off_t size = (st.st_size - 1) / step * step;
    while (size > 0 && ftruncate(fd, size) == 0) {
        size -= step;
    }
}

enum err store_fs_unlink_in_steps(const struct store_fs *fs, const char *path)
{
    bool is_real = fs->ops == store_fs_posix()->ops;
    int fd = is_real ? open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC) : -1;
    enum err e = store_fs_unlink(fs, path);
    if (fd >= 0) {
        shrink(fd);
        close(fd);
    }
    return e;
}
