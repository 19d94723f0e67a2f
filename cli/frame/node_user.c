/* See node_user.h. */
#include "cli/frame/node_user.h"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

enum err node_user_share(const char *parent, const char *path)
{
    const struct passwd *user = geteuid() == 0 ? getpwnam(NODE_USER) : NULL;
    struct stat status;
    if (user == NULL || stat(parent, &status) != 0 || status.st_gid != user->pw_gid) {
        return ERR_NONE;
    }
    if (stat(path, &status) != 0 || chown(path, 0, user->pw_gid) != 0) {
        return ERR_IO;
    }
    mode_t search = S_ISDIR(status.st_mode) ? S_IXGRP : 0;
    return chmod(path, (status.st_mode & ACCESSPERMS) | S_IRGRP | search) == 0 ? ERR_NONE : ERR_IO;
}
