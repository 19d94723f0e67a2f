/* See dial.h. */
#include "migrate/dial.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PROBE_CONNECT_MS = 3000, PROBE_CLOSE_MS = 500 };

/* Returns 0 or an errno. */
static int connect_socket(int fd, const struct addrinfo *address, int timeout_ms)
{
    struct pollfd wanted = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof error;
    if (connect(fd, address->ai_addr, address->ai_addrlen) != 0 && errno != EINPROGRESS) {
        return errno;
    }
    if (poll(&wanted, 1, timeout_ms) <= 0) {
        return ETIMEDOUT;
    }
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 ? errno : error;
}

enum err migrate_dial(const struct metadata_address *address, int timeout_ms, int *fd,
                      struct buf *why)
{
    static const int on = 1;
    char port[16];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *all;
    (void)snprintf(port, sizeof port, "%d", address->port);
    *fd = -1;
    int error = getaddrinfo(address->host, port, &hints, &all);
    if (error != 0) {
        buf_put_str(why, gai_strerror(error));
        return ERR_CLOSED;
    }
    for (const struct addrinfo *at = all; at != NULL && *fd < 0; at = at->ai_next) {
        *fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        error = *fd < 0 ? errno : connect_socket(*fd, at, timeout_ms);
        if (*fd >= 0 && error != 0) {
            close(*fd);
            *fd = -1;
        }
    }
    freeaddrinfo(all);
    if (*fd < 0) {
        buf_put_str(why, strerror(error));
        return ERR_CLOSED;
    }
    (void)setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return ERR_NONE;
}

bool migrate_is_listening(const struct metadata_address *address)
{
    struct buf why = {0};
    struct pollfd closed = {.events = POLLRDHUP};
    bool is_listening = migrate_dial(address, PROBE_CONNECT_MS, &closed.fd, &why) == ERR_NONE;
    if (is_listening) {
        is_listening = poll(&closed, 1, PROBE_CLOSE_MS) <= 0;
        close(closed.fd);
    }
    buf_fini(&why);
    return is_listening;
}
