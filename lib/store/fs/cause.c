/* See cause.h. */
#include "store/fs/cause.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *store_cause(enum err e)
{
    bool is_of_path = errno == EACCES || errno == EPERM || errno == EROFS || errno == EISDIR ||
                      errno == ENOTDIR || errno == ELOOP || errno == ENAMETOOLONG;
    return e == ERR_IO && is_of_path ? strerror(errno) : err_text(e);
}

const char *store_cause_in(const struct store_fs *fs, const char *dir, const char *reason,
                           struct store_error *out)
{
    struct stat status;
    if (fs->ops != store_fs_posix()->ops || access(dir, W_OK | X_OK) == 0 || errno != EACCES ||
        stat(dir, &status) != 0 || status.st_uid == getuid()) {
        return reason;
    }
    (void)store_fail(out, ERR_IO,
                     "Permission denied: %s has the wrong owner. It belongs to uid %u, and this "
                     "process runs as uid %u",
                     dir, (unsigned)status.st_uid, (unsigned)getuid());
    return out->text;
}
