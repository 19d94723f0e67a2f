/* From messages to a socket.
 *
 * The pieces of many messages go out in one call. Bytes of small file ranges are read into a buffer
 * that all streams of the loop share, right before the call; what the socket does not take is read
 * again later, so nothing but the descriptors waits in memory. Large ranges go from the page cache
 * to the socket by a call of their own, without a copy. */
#include "net/stream/output.h"

#include <errno.h>

#include "base/mem.h"
#include "net/stream/tls.h"
#include "net/stream/warm.h"

/* The pieces of one write. */
struct pieces {
    struct iovec iov[OUT_IOV_MAX];
    int count;
    size_t bytes;
    size_t scratch_used;
    bool has_copy; /* bytes of a range that are in memory */
    bool more;     /* a large range of a file follows at once */
};

void output_queue_init(struct output_queue *queue)
{
    list_init(&queue->list);
    queue->quantum = SCRATCH_OUT_BYTES;
    queue->range_bytes = WRITE_RANGE_MIN;
}

struct output_files *output_files_new(size_t count)
{
    struct output_files *files = mem_zalloc(1, sizeof *files + count * sizeof(struct output_file));
    files->count = count;
    return files;
}

/* Those who gave them count on their own loop. */
static void release_files(void *arg)
{
    struct output_files *files = arg;
    for (size_t i = 0; i < files->count; i++) {
        const struct net_file *file = &files->each[i].file;
        if (file->release != NULL) {
            file->release(file->arg);
        }
        mem_free(files->each[i].copy);
    }
    mem_free(files);
}

void output_finish(struct output *out, bool sent)
{
    struct output_files *files = out->files;
    out->files = NULL;
    if (files != NULL && out->home == out->loop) {
        release_files(files);
    } else if (files != NULL) {
        loop_post_duty(out->home, release_files, files);
    }
    out->done(out, sent);
}

static uint8_t *scratch_out(struct net_loop *loop)
{
    if (loop->scratch_out == NULL) {
        loop->scratch_out = mem_alloc(SCRATCH_OUT_BYTES);
    }
    return loop->scratch_out;
}

static void add_piece(struct pieces *p, uint8_t *data, size_t len)
{
    if (len > 0) {
        p->iov[p->count++] = (struct iovec){data, len};
        p->bytes += len;
    }
}

/* Adds the bytes of the range from `sent` on, as many as fit and can be had without waiting, and
 * returns how many. If the first file bytes of a write are cold, `s->warming` is set; if they
 * cannot be read, the stream has failed. */
static size_t add_file(struct stream *s, struct pieces *p, struct output_file *file, size_t sent)
{
    struct slice copy = file->file.memory != NULL
                            ? slice_of(file->file.memory + sent, file->file.len - sent)
                            : warm_copy(file, sent);
    if (copy.len > 0) {
        add_piece(p, (uint8_t *)(uintptr_t)copy.data, copy.len);
        p->has_copy = true;
        return copy.len;
    }
    size_t want = min_size(file->file.len - sent, s->out.quantum - p->scratch_used);
    if (want == 0) {
        return 0;
    }
    uint8_t *to = scratch_out(s->loop) + p->scratch_used;
    int64_t pos = file->file.pos + (int64_t)sent;
    ssize_t n = os_pread_nowait(file->file.fd, to, want, pos);
    if (n < 0 && errno == EAGAIN) {
        if (p->scratch_used > 0 || p->has_copy || warm_start(s, file, sent)) {
            return 0;
        }
        n = os_pread(file->file.fd, to, want, pos); /* no descriptor to spare: it waits here */
    }
    if (n <= 0) {
        stream_fail(s, STREAM_END_FILE, n == 0 ? STREAM_SHORT_FILE : strerror(errno));
        return 0;
    }
    add_piece(p, to, (size_t)n);
    p->scratch_used += (size_t)n;
    return (size_t)n;
}

/* Is the rest of the range one for sendfile? */
static bool is_large(const struct stream *s, const struct output_file *file, size_t sent)
{
    return file->file.len - sent > WRITE_COPY_MAX && s->tls == NULL && file->copy == NULL &&
           file->file.memory == NULL;
}

