/* Files that are sent: read by the hook of the world's owner. */
#include <errno.h>

#include "base/mem.h"
#include "tests/sim/net/socket.h"

ssize_t os_pread(int fd, void *to, size_t len, int64_t pos)
{
    struct sim_host *here = sim_here();
    const struct sim_files *files = &here->net->options.files;
    size_t got = 0;
    struct sim_read read = {.fd = fd, .pos = pos, .to = to, .len = len};
    if (!here->up || files->read == NULL || files->read(files->arg, &read, &got) != ERR_NONE) {
        errno = EIO;
        return -1;
    }
    return (ssize_t)got;
}

static bool is_cold(void)
{
    struct sim_host *here = sim_here();
    return here->cold_ppm > 0 && prng_chance(&here->net->prng, here->cold_ppm, 1000000);
}

ssize_t os_pread_nowait(int fd, void *to, size_t len, int64_t pos)
{
    ssize_t n = is_cold() ? 0 : os_pread(fd, to, len, pos);
    if (n == 0) {
        errno = EAGAIN;
        return -1;
    }
    return n;
}

ssize_t os_send_file(int fd, const struct os_range *range)
{
    uint8_t *bytes = mem_alloc(range->len);
    ssize_t n = os_pread(range->fd, bytes, range->len, range->pos);
    if (n > 0) {
        n = os_send(fd, &(struct iovec){bytes, (size_t)n}, 1, false);
    }
    mem_free(bytes);
    return n;
}

bool os_file_is_warm(const struct os_range *range)
{
    (void)range;
    return !is_cold();
}

void os_file_prefetch(const struct os_range *range)
{
    (void)range;
}

/* If the file is closed meanwhile, what is read by it is thrown away (net/stream/warm.c): it need
 * not be held. */
int os_file_dup(int fd)
{
    return fd;
}

void os_file_close(int fd)
{
    (void)fd;
}
