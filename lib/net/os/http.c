/* HTTP by libevent's server. */
#include "net/os/http.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>

#pragma push_macro("LIST_ENTRY")
#undef LIST_ENTRY
#include <event2/buffer.h>
#include <event2/bufferevent_ssl.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <event2/keyvalq_struct.h>
#include <event2/listener.h>
#pragma pop_macro("LIST_ENTRY")

#include "base/mem.h"
#include "base/tcp.h"
#include "net/os/http_conns.h"

enum {
    HEAD_BYTES_MAX = 16 << 10, /* of a request; browsers send cookies of others on this host */
    BODY_BYTES_MAX = 64 << 10, /* a record that is typed into the console */
    RETRY_MS = 100             /* while there is no room for another connection */
};

struct os_http {
    struct os_http_options options;
    struct evhttp *server;
    struct evconnlistener *listener;
    struct http_conns *conns;
    struct event retry;
};

struct os_http_stream {
    struct evhttp_request *req;
    struct os_http_pieces pieces;
};

static struct evhttp_request *request_of(const struct os_http_request *req)
{
    return (struct evhttp_request *)(uintptr_t)req;
}

/* ---- connections ---- */

/* For each connection, before it is used. */
static struct bufferevent *on_accepted(struct event_base *base, void *arg)
{
    struct os_http *http = arg;
    struct ssl_st *session =
        http->options.has_tls ? http->options.session(http->options.arg) : NULL;
    struct bufferevent *buffers =
        session == NULL ? bufferevent_socket_new(base, -1, BEV_OPT_CLOSE_ON_FREE)
                        : bufferevent_openssl_socket_new(
                              base, -1, session, BUFFEREVENT_SSL_ACCEPTING, BEV_OPT_CLOSE_ON_FREE);
    ASSERT(buffers != NULL);
    bool has_room = http->options.has_room(http->options.arg);
    if (!http_conns_add(http->conns, buffers) || !has_room) {
        struct timeval delay = {.tv_usec = has_room ? 0 : RETRY_MS * 1000};
        evconnlistener_disable(http->listener);
        event_add(&http->retry, &delay);
    }
    return buffers;
}

static void on_retry(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    struct os_http *http = arg;
    if (http_conns_are_in_grace(http->conns)) {
        event_add(&http->retry, &(struct timeval){.tv_usec = (long)RETRY_MS * 1000});
    } else {
        evconnlistener_enable(http->listener);
    }
}

/* Is it certain where the request and its response end (RFC 9112, 6.3)? libevent would take the
 * body of a HEAD for the next request, and HTTP/1.0 has no chunks for a response in pieces. */
static bool may_keep_alive(struct evhttp_request *req)
{
    const struct evkeyvalq *headers = evhttp_request_get_input_headers(req);
    const char *encoding = evhttp_find_header(headers, "Transfer-Encoding");
    int lengths = 0;
    for (const struct evkeyval *h = headers->tqh_first; h != NULL; h = h->next.tqe_next) {
        lengths += strcasecmp(h->key, "Content-Length") == 0 ||
                   strcasecmp(h->key, "Transfer-Encoding") == 0;
    }
    return req->major == 1 && req->minor >= 1 &&
           evhttp_request_get_command(req) != EVHTTP_REQ_HEAD && lengths <= 1 &&
           (encoding == NULL || strcasecmp(encoding, "chunked") == 0);
}

/* libevent frames the response by the request's headers, so those must ask for it. */
static void close_after_response(struct evhttp_request *req)
{
    struct evkeyvalq *headers = evhttp_request_get_input_headers(req);
    while (evhttp_remove_header(headers, "Connection") == 0 ||
           evhttp_remove_header(headers, "Proxy-Connection") == 0) {
    }
    evhttp_add_header(headers, "Connection", "close");
}

static void on_request(struct evhttp_request *req, void *arg)
{
    const struct os_http *http = arg;
    if (!may_keep_alive(req)) {
        close_after_response(req);
    }
    if (http_conns_admit(http->conns, req)) {
        http->options.handle(http->options.arg, (struct os_http_request *)req);
    }
}

struct os_http *os_http_new(const struct os_http_options *options)
{
    struct event_base *base = os_poll_base(options->poll);
    struct os_http *http = MEM_NEW(struct os_http);
    http->options = *options;
    http->conns = http_conns_new(&http->options);
    tcp_keep_alive(options->fd);
    if (options->has_tls) { /* a connection is accepted only when its ClientHello is there */
        (void)setsockopt(options->fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &options->timeout_s,
                         sizeof options->timeout_s);
    }
    http->server = evhttp_new(base);
    http->listener = evconnlistener_new(base, NULL, NULL, LEV_OPT_CLOSE_ON_FREE, 0, options->fd);
    ASSERT(http->server != NULL);
    ASSERT(http->listener != NULL);
    event_assign(&http->retry, base, -1, 0, on_retry, http);
    evhttp_set_allowed_methods(http->server, EVHTTP_REQ_GET | EVHTTP_REQ_HEAD | EVHTTP_REQ_POST);
    evhttp_set_max_headers_size(http->server, HEAD_BYTES_MAX);
    evhttp_set_max_body_size(http->server, BODY_BYTES_MAX);
    evhttp_set_timeout(http->server, options->timeout_s);
    evhttp_set_bevcb(http->server, on_accepted, http);
    evhttp_set_gencb(http->server, on_request, http);
    evhttp_bind_listener(http->server, http->listener);
    return http;
}

