/* Loaded before a process (LD_PRELOAD), it kills it in front of the KILL_AT-th change that the
 * process would make: to a file, a directory, or a ZooKeeper. So a test can interrupt a command at
 * every step, one after the other, until there are no more. With STOP_AT it gets SIGSTOP in
 * front of its first change to a ZooKeeper that has that text. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

static long kill_at;
static const char *stop_at;

/* The programs that the process starts are left alone. */
__attribute__((constructor)) static void begin(void)
{
    const char *at = getenv("KILL_AT");
    kill_at = at == NULL ? 0 : strtol(at, NULL, 10);
    stop_at = getenv("STOP_AT");
    unsetenv("KILL_AT");
    unsetenv("LD_PRELOAD");
}

static void step(void)
{
    static long steps;
    if (__atomic_add_fetch(&steps, 1, __ATOMIC_RELAXED) == kill_at) {
        kill(getpid(), SIGKILL);
    }
}

static void step_if_file(int file)
{
    struct stat status;
    if (file > STDERR_FILENO && fstat(file, &status) == 0 && S_ISREG(status.st_mode)) {
        step();
    }
}

/* ---- files ---- */

ssize_t write(int file, const void *data, size_t size)
{
    step_if_file(file);
    return syscall(SYS_write, file, data, size);
}

ssize_t pwrite(int file, const void *data, size_t size, off_t offset)
{
    step_if_file(file);
    return syscall(SYS_pwrite64, file, data, size, offset);
}

ssize_t pwrite64(int file, const void *data, size_t size, off_t offset)
{
    return pwrite(file, data, size, offset);
}

ssize_t pwritev(int file, const struct iovec *parts, int count, off_t offset)
{
    step_if_file(file);
    return syscall(SYS_pwritev, file, parts, count, offset, 0);
}

ssize_t pwritev64(int file, const struct iovec *parts, int count, off_t offset)
{
    return pwritev(file, parts, count, offset);
}

int mkdir(const char *path, mode_t mode)
{
    step();
    return (int)syscall(SYS_mkdirat, AT_FDCWD, path, mode);
}

int rename(const char *from, const char *to)
{
    step();
    return (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0);
}

int unlink(const char *path)
{
    step();
    return (int)syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}

int unlinkat(int dir, const char *path, int flags)
{
    step();
    return (int)syscall(SYS_unlinkat, dir, path, flags);
}

int rmdir(const char *path)
{
    step();
    return (int)syscall(SYS_unlinkat, AT_FDCWD, path, AT_REMOVEDIR);
}

/* ---- programs: the process is killed while one runs ---- */

pid_t waitpid(pid_t pid, int *status, int options)
{
    step();
    return (pid_t)syscall(SYS_wait4, pid, status, options, NULL);
}

/* ---- ZooKeeper ---- */

enum { CREATE = 1, DELETE = 2, SET_DATA = 5, MULTI = 14 };

/* A request that writes is sent by itself: its length, its number, its kind, … */
ssize_t send(int file, const void *data, size_t size, int flags)
{
    uint32_t head[3];
    if (size > sizeof head) {
        memcpy(head, data, sizeof head);
        uint32_t kind = ntohl(head[2]);
        if (kind == CREATE || kind == DELETE || kind == SET_DATA || kind == MULTI) {
            if (stop_at != NULL && memmem(data, size, stop_at, strlen(stop_at)) != NULL) {
                stop_at = NULL;
                raise(SIGSTOP);
            }
            step();
        }
    }
    return syscall(SYS_sendto, file, data, size, flags, NULL, 0);
}
