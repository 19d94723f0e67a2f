/* Reads that do not wait; see page_cache.h. */
#include "base/page_cache.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <unistd.h>

enum { MAPPED_BYTES_MAX = 1 << 20, PAGE_BYTES_MIN = 4096, SAMPLE_INTERVAL_BYTES = 256 << 10 };

enum residence { RESIDENT, ABSENT, UNKNOWN };

/* `make dist` compiles with the headers of glibc 2.17, but mostly runs on newer kernels. */
#if !__GLIBC_PREREQ(2, 26) && defined(__x86_64__)
enum { RWF_NOWAIT = 8, SYSCALL_PREADV2 = 327 };

static ssize_t preadv2(int fd, const struct iovec *iov, int count, off_t pos, int flags)
{
    return syscall(SYSCALL_PREADV2, fd, iov, (long)count, pos, 0L, flags);
}
#endif

static ssize_t read_nowait(int fd, void *to, size_t len, int64_t pos)
{
    struct iovec iov = {to, len};
    ssize_t n;
    do {
        n = preadv2(fd, &iov, 1, pos, RWF_NOWAIT);
    } while (n < 0 && errno == EINTR);
    if (n == 0) {
        errno = EAGAIN;
        return -1;
    }
    return n;
}

static bool flag_is_refused(ssize_t result)
{
    return result < 0 && (errno == EOPNOTSUPP || errno == ENOSYS);
}

/* SystemCallFilter=@system-service does not contain mincore(), and systemd kills a process for a
 * call outside of its filter. Container runtimes allow it. */
static bool is_filtered_by_systemd(void)
{
    return getenv("INVOCATION_ID") != NULL && prctl(PR_GET_SECCOMP, 0, 0, 0, 0) > 0;
}

/* Of the first MAPPED_BYTES_MAX of the range. No page is touched, so nothing is read. */
static enum residence residence_of(int fd, int64_t pos, size_t len)
{
    unsigned char pages[MAPPED_BYTES_MAX / PAGE_BYTES_MIN + 1];
    if (is_filtered_by_systemd()) {
        return ABSENT;
    }
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    size_t before = (size_t)pos % page;
    size_t mapped = before + min_size(len, MAPPED_BYTES_MAX);
    void *at = mmap(NULL, mapped, PROT_READ, MAP_SHARED, fd, pos - (int64_t)before);
    if (at == MAP_FAILED) {
        return UNKNOWN;
    }
    enum residence found = mincore(at, mapped, pages) == 0 ? RESIDENT : UNKNOWN;
    munmap(at, mapped);
    for (size_t i = 0; found == RESIDENT && i * page < mapped; i++) {
        found = (pages[i] & 1) != 0 ? RESIDENT : ABSENT;
    }
    return found;
}

ssize_t page_cache_read(int fd, void *to, size_t len, int64_t pos)
{
    ssize_t n = read_nowait(fd, to, len, pos);
    if (!flag_is_refused(n)) {
        return n;
    }
    if (residence_of(fd, pos, len) != ABSENT) {
        do {
            n = pread(fd, to, min_size(len, MAPPED_BYTES_MAX), pos);
        } while (n < 0 && errno == EINTR);
        if (n != 0) {
            return n;
        }
    }
    errno = EAGAIN;
    return -1;
}

/* `also`: another residence that counts as absent. */
static bool has_absent_page(int fd, int64_t pos, size_t len, enum residence also)
{
    for (size_t at = 0; at < len; at += MAPPED_BYTES_MAX) {
        enum residence found = residence_of(fd, pos + (int64_t)at, len - at);
        if (found == ABSENT || found == also) {
            return true;
        }
    }
    return false;
}

bool page_cache_has(int fd, int64_t pos, size_t len)
{
    uint8_t byte;
    ssize_t n = read_nowait(fd, &byte, 1, pos);
    if (flag_is_refused(n)) {
        return !has_absent_page(fd, pos, len, ABSENT);
    }
    for (size_t end = 0; n > 0 && end < len;) {
        end = min_size(end + SAMPLE_INTERVAL_BYTES, len);
        n = read_nowait(fd, &byte, 1, pos + (int64_t)end - 1);
    }
    return n > 0 || errno != EAGAIN; /* the read itself reports any other error */
}

bool page_cache_has_all(int fd, int64_t pos, size_t len)
{
    return is_filtered_by_systemd() ? page_cache_has(fd, pos, len)
                                    : !has_absent_page(fd, pos, len, UNKNOWN);
}

const char *page_cache_method(int fd)
{
    static const char *const without_flag[] = {
        [RESIDENT] = "detected by mincore",
        [ABSENT] = "assumed: the page cache does not tell, so every read takes a thread",
        [UNKNOWN] = "not detected: a consumer of old data can delay other clients",
    };
    uint8_t byte;
    if (pread(fd, &byte, 1, 0) != 1) {
        return "unknown: the file cannot be read";
    }
    return flag_is_refused(read_nowait(fd, &byte, 1, 0)) ? without_flag[residence_of(fd, 0, 1)]
                                                         : "detected by RWF_NOWAIT";
}
