/* TLS between a stream and its socket. Private to net/.
 *
 * OpenSSL never sees the socket: it reads through os_recv(), as much at a time as it has room for,
 * and what it writes is gathered in a buffer of the loop and goes out in one call. What the socket
 * does not take stays with the stream; nothing else is encrypted until it is sent. So a stream
 * holds at most TLS_WRITE_BYTES of data that its peer has not taken, and either direction may make
 * OpenSSL write (a handshake, new keys, an alert) without the other knowing. A peer that asks for
 * such answers and takes none of them is closed at TLS_SEALED_MAX.
 *
 * A server's session begins with the first bytes of the peer: who only connects costs nothing more
 * than on a listener without TLS. Each step of a server's handshake can take milliseconds, so its
 * input waits in a queue, of which the loop takes a little in each iteration:
 *
 * - Handshakes that have begun go first.
 * - Of the others the newest goes first. The oldest is about to time out, which would waste its
 *   signature; and another node or an operator gets in without waiting for the end of a storm.
 * - A handshake takes some 40 KB, so the network threads share a limit of TLS_SHAKING_MAX. The
 *   oldest is closed for a new one, but not within TLS_GRACE_MS of our response. */
#ifndef NET_STREAM_TLS_H
#define NET_STREAM_TLS_H

#include "net/stream/stream_struct.h"

enum {
    TLS_RECORD_BYTES = 16 << 10,
    TLS_WRITE_BYTES = 64 << 10,                          /* encrypted at once */
    TLS_SEALED_MAX = TLS_WRITE_BYTES + TLS_RECORD_BYTES, /* a peer that leaves more is not read */
    TLS_FAILURE_MAX = 320,
    TLS_SHAKING_MAX = 1000,
    TLS_GRACE_MS = 3000, /* enough for a JVM that has just started */
    TLS_STEPS_MAX = 40   /* in one iteration; Kafka takes 20 new connections (KIP-402) */
};

struct tls;

struct stream_tls {
    struct stream *stream;
    struct list shaking;    /* in loop->shaking */
    struct tls *tls;        /* for new sessions and for names; the listener's or the client's */
    struct ssl_st *session; /* NULL: nothing has come yet */
    char *host;             /* that a client dials; NULL: a server */
    bool ready;             /* the handshake is over */
    bool is_queued;         /* counted in handshakes_waiting */
    bool unread;            /* there may be more to read though the socket has nothing */
    bool drained;           /* the socket had less than was asked for: no need to ask again */
    bool ended;             /* the peer's bytes have */
    bool broken;            /* OpenSSL has given it up */
    bool deaf;              /* the peer asks for answers of TLS and takes none */
    size_t taken;           /* from the socket, in this read */
    size_t given;           /* of that, to the reader */
    int error;              /* errno of a read that failed */
    int64_t since_ms;
    int64_t grace_until_ms; /* 0: nothing was sent yet */
    struct buf out;         /* encrypted and not taken by the socket, from `out_at` on */
    size_t out_at;
    char failure[TLS_FAILURE_MAX];
};

/* For the end of a loop. */
void tls_method_free(struct bio_method_st *method);

/* The stream's bytes are those of a TLS session from now on. `host`: of a client, which begins. */
void stream_secure(struct stream *s, struct tls *tls, const char *host);

/* The session goes on as that of another stream of the same socket; after the handshake. */
void stream_tls_hand_on(struct stream *from, struct stream *to);

/* Frees it; tells the peer first if that can be done at once. The descriptor is still open. */
void stream_tls_close(struct stream *s);

/* As os_recv(): -1 with EAGAIN when there is nothing yet, 0 at the end. When the session has failed
 * the stream has, too. The end of the handshake is told to the owner. */
ssize_t stream_tls_recv(struct stream *s, const struct iovec *iov, int count);

/* Encrypts of the pieces at most TLS_WRITE_BYTES and sends; how many bytes were taken. -1: the
 * stream has failed. Only when nothing waits (stream_tls_flush()). */
ssize_t stream_tls_write(struct stream *s, const struct iovec *iov, int count);

/* Sends what waits. False: some of it still does, or the stream has failed. */
bool stream_tls_flush(struct stream *s);

/* Has a message of TLS itself, as new keys, come in part after the handshake? Nothing can be
 * encrypted until its rest has been read. */
bool stream_tls_is_halfway(const struct stream *s);

/* Nothing more will be written: tells the peer. */
void stream_tls_end(struct stream *s);

/* Queues a server's stream, which has input for its handshake. */
void stream_tls_enqueue(struct stream *s);

/* Returns when the loop may take a queued handshake; INT64_MAX if there is none. */
int64_t stream_tls_next_step_ms(const struct net_loop *loop);

static inline bool stream_tls_may_step(struct net_loop *loop)
{
    int64_t due_ms = stream_tls_next_step_ms(loop);
    return due_ms != INT64_MAX && due_ms <= loop_now_ms(loop);
}

/* Takes the next one out. Only if stream_tls_may_step(). */
struct stream *stream_tls_dequeue(struct net_loop *loop);

/* When the time for the handshake is over; INT64_MAX: it is done. */
int64_t stream_tls_due_ms(const struct stream *s);

/* Does something wait that was encrypted? */
static inline bool stream_has_sealed(const struct stream *s)
{
    return s->tls != NULL && s->tls->out_at < s->tls->out.len;
}

static inline bool stream_has_unread(const struct stream *s)
{
    return s->tls != NULL && s->tls->unread;
}

#endif
