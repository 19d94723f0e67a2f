/* Accepting; see accept.h. */
#include "net/server/accept.h"

#include <errno.h>

#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/evict.h"
#include "net/server/server_struct.h"

enum {
    TURNS_MAX = 64,     /* connections accepted before others have their turn */
    RETRY_MS = 100,     /* after the process ran out of descriptors */
    SHORTAGE_MS = 3000, /* after a connection was last kept out */
    UNTIL_CALLED = -1   /* a wait that listeners_resume_waiting() ends */
};

/* ---- to its loop ---- */

/* A socket on its way to the loop that will own it. */
struct handover {
    struct listener_branch *branch;
    int fd;
    struct address peer;
    uint64_t number;
};

/* On the loop of the branch. */
static void adopt(void *arg)
{
    struct handover *h = arg;
    struct net_listener *listener = h->branch->listener;
    pthread_mutex_lock(&listener->lock);
    bool closed = listener->closed;
    pthread_mutex_unlock(&listener->lock);
    if (closed || h->branch->loop->freeing) {
        struct address_text host = address_host(&h->peer);
        struct registry *registry = registry_ref(listener->registry);
        os_close(h->fd);
        listener->server->connections--;
        listener_conn_gone(listener, &host);
        registry_notify(registry, true);
        registry_unref(registry);
    } else {
        conn_open(h->branch, h->fd, &h->peer, h->number);
    }
    mem_free(h);
}

/* What the kernel holds for a slow reader. A lower limit, or this one without the cost of TLS
 * beside it, adds over 10 % to the CPU time of sending on a long link. */
enum { TLS_UNSENT_BYTES = 2 << 20 };

static void hand_to_loop(struct net_listener *listener, int fd, const struct address *peer)
{
    struct listener_branch *branch = &listener->branches[listener->next_branch];
    listener->next_branch = (listener->next_branch + 1) % listener->client_branches;
    os_socket_set_options(
        fd, (struct os_buffer_sizes){.send_bytes = listener->options.send_buffer_bytes,
                                     .receive_bytes = listener->options.receive_buffer_bytes,
                                     .unsent_bytes =
                                         listener->options.tls != NULL ? TLS_UNSENT_BYTES : 0});
    listener->server->connections++;
    listener->server->connections_total++;
    uint64_t number = ++listener->loop->accepted;
    if (branch->loop == listener->loop) {
        conn_open(branch, fd, peer, number);
        return;
    }
    registry_add_remote(listener->registry);
    struct handover *h = MEM_NEW(struct handover);
    h->branch = branch;
    h->fd = fd;
    h->peer = *peer;
    h->number = number;
    loop_post_duty(branch->loop, adopt, h);
}

/* ---- admission ---- */

static void refuse(struct net_listener *listener, const struct address *peer, const char *limit)
{
    if (listener_may_log(listener->loop, &listener->limit_say_ms)) {
        log_warn(listener->server->options.log, "net", "connections refused",
                 "listener=%s peer=%s limit=%s", listener->name, address_text(peer).text, limit);
    }
}

/* Counts a connection from `host`; returns NULL, or the limit that it would exceed. */
static const char *admit(struct net_listener *listener, const struct address_text *host)
{
    struct registry *registry = listener->registry;
    pthread_mutex_lock(&registry->lock);
    conn_limits_accepted(&listener->conn_limits);
    if (!listener->conn_limits.config.goes_first) {
        conn_limits_accepted(&registry->conn_limits);
    }
    bool own = conn_limits_by_address(&listener->conn_limits);
    const char *limit =
        conn_limits_exceeded_by(own ? &listener->conn_limits : &registry->conn_limits, host);
    if (limit == NULL) {
        conn_limits_add(&listener->conn_limits, host);
        conn_limits_add(&registry->conn_limits, host);
    }
    pthread_mutex_unlock(&registry->lock);
    return limit;
}

