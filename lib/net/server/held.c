/* Sockets that wait for their end; see held.h. */
#include "net/server/held.h"

#include "base/mem.h"
#include "net/os/os.h"

enum { HELD_MAX = 1000 }; /* descriptors are for those who may come in */

struct held_socket {
    struct list link;
    struct held *held;
    int fd;
    struct net_timer timer;
};

void held_init(struct held *held)
{
    list_init(&held->sockets);
    held->count = 0;
}

static void drop(void *arg)
{
    struct held_socket *socket = arg;
    net_timer_stop(&socket->timer);
    list_remove(&socket->link);
    socket->held->count--;
    os_close(socket->fd);
    mem_free(socket);
}

bool held_drop(struct held *held)
{
    if (list_empty(&held->sockets)) {
        return false;
    }
    drop(LIST_ENTRY(held->sockets.next, struct held_socket, link));
    return true;
}

void held_fini(struct held *held)
{
    while (held_drop(held)) {
    }
}

void held_put(struct held *held, struct net_loop *loop, int fd, int64_t ms)
{
    struct held_socket *socket = MEM_NEW(struct held_socket);
    socket->held = held;
    socket->fd = fd;
    list_add_tail(&held->sockets, &socket->link);
    held->count++;
    net_timer_init(&socket->timer, loop, drop, socket);
    net_timer_set(&socket->timer, ms);
    if (held->count > HELD_MAX) {
        held_drop(held);
    }
}
