/* See tcp.h. */
#include "base/tcp.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

enum err tcp_resolve(const char *host, int port, struct tcp_addresses *out, struct buf *why)
{
    char service[16];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *all;
    (void)snprintf(service, sizeof service, "%d", port);
    out->count = 0;
    int error = getaddrinfo(host, service, &hints, &all);
    if (error != 0) {
        buf_put_str(why, gai_strerror(error));
        return ERR_CLOSED;
    }
    for (const struct addrinfo *at = all; at != NULL && out->count < TCP_ADDRESSES_MAX;
         at = at->ai_next) {
        struct tcp_address *address = &out->items[out->count++];
        address->len = at->ai_addrlen;
        memcpy(&address->bytes, at->ai_addr, at->ai_addrlen);
    }
    freeaddrinfo(all);
    return ERR_NONE;
}

void tcp_keep_alive(int fd)
{
    static const int on = 1;
    static const int idle_max_s = 60;
    int idle_s = 0;
    socklen_t size = sizeof idle_s;
    if (getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, &size) != 0 || idle_s > idle_max_s) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_max_s, sizeof idle_max_s);
    }
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

/* Returns 0 or an errno. */
static int connect_socket(int fd, const struct tcp_address *address, int timeout_ms)
{
    struct pollfd wanted = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof error;
    if (connect(fd, (const struct sockaddr *)&address->bytes, address->len) != 0 &&
        errno != EINPROGRESS) {
        return errno;
    }
    if (poll(&wanted, 1, timeout_ms) <= 0) {
        return ETIMEDOUT;
    }
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 ? errno : error;
}

enum err tcp_connect(const struct tcp_address *address, int timeout_ms, int *fd, struct buf *why)
{
    static const int on = 1;
    *fd = socket(address->bytes.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    int error = *fd < 0 ? errno : connect_socket(*fd, address, timeout_ms);
    if (*fd >= 0 && error != 0) {
        close(*fd);
        *fd = -1;
    }
    if (*fd < 0) {
        buf_put_str(why, strerror(error));
        return ERR_CLOSED;
    }
    (void)setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    tcp_keep_alive(*fd);
    return ERR_NONE;
}
