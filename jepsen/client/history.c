/* Writes the history. */
#include "jepsen/client/history.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

int64_t clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

bool history_open(struct history *history, const char *path, int64_t start_ns)
{
    history->start_ns = start_ns == 0 ? clock_ns() : start_ns;
    pthread_mutex_init(&history->lock, NULL);
    history->fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0666);
    if (history->fd < 0) {
        fprintf(stderr, "jepsen-client: %s: %s\n", path, strerror(errno));
    }
    return history->fd >= 0;
}

void history_put_damage(const struct history *history, struct buf *out, const struct damage *damage)
{
    buf_printf(out, " :damaged [%d %d %lld]", damage->key, damage->broker,
               (long long)(damage->since_ns - history->start_ns));
}

static const char *const type_names[] = {"invoke", "ok", "fail", "info"};

void history_write(struct history *history, struct buf *scratch, const struct event *event)
{
    buf_reset(scratch);
    buf_printf(scratch, "{:process %lld :type :%s :f :%s :value ", (long long)event->process,
               type_names[event->type], event->f);
    if (slice_is_null(event->value)) {
        buf_put_str(scratch, "nil");
    } else {
        buf_put_slice(scratch, event->value);
    }
    buf_put_slice(scratch, event->more);
    pthread_mutex_lock(&history->lock);
    buf_printf(scratch, " :time %lld}\n", (long long)(clock_ns() - history->start_ns));
    ssize_t written = write(history->fd, scratch->data, scratch->len);
    if (written != (ssize_t)scratch->len) {
        fprintf(stderr, "jepsen-client: the history cannot be written: %s\n",
                written < 0 ? strerror(errno) : "no space is left");
        _exit(1);
    }
    pthread_mutex_unlock(&history->lock);
}

void history_end(struct history *history)
{
    pthread_mutex_lock(&history->lock);
}
