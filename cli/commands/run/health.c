/* See health.h. */
#include "cli/commands/run/health.h"

#include <errno.h>
#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include "metadata/settings/addresses.h"

enum { TIMEOUT_S = 2 };

/* The kernel completes connections to a bound port by itself. Only a node that accepts them closes
 * one that we have ended, whatever the listener's protocol. Returns 0 or an errno. */
static int probe(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) {
        return errno;
    }
    struct timeval timeout = {.tv_sec = TIMEOUT_S};
    char byte;
    bool is_accepted = setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
                       setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
                       connect(fd, address->ai_addr, address->ai_addrlen) == 0 &&
                       shutdown(fd, SHUT_WR) == 0 && recv(fd, &byte, 1, 0) >= 0;
    int error = is_accepted ? 0 : errno;
    close(fd);
    return error;
}

static void check_listener(struct cli *cli, const char *listener)
{
    const char *separator = strstr(listener, "://");
    struct metadata_address address;
    if (separator == NULL ||
        !metadata_address_parse(&cli->arena, slice_str(separator + 3), &address)) {
        cli_fail(cli, "%s is not a listener", listener);
    }
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all = NULL;
    int error = getaddrinfo(address.host[0] == '\0' ? "127.0.0.1" : address.host,
                            arena_printf(&cli->arena, "%d", address.port), &hints, &all);
    if (error != 0) {
        cli_fail(cli, "%s: %s", listener, gai_strerror(error));
    }
    error = ECONNREFUSED;
    for (const struct addrinfo *at = all; at != NULL && error != 0; at = at->ai_next) {
        error = probe(at);
    }
    freeaddrinfo(all);
    if (error != 0) {
        cli_fail(cli, "%s: %s", listener, error == EAGAIN ? "does not serve yet" : strerror(error));
    }
}

void run_health_check(struct cli *cli, const struct settings *settings)
{
    char **roles = settings_list(settings, "process.roles", &cli->arena);
    char **of_controllers = settings_list(settings, "controller.listener.names", &cli->arena);
    for (char **at = settings_list(settings, "listeners", &cli->arena); *at != NULL; at++) {
        const char *name = arena_str(&cli->arena, slice_of(*at, strcspn(*at, ":")));
        if (!metadata_names_contain(roles, "broker") ||
            !metadata_names_contain(of_controllers, name)) {
            check_listener(cli, *at);
        }
    }
}
