/* The socket's side of a node's connection moves to another branch of its listener, and so to
 * another loop.
 *
 *     home                       the old loop                the new loop
 *     net_conn_is_a_node()  ->   depart(): lets it go
 *     carry()               <-
 *                           ---------------------------->    arrive(), then what home had to tell
 *
 * Until carry() home keeps what it has to tell. A socket that is in the middle of something stays
 * where it is; its next request asks again. */
#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/relief.h"
#include "net/server/server_struct.h"
#include "net/server/slot.h"
#include "net/stream/stream.h"

/* Who has moved out for large answers comes back when they are so many times smaller. */
enum { SMALLER_TIMES = 4 };

/* No frame is charged to the old budget in part, and nothing waits for the old loop. */
static bool is_at_rest(const struct net_conn *conn)
{
    const struct stream *s = &conn->stream;
    return stream_may_detach(s) && s->in.buf == NULL && !s->muted;
}

static void join_branch(struct net_conn *conn)
{
    list_remove(&conn->link);
    list_add_tail(&conn->branch->conns, &conn->link);
    conn->stream.limits = conn->branch->limits;
}

static void arrive(void *arg)
{
    struct net_conn *conn = arg;
    join_branch(conn);
    stream_attach(&conn->stream, conn->branch->loop);
    slots_follow_stream(conn);
}

static void carry(void *arg)
{
    struct net_conn *conn = arg;
    struct transfer *transfer = conn->transfer;
    conn->transfer = NULL;
    if (transfer->has_left) {
        conn->branch = transfer->to;
        conn_tell_socket(conn, arrive, conn);
    }
    if (conn->branch->loop == conn->home) {
        crowd_tell(conn->branch->listener->crowd, true);
    }
    for (size_t i = 0; i < transfer->kept.len; i++) {
        conn_tell_socket(conn, transfer->kept.tasks[i].fn, transfer->kept.tasks[i].arg);
    }
    task_list_fini(&transfer->kept);
    mem_free(transfer);
}

static void depart(void *arg)
{
    struct net_conn *conn = arg;
    struct crowd *crowd = crowd_ref(conn->branch->listener->crowd);
    if (is_at_rest(conn)) {
        conn->transfer->has_left = true;
        list_remove(&conn->link);
        mem_free(conn->mute); /* a timer of this loop */
        conn->mute = NULL;
        stream_detach(&conn->stream);
    }
    conn_tell_home(conn, carry, conn);
    crowd_tell(crowd, false);
    crowd_unref(crowd);
}

static struct listener_branch *branch_wanted(const struct net_conn *conn)
{
    struct net_listener *listener = conn->branch->listener;
    struct listener_branch *at_home = &listener->branches[listener->client_branches];
    struct net_bulk *bulk = conn->server->options.bulk;
    bool is_out = conn->branch > at_home;
    if (!net_bulk_is_due(bulk, conn->home, conn->answer_bytes * (is_out ? SMALLER_TIMES : 1))) {
        return at_home;
    }
    return is_out ? conn->branch : at_home + 1 + relief_next(bulk);
}

void net_conn_is_a_node(struct net_conn *conn)
{
    if (conn->closed || conn->transfer != NULL) {
        return;
    }
    struct listener_branch *from = conn->branch;
    struct listener_branch *to = branch_wanted(conn);
    if (from->loop == to->loop) {
        if (from != to && is_at_rest(conn)) {
            conn->branch = to;
            join_branch(conn);
        }
        return;
    }
    if (from->loop == conn->home) {
        crowd_send_far(from->listener->crowd); /* on its way it counts as far */
    }
    conn->transfer = MEM_NEW(struct transfer);
    conn->transfer->to = to;
    loop_post_duty(from->loop, depart, conn); /* on this loop, too: the stream may be our caller */
}
