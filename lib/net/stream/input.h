/* The reading side of a stream: how far the bytes read make frames. Private to net/. */
#ifndef NET_STREAM_INPUT_H
#define NET_STREAM_INPUT_H

#include "net/stream/stream_struct.h"

enum {
    FRAME_TINY_BYTES = 4096,       /* a full budget still admits these */
    FRAME_LARGE_BYTES = 64 << 10,  /* from here on frames are read into their own buffers */
    FRAME_START_BYTES = 4 << 20,   /* a buffer first grows to so much, whatever is announced */
    FRAME_GROWTH = 4,              /* and has so many times what came */
    READ_AFTER_LARGE_BYTES = 4096, /* enough to see what comes next without copying much of it */
    READ_TURNS_MAX = 8             /* reads of one stream before the others have their turn */
};

enum input_status {
    INPUT_MORE,    /* there may be more to read */
    INPUT_DRAINED, /* the socket has nothing now */
    INPUT_CLOSED   /* the stream is closed, or has to be */
};

/* The budget of the frame in progress, or else of the stream. */
static inline struct net_budget *input_budget(const struct stream *s)
{
    return s->in.buf != NULL ? s->in.buf->budget : s->limits->budget;
}

/* Does the next read depend on the budget? Not if its bytes are charged already. */
static inline bool input_needs_memory(const struct input *in)
{
    return in->buf != NULL && in->large && in->pass == NULL && in->have >= in->buf->charged;
}

/* One read, and hands over the frames that are complete. */
enum input_status input_read(struct stream *s);

/* One read, whose bytes nobody wants, to see when the peer closes. */
void input_discard(struct stream *s);

/* Hands over held frames as far as the owner lets it. */
void input_resume(struct stream *s);

/* Frees what is held, and gives the pass back. */
void input_fini(struct input *in);

#endif
