/* Measures how long the main loop waits for a slow disk between two polls (G-NO-STALL). */
#include "jepsen/shim/faults.h"

#include <stdbool.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

static _Thread_local int64_t delayed_us; /* since the thread's last poll */
static _Thread_local bool has_polled;    /* before that the process is starting */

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
    if (has_polled && stall_ms > 0 && gettid() == getpid()) {
        faults->all_stalls_ms += stall_ms;
        if (stall_ms > faults->longest_stall_ms) {
            faults->longest_stall_ms = stall_ms;
        }
    }
    has_polled = true;
    delayed_us = 0;
    return epoll_pwait(epfd, events, maxevents, timeout, NULL);
}