/* The unsent pieces of `out`. True if all of them fitted. */
static bool gather_message(struct stream *s, struct pieces *p, struct output *out)
{
    size_t at = out->bytes_sent;
    size_t sent = out->file_sent;
    size_t files = output_file_count(out);
    for (size_t i = out->file_next; i <= files; i++) {
        size_t end = i < files ? out->files->each[i].at : out->bytes.len;
        if (p->count == OUT_IOV_MAX) {
            return false;
        }
        add_piece(p, out->bytes.data + at, end - at);
        at = end;
        if (i == files) {
            return true;
        }
        struct output_file *file = &out->files->each[i];
        if (is_large(s, file, sent)) {
            p->more = true;
            return false;
        }
        if (p->count == OUT_IOV_MAX || add_file(s, p, file, sent) < file->file.len - sent) {
            return false;
        }
        sent = 0;
    }
    UNREACHABLE();
}

/* Marks `n` bytes of `out` as sent, returns how many of them were not its own. */
static size_t advance_message(struct output *out, size_t n)
{
    for (;;) {
        bool has_file = out->file_next < output_file_count(out);
        size_t end = has_file ? out->files->each[out->file_next].at : out->bytes.len;
        size_t step = min_size(n, end - out->bytes_sent);
        out->bytes_sent += step;
        n -= step;
        if (out->bytes_sent < end || !has_file) {
            return n;
        }
        struct output_file *file = &out->files->each[out->file_next];
        step = min_size(n, file->file.len - out->file_sent);
        out->file_sent += step;
        n -= step;
        if (file->copy != NULL && out->file_sent >= file->copy_to) {
            mem_free(file->copy);
            file->copy = NULL;
        }
        if (out->file_sent < file->file.len) {
            return n;
        }
        out->file_next++;
        out->file_sent = 0;
    }
}

static bool is_sent(const struct output *out)
{
    return out->bytes_sent == out->bytes.len && out->file_next == output_file_count(out);
}

static void advance(struct stream *s, size_t n)
{
    s->active_ms = net_now_ms(s->loop);
    s->stall_ms = 0;
    if (s->limits->counters != NULL) {
        atomic_fetch_add_explicit(&s->limits->counters->bytes_out, (int64_t)n,
                                  memory_order_relaxed);
    }
    while (!list_empty(&s->out.list)) {
        struct output *out = LIST_ENTRY(s->out.list.next, struct output, link);
        n = advance_message(out, n);
        if (!is_sent(out)) {
            break;
        }
        list_remove(&out->link);
        output_finish(out, true);
    }
    ASSERT(n == 0);
}

/* sendfile() reports the errors of both its descriptors. */
static bool is_of_socket(int error)
{
    static const int errors[] = {EPIPE,        ECONNRESET, ECONNABORTED, ECONNREFUSED,
                                 ENOTCONN,     ETIMEDOUT,  ENETRESET,    ENETDOWN,
                                 EHOSTUNREACH, EHOSTDOWN,  ENETUNREACH};
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (errors[i] == error) {
            return true;
        }
    }
    return false;
}

/* What a call that sends has returned: > 0 sent, 0 the socket is full, < 0 it has failed. */
static ssize_t after_write(struct stream *s, ssize_t n, bool from_file)
{
    if (n < 0 && errno == EAGAIN) {
        return 0;
    }
    if (n < 0) {
        stream_fail(s, from_file && !is_of_socket(errno) ? STREAM_END_FILE : STREAM_END_PEER,
                    strerror(errno));
    }
    return n;
}

/* Bytes go out here and in stream_write_file(), nowhere else. Both return as after_write(). */
static ssize_t stream_write(struct stream *s, const struct pieces *p)
{
    return s->tls == NULL ? after_write(s, os_send(s->fd, p->iov, p->count, p->more), false)
                          : stream_tls_write(s, p->iov, p->count);
}

static ssize_t stream_write_file(struct stream *s, const struct os_range *range)
{
    ssize_t n = os_send_file(s->fd, range);
    if (n == 0) {
        stream_fail(s, STREAM_END_FILE, STREAM_SHORT_FILE);
        return -1;
    }
    return after_write(s, n, true);
}

/* How much is read from files follows what the peer takes, as the rest is read in vain. */
static void learn_quantum(struct output_queue *queue, size_t asked, size_t sent)
{
    if (sent < asked) {
        queue->quantum = max_size(sent, WRITE_QUANTUM_MIN);
    } else if (queue->quantum < SCRATCH_OUT_BYTES) {
        queue->quantum = min_size(queue->quantum * 2, SCRATCH_OUT_BYTES);
    }
    queue->quantum = min_size(queue->quantum, SCRATCH_OUT_BYTES);
}

/* After a call that was to send `asked` bytes and sent `n`. */
static enum output_status status_after(struct stream *s, size_t asked, size_t n)
{
    if (n == 0) {
        return OUTPUT_BLOCKED;
    }
    advance(s, n);
    if (stream_has_sealed(s)) {
        return OUTPUT_BLOCKED;
    }
    if (list_empty(&s->out.list)) {
        return OUTPUT_EMPTY;
    }
    return n == asked || s->tls != NULL ? OUTPUT_TURN : OUTPUT_BLOCKED;
}

