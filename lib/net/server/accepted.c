/* The socket's side of accepted connections: frames become requests. */
#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/login.h"
#include "net/server/server_struct.h"
#include "net/server/slot.h"
#include "net/stream/stream.h"
#include "net/stream/tls.h"
#include "security/security.h"
#include "security/tls/tls.h"

static struct net_conn *conn_of(const struct stream *s)
{
    return container_of(s, struct net_conn, stream);
}

static void on_frame(struct stream *s, struct slice frame, struct frame_buf *buf)
{
    struct net_conn *conn = conn_of(s);
    list_remove(&conn->link);
    list_add_tail(&conn->branch->conns, &conn->link);
    server_dispatch(conn, frame, buf);
}

/* A frame that has begun is read to its end: it holds memory that others may wait for. */
static bool may_read(const struct stream *s)
{
    const struct net_conn *conn = conn_of(s);
    const struct net_server_options *o = &conn->server->options;
    bool has_begun = s->in.buf != NULL;
    return !conn->finishing && (has_begun || (conn->open_slots < o->in_flight_max &&
                                              conn->queued_bytes < o->output_bytes_max));
}

static bool is_busy(const struct stream *s)
{
    return conn_is_busy(conn_of(s));
}

/* Ends that are nobody's business are told at DEBUG. */
static void tell_end(struct net_conn *conn, enum stream_end why, const char *reason)
{
    struct net_server *server = conn->server;
    server->closed_malformed += why == STREAM_END_MALFORMED;
    server->closed_stalled += why == STREAM_END_SLOW;
    server->closed_idle += why == STREAM_END_IDLE;
    bool usual = why == STREAM_END_US || why == STREAM_END_PEER || why == STREAM_END_IDLE;
    LOG_AT(server->options.log, usual ? LOG_DEBUG : LOG_WARN, "net", "connection closed",
           "listener=%s peer=%s reason=\"%s\"", net_conn_listener(conn), conn->peer.text, reason);
}

static void on_closed(struct stream *s, enum stream_end why, const char *reason)
{
    struct net_conn *conn = conn_of(s);
    tell_end(conn, why, reason);
    list_remove(&conn->link);
    conn->server->connections--;
    stream_linger(s);
    slots_drop_ready(conn);
    conn_tell_home(conn, conn_has_ended, conn);
    if (conn->home != s->loop) {
        crowd_tell(conn->branch->listener->crowd, false);
    }
}

static void on_abandoned(struct stream *s)
{
    conn_abandon(conn_of(s));
}

enum { PRINCIPAL_BYTES_MAX = 4096 }; /* longer ones could not be told to a controller */

/* Who has shown a certificate has a name. */
static void on_secured(struct stream *s)
{
    struct buf name = {0};
    bool named = tls_principal(s->tls->tls, s->tls->session, &name);
    buf_put_u8(&name, '\0');
    if (!named) {
        stream_fail(s, STREAM_END_MALFORMED,
                    "no rule of ssl.principal.mapping.rules fits the name in its certificate");
    } else if (name.len > PRINCIPAL_BYTES_MAX) {
        stream_fail(s, STREAM_END_MALFORMED, "the name in its certificate is too long");
    } else if (strcmp((const char *)name.data, SECURITY_ANONYMOUS) != 0) {
        conn_of(s)->principal = mem_strdup((const char *)name.data); /* no request has come yet */
    }
    buf_fini(&name);
}

static const struct stream_ops conn_ops = {
    .frame = on_frame,
    .secured = on_secured,
    .closed = on_closed,
    .abandoned = on_abandoned,
    .may_read = may_read,
    .is_busy = is_busy,
};

void conn_open(struct listener_branch *branch, int fd, const struct address *peer)
{
    struct net_conn *conn = MEM_NEW(struct net_conn);
    conn->server = branch->listener->server;
    conn->branch = branch;
    conn->home = branch->listener->loop;
    list_init(&conn->slots);
    list_init(&conn->sending);
    list_init(&conn->at_home);
    list_init(&conn->leaving);
    list_init(&conn->open);
    list_init(&conn->hooks);
    list_add_tail(&branch->newcomers, &conn->link);
    conn->peer = address_text(peer);
    conn->peer_host = address_host(peer);
    bool logs_in = branch->listener->options.login != NULL;
    stream_init(&conn->stream, branch->loop, fd, &conn_ops,
                logs_in ? &branch->listener->login_limits : branch->limits);
    conn->is_known = !logs_in;
    login_begin(conn);
    if (branch->listener->options.tls != NULL) {
        stream_secure(&conn->stream, branch->listener->options.tls, NULL);
    }
}
