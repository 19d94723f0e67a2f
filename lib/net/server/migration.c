/* The socket of a node moves to the loop that is to send its next response: a replication thread
 * for a large one, the main loop for a small one (net/threads.h). It stays there until a response
 * of the other kind comes. Its first move takes it away from the clients' loops and memory pool.
 *
 *     main loop                  old loop                    new loop
 *     conn_maybe_migrate()  ->   depart(): detaches it
 *     forward()             <-
 *                           ---------------------------->    arrive(), then the postponed tasks
 *
 * Until forward(), the main loop postpones its tasks for the socket, the response among them. A
 * socket in the middle of a frame or a write stays where it is, and sends the response from there.
 */
#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/server_struct.h"
#include "net/stream/stream.h"

/* No partial frame is charged to the old memory pool, and nothing waits for the old loop. */
static bool is_idle(const struct net_conn *conn)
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
    struct net_loop *loop = conn->branch->loop;
    ASSERT(list_empty(&conn->sending));
    join_branch(conn);
    stream_attach(&conn->stream, loop);
    LIST_EACH(node, &conn->slots)
    {
        struct slot *slot = LIST_ENTRY(node, struct slot, link);
        slot->out.loop = loop;
        frame_buf_adopt(slot->frame, &loop->pool);
    }
}

static void forward(void *arg)
{
    struct net_conn *conn = arg;
    struct migration *migration = conn->migration;
    conn->migration = NULL;
    if (migration->detached) {
        conn->branch = migration->to;
        conn_to_socket(conn, arrive, conn);
    }
    if (conn->branch->loop == conn->main_loop) {
        registry_notify(conn->branch->listener->registry, true);
    }
    for (size_t i = 0; i < migration->postponed.len; i++) {
        conn_to_socket(conn, migration->postponed.tasks[i].fn, migration->postponed.tasks[i].arg);
    }
    task_list_fini(&migration->postponed);
    mem_free(migration);
}

static void depart(void *arg)
{
    struct net_conn *conn = arg;
    struct registry *registry = registry_ref(conn->branch->listener->registry);
    if (is_idle(conn)) {
        conn->migration->detached = true;
        list_remove(&conn->link);
        mem_free(conn->mute); /* a timer of this loop */
        conn->mute = NULL;
        stream_detach(&conn->stream);
    }
    conn_to_main(conn, forward, conn);
    registry_notify(registry, false);
    registry_unref(registry);
}

static struct listener_branch *branch_for(const struct net_conn *conn, size_t response_bytes)
{
    struct net_listener *listener = conn->branch->listener;
    struct listener_branch *on_main = &listener->branches[listener->client_branches];
    struct net_offload *offload = conn->server->options.offload;
    if (!net_offload_takes(offload, response_bytes)) {
        return on_main;
    }
    return conn->branch > on_main ? conn->branch : on_main + 1 + net_offload_next(offload);
}

void conn_maybe_migrate(struct net_conn *conn, size_t response_bytes)
{
    if (!conn->is_node || conn->closed || conn->migration != NULL) {
        return;
    }
    struct listener_branch *from = conn->branch;
    struct listener_branch *to = branch_for(conn, response_bytes);
    if (from->loop == to->loop) {
        if (from != to && is_idle(conn)) { /* without threads: only the memory pool changes */
            conn->branch = to;
            join_branch(conn);
        }
        return;
    }
    if (from->loop == conn->main_loop) {
        registry_add_remote(from->listener->registry); /* on its way it counts as remote */
    }
    conn->migration = MEM_NEW(struct migration);
    conn->migration->to = to;
    loop_post_duty(from->loop, depart, conn); /* on this loop, too: the stream may be our caller */
}
