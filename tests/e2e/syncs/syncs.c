/* Loaded before a process (LD_PRELOAD), it appends a line to the file SYNCS_LOG before each sync:
 * the call, the size of the file, and its path. Unlike what is on the disk after a power cut, that
 * does not depend on when the kernel writes back. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int log_file = -1;

__attribute__((constructor)) static void begin(void)
{
    const char *path = getenv("SYNCS_LOG");
    if (path != NULL) {
        log_file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR);
    }
}

static int logged(const char *name, long call, int file)
{
    char link[sizeof "/proc/self/fd/-2147483648"];
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t len = readlink(link, path, sizeof path);
    if (len > 0 && fstat(file, &status) == 0) {
        (void)dprintf(log_file, "%s %lld %.*s\n", name, (long long)status.st_size, (int)len, path);
    }
    return (int)syscall(call, file);
}

int fsync(int fd)
{
    return logged("fsync", SYS_fsync, fd);
}

int fdatasync(int fildes)
{
    return logged("fdatasync", SYS_fdatasync, fildes);
}

int syncfs(int fd)
{
    return logged("syncfs", SYS_syncfs, fd);
}
