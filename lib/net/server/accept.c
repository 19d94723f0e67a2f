/* Accepting; see accept.h. */
#include "net/server/accept.h"

#include <errno.h>

#include "base/mem.h"
#include "net/server/conn_struct.h"
#include "net/server/room.h"
#include "net/server/server_struct.h"

enum {
    TURNS_MAX = 64, /* connections accepted before others have their turn */
    RETRY_MS = 100, /* after the process ran out of descriptors */
    SAY_AGAIN_MS = 10 * 1000,
    UNTIL_CALLED = -1 /* a wait that listeners_call_waiting() ends */
};

/* ---- to its loop ---- */

/* A socket on its way to the loop that will own it. */
struct handover {
    struct listener_branch *branch;
    int fd;
    struct address peer;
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
        struct crowd *crowd = crowd_ref(listener->crowd);
        os_close(h->fd);
        listener->server->connections--;
        listener_conn_gone(listener, &host);
        crowd_tell(crowd, true);
        crowd_unref(crowd);
    } else {
        conn_open(h->branch, h->fd, &h->peer);
    }
    mem_free(h);
}

static void hand_to_loop(struct net_listener *listener, int fd, const struct address *peer)
{
    struct listener_branch *branch = &listener->branches[listener->next_branch];
    listener->next_branch = (listener->next_branch + 1) % listener->client_branches;
    os_socket_set_options(
        fd, (struct os_buffer_sizes){.send_bytes = listener->options.send_buffer_bytes,
                                     .receive_bytes = listener->options.receive_buffer_bytes});
    listener->server->connections++;
    listener->server->connections_total++;
    if (branch->loop == listener->loop) {
        conn_open(branch, fd, peer);
        return;
    }
    crowd_send_far(listener->crowd);
    struct handover *h = MEM_NEW(struct handover);
    h->branch = branch;
    h->fd = fd;
    h->peer = *peer;
    loop_post_duty(branch->loop, adopt, h);
}

/* ---- who may come in ---- */

/* Is it time to say so again? */
static bool is_news(const struct net_listener *listener, int64_t *say_ms)
{
    int64_t now_ms = net_now_ms(listener->loop);
    if (now_ms < *say_ms) {
        return false;
    }
    *say_ms = now_ms + SAY_AGAIN_MS;
    return true;
}

static void refuse(struct net_listener *listener, const struct address *peer, const char *limit)
{
    if (is_news(listener, &listener->limit_say_ms)) {
        log_warn(listener->server->options.log, "net", "connections refused",
                 "listener=%s peer=%s limit=%s", listener->name, address_text(peer).text, limit);
    }
}

/* Takes a place for a connection from `host`; NULL, or what is in the way. */
static const char *take_place(struct net_listener *listener, const struct address_text *host)
{
    struct crowd *crowd = listener->crowd;
    pthread_mutex_lock(&crowd->lock);
    places_accepted(&listener->places);
    if (!listener->places.limits.goes_first) {
        places_accepted(&crowd->places);
    }
    bool own = places_limit_addresses(&listener->places);
    const char *limit = places_limit_of(own ? &listener->places : &crowd->places, host);
    if (limit == NULL) {
        places_take(&listener->places, host);
        places_take(&crowd->places, host);
    }
    pthread_mutex_unlock(&crowd->lock);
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
    const char *limit = take_place(listener, &host);
    if (limit != NULL) {
        refuse(listener, peer, limit);
        os_close(fd);
        return;
    }
    listener_ref(listener);
    hand_to_loop(listener, fd, peer);
    if (listener->places.limits.goes_first) {
        room_keep_to_limit(listener);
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
    if (is_news(listener, &listener->starved_say_ms)) {
        log_error(listener->server->options.log, "net", "accept paused",
                  "listener=%s reason=\"%s\"", listener->name, strerror(error));
    }
    pause_accepting(listener, RETRY_MS);
}

/* How long the next connection has to wait. */
static int64_t turn_ms(struct net_listener *listener)
{
    struct crowd *crowd = listener->crowd;
    int64_t now_ms = net_now_ms(listener->loop);
    pthread_mutex_lock(&crowd->lock);
    int64_t wait_ms = places_turn_ms(&listener->places, now_ms);
    bool full = places_are_taken(&listener->places);
    if (!listener->places.limits.goes_first) {
        wait_ms = max_i64(wait_ms, places_turn_ms(&crowd->places, now_ms));
        full = full || places_are_taken(&crowd->places);
    }
    if (full) {
        list_remove(&listener->waiting);
        list_add_tail(&crowd->waiting, &listener->waiting);
    }
    pthread_mutex_unlock(&crowd->lock);
    if (full && is_news(listener, &listener->limit_say_ms)) {
        log_warn(listener->server->options.log, "net", "connections wait",
                 "listener=%s limit=max.connections", listener->name);
    }
    return full ? UNTIL_CALLED : wait_ms;
}

void accept_again(void *arg)
{
    struct net_listener *listener = arg;
    os_watch_start(&listener->acceptable, listener->fd, OS_READ);
}

/* One of the connections makes room for another. False: none on this loop; others may do so. */
static bool make_room(struct net_listener *listener)
{
    if (held_drop(&listener->held)) {
        return true;
    }
    for (int i = 0; i < listener->branch_count; i++) {
        if (room_make(&listener->branches[i])) {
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
        int64_t wait_ms = turn_ms(listener);
        if (wait_ms != 0) {
            pause_accepting(listener, wait_ms);
            return;
        }
        if (!room_is_left(listener->fd)) {
            if (turn > 0) {
                return; /* maybe nobody waits any more; who does calls again */
            }
            if (!make_room(listener)) {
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