static void welcome(struct net_listener *listener, int fd, const struct address *peer)
{
    struct address_text host = address_host(peer);
    struct net_door *door = listener->server->options.door;
    int64_t hold_ms = door == NULL || door->knock == NULL ? 0 : door->knock(door, host.text);
    if (hold_ms > 0) {
        refuse(listener, peer, "connection_creation_rate");
        held_put(&listener->held, listener->loop, fd, hold_ms);
        return;
    }
    const char *limit = admit(listener, &host);
    if (limit != NULL) {
        refuse(listener, peer, limit);
        listener->server->limit = limit;
        listener->server->limited_until_ms = net_now_ms(listener->loop) + SHORTAGE_MS;
        os_close(fd);
        return;
    }
    listener_ref(listener);
    hand_to_loop(listener, fd, peer);
    if (listener->conn_limits.config.goes_first) {
        evict_over_limit(listener);
    }
}

/* ---- when ---- */

static void pause_accepting(struct net_listener *listener, int64_t delay_ms)
{
    os_watch_stop(&listener->acceptable);
    if (delay_ms != UNTIL_CALLED) {
        net_timer_set(&listener->retry, delay_ms);
    }
}

/* Without descriptors or memory. */
static void starve(struct net_listener *listener, int error)
{
    if (listener_may_log(listener->loop, &listener->starved_say_ms)) {
        log_error(listener->server->options.log, "net", "accept paused",
                  "listener=%s reason=\"%s\"", listener->name, strerror(error));
    }
    if (error == EMFILE || error == ENFILE) {
        listener->server->starved_until_ms = net_now_ms(listener->loop) + SHORTAGE_MS;
    }
    pause_accepting(listener, RETRY_MS);
}

/* How long the next connection has to wait. */
static int64_t accept_delay_ms(struct net_listener *listener)
{
    struct registry *registry = listener->registry;
    int64_t now_ms = net_now_ms(listener->loop);
    pthread_mutex_lock(&registry->lock);
    int64_t wait_ms = conn_limits_delay_ms(&listener->conn_limits, now_ms);
    bool full = conn_limits_are_reached(&listener->conn_limits);
    if (!listener->conn_limits.config.goes_first) {
        wait_ms = max_i64(wait_ms, conn_limits_delay_ms(&registry->conn_limits, now_ms));
        full = full || conn_limits_are_reached(&registry->conn_limits);
    }
    if (full) {
        list_remove(&listener->waiting);
        list_add_tail(&registry->waiting, &listener->waiting);
    }
    pthread_mutex_unlock(&registry->lock);
    if (full && listener_may_log(listener->loop, &listener->limit_say_ms)) {
        log_warn(listener->server->options.log, "net", "connection limit reached",
                 "listener=%s limit=max.connections", listener->name);
    }
    return full ? UNTIL_CALLED : wait_ms;
}

struct net_server_shortage net_server_shortage(const struct net_server *server, int64_t now_ms)
{
    pthread_mutex_lock(&server->registry->lock);
    bool is_full = !list_empty(&server->registry->waiting);
    pthread_mutex_unlock(&server->registry->lock);
    const char *recent = now_ms < server->limited_until_ms ? server->limit : NULL;
    return (struct net_server_shortage){.limit = is_full ? "max.connections" : recent,
                                        .lacks_descriptors = now_ms < server->starved_until_ms};
}

void accept_again(void *arg)
{
    struct net_listener *listener = arg;
    os_watch_start(&listener->acceptable, listener->fd, OS_READ);
}

/* False: no connection of this loop was closed; another loop may close one. */
static bool free_a_descriptor(struct net_listener *listener)
{
    if (held_drop(&listener->held)) {
        return true;
    }
    for (int i = 0; i < listener->branch_count; i++) {
        if (evict_for_descriptor(&listener->branches[i])) {
            return true;
        }
    }
    return false;
}

void accept_ready(void *arg)
{
    struct net_listener *listener = arg;
    loop_entered(listener->loop);
    for (int turn = 0; turn < TURNS_MAX; turn++) {
        int64_t wait_ms = accept_delay_ms(listener);
        if (wait_ms != 0) {
            pause_accepting(listener, wait_ms);
            return;
        }
        if (!has_free_descriptor(listener->fd)) {
            if (turn > 0) {
                return; /* if the backlog is not empty, we are called again */
            }
            if (!free_a_descriptor(listener)) {
                starve(listener, EMFILE);
                return;
            }
        }
        struct address peer;
        int fd = os_accept(listener->fd, &peer);
        if (fd >= 0) {
            welcome(listener, fd, &peer);
        } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            starve(listener, errno);
            return;
        } else if (errno == EAGAIN) {
            return;
        } /* else that connection is dead already: the next one */
    }
}