/* Does a large range of a file come next? */
static bool is_at_range(const struct stream *s, const struct output *out)
{
    return out->file_next < output_file_count(out) &&
           out->bytes_sent == out->files->each[out->file_next].at &&
           is_large(s, &out->files->each[out->file_next], out->file_sent);
}

/* Long ranges cost less, but what the socket does not take was probed in vain. */
static void learn_range(struct output_queue *queue, size_t asked, size_t sent)
{
    size_t bytes = sent < asked ? sent : max_size(queue->range_bytes, 2 * sent);
    queue->range_bytes = min_size(max_size(bytes, WRITE_RANGE_MIN), WRITE_TURN_BYTES_MAX);
}

/* Whether the range is in memory is told by samples: were there a gap between them, the loop would
 * wait for the disk once. */
static enum output_status write_range(struct stream *s, const struct output *out, size_t *sent)
{
    struct output_file *file = &out->files->each[out->file_next];
    struct os_range range = {file->file.fd, file->file.pos + (int64_t)out->file_sent,
                             min_size(file->file.len - out->file_sent, s->out.range_bytes)};
    bool is_warm = os_file_is_warm(&range);
    if (!is_warm && range.len > WRITE_RANGE_MIN) {
        s->out.range_bytes = WRITE_RANGE_MIN;
        return OUTPUT_TURN;
    }
    if (!is_warm && warm_start(s, file, out->file_sent)) {
        return OUTPUT_COLD;
    }
    ssize_t n = stream_write_file(s, &range);
    if (n < 0) {
        return OUTPUT_CLOSED;
    }
    *sent = (size_t)n;
    learn_range(&s->out, range.len, *sent);
    return status_after(s, range.len, *sent);
}

/* Sends bytes and small ranges with one system call; `*sent` bytes went out. */
static enum output_status write_pieces(struct stream *s, size_t *sent)
{
    struct pieces p;
    p.count = 0;
    p.bytes = 0;
    p.scratch_used = 0;
    p.has_copy = false;
    p.more = false;
    LIST_EACH(node, &s->out.list)
    {
        if (!gather_message(s, &p, LIST_ENTRY(node, struct output, link)) ||
            p.count == OUT_IOV_MAX) {
            break;
        }
    }
    if (stream_is_over(s)) {
        return OUTPUT_CLOSED;
    }
    if (p.bytes == 0 && s->warming != NULL) {
        return OUTPUT_COLD;
    }
    ssize_t n = stream_write(s, &p);
    if (n < 0) {
        return OUTPUT_CLOSED;
    }
    if (p.scratch_used > 0 && s->tls == NULL) {
        learn_quantum(&s->out, p.bytes, (size_t)n);
    }
    *sent = (size_t)n;
    return status_after(s, p.bytes, *sent);
}

static enum output_status write_once(struct stream *s, size_t *sent)
{
    const struct output *out = LIST_ENTRY(s->out.list.next, struct output, link);
    return is_at_range(s, out) ? write_range(s, out, sent) : write_pieces(s, sent);
}

/* What was encrypted goes first; before the end of the handshake nothing else does, and the one
 * who ends it calls again. */
static enum output_status write_sealed(struct stream *s)
{
    if (stream_has_sealed(s) && !stream_tls_flush(s)) {
        return stream_is_over(s) ? OUTPUT_CLOSED : OUTPUT_BLOCKED;
    }
    if (!s->tls->ready) {
        return OUTPUT_COLD;
    }
    return !list_empty(&s->out.list) && stream_tls_is_halfway(s) ? OUTPUT_HALFWAY : OUTPUT_EMPTY;
}

enum output_status output_write(struct stream *s)
{
    if (stream_is_over(s)) {
        return OUTPUT_CLOSED;
    }
    if (s->tls != NULL) {
        enum output_status status = write_sealed(s);
        if (status != OUTPUT_EMPTY) {
            return status;
        }
    }
    size_t total = 0;
    while (!list_empty(&s->out.list)) {
        if (s->warming != NULL) {
            return OUTPUT_COLD;
        }
        size_t sent = 0;
        enum output_status status = write_once(s, &sent);
        total += sent;
        if (status != OUTPUT_TURN || total >= WRITE_TURN_BYTES_MAX) {
            return status;
        }
    }
    return OUTPUT_EMPTY;
}
