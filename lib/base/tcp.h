/* TCP connections for threads and commands that may block. A caller goes through a host's addresses
 * itself, because a server can also fail after it has accepted. Not for pure code.
 *
 * Errors: CLOSED, with the cause in `why`. */
#ifndef BASE_TCP_H
#define BASE_TCP_H

#include <sys/socket.h>

#include "base/buf.h"
#include "base/err.h"

enum { TCP_ADDRESSES_MAX = 32 }; /* of one host; further ones are not used */

struct tcp_address {
    struct sockaddr_storage bytes;
    socklen_t len;
};

struct tcp_addresses {
    struct tcp_address items[TCP_ADDRESSES_MAX];
    size_t count;
};

/* At least one address, or none after an error. */
enum err tcp_resolve(const char *host, int port, struct tcp_addresses *out,
                     struct buf *why) MUST_USE;

/* A connected, non-blocking socket, or -1 after an error. */
enum err tcp_connect(const struct tcp_address *address, int timeout_ms, int *fd,
                     struct buf *why) MUST_USE;

/* Probes the connection when it has been idle for 60 s, or sooner if the system says so. Firewalls
 * forget idle connections after minutes, and Linux would first probe after two hours. Accepted
 * sockets inherit this from their listener. It does not block. */
void tcp_keep_alive(int fd);

#endif
