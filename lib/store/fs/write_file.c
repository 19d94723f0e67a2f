/* Writes a whole small file, so that a crash leaves its old or its new content; see fs.h. */
#include <errno.h>

#include "store/fs/unwritten.h"

enum err store_fs_write_in_place(const struct store_fs *fs, const char *path, struct slice content,
                                 bool durable)
{
    int fd = -1;
    TRY(store_fs_open(fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE | STORE_OPEN_TRUNCATE, &fd));
    enum err e = store_fs_pwrite(fs, fd, content, 0);
    if (e == ERR_NONE && durable) {
        e = store_fs_sync(fs, fd);
    }
    store_fs_close(fs, fd);
    return e;
}

enum err store_fs_sync_again(const struct store_fs *fs, const char *path, struct slice content)
{
    int fd = -1;
    TRY(store_fs_open(fs, path, STORE_OPEN_WRITE, &fd));
    enum err e = store_fs_repair_unwritten(fs, fd, NULL);
    e = e == ERR_NONE ? store_fs_pwrite(fs, fd, content, 0) : e;
    e = e == ERR_NONE ? store_fs_sync(fs, fd) : e;
    store_fs_close(fs, fd);
    return e;
}

enum err store_fs_sync_parent(const struct store_fs *fs, const char *path)
{
    const char *slash = strrchr(path, '/');
    struct buf dir = {0};
    buf_put(&dir, slash == NULL ? "." : path, slash == NULL ? 1 : (size_t)(slash - path));
    buf_put(&dir, "", 1);
    enum err e = store_fs_sync_dir(fs, dir.data[0] == 0 ? "/" : (const char *)dir.data);
    buf_fini(&dir);
    return e;
}

static bool has_content(const struct store_fs *fs, const char *path, struct slice content)
{
    int saved = errno;
    struct buf found = {0};
    bool has = store_fs_read_file(fs, path, content.len, &found) == ERR_NONE &&
               slice_eq(buf_slice(&found), content);
    buf_fini(&found);
    errno = saved;
    return has;
}

enum err store_fs_write_file(const struct store_fs *fs, const char *path, struct slice content,
                             bool durable)
{
    struct buf tmp = {0};
    buf_put_str(&tmp, path);
    buf_put(&tmp, ".tmp", sizeof ".tmp");
    const char *tmp_path = (const char *)tmp.data;
    enum err e = store_fs_write_in_place(fs, tmp_path, content, durable);
    if (e == ERR_NONE) {
        e = store_fs_rename(fs, tmp_path, path);
    }
    if (e != ERR_NONE) {
        /* The error of the write is the one to tell, also if the rest cannot be removed. */
        int saved = errno;
        (void)!store_fs_unlink(fs, tmp_path);
        errno = saved;
    }
    /* A start writes several files again only to make them durable. That needs no second copy. */
    if (e == ERR_NO_SPACE && has_content(fs, path, content)) {
        e = durable ? store_fs_sync_again(fs, path, content) : ERR_NONE;
    }
    if (e == ERR_NONE && durable) {
        e = store_fs_sync_parent(fs, path);
    }
    buf_fini(&tmp);
    return e;
}
