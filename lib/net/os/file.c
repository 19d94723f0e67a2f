/* Files that are sent. */
#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "base/page_cache.h"
#include "net/os/socket.h"

ssize_t os_pread(int fd, void *to, size_t len, int64_t pos)
{
    ssize_t n;
    do {
        n = pread(fd, to, len, pos);
    } while (n < 0 && errno == EINTR);
    return n;
}

ssize_t os_pread_nowait(int fd, void *to, size_t len, int64_t pos)
{
    return page_cache_read(fd, to, len, pos);
}

ssize_t os_send_file(int fd, const struct os_range *range)
{
    ssize_t n;
    do {
        off_t pos = range->pos;
        n = sendfile(fd, range->fd, &pos, range->len);
    } while (n < 0 && errno == EINTR);
    return n;
}

bool os_file_is_warm(const struct os_range *range)
{
    return page_cache_has(range->fd, range->pos, range->len);
}

void os_file_prefetch(const struct os_range *range)
{
    (void)posix_fadvise(range->fd, range->pos, (off_t)range->len, POSIX_FADV_WILLNEED);
}

int os_file_dup(int fd)
{
    return dup(fd);
}

void os_file_close(int fd)
{
    close(fd);
}
