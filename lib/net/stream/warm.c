/* Reads of cold files, on threads of their own. */
#include "net/stream/warm.h"

#include <errno.h>

#include "base/mem.h"

/* A stream holds at most one copy, of one write's size. */
enum { COPY_BYTES_MAX = SCRATCH_OUT_BYTES, PREFETCH_BYTES_MAX = 1 << 20 };

struct warming {
    struct stream *s;         /* NULL: gone; touched on the loop only */
    struct output_file *file; /* the same */
    size_t sent;
    struct os_range range; /* its own descriptor, as the file may be released meanwhile */
    uint8_t *bytes;
    ssize_t got;
    int error;
};

/* On a thread. */
static void read_range(void *arg)
{
    struct warming *w = arg;
    size_t len = min_size(w->range.len, COPY_BYTES_MAX);
    if (w->range.len > len) {
        os_file_prefetch(&w->range);
    }
    w->bytes = mem_alloc(len);
    w->got = os_pread(w->range.fd, w->bytes, len, w->range.pos);
    w->error = errno;
}

static void deliver(struct warming *w)
{
    w->s->warming = NULL;
    if (w->got > 0) {
        w->file->copy = w->bytes;
        w->file->copy_from = w->sent;
        w->file->copy_to = w->sent + (size_t)w->got;
        w->bytes = NULL;
    } else {
        stream_fail(w->s, STREAM_END_FILE, w->got == 0 ? STREAM_SHORT_FILE : strerror(w->error));
    }
    stream_touch(w->s);
}

static void warmed(void *arg)
{
    struct warming *w = arg;
    if (w->s != NULL) {
        deliver(w);
    }
    os_file_close(w->range.fd);
    mem_free(w->bytes);
    mem_free(w);
}

bool warm_start(struct stream *s, struct output_file *file, size_t sent)
{
    struct net_loop *loop = s->loop;
    ASSERT(file->copy == NULL);
    int fd = os_file_dup(file->file.fd);
    if (fd < 0) {
        return false;
    }
    struct warming *w = MEM_NEW(struct warming);
    w->s = s;
    w->file = file;
    w->sent = sent;
    w->range = (struct os_range){fd, file->file.pos + (int64_t)sent,
                                 min_size(file->file.len - sent, PREFETCH_BYTES_MAX)};
    s->warming = w;
    if (loop->warm_queue == NULL) {
        loop->warm_queue = net_work_queue_new(loop, "cold-read", WARM_THREADS);
    }
    work_on_duty(loop->warm_queue, read_range, warmed, w);
    return true;
}

void warm_forget(struct stream *s)
{
    if (s->warming != NULL) {
        s->warming->s = NULL;
        s->warming = NULL;
    }
}
