/* See shrink.h. */
#include "store/fs/shrink.h"

static void shrink(const struct store_fs *fs, int fd)
{
    uint64_t step = fs->ops->shrink_step(fs->state, fd);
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
        fs->ops->shrink_step != NULL && store_fs_open(fs, path, STORE_OPEN_WRITE, &fd) == ERR_NONE;
    enum err e = store_fs_unlink(fs, path);
    if (is_open) {
        shrink(fs, fd);
        store_fs_close(fs, fd);
    }
    return e;
}
