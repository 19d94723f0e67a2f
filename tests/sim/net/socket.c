/* The sockets of all machines: by their descriptors, by their ports, and whether they are ready. */
#include "tests/sim/net/socket.h"

#include <errno.h>

#include "base/mem.h"

enum {
    SLOTS_MAX = 1 << SOCKET_SLOT_BITS,
    USES_MASK = (1 << (30 - SOCKET_SLOT_BITS)) - 1,
    PORT_MAX = 65535
};

/* ---- descriptors ---- */

static int new_slot(struct sim_net *net)
{
    if (net->slot_count == net->slot_cap) {
        net->slot_cap = net->slot_cap == 0 ? 64 : net->slot_cap * 2;
        net->slots = mem_realloc(net->slots, (size_t)net->slot_cap * sizeof(struct socket_slot));
    }
    ASSERT(net->slot_count < SLOTS_MAX);
    net->slots[net->slot_count] = (struct socket_slot){.next_free = -1};
    return net->slot_count++;
}

static int take_slot(struct sim_net *net)
{
    int at = net->free_first;
    if (at < 0) {
        return new_slot(net);
    }
    net->free_first = net->slots[at].next_free;
    if (net->free_first < 0) {
        net->free_last = -1;
    }
    return at;
}

static void give_slot(struct sim_net *net, int at)
{
    struct socket_slot *slot = &net->slots[at];
    slot->socket = NULL;
    slot->uses++;
    slot->next_free = -1;
    if (net->free_last < 0) {
        net->free_first = at;
    } else {
        net->slots[net->free_last].next_free = at;
    }
    net->free_last = at;
}

struct socket *socket_find(int fd)
{
    const struct sim_host *here = sim_here();
    const struct sim_net *net = here->net;
    int at = fd & (SLOTS_MAX - 1);
    struct socket *socket = fd < 0 || at >= net->slot_count ? NULL : net->slots[at].socket;
    if (socket == NULL || socket->fd != fd || socket->host != here) {
        errno = EBADF;
        return NULL;
    }
    return socket;
}

struct socket *socket_new(struct sim_host *host)
{
    struct sim_net *net = host->net;
    struct socket *socket = MEM_NEW(struct socket);
    int at = take_slot(net);
    socket->fd = at | (int)(net->slots[at].uses & USES_MASK) << SOCKET_SLOT_BITS;
    net->slots[at].socket = socket;
    socket->host = host;
    list_add_tail(&host->sockets, &socket->link);
    list_init(&socket->ready_link);
    list_init(&socket->arrived);
    return socket;
}

void socket_free(struct socket *socket)
{
    give_slot(socket->host->net, socket->fd & (SLOTS_MAX - 1));
    list_remove(&socket->link);
    list_remove(&socket->ready_link);
    mem_free(socket);
}

struct socket *socket_listener(const struct sim_host *host, int port)
{
    LIST_EACH(node, &host->sockets)
    {
        struct socket *socket = LIST_ENTRY(node, struct socket, link);
        if (socket->conn == NULL && socket->port == port) {
            return socket;
        }
    }
    return NULL;
}

int sim_host_next_port(struct sim_host *host)
{
    do {
        host->next_port = host->next_port == PORT_MAX ? SIM_PORT_FIRST : host->next_port + 1;
    } while (socket_listener(host, host->next_port) != NULL);
    return host->next_port;
}

/* ---- readiness ---- */

bool socket_can_read(const struct socket *socket)
{
    if (socket->conn == NULL) {
        return socket->arrived_count > 0;
    }
    const struct conn_end *end = socket_end(socket);
    return end->error != 0 || end->peer_ended || byte_queue_len(&end->received) > 0;
}

bool socket_can_write(const struct socket *socket)
{
    if (socket->conn == NULL) {
        return false;
    }
    const struct conn_end *end = socket_end(socket);
    return end->error != 0 || (end->open && pipe_room(end) > 0);
}

bool socket_hangs_up(const struct socket *socket)
{
    return socket->conn != NULL &&
           (socket_end(socket)->error != 0 || socket_end(socket)->peer_ended);
}
