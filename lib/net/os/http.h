/* A server of HTTP/1.1 on a listening socket, by libevent. See net/os/os.h.
 *
 * A simulated system has none. */
#ifndef NET_OS_HTTP_H
#define NET_OS_HTTP_H

#include "base/buf.h"
#include "net/os/os.h"

struct os_http;
struct os_http_request;

struct os_http_options {
    struct os_poll *poll;
    int fd; /* listens; closed with the server */
    bool has_tls;
    int timeout_s; /* for a request to come, and for a peer to take what it is sent */
    /* May there be another connection? Others wait in the backlog. */
    bool (*has_room)(void *arg);
    /* OpenSSL's session for the next connection, which frees it. Only with `has_tls`. */
    struct ssl_st *(*session)(void *arg);
    /* GET, HEAD or POST of anything: answers now or later, once. */
    void (*handle)(void *arg, struct os_http_request *req);
    /* A connection is being closed because of a limit (http_conns.h). */
    void (*dropped)(void *arg, const char *peer, const char *reason);
    void *arg;
};

/* NULL: this system has none; the socket is left alone. */
struct os_http *os_http_new(const struct os_http_options *options);

/* Closes its connections; what is being sent ends. */
void os_http_free(struct os_http *http);

/* What is asked for, without what follows a '?'; "": it cannot be read. */
const char *os_http_path(const struct os_http_request *req);

/* The value of a header of the request, or NULL. */
const char *os_http_header(const struct os_http_request *req, const char *name);

/* Appends the value of a parameter behind the '?'; false: it is not there. */
bool os_http_parameter(const struct os_http_request *req, const char *name, struct buf *out);

bool os_http_is_post(const struct os_http_request *req);
struct slice os_http_body(const struct os_http_request *req);
const char *os_http_peer(const struct os_http_request *req);
int os_http_socket(const struct os_http_request *req);

/* That of its connection, or NULL. */
struct ssl_st *os_http_session(const struct os_http_request *req);

/* A header of the answer. Before the answer. */
void os_http_add_header(struct os_http_request *req, const char *name, const char *value);

/* Answers it whole. */
void os_http_reply(struct os_http_request *req, int status, const void *body, size_t len);

/* Answers it in pieces. `next` is called at once, and again from the poll each time the peer has
 * taken what there was; it calls os_http_piece() or os_http_end(). `closed` is called in place of
 * it when the peer has gone or the server ends; the stream is no more then. False: only the head
 * was asked for, and is sent; nothing is called. */
struct os_http_stream;
struct os_http_pieces {
    void (*next)(void *arg, struct os_http_stream *stream);
    os_fn *closed;
    void *arg;
};
bool os_http_begin(struct os_http_request *req, const struct os_http_pieces *pieces);
void os_http_piece(struct os_http_stream *stream, const void *bytes, size_t len);
void os_http_end(struct os_http_stream *stream);

#endif
