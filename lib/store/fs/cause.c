/* See cause.h. */
#include "store/fs/cause.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static enum err code_of(int number)
{
    switch (number) {
    case ENOENT:
        return ERR_NOT_FOUND;
    case EEXIST:
    case ENOTEMPTY:
        return ERR_EXISTS;
    case ENOSPC:
    case EDQUOT:
        return ERR_NO_SPACE;
    case EMFILE:
    case ENFILE:
        return ERR_BUSY;
    case EWOULDBLOCK:
        return ERR_LOCKED;
    default:
        return ERR_IO;
    }
}

enum err store_of_errno(void)
{
    /* These are often expected, also in the cleanup after a failure, which they must not hide. */
    if (errno != ENOENT && errno != EEXIST && errno != EWOULDBLOCK) {
        err_set_errno(errno);
    }
    return code_of(errno);
}

const char *store_cause(enum err e)
{
    int number = e == ERR_NOT_FOUND ? ENOENT : err_errno();
    /* A log that goes offline returns ERR_IO, whatever the cause. */
    return number != 0 && (e == code_of(number) || e == ERR_IO) ? strerror(number) : err_text(e);
}

static const char *hint_of(enum err e)
{
    return e == ERR_NO_SPACE ? "; free space on this disk"
           : e == ERR_BUSY   ? "; raise the limit of open files (ulimit -n)"
           : e == ERR_IO && errno == EBUSY
               ? "; stop the programs that use these files, or mount the disk again"
               : "";
}

struct store_error store_failure(const char *what, enum err e)
{
    struct store_error why;
    (void)store_fail(&why, e, "%s: %s%s", what, store_cause(e), hint_of(e));
    return why;
}

enum err store_fail_errno(struct store_error *why, enum err e, const char *verb, const char *path)
{
    return store_fail(why, e, "cannot %s %s: %s%s", verb, path,
                      errno != 0 ? strerror(errno) : err_text(e), hint_of(e));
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
