/* Simulated machines have no pages of HTTP. */
#include "net/os/http.h"

struct os_http *os_http_new(const struct os_http_options *options)
{
    (void)options;
    return NULL;
}

void os_http_free(struct os_http *http)
{
    ASSERT(http == NULL);
}

/* Without a server there is no request. */
const char *os_http_path(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

const char *os_http_header(const struct os_http_request *req, const char *name)
{
    (void)req;
    (void)name;
    UNREACHABLE();
}

bool os_http_parameter(const struct os_http_request *req, const char *name, struct buf *out)
{
    (void)req;
    (void)name;
    (void)out;
    UNREACHABLE();
}

bool os_http_is_post(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

struct slice os_http_body(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

const char *os_http_peer(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

int os_http_socket(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

struct ssl_st *os_http_session(const struct os_http_request *req)
{
    (void)req;
    UNREACHABLE();
}

void os_http_add_header(struct os_http_request *req, const char *name, const char *value)
{
    (void)req;
    (void)name;
    (void)value;
    UNREACHABLE();
}

void os_http_reply(struct os_http_request *req, int status, const void *body, size_t len)
{
    (void)req;
    (void)status;
    (void)body;
    (void)len;
    UNREACHABLE();
}

bool os_http_begin(struct os_http_request *req, const struct os_http_pieces *pieces)
{
    (void)req;
    (void)pieces;
    UNREACHABLE();
}

void os_http_piece(struct os_http_stream *stream, const void *bytes, size_t len)
{
    (void)stream;
    (void)bytes;
    (void)len;
    UNREACHABLE();
}

void os_http_end(struct os_http_stream *stream)
{
    (void)stream;
    UNREACHABLE();
}
