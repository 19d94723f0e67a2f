/* One datagram to a Unix socket; see notify.h. */
#include "daemon/notify.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void daemon_notify(const char *socket_name, const char *text)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t len = socket_name == NULL ? 0 : strlen(socket_name);
    bool is_known = len > 1 && len < sizeof address.sun_path &&
                    (socket_name[0] == '/' || socket_name[0] == '@');
    if (!is_known) {
        return;
    }
    memcpy(address.sun_path, socket_name, len);
    if (socket_name[0] == '@') { /* a name that is in no directory */
        address.sun_path[0] = '\0';
    }
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
        (void)!sendto(fd, text, strlen(text), MSG_NOSIGNAL, (struct sockaddr *)&address, size);
        close(fd);
    }
}
