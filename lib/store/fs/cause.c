/* See cause.h. */
#include "store/fs/cause.h"

#include <errno.h>
#include <string.h>

const char *store_cause(enum err e)
{
    bool is_of_path = errno == EACCES || errno == EPERM || errno == EROFS || errno == EISDIR ||
                      errno == ENOTDIR || errno == ELOOP || errno == ENAMETOOLONG;
    return e == ERR_IO && is_of_path ? strerror(errno) : err_text(e);
}
