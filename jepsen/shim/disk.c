/* A disk that is slow, hangs, fails to sync, or loses its power in the middle of a write. */
#include "jepsen/shim/faults.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { SMALL_WRITE_BYTES = 64 << 10, READAHEAD_BYTES = 128 << 10, PREFETCHES_KEPT = 256 };
enum { HANG_STEP_US = 50000 };

/* Takes one from a counter; false when it is at zero. */
static int take_one(int32_t *counter)
{
    int32_t left = __atomic_load_n(counter, __ATOMIC_RELAXED);
    while (left > 0) {
        if (__atomic_compare_exchange_n(counter, &left, left - 1, 0, __ATOMIC_RELAXED,
                                        __ATOMIC_RELAXED)) {
            return 1;
        }
    }
    return 0;
}

/* Returns its length. */
static size_t path_of(int file, char path[PATH_MAX])
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    ssize_t len = readlink(link, path, PATH_MAX - 1);
    path[len > 0 ? len : 0] = 0;
    return strlen(path);
}

/* False: it is no segment. */
static bool segment_path(int file, char path[PATH_MAX])
{
    size_t len = path_of(file, path);
    return len > 4 && strcmp(path + len - 4, ".log") == 0;
}

/* After a failed sync Linux has dropped the pages, and a second one succeeds without writing them.
 * The shim cannot drop pages, so it reports the second call. */
static char failed_path[PATH_MAX];
static bool has_failed; /* set after `failed_path` */

static int sync_by(long call, int file)
{
    struct faults *faults = faults_of_process();
    char path[PATH_MAX];
    if (__atomic_load_n(&has_failed, __ATOMIC_ACQUIRE) && segment_path(file, path) &&
        strcmp(path, failed_path) == 0) {
        __atomic_add_fetch(&faults->syncs_retried, 1, __ATOMIC_RELAXED);
    }
    if (gettid() == getpid()) {
        faults->main_syncs++;
    }
    int32_t delay_ms = __atomic_load_n(&faults->sync_delay_ms, __ATOMIC_RELAXED);
    faults_delay_us((faults->usual_sync_ms + delay_ms) * 1000L);
    while (__atomic_load_n(&faults->syncs_hang, __ATOMIC_RELAXED) != 0) {
        faults_delay_us(HANG_STEP_US);
    }
    if (take_one(&faults->sync_failures)) {
        __atomic_store_n(&has_failed, segment_path(file, failed_path), __ATOMIC_RELEASE);
        path_of(file, path);
        snprintf(faults->failed_sync, sizeof faults->failed_sync, "%.*s",
                 (int)sizeof faults->failed_sync - 1, path);
        __atomic_add_fetch(&faults->syncs_failed, 1, __ATOMIC_RELEASE);
        errno = EIO;
        return -1;
    }
    return (int)syscall(call, file);
}

int fsync(int file)
{
    return sync_by(SYS_fsync, file);
}

int syncfs(int file)
{
    return sync_by(SYS_syncfs, file);
}

int fdatasync(int file)
{
    return sync_by(SYS_fdatasync, file);
}

/* A node reads and writes its metadata log on the main loop, and counts on the page cache
 * (X-METADATA-IO). That does not cover the snapshots beside it. */
static bool is_slow(int file)
{
    char path[PATH_MAX];
    struct stat status;
    return file > STDERR_FILENO && fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
           path_of(file, path) > 0 && strncmp(path, "/proc/", 6) != 0 &&
           (strstr(path, "/__cluster_metadata-0/") == NULL || strstr(path, ".checkpoint") != NULL);
}

/* What a thread other than the main loop has read lately is in the page cache. */
static bool is_prefetched(int file, off_t offset, size_t size)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct range {
        ino_t inode;
        off_t from;
        off_t to;
    } recent[PREFETCHES_KEPT];
    static size_t next;
    struct stat status;
    if (fstat(file, &status) != 0) {
        return false;
    }
    struct range range = {status.st_ino, offset, offset + (off_t)size};
    bool found = false;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < PREFETCHES_KEPT && !found; i++) {
        found = recent[i].inode == range.inode && recent[i].from <= range.from &&
                range.to <= recent[i].to;
    }
    if (gettid() != getpid()) {
        recent[next++ % PREFETCHES_KEPT] = range;
    }
    pthread_mutex_unlock(&lock);
    return found;
}

/* A journal's commit copies bytes that were appended a moment ago, and have not left the cache. */
static bool is_commit(void)
{
    char thread[16];
    return prctl(PR_GET_NAME, thread) == 0 && strcmp(thread, "craft-journal") == 0;
}

