/* See zookeeper_link.h. OpenSSL works on memory buffers, so that one function waits for the socket
 * in both directions: a server that cannot write stops reading. */
#include "migrate/zookeeper_link.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/mem.h"
#include "security/sasl/secret.h"
#include "security/tls/tls.h"

enum {
    READ_BYTES = 64 << 10,
    /* A znode has at most 1 MiB by default, and hundreds are read with one request. */
    FRAME_BYTES_MAX = 1 << 28,
};

struct zookeeper_link {
    int fd;
    int timeout_ms;
    SSL *ssl;       /* NULL: plain text */
    struct buf out; /* for the socket */
    size_t sent;    /* of `out` */
    struct buf in;  /* plain text */
    size_t taken;   /* of `in` */
};

/* ---- bytes ---- */

/* An error is not reported here: the response that explains it may still be readable. */
void zookeeper_link_flush(struct zookeeper_link *link)
{
    int pending = link->ssl == NULL ? 0 : (int)BIO_pending(SSL_get_wbio(link->ssl));
    if (pending > 0) {
        (void)BIO_read(SSL_get_wbio(link->ssl), buf_extend(&link->out, (size_t)pending), pending);
    }
    if (link->sent < link->out.len) {
        ssize_t n =
            send(link->fd, link->out.data + link->sent, link->out.len - link->sent, MSG_NOSIGNAL);
        link->sent += n > 0 ? (size_t)n : 0;
    }
    if (link->sent == link->out.len) {
        buf_reset(&link->out);
        link->sent = 0;
    }
}

/* Sends until something arrives, and hands that to OpenSSL or appends it to `in`. */
static enum err transfer(struct zookeeper_link *link, struct buf *why)
{
    for (;;) {
        zookeeper_link_flush(link);
        struct pollfd wanted = {link->fd, link->out.len > 0 ? POLLIN | POLLOUT : POLLIN, 0};
        if (poll(&wanted, 1, link->timeout_ms) == 0) {
            buf_put_str(why, "it does not respond");
            return ERR_TIMED_OUT;
        }
        uint8_t *into = buf_room(&link->in, READ_BYTES);
        ssize_t n = recv(link->fd, into, READ_BYTES, 0);
        if (n > 0 && link->ssl != NULL) {
            (void)BIO_write(SSL_get_rbio(link->ssl), into, (int)n);
            return ERR_NONE;
        }
        if (n > 0) {
            link->in.len += (size_t)n;
            return ERR_NONE;
        }
        if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
            buf_put_str(why, "it closed the connection");
            return ERR_CLOSED;
        }
    }
}

/* Goes on after a call of OpenSSL that returned `result` and did not succeed. */
static enum err serve_tls(struct zookeeper_link *link, int result, struct buf *why)
{
    int error = SSL_get_error(link->ssl, result);
    if (error == SSL_ERROR_WANT_READ) {
        return transfer(link, why);
    }
    if (error == SSL_ERROR_ZERO_RETURN) {
        buf_put_str(why, "it closed the connection");
    } else {
        tls_put_failure(link->ssl, why);
    }
    return ERR_CLOSED;
}

/* Reads until `in` has that many bytes that are not taken. */
static enum err fill(struct zookeeper_link *link, size_t bytes, struct buf *why)
{
    if (link->in.len - link->taken < bytes && link->taken > 0) {
        link->in.len -= link->taken;
        memmove(link->in.data, link->in.data + link->taken, link->in.len);
        link->taken = 0;
    }
    while (link->in.len - link->taken < bytes) {
        if (link->ssl == NULL) {
            TRY(transfer(link, why));
            continue;
        }
        int n = SSL_read(link->ssl, buf_room(&link->in, READ_BYTES), READ_BYTES);
        if (n > 0) {
            link->in.len += (size_t)n;
        } else {
            TRY(serve_tls(link, n, why));
        }
    }
    return ERR_NONE;
}

/* ---- frames ---- */

static void put(struct zookeeper_link *link, const uint8_t *bytes, size_t len)
{
    if (link->ssl == NULL) {
        buf_put(&link->out, bytes, len);
    } else {
        (void)SSL_write(link->ssl, bytes, (int)len); /* a failure shows in the next read */
    }
}

void zookeeper_link_queue(struct zookeeper_link *link, struct slice body)
{
    uint8_t length[sizeof(uint32_t)];
    store_u32(length, (uint32_t)body.len);
    put(link, length, sizeof length);
    put(link, body.data, body.len);
}

enum err zookeeper_link_receive(struct zookeeper_link *link, struct slice *body, struct buf *why)
{
    TRY(fill(link, sizeof(uint32_t), why));
    size_t size = load_u32(link->in.data + link->taken);
    if (size > FRAME_BYTES_MAX) {
        buf_put_str(why, "its response is not one of ZooKeeper");
        return ERR_MALFORMED;
    }
    link->taken += sizeof(uint32_t);
    TRY(fill(link, size, why));
    *body = slice_of(link->in.data + link->taken, size);
    link->taken += size;
    return ERR_NONE;
}

bool zookeeper_link_wait(struct zookeeper_link *link, int wake_fd, int timeout_ms)
{
    struct pollfd wanted[] = {{link->fd, POLLIN, 0}, {wake_fd, POLLIN, 0}};
    bool is_buffered = link->taken < link->in.len ||
                       (link->ssl != NULL &&
                        (SSL_has_pending(link->ssl) || BIO_pending(SSL_get_rbio(link->ssl)) > 0));
    return is_buffered ||
           (poll(wanted, ARRAY_LEN(wanted), timeout_ms) > 0 && wanted[0].revents != 0);
}

/* ---- life ---- */

static enum err handshake(struct zookeeper_link *link, struct tls *tls, const char *host,
                          struct buf *why)
{
    link->ssl = tls_session(tls, host);
    SSL_set_bio(link->ssl, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    for (;;) {
        int result = SSL_do_handshake(link->ssl);
        if (result == 1) {
            return ERR_NONE;
        }
        TRY(serve_tls(link, result, why));
    }
}

enum err zookeeper_link_open(const struct zookeeper_peer *peer, struct tls *tls, int timeout_ms,
                             struct zookeeper_link **out, struct buf *why)
{
    struct zookeeper_link *link = MEM_NEW(struct zookeeper_link);
    link->timeout_ms = timeout_ms;
    enum err e = tcp_connect(peer->address, timeout_ms, &link->fd, why);
    if (e == ERR_NONE && tls != NULL) {
        e = handshake(link, tls, peer->host, why);
    }
    if (e != ERR_NONE) {
        zookeeper_link_close(link);
        link = NULL;
    }
    *out = link;
    return e;
}

void zookeeper_link_set_timeout(struct zookeeper_link *link, int timeout_ms)
{
    link->timeout_ms = timeout_ms;
}

void zookeeper_link_close(struct zookeeper_link *link)
{
    if (link == NULL) {
        return;
    }
    if (link->fd >= 0) {
        close(link->fd);
    }
    SSL_free(link->ssl);
    secret_buf_fini(&link->out);
    secret_buf_fini(&link->in);
    mem_free(link);
}
