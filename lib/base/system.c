/* The operating system's random numbers and processes. */
#include "base/system.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/cgroup.h"

/* Stays open, so that a process that has run out of descriptors still gets random numbers. */
static int urandom_fd;

static void open_urandom(void)
{
    urandom_fd = open("/dev/urandom", O_RDONLY | O_CLOEXEC);
}

/* getrandom() came with Linux 3.17 and glibc 2.25. */
static ssize_t read_random(void *out, size_t len)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    ssize_t got = syscall(SYS_getrandom, out, len, 0);
    if (got >= 0 || errno != ENOSYS) {
        return got;
    }
    pthread_once(&once, open_urandom);
    return read(urandom_fd, out, len);
}

void system_random(void *out, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t got = read_random((char *)out + done, len - done);
        /* The generator was seeded long before this process began. */
        ASSERT(got > 0);
        done += (size_t)got;
    }
}

int64_t system_wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t system_now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

int64_t system_thread_cpu_us(void)
{
    struct timespec used;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (int64_t)used.tv_sec * 1000000 + used.tv_nsec / 1000;
}

int system_process_id(void)
{
    return getpid();
}

/* On Linux the nice value is a thread's. At 10 it gets a tenth of what another gets. The main
 * thread runs a job if no other can be started, and could never raise its priority again. */
void system_lower_thread_priority(void)
{
    enum { NICE = 10 };
    id_t thread = (id_t)syscall(SYS_gettid);
    if (thread != (id_t)getpid() && getpriority(PRIO_PROCESS, thread) < NICE) {
        (void)setpriority(PRIO_PROCESS, thread, NICE);
    }
}

int system_cores(void)
{
    cpu_set_t cores;
    int allowed = sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : 1;
    return (int)min_i64(allowed, cgroup_cores(""));
}

int64_t system_memory_limit_bytes(void)
{
    return cgroup_memory_bytes("");
}

void system_drop_pages(uint8_t *bytes, size_t len)
{
    size_t page = (size_t)getpagesize();
    size_t skip = min_size(-(uintptr_t)bytes % page, len);
    (void)madvise(bytes + skip, (len - skip) / page * page, MADV_DONTNEED);
}

void system_host_name(char out[SYSTEM_HOST_BYTES])
{
    char name[SYSTEM_HOST_BYTES] = "localhost";
    (void)gethostname(name, sizeof name - 1);
    struct addrinfo hints = {.ai_flags = AI_CANONNAME, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    bool has_whole = getaddrinfo(name, NULL, &hints, &found) == 0 && found->ai_canonname != NULL;
    snprintf(out, SYSTEM_HOST_BYTES, "%s", has_whole ? found->ai_canonname : name);
    if (found != NULL) {
        freeaddrinfo(found);
    }
}
