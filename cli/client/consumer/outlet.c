/* See outlet.h. */
#include "cli/client/consumer/outlet.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/system.h"

enum { FILE_CHUNK_BYTES = 1 << 20 };

struct mark {
    size_t end; /* in the text */
    int64_t offset;
    struct slice topic;
    int32_t partition; /* -1: the text is no record */
};

static size_t mark_count(const struct outlet *out)
{
    return out->marks.len / sizeof(struct mark);
}

static struct mark *mark_at(const struct outlet *out, size_t i)
{
    ASSERT(i < mark_count(out));
    return (struct mark *)(void *)out->marks.data + i;
}

static size_t begin_of(const struct outlet *out, size_t i)
{
    return i == 0 ? 0 : mark_at(out, i - 1)->end;
}

void outlet_mark(struct outlet *out, const struct puller_record *record)
{
    struct mark mark = {.end = out->text.len, .partition = -1};
    if (record != NULL) {
        mark = (struct mark){mark.end, record->record.offset, record->topic, record->partition};
    }
    if (mark.end > begin_of(out, mark_count(out))) {
        buf_put(&out->marks, &mark, sizeof mark);
    }
}

size_t outlet_pending(const struct outlet *out)
{
    return out->text.len - out->written;
}

bool outlet_is_torn(const struct outlet *out)
{
    return out->written > begin_of(out, out->first);
}

/* A pipe that poll() calls writable takes PIPE_BUF bytes. A file has no reader to wait for. */
static size_t chunk_bytes(void)
{
    struct stat status;
    bool has_reader = fstat(STDOUT_FILENO, &status) != 0 || S_ISFIFO(status.st_mode) ||
                      S_ISSOCK(status.st_mode) || isatty(STDOUT_FILENO);
    return has_reader ? PIPE_BUF : FILE_CHUNK_BYTES;
}

/* Writes as many whole records as fit into a chunk, or else a part of one. */
static void write_chunk(struct outlet *out, bool only_one)
{
    size_t limit = out->written + out->chunk_bytes;
    size_t last = out->first;
    while (!only_one && last + 1 < mark_count(out) && mark_at(out, last + 1)->end <= limit) {
        last++;
    }
    ssize_t count = write(STDOUT_FILENO, out->text.data + out->written,
                          min_size(mark_at(out, last)->end, limit) - out->written);
    if (count < 0 && errno != EAGAIN && errno != EINTR) {
        out->has_failed = true;
        cli_complain_output();
    }
    out->written += (size_t)max_i64(count, 0);
    while (out->first <= last && mark_at(out, out->first)->end <= out->written) {
        out->first++;
    }
}

void outlet_write(struct outlet *out, int wait_ms, bool only_torn)
{
    struct pollfd poll_fd = {.fd = STDOUT_FILENO, .events = POLLOUT};
    int64_t until_ms = system_now_ms() + wait_ms;
    int64_t left_ms = wait_ms;
    out->chunk_bytes = out->chunk_bytes > 0 ? out->chunk_bytes : chunk_bytes();
    while (!out->has_failed && (only_torn ? outlet_is_torn(out) : outlet_pending(out) > 0) &&
           left_ms >= 0 && poll(&poll_fd, 1, (int)left_ms) > 0) {
        write_chunk(out, only_torn);
        left_ms = until_ms - system_now_ms();
    }
    if (outlet_pending(out) == 0) {
        buf_reset(&out->text);
        buf_reset(&out->marks);
        out->written = out->first = 0;
    }
}

int64_t outlet_unwritten(const struct outlet *out, struct slice topic, int32_t partition)
{
    for (size_t i = out->first; i < mark_count(out); i++) {
        const struct mark *mark = mark_at(out, i);
        if (mark->partition == partition && slice_eq(mark->topic, topic)) {
            return mark->offset;
        }
    }
    return -1;
}

int64_t outlet_drop(struct outlet *out)
{
    size_t kept = out->first;
    if (kept < mark_count(out) && (outlet_is_torn(out) || mark_at(out, kept)->partition < 0)) {
        mark_at(out, kept++)->partition = -1;
    }
    size_t dropped = mark_count(out) - kept;
    out->text.len = begin_of(out, kept);
    out->marks.len = kept * sizeof(struct mark);
    return (int64_t)dropped;
}