/* A read costs a seek, unless the kernel has read ahead for it or it is in the page cache.
 * preadv2() with RWF_NOWAIT stays as fast as the page cache. */
ssize_t pread(int file, void *data, size_t size, off_t offset)
{
    static _Thread_local int last_file = -1;
    static _Thread_local off_t last_offset;
    int32_t delay_ms = __atomic_load_n(&faults_of_process()->read_delay_ms, __ATOMIC_RELAXED);
    bool is_ahead =
        file == last_file && offset > last_offset && offset <= last_offset + READAHEAD_BYTES;
    last_file = file;
    last_offset = offset;
    if (delay_ms > 0 && is_slow(file) && !is_prefetched(file, offset, size) && !is_ahead &&
        !is_commit()) {
        faults_delay_us(delay_ms * 1000L);
    }
    return syscall(SYS_pread64, file, data, size, offset);
}

/* Large writes queue for the disk; small ones find room in the page cache. */
static void throttle(int file, const struct iovec *parts, int count)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static int64_t free_us; /* when those before are written */
    int32_t kb_per_s = __atomic_load_n(&faults_of_process()->write_kb_per_s, __ATOMIC_RELAXED);
    int64_t bytes = 0;
    for (int i = 0; i < count; i++) {
        bytes += (int64_t)parts[i].iov_len;
    }
    if (kb_per_s == 0 || bytes <= SMALL_WRITE_BYTES || !is_slow(file)) {
        return;
    }
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    int64_t now_us = now.tv_sec * 1000000 + now.tv_nsec / 1000;
    pthread_mutex_lock(&lock);
    free_us = (free_us > now_us ? free_us : now_us) + bytes * 1000 / kb_per_s;
    int64_t delay_us = free_us - now_us;
    pthread_mutex_unlock(&lock);
    faults_delay_us(delay_us);
}

enum { AT_POSITION = -1 }; /* an offset: where the file stands */

static ssize_t write_at(int file, const struct iovec *parts, int count, off_t offset)
{
    return syscall(SYS_pwritev2, file, parts, count, offset, 0, 0);
}

/* Writes the first half of a record, and the process is no more. */
static void maybe_tear(int file, const struct iovec *parts, int count, off_t offset)
{
    struct faults *faults = faults_of_process();
    struct stat status;
    if (__atomic_load_n(&faults->torn_writes, __ATOMIC_RELAXED) == 0 || file <= STDERR_FILENO ||
        fstat(file, &status) != 0 || !S_ISREG(status.st_mode) || !take_one(&faults->torn_writes)) {
        return;
    }
    struct iovec torn = parts[count - 1];
    off_t before = 0;
    for (int i = 0; i + 1 < count; i++) {
        before += (off_t)parts[i].iov_len;
    }
    torn.iov_len /= 2;
    if (count > 1) {
        write_at(file, parts, count - 1, offset);
    }
    write_at(file, &torn, 1, offset == AT_POSITION ? offset : offset + before);
    kill(getpid(), SIGKILL);
}

ssize_t pwrite(int file, const void *data, size_t size, off_t offset)
{
    struct iovec part = {(void *)data, size};
    maybe_tear(file, &part, 1, offset);
    return syscall(SYS_pwrite64, file, data, size, offset);
}

ssize_t pwrite64(int file, const void *data, size_t size, off_t offset)
{
    return pwrite(file, data, size, offset);
}

ssize_t pwritev(int file, const struct iovec *parts, int count, off_t offset)
{
    throttle(file, parts, count);
    maybe_tear(file, parts, count, offset);
    return syscall(SYS_pwritev, file, parts, count, offset, 0);
}

ssize_t write(int file, const void *data, size_t size)
{
    struct iovec part = {(void *)data, size};
    maybe_tear(file, &part, 1, AT_POSITION);
    ssize_t held = faults_hold_back(file, &part, 1);
    return held >= 0 ? held : syscall(SYS_write, file, data, size);
}

ssize_t writev(int file, const struct iovec *parts, int count)
{
    maybe_tear(file, parts, count, AT_POSITION);
    ssize_t held = faults_hold_back(file, parts, (size_t)count);
    return held >= 0 ? held : syscall(SYS_writev, file, parts, count);
}

ssize_t pwritev64(int file, const struct iovec *parts, int count, off_t offset)
{
    return pwritev(file, parts, count, offset);
}
