/* The socket's side of a connection when something in it has changed: it reads on, ends, or goes.
 */
#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/login_struct.h"
#include "net/stream/stream.h"
#include "net/stream/tls.h"

static void free_conn(void *arg)
{
    struct net_conn *conn = arg;
    bool was_far = conn->home != conn->stream.loop;
    list_remove(&conn->stream.link);
    if (conn->mute != NULL) {
        net_timer_stop(conn->mute);
        mem_free(conn->mute);
    }
    mem_free(conn->principal);
    login_free(conn->login);
    struct net_listener *listener = conn->branch->listener;
    struct crowd *crowd = crowd_ref(listener->crowd);
    listener_conn_gone(listener, &conn->peer_host);
    mem_free(conn);
    if (was_far) {
        crowd_tell(crowd, true);
    }
    crowd_unref(crowd);
}

void conn_settle(struct net_conn *conn)
{
    struct stream *s = &conn->stream;
    if (conn->finishing && !conn_is_busy(conn)) {
        stream_end(s);
    }
    if (!stream_is_closed(s)) {
        if (s->mode == READ_PAUSED || s->in.held != NULL || stream_has_unread(s)) {
            stream_touch(s);
        }
    } else if (conn->released && !conn_is_busy(conn) && !conn->freeing) {
        /* Deferred, as the callers up the stack may still look at it. */
        conn->freeing = true;
        loop_defer_duty(s->loop, free_conn, conn);
    }
}
