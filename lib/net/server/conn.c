/* The requests' side of accepted connections: what their users ask of them, and when they may go.
 */
#include "net/server/conn.h"

#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/slot.h"
#include "net/stream/stream.h"
#include "security/security.h"

/* ---- for its users ---- */

const char *net_conn_peer(const struct net_conn *conn)
{
    return conn->peer.text;
}

const char *net_conn_peer_host(const struct net_conn *conn)
{
    return conn->peer_host.text;
}

const char *net_conn_listener(const struct net_conn *conn)
{
    return conn->branch->listener->name;
}

const char *net_conn_principal(const struct net_conn *conn)
{
    return conn->principal == NULL ? SECURITY_ANONYMOUS : conn->principal;
}

void net_conn_set_principal(struct net_conn *conn, const char *principal)
{
    char *copy = mem_strdup(principal);
    mem_free(conn->principal);
    conn->principal = copy;
    conn->who = ++conn->home->clients;
}

uint64_t net_conn_who(const struct net_conn *conn)
{
    return conn->who;
}

bool net_conn_by_token(const struct net_conn *conn)
{
    return conn->by_token;
}

struct net_loop *net_conn_loop(const struct net_conn *conn)
{
    return conn->home;
}

bool net_conn_is_closed(const struct net_conn *conn)
{
    return conn->closed;
}

void net_conn_set_data(struct net_conn *conn, void *data)
{
    conn->data = data;
}

void *net_conn_data(const struct net_conn *conn)
{
    return conn->data;
}

/* ---- what is told to the socket's side ---- */

static void finish(void *arg)
{
    struct net_conn *conn = arg;
    conn->finishing = true;
    conn_settle(conn);
}

void net_conn_finish(struct net_conn *conn)
{
    if (!conn->closed && !conn->takes_no_more) {
        conn->takes_no_more = true;
        conn_tell_socket(conn, finish, conn);
    }
}

struct muting {
    struct net_conn *conn;
    int64_t ms;
};

static void on_unmuted(void *arg)
{
    struct net_conn *conn = arg;
    conn->stream.muted = false;
    stream_touch(&conn->stream);
}

static void mute(void *arg)
{
    struct muting *muting = arg;
    struct net_conn *conn = muting->conn;
    struct net_loop *loop = conn->stream.loop;
    if (conn->mute == NULL) {
        conn->mute = MEM_NEW(struct net_timer);
        net_timer_init(conn->mute, loop, on_unmuted, conn);
    }
    conn->stream.muted = true;
    int64_t until_ms = net_now_ms(loop) + muting->ms;
    if (!net_timer_is_set(conn->mute) || conn->mute->item.key < until_ms) {
        net_timer_set(conn->mute, muting->ms);
    }
    mem_free(muting);
}

void net_conn_mute(struct net_conn *conn, int64_t ms)
{
    struct muting *muting = MEM_NEW(struct muting);
    *muting = (struct muting){conn, ms};
    conn_tell_socket(conn, mute, muting);
}

static void let_in(void *arg)
{
    struct net_conn *conn = arg;
    conn->is_known = true;
    conn->stream.limits = conn->branch->limits;
}

void conn_is_known(struct net_conn *conn)
{
    conn_tell_socket(conn, let_in, conn);
}

/* ---- hooks ---- */

static void call_hooks(struct net_conn *conn)
{
    while (!list_empty(&conn->hooks)) {
        struct conn_hook *hook = LIST_ENTRY(conn->hooks.next, struct conn_hook, link);
        list_remove(&hook->link);
        net_fn *fn = hook->fn;
        void *arg = hook->arg;
        mem_free(hook);
        fn(arg);
    }
}

/* Hooks that came after the end. */
static void call_late_hooks(void *arg)
{
    struct net_conn *conn = arg;
    call_hooks(conn);
    conn_let_go(conn);
}

void net_conn_on_close(struct net_conn *conn, net_fn *fn, void *arg)
{
    struct conn_hook *hook = MEM_NEW(struct conn_hook);
    hook->fn = fn;
    hook->arg = arg;
    list_add_tail(&conn->hooks, &hook->link);
    if (conn->closed) {
        /* The connection stays as long as it has hooks, and can be taken out of them until then. */
        net_defer(conn->home, call_late_hooks, conn);
    }
}

void net_conn_off_close(struct net_conn *conn, net_fn *fn, void *arg)
{
    LIST_EACH(node, &conn->hooks)
    {
        struct conn_hook *hook = LIST_ENTRY(node, struct conn_hook, link);
        if (hook->fn == fn && hook->arg == arg) {
            list_remove(node);
            mem_free(hook);
            return;
        }
    }
}

/* ---- from its first request to its end ---- */

void conn_arrive(struct net_conn *conn)
{
    if (list_empty(&conn->at_home)) {
        list_add_tail(&conn->branch->listener->crowd->conns, &conn->at_home);
        conn->who = ++conn->home->clients;
    }
}

static void close_socket(void *arg)
{
    struct net_conn *conn = arg;
    stream_close(&conn->stream, STREAM_END_US, conn->reason);
}

static void end_here(struct net_conn *conn)
{
    if (!conn->closed) {
        conn->closed = true;
        slots_call_hooks(conn);
        call_hooks(conn);
    }
}

void conn_close_for(struct net_conn *conn, const char *reason)
{
    if (!conn->closed && conn->reason == NULL) {
        conn->reason = reason;
        conn_tell_socket(conn, close_socket, conn);
        end_here(conn); /* the other side may take its time */
    }
}

void net_conn_close(struct net_conn *conn)
{
    conn_close_for(conn, "closed by us");
}

void conn_has_ended(void *arg)
{
    struct net_conn *conn = arg;
    conn->ended = true;
    end_here(conn);
    conn_let_go(conn);
}

static void conn_released(void *arg)
{
    struct net_conn *conn = arg;
    conn->released = true;
    conn_settle(conn);
}

void conns_release(struct crowd *crowd)
{
    while (!list_empty(&crowd->leaving)) {
        struct net_conn *conn = LIST_ENTRY(crowd->leaving.next, struct net_conn, leaving);
        list_remove(&conn->leaving);
        list_remove(&conn->at_home);
        conn_tell_socket(conn, conn_released, conn);
    }
}

static void release_leaving(void *arg)
{
    struct crowd *crowd = arg;
    crowd->releases = false;
    conns_release(crowd);
    crowd_unref(crowd);
}

void conn_let_go(struct net_conn *conn)
{
    struct crowd *crowd = conn->branch->listener->crowd;
    if (!conn->ended || !list_empty(&conn->open) || !list_empty(&conn->hooks) ||
        !list_empty(&conn->leaving)) {
        return;
    }
    list_add_tail(&crowd->leaving, &conn->leaving);
    if (!crowd->releases) {
        /* Later, as the callers up the stack may still look at it. */
        crowd->releases = true;
        loop_defer_duty(conn->home, release_leaving, crowd_ref(crowd));
    }
}

void conn_abandon(struct net_conn *conn)
{
    ASSERT(conn->home == conn->stream.loop); /* else net_server_free() has seen to it */
    slots_drop(conn);
    LIST_EACH(node, &conn->hooks)
    {
        mem_free(LIST_ENTRY(node, struct conn_hook, link));
    }
    list_init(&conn->hooks);
    list_remove(&conn->leaving);
    list_remove(&conn->at_home);
    conn->released = true;
    conn_settle(conn);
}
