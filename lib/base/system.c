/* The operating system's random numbers and processes. */
#include "base/system.h"

#include <netdb.h>
#include <sched.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/cgroup.h"

void system_random(void *out, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t got = getrandom((char *)out + done, len - done, 0);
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

int system_process_id(void)
{
    return getpid();
}

/* On Linux the nice value is a thread's. At 10 it gets a tenth of what another gets. */
void system_lower_thread_priority(void)
{
    enum { NICE = 10 };
    id_t thread = (id_t)gettid();
    if (getpriority(PRIO_PROCESS, thread) < NICE) {
        (void)setpriority(PRIO_PROCESS, thread, NICE);
    }
}

int system_cores(void)
{
    cpu_set_t cores;
    int allowed = sched_getaffinity(0, sizeof cores, &cores) == 0 ? CPU_COUNT(&cores) : 1;
    return (int)min_i64(allowed, cgroup_cores(""));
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
