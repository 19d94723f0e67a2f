/* Finding the cause of a long iteration; see stalls.h.
 *
 * Each tick of the millisecond clock is charged to the cause that is set at that moment. So most
 * changes of the cause cost one reading of the clock and no lookup. */
#include "net/loop/stalls.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/system.h"
#include "net/loop/loop_struct.h"

enum {
    LOG_INTERVAL_MS = 60 * 1000,
    CPU_READ_INTERVAL_MS = 2, /* reading a thread's CPU time is a system call */
};

struct cause {
    struct net_stalls stalls;
    uint64_t iteration; /* the last one in which it was charged */
    int64_t ms;         /* in that iteration */
};

struct stall_watch {
    struct map causes; /* struct cause, by its text */
    const char *kind;
    const char *name;
    int64_t since_ms; /* of that cause */
    uint64_t iteration;
    struct cause *worst; /* of this iteration; NULL: the clock has not ticked */
    int64_t cpu_us;
    int64_t cpu_read_ms;
    int64_t logged_us; /* the length of the last stall that was logged at INFO */
    int64_t log_after_ms;
};

static void clear_cause(struct stall_watch *watch)
{
    watch->kind = "other";
    watch->name = "sockets"; /* with which an iteration begins */
}

void net_loop_watch_stalls(struct net_loop *loop)
{
    ASSERT(loop->stall_watch == NULL);
    loop->stall_watch = MEM_NEW(struct stall_watch);
    loop->stall_watch->cpu_us = system_thread_cpu_us();
    clear_cause(loop->stall_watch);
}

static struct cause *current_cause(struct stall_watch *watch)
{
    struct net_stalls key = {0};
    (void)snprintf(key.cause, sizeof key.cause, "%s %s", watch->kind, watch->name);
    struct cause *cause = map_get(&watch->causes, slice_str(key.cause));
    if (cause == NULL) {
        cause = MEM_NEW(struct cause);
        cause->stalls = key;
        map_put(&watch->causes, slice_str(cause->stalls.cause), cause);
    }
    return cause;
}

static void charge(struct net_loop *loop, int64_t now_ms)
{
    struct stall_watch *watch = loop->stall_watch;
    int64_t ms = now_ms - max_i64(watch->since_ms, loop->turn_us / 1000);
    watch->since_ms = now_ms;
    if (ms <= 0) {
        return;
    }
    struct cause *cause = current_cause(watch);
    cause->ms = ms + (cause->iteration == watch->iteration ? cause->ms : 0);
    cause->iteration = watch->iteration;
    if (watch->worst == NULL || cause->ms > watch->worst->ms) {
        watch->worst = cause;
    }
}

void net_loop_set_cause(struct net_loop *loop, const char *kind, const char *name)
{
    struct stall_watch *watch = loop->stall_watch;
    if (watch != NULL && loop->turn_us != 0 && (name != watch->name || kind != watch->kind)) {
        charge(loop, os_now_ms(loop->poll));
        watch->kind = kind;
        watch->name = name;
    }
}

static void record_stall(struct net_loop *loop, int64_t busy_us, int64_t cpu_us, int64_t now_ms)
{
    struct stall_watch *watch = loop->stall_watch;
    ASSERT(watch->worst != NULL);
    struct net_stalls *stalls = &watch->worst->stalls;
    stalls->count++;
    stalls->total_us += busy_us;
    stalls->cpu_us_max = max_i64(stalls->cpu_us_max, cpu_us);
    enum log_level level = LOG_DEBUG;
    if (now_ms >= watch->log_after_ms || busy_us >= 2 * watch->logged_us) {
        watch->log_after_ms = now_ms + LOG_INTERVAL_MS;
        watch->logged_us = busy_us;
        level = LOG_INFO;
    }
    LOG_AT(loop->log, level, "loop", "long iteration",
           "ms=%" PRId64 " cpu_ms=%" PRId64 " cause=\"%s\" cause_ms=%" PRId64, busy_us / 1000,
           cpu_us / 1000, stalls->cause, watch->worst->ms);
}

void stall_watch_end_iteration(struct net_loop *loop, int64_t busy_us)
{
    struct stall_watch *watch = loop->stall_watch;
    if (watch == NULL) {
        return;
    }
    int64_t now_ms = (loop->turn_us + busy_us) / 1000;
    int64_t cpu_before_us = watch->cpu_us;
    if (now_ms - watch->cpu_read_ms >= CPU_READ_INTERVAL_MS) {
        watch->cpu_read_ms = now_ms;
        watch->cpu_us = system_thread_cpu_us();
    }
    if (busy_us / 1000 >= NET_STALL_MS) {
        charge(loop, now_ms);
        record_stall(loop, busy_us, watch->cpu_us - cpu_before_us, now_ms);
    }
    watch->iteration++;
    watch->worst = NULL;
    clear_cause(watch);
}

const struct net_stalls *net_loop_next_stalls(const struct net_loop *loop, size_t *at)
{
    const struct cause *cause = NULL;
    while (loop->stall_watch != NULL &&
           (cause = map_next(&loop->stall_watch->causes, at)) != NULL) {
        if (cause->stalls.count > 0) {
            return &cause->stalls;
        }
    }
    return NULL;
}

void stall_watch_free(struct stall_watch *watch)
{
    if (watch == NULL) {
        return;
    }
    map_free_values(&watch->causes);
    mem_free(watch);
}
