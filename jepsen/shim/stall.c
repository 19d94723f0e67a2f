/* Measures how long the main loop waits for a slow disk between two polls (G-NO-STALL). */
#include "jepsen/shim/faults.h"

#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

/* A node reads a few small files when it starts, which would add up in a crash loop. */
enum { STARTING_S = 3 };

static _Thread_local int64_t delayed_us;  /* since the thread's last poll */
static _Thread_local time_t first_poll_s; /* 0: none yet */

static time_t now_s(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec;
}

void faults_delay_us(int64_t us)
{
    if (us > 0) {
        struct timespec delay = {us / 1000000, us % 1000000 * 1000};
        nanosleep(&delay, NULL);
        delayed_us += us;
    }
}

int epoll_wait(int epfd, struct epoll_event *events, int maxevents, int timeout)
{
    struct faults *faults = faults_of_process();
    int32_t stall_ms = (int32_t)(delayed_us / 1000);
    if (first_poll_s != 0 && stall_ms > 0 && gettid() == getpid()) {
        faults->all_stalls_ms += now_s() - first_poll_s > STARTING_S ? stall_ms : 0;
        if (stall_ms > faults->longest_stall_ms) {
            faults->longest_stall_ms = stall_ms;
        }
    }
    first_poll_s = first_poll_s == 0 ? now_s() : first_poll_s;
    delayed_us = 0;
    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
