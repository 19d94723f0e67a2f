/* Limits of connections; see limits.h. */
#include "daemon/settings/limits.h"

#include <stdlib.h>

#include "metadata/settings/settings.h"

static const char per_ip[] = "max.connections.per.ip";
static const char per_ip_overrides[] = "max.connections.per.ip.overrides";

/* To a server 0 is no limit, to a setting nobody; and its highest value is none. */
static int read_limit(const char *text)
{
    int limit = (int)strtol(text, NULL, 10);
    return limit == 0 ? -1 : limit == INT32_MAX ? 0 : limit;
}

struct net_connection_limits daemon_limits_of_listener(const struct settings *settings,
                                                       const char *listener)
{
    struct net_connection_limits limits = {
        .connections_max = read_limit(settings_listener_str(settings, listener, "max.connections")),
        .accepts_per_second_max =
            read_limit(settings_listener_str(settings, listener, "max.connection.creation.rate"))};
    if (settings_listener_is_set(settings, listener, per_ip) ||
        settings_listener_is_set(settings, listener, per_ip_overrides)) {
        limits.connections_per_ip_max =
            read_limit(settings_listener_str(settings, listener, per_ip));
        limits.per_ip_overrides = settings_listener_str(settings, listener, per_ip_overrides);
    }
    return limits;
}

enum err daemon_limits_apply(struct net_server *server, const struct settings *settings,
                             struct buf *why)
{
    struct net_connection_limits limits = {
        .connections_max = read_limit(settings_str(settings, "max.connections")),
        .connections_per_ip_max = read_limit(settings_str(settings, per_ip)),
        .accepts_per_second_max =
            read_limit(settings_str(settings, "max.connection.creation.rate")),
        .per_ip_overrides = settings_str(settings, per_ip_overrides)};
    struct net_error error;
    enum err e = net_server_set_limits(server, &limits, &error);
    if (e != ERR_NONE) {
        buf_put_str(why, error.text);
    }
    return e;
}

bool daemon_limits_are_overrides(struct slice name)
{
    size_t len = strlen(per_ip_overrides);
    return name.len >= len && memcmp(name.data + name.len - len, per_ip_overrides, len) == 0;
}

enum err daemon_limits_try(const char *value, struct buf *why)
{
    struct net_server *unused = net_server_new(&(struct net_server_options){0});
    struct net_error error;
    enum err e = net_server_set_limits(
        unused, &(struct net_connection_limits){.per_ip_overrides = value}, &error);
    if (e != ERR_NONE) {
        buf_put_str(why, error.text);
    }
    net_server_free(unused);
    return e == ERR_NONE ? ERR_NONE : ERR_CONFIG;
}
