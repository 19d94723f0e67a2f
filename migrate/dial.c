/* See dial.h. */
#include "migrate/dial.h"

#include <poll.h>
#include <unistd.h>

#include "base/tcp.h"

enum { PROBE_CONNECT_MS = 3000, PROBE_CLOSE_MS = 500 };

bool migrate_is_listening(const struct metadata_address *address)
{
    struct buf why = {0};
    struct tcp_addresses all;
    bool is_listening = false;
    (void)!tcp_resolve(address->host, address->port, &all, &why);
    for (size_t i = 0; i < all.count && !is_listening; i++) {
        struct pollfd closed = {.events = POLLRDHUP};
        if (tcp_connect(&all.items[i], PROBE_CONNECT_MS, &closed.fd, &why) == ERR_NONE) {
            is_listening = poll(&closed, 1, PROBE_CLOSE_MS) <= 0;
            close(closed.fd);
        }
    }
    buf_fini(&why);
    return is_listening;
}
