/* See http_conns.h. */
#include "net/os/http_conns.h"

#pragma push_macro("LIST_ENTRY")
#undef LIST_ENTRY
#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#pragma pop_macro("LIST_ENTRY")

#include "base/list.h"
#include "base/mem.h"

enum {
    CONNECTIONS_MAX = 256, /* a browser opens six */
    ACCEPTS_MAX = 32,      /* in one loop iteration */
    GRACE_MS = 1000,       /* for a handshake; a longer one would fail liveness probes in a flood */
    INPUT_BYTES_MAX = 256 << 10, /* the largest request, with ample space for its framing */
    /* Charged for each step of the parser, which allocates for every header line, however short. */
    PARSE_STEP_BYTES = 32,
    OUTPUT_BYTES_MAX = 64 << 20, /* of all responses but the largest */
};

enum conn_state { CONN_ACCEPTED, CONN_READING, CONN_HANDLING, CONN_WRITING, CONN_CLOSED };

struct http_conn {
    struct list node;
    struct http_conns *conns;
    enum conn_state state;
    struct bufferevent *buffers;
    struct evhttp_connection *connection; /* NULL in the first and the last state */
    size_t input_bytes;                   /* charged to the next request */
    size_t output_bytes;
    int64_t accepted_ms;
    os_fn *closed;
    void *arg;
};

struct http_conns {
    const struct os_http_options *options;
    struct list all;        /* the most recently active one first */
    int accepted;           /* since the last sweep */
    int64_t grace_until_ms; /* of the connection that a new one would replace */
    struct event sweep; /* libevent's callbacks must not free the connection that they run for */
};

static void sweep_soon(struct http_conns *conns)
{
    event_active(&conns->sweep, EV_TIMEOUT, 0);
}

static void become(struct http_conn *conn, enum conn_state state)
{
    conn->state = state;
    list_remove(&conn->node);
    list_add_head(&conn->conns->all, &conn->node);
}

/* ---- libevent's callbacks ---- */

static void on_input(struct evbuffer *input, const struct evbuffer_cb_info *change, void *arg)
{
    (void)input;
    struct http_conn *conn = arg;
    conn->input_bytes += change->n_added + (change->n_deleted > 0 ? PARSE_STEP_BYTES : 0);
    if (conn->input_bytes > INPUT_BYTES_MAX) {
        sweep_soon(conn->conns);
    }
}

static void on_response_sent(struct evhttp_request *req, void *arg)
{
    (void)req;
    struct http_conn *conn = arg;
    conn->output_bytes = 0;
    become(conn, CONN_READING);
}

static void on_closed(struct evhttp_connection *connection, void *arg)
{
    (void)connection;
    struct http_conn *conn = arg;
    evbuffer_remove_cb(bufferevent_get_input(conn->buffers), on_input, conn);
    conn->state = CONN_CLOSED;
    conn->connection = NULL;
    sweep_soon(conn->conns);
    if (conn->closed != NULL) {
        conn->closed(conn->arg);
    }
}

/* ---- the sweep ---- */

/* libevent 2.1 does not announce a connection, but makes it the argument of its buffers' callbacks.
 * The sweep runs before the first of them. */
static void attach(struct http_conn *conn)
{
    void *connection = NULL;
    bufferevent_getcb(conn->buffers, NULL, NULL, NULL, &connection);
    conn->connection = connection;
    conn->state = connection == NULL ? CONN_CLOSED : CONN_READING;
    if (connection != NULL) {
        evhttp_connection_set_closecb(connection, on_closed, conn);
        evbuffer_add_cb(bufferevent_get_input(conn->buffers), on_input, conn);
    }
    bufferevent_decref(conn->buffers);
}

struct usage {
    int connections;
    size_t largest_output_bytes;
    size_t other_output_bytes;
};

/* Adds the connection to `usage`, or returns the limit that it exceeds. */
static const char *charge(struct usage *usage, const struct http_conn *conn)
{
    size_t output_bytes = min_size(usage->largest_output_bytes, conn->output_bytes);
    if (conn->input_bytes > INPUT_BYTES_MAX) {
        return "the request is too large";
    }
    if (usage->connections == CONNECTIONS_MAX) {
        return "too many connections";
    }
    if (usage->other_output_bytes + output_bytes > OUTPUT_BYTES_MAX) {
        return "too many unread responses";
    }
    usage->connections++;
    usage->other_output_bytes += output_bytes;
    usage->largest_output_bytes = max_size(usage->largest_output_bytes, conn->output_bytes);
    return NULL;
}