void os_http_free(struct os_http *http)
{
    if (http != NULL) {
        event_del(&http->retry);
        evhttp_free(http->server);
        http_conns_free(http->conns);
        mem_free(http);
    }
}

/* ---- requests ---- */

const char *os_http_path(const struct os_http_request *req)
{
    const struct evhttp_uri *uri = evhttp_request_get_evhttp_uri(request_of(req));
    const char *path = uri == NULL ? NULL : evhttp_uri_get_path(uri);
    return path == NULL ? "" : path;
}

const char *os_http_header(const struct os_http_request *req, const char *name)
{
    return evhttp_find_header(evhttp_request_get_input_headers(request_of(req)), name);
}

bool os_http_parameter(const struct os_http_request *req, const char *name, struct buf *out)
{
    const struct evhttp_uri *uri = evhttp_request_get_evhttp_uri(request_of(req));
    const char *query = uri == NULL ? NULL : evhttp_uri_get_query(uri);
    struct evkeyvalq all;
    if (query == NULL || evhttp_parse_query_str(query, &all) != 0) {
        return false;
    }
    const char *value = evhttp_find_header(&all, name);
    buf_put_str(out, value == NULL ? "" : value);
    evhttp_clear_headers(&all);
    return value != NULL;
}

bool os_http_is_post(const struct os_http_request *req)
{
    return evhttp_request_get_command(request_of(req)) == EVHTTP_REQ_POST;
}

struct slice os_http_body(const struct os_http_request *req)
{
    struct evbuffer *body = evhttp_request_get_input_buffer(request_of(req));
    size_t len = evbuffer_get_length(body);
    return len == 0 ? slice_str("") : slice_of(evbuffer_pullup(body, -1), len);
}

const char *os_http_peer(const struct os_http_request *req)
{
    char *address = NULL;
    ev_uint16_t port;
    evhttp_connection_get_peer(evhttp_request_get_connection(request_of(req)), &address, &port);
    return address == NULL ? "" : address;
}

int os_http_socket(const struct os_http_request *req)
{
    struct evhttp_connection *conn = evhttp_request_get_connection(request_of(req));
    return bufferevent_getfd(evhttp_connection_get_bufferevent(conn));
}

struct ssl_st *os_http_session(const struct os_http_request *req)
{
    struct evhttp_connection *conn = evhttp_request_get_connection(request_of(req));
    return bufferevent_openssl_get_ssl(evhttp_connection_get_bufferevent(conn));
}

void os_http_add_header(struct os_http_request *req, const char *name, const char *value)
{
    evhttp_add_header(evhttp_request_get_output_headers(request_of(req)), name, value);
}

static bool wants_head(const struct os_http_request *req)
{
    return evhttp_request_get_command(request_of(req)) == EVHTTP_REQ_HEAD;
}

void os_http_reply(struct os_http_request *req, int status, const void *body, size_t len)
{
    struct evbuffer *bytes = evbuffer_new();
    if (wants_head(req)) {
        char text[24];
        snprintf(text, sizeof text, "%zu", len);
        os_http_add_header(req, "Content-Length", text);
    } else {
        evbuffer_add(bytes, body, len);
    }
    struct http_conn *conn = http_conn_of(request_of(req));
    evhttp_send_reply(request_of(req), status, NULL, bytes);
    http_conn_wrote(conn);
    evbuffer_free(bytes);
}

/* ---- answers in pieces ---- */

static void on_taken(struct evhttp_connection *conn, void *arg)
{
    (void)conn;
    struct os_http_stream *stream = arg;
    stream->pieces.next(stream->pieces.arg, stream);
}

/* A request that has lost its connection is ours to free; else that goes with it. */
static void on_closed(void *arg)
{
    struct os_http_stream *stream = arg;
    if (evhttp_request_get_connection(stream->req) == NULL) {
        evhttp_request_free(stream->req);
    }
    stream->pieces.closed(stream->pieces.arg);
    mem_free(stream);
}

bool os_http_begin(struct os_http_request *req, const struct os_http_pieces *pieces)
{
    struct evhttp_request *request = request_of(req);
    struct http_conn *conn = http_conn_of(request);
    evhttp_send_reply_start(request, HTTP_OK, NULL);
    if (wants_head(req)) {
        evhttp_send_reply_end(request);
        http_conn_wrote(conn);
        return false;
    }
    struct os_http_stream *stream = MEM_NEW(struct os_http_stream);
    stream->req = request;
    stream->pieces = *pieces;
    http_conn_on_close(conn, on_closed, stream);
    pieces->next(pieces->arg, stream);
    return true;
}

void os_http_piece(struct os_http_stream *stream, const void *bytes, size_t len)
{
    ASSERT(len > 0); /* an empty one is the end */
    struct evbuffer *piece = evbuffer_new();
    evbuffer_add(piece, bytes, len);
    evhttp_send_reply_chunk_with_cb(stream->req, piece, on_taken, stream);
    http_conn_wrote(http_conn_of(stream->req));
    evbuffer_free(piece);
}

void os_http_end(struct os_http_stream *stream)
{
    struct http_conn *conn = http_conn_of(stream->req);
    http_conn_on_close(conn, NULL, NULL);
    evhttp_send_reply_end(stream->req);
    http_conn_wrote(conn);
    mem_free(stream);
}
