/* See listeners.h. A list that cannot be parsed is left as it is, for the node to reject. */
#include "cli/commands/run/listeners.h"

#include <strings.h>

#include "base/grow.h"
#include "metadata/settings/rows.h"

#define PROTOCOL_MAP "listener.security.protocol.map"

enum { CONTROLLER_PORT = 9093 };

struct listener {
    const char *name;
    const char *text;                /* NAME://HOST:PORT */
    struct metadata_address address; /* host NULL: not understood */
};

/* Takes the next listener off a list. */
static bool next(const struct run_draft *d, struct slice *rest, struct listener *out)
{
    struct slice item;
    if (rest->len == 0 || !settings_next_item(rest, &item)) {
        return false;
    }
    char *name = arena_str(d->arena, item);
    *out = (struct listener){.name = name, .text = arena_str(d->arena, item)};
    char *separator = strstr(name, "://");
    if (separator != NULL) {
        *separator = '\0';
        if (!metadata_address_parse(d->arena, slice_str(separator + 3), &out->address)) {
            out->address.host = NULL;
        }
    }
    return true;
}

static const char *append(const struct run_draft *d, const char *list, const char *item)
{
    return list == NULL ? item : arena_printf(d->arena, "%s,%s", list, item);
}

static const char *with_host(const struct run_draft *d, const struct listener *l, const char *host)
{
    return l->address.host == NULL
               ? l->text
               : arena_printf(d->arena, "%s://%s:%d", l->name, host, l->address.port);
}

static bool is_wildcard(const struct listener *l)
{
    const char *host = l->address.host;
    return host != NULL &&
           (host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0);
}

static bool is_broker(const struct run_draft *d)
{
    const char *roles = run_draft_get(d, "process.roles");
    return roles == NULL || settings_list_has(slice_str(roles), "broker");
}

void run_listeners_derive(struct run_draft *d)
{
    if (!is_broker(d)) {
        return;
    }
    const char *derived = NULL;
    struct slice rest = slice_str(run_draft_get(d, "advertised.listeners"));
    for (struct listener l; next(d, &rest, &l);) {
        derived = append(d, derived, with_host(d, &l, "0.0.0.0"));
    }
    run_draft_default(d, "listeners", derived != NULL ? derived : "PLAINTEXT://:9092");
}

static bool is_port_taken(const struct run_draft *d, int port)
{
    struct slice rest = slice_str(run_draft_get(d, "listeners"));
    for (struct listener l; next(d, &rest, &l);) {
        if (l.address.port == port) {
            return true;
        }
    }
    return false;
}

/* What the protocol map says about a listener; NULL: nothing. */
static const char *mapped_protocol(const struct run_draft *d, const char *name)
{
    size_t len = strlen(name);
    struct slice rest = slice_str(run_draft_get(d, PROTOCOL_MAP));
    for (struct slice item; rest.len > 0 && settings_next_item(&rest, &item);) {
        const char *pair = arena_str(d->arena, item);
        if (strncasecmp(pair, name, len) == 0 && pair[len + strspn(pair + len, " ")] == ':') {
            return arena_str(d->arena, settings_trim(slice_str(strchr(pair, ':') + 1)));
        }
    }
    return NULL;
}

const char *run_listeners_add_controller(struct run_draft *d)
{
    run_draft_default(d, "controller.listener.names", "CONTROLLER");
    char *name = arena_str(d->arena, slice_str(run_draft_get(d, "controller.listener.names")));
    name[strcspn(name, ", ")] = '\0';
    const char *listeners = run_draft_get(d, "listeners");
    struct slice rest = slice_str(listeners);
    for (struct listener l; next(d, &rest, &l);) {
        if (l.address.host != NULL && strcasecmp(l.name, name) == 0) {
            return is_wildcard(&l) ? arena_printf(d->arena, "127.0.0.1:%d", l.address.port)
                                   : l.text + strlen(l.name) + strlen("://");
        }
    }
    int port = CONTROLLER_PORT;
    while (is_port_taken(d, port)) {
        port++;
    }
    const char *address = arena_printf(d->arena, "127.0.0.1:%d", port);
    run_draft_set(d, "listeners",
                  append(d, listeners, arena_printf(d->arena, "%s://%s", name, address)), NULL);
    const char *map = run_draft_get(d, PROTOCOL_MAP);
    if (mapped_protocol(d, name) == NULL) {
        map = map != NULL ? map
                          : "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,"
                            "SASL_SSL:SASL_SSL";
        run_draft_set(d, PROTOCOL_MAP, arena_printf(d->arena, "%s,%s:PLAINTEXT", map, name), NULL);
    }
    return address;
}

void run_listeners_advertise(struct run_draft *d)
{
    const char *given = run_draft_get(d, "advertised.listeners");
    const char *advertised = NULL;
    const char *host = NULL;
    struct slice rest = slice_str(given != NULL ? given : run_draft_get(d, "listeners"));
    for (struct listener l; is_broker(d) && next(d, &rest, &l);) {
        if (given == NULL && run_listeners_is_controller(d, l.name)) {
            continue;
        }
        /* An advertised 0.0.0.0 is a mistake that the node explains. */
        bool needs_host = is_wildcard(&l) && (given == NULL || l.address.host[0] == '\0');
        if (needs_host && host == NULL) {
            host = d->container->host_name(d->container->arg);
        }
        advertised = append(d, advertised, needs_host ? with_host(d, &l, host) : l.text);
    }
    if (host != NULL) {
        run_draft_set(d, "advertised.listeners", advertised, NULL);
    }
}

const char **run_listeners_names(const struct run_draft *d)
{
    const char **names = NULL;
    size_t count = 0;
    struct slice rest = slice_str(run_draft_get(d, "listeners"));
    for (struct listener l; next(d, &rest, &l);) {
        if (!run_listeners_is_controller(d, l.name)) {
            names = GROW(d->arena, names, count);
            names[count++] = l.name;
        }
    }
    rest = slice_str(run_draft_get(d, "controller.listener.names"));
    for (struct listener l; next(d, &rest, &l);) {
        names = GROW(d->arena, names, count);
        names[count++] = l.name;
    }
    names = GROW(d->arena, names, count);
    names[count] = NULL;
    return names;
}

bool run_listeners_is_known(const struct run_draft *d, const char *name)
{
    enum metadata_security_protocol protocol;
    return mapped_protocol(d, name) != NULL || metadata_protocol_parse(name, &protocol) ||
           run_listeners_is_controller(d, name);
}

bool run_listeners_is_controller(const struct run_draft *d, const char *name)
{
    const char *names = run_draft_get(d, "controller.listener.names");
    return names != NULL && settings_list_has(slice_str(names), name);
}

enum metadata_security_protocol run_listeners_protocol(const struct run_draft *d, const char *name)
{
    const char *mapped = mapped_protocol(d, name);
    enum metadata_security_protocol protocol;
    return metadata_protocol_parse(mapped != NULL ? mapped : name, &protocol) ? protocol
                                                                              : METADATA_PLAINTEXT;
}

bool run_listeners_any(const struct run_draft *d, bool (*has)(enum metadata_security_protocol))
{
    for (const char **name = run_listeners_names(d); *name != NULL; name++) {
        if (has(run_listeners_protocol(d, *name))) {
            return true;
        }
    }
    return false;
}

bool run_listeners_are_secured(const struct run_draft *d)
{
    return run_listeners_any(d, metadata_protocol_has_tls) ||
           run_listeners_any(d, metadata_protocol_has_sasl);
}