static void drop(struct http_conn *conn, const char *reason)
{
    const struct os_http_options *options = conn->conns->options;
    char *peer = NULL;
    ev_uint16_t port = 0;
    evhttp_connection_get_peer(conn->connection, &peer, &port);
    options->dropped(options->arg, peer, reason);
    evhttp_connection_free(conn->connection);
}

static void sweep(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    struct http_conns *conns = arg;
    struct usage usage = {0};
    conns->accepted = 0;
    conns->grace_until_ms = 0;
    LIST_EACH(node, &conns->all)
    {
        struct http_conn *conn = LIST_ENTRY(node, struct http_conn, node);
        if (conn->state == CONN_ACCEPTED) {
            attach(conn);
        }
        if (conn->state == CONN_CLOSED) {
            list_remove(node);
            mem_free(conn);
        } else if (conn->state != CONN_HANDLING) {
            const char *exceeded = charge(&usage, conn);
            if (exceeded != NULL) {
                drop(conn, exceeded);
            } else if (usage.connections == CONNECTIONS_MAX) {
                conns->grace_until_ms = conn->accepted_ms + GRACE_MS;
            }
        }
    }
}

/* ---- for the server ---- */

struct http_conns *http_conns_new(const struct os_http_options *options)
{
    struct http_conns *conns = MEM_NEW(struct http_conns);
    conns->options = options;
    list_init(&conns->all);
    event_assign(&conns->sweep, os_poll_base(options->poll), -1, 0, sweep, conns);
    return conns;
}

void http_conns_free(struct http_conns *conns)
{
    sweep(-1, 0, conns);
    ASSERT(list_empty(&conns->all));
    event_del(&conns->sweep);
    mem_free(conns);
}

bool http_conns_add(struct http_conns *conns, struct bufferevent *buffers)
{
    struct http_conn *conn = MEM_NEW(struct http_conn);
    *conn = (struct http_conn){.conns = conns, .state = CONN_ACCEPTED, .buffers = buffers};
    conn->accepted_ms = os_now_ms(conns->options->poll);
    bufferevent_incref(buffers);
    list_add_head(&conns->all, &conn->node);
    sweep_soon(conns);
    return ++conns->accepted < ACCEPTS_MAX && !conns->options->has_tls;
}

bool http_conns_are_in_grace(const struct http_conns *conns)
{
    return conns->options->has_tls && os_now_ms(conns->options->poll) < conns->grace_until_ms;
}

static struct http_conn *find(struct http_conns *conns, const struct evhttp_connection *connection)
{
    LIST_EACH(node, &conns->all)
    {
        struct http_conn *conn = LIST_ENTRY(node, struct http_conn, node);
        if (conn->connection == connection) {
            return conn;
        }
    }
    UNREACHABLE();
}

bool http_conns_admit(struct http_conns *conns, struct evhttp_request *req)
{
    struct http_conn *conn = find(conns, evhttp_request_get_connection(req));
    /* A failed write of "100 Continue" would take the connection away from the handler. */
    bufferevent_disable(conn->buffers, EV_READ | EV_WRITE);
    if (conn->input_bytes > INPUT_BYTES_MAX) {
        return false;
    }
    conn->input_bytes = evbuffer_get_length(bufferevent_get_input(conn->buffers));
    evhttp_request_set_on_complete_cb(req, on_response_sent, conn);
    become(conn, CONN_HANDLING);
    return true;
}

struct http_conn *http_conn_of(struct evhttp_request *req)
{
    return evhttp_request_get_connection(req) == NULL ? NULL : req->on_complete_cb_arg;
}

void http_conn_wrote(struct http_conn *conn)
{
    if (conn == NULL || (conn->state != CONN_HANDLING && conn->state != CONN_WRITING)) {
        return;
    }
    /* libevent enables reading with each write, and again for the next request. */
    bufferevent_disable(conn->buffers, EV_READ);
    conn->output_bytes = evbuffer_get_length(bufferevent_get_output(conn->buffers));
    become(conn, CONN_WRITING);
    sweep_soon(conn->conns);
}

void http_conn_on_close(struct http_conn *conn, os_fn *closed, void *arg)
{
    conn->closed = closed;
    conn->arg = arg;
}
