/* Following and trying dynamic settings; see dynamic.h. */
#include "controller/dynamic.h"

#include <stdio.h>

#include "controller/server_struct.h"
#include "daemon/settings/providers.h"

enum { RETRY_MS = 1000 };

/* ---- following ---- */

/* Images are changed in place, so only the contents tell whether the values have changed. */
static void put_stored(const struct controller_server *s, struct buf *out)
{
    char id[16];
    (void)snprintf(id, sizeof id, "%" PRId32, s->config.node_id);
    const struct metadata_config_resource *own = metadata_config_resource(
        controller_committed(s->controller), METADATA_CONFIG_BROKER, slice_str(id));
    for (size_t i = 0; own != NULL && i < own->count; i++) {
        buf_put_slice(out, own->entries[i].name);
        buf_put_u8(out, 0);
        buf_put_slice(out, own->entries[i].value);
        buf_put_u8(out, 0);
    }
}

/* Until it succeeds the file's settings stay: without controllers nobody could store a correction.
 */
static void retry_later(struct controller_dynamic *dynamic, struct slice problem)
{
    if (!slice_eq(problem, buf_slice(&dynamic->problem))) {
        log_error(dynamic->server->options.log, "controller", "stored settings cannot be applied",
                  "reason=\"%.*s\"", SLICE_ARG(problem));
        buf_reset(&dynamic->problem);
        buf_put_slice(&dynamic->problem, problem);
    }
    net_timer_set(&dynamic->apply, RETRY_MS);
}

static void apply(void *arg)
{
    struct controller_dynamic *dynamic = arg;
    struct controller_server *s = dynamic->server;
    struct settings *before = dynamic->settings;
    struct buf why = {0};
    dynamic->settings = settings_in_effect(s->options.settings, controller_committed(s->controller),
                                           s->config.node_id);
    const struct settings *given = s->options.settings;
    bool failed = providers_resolve_dynamic(dynamic->settings, given,
                                            before == NULL ? given : before, &why) != ERR_NONE;
    if (dynamic->has_caught_up) {
        daemon_secure_renew(s->front.secure, dynamic->settings);
    } else {
        size_t told = why.len;
        bool is_unusable =
            daemon_secure_restart(s->front.secure, dynamic->settings, &why) != ERR_NONE;
        why.len = failed ? told : why.len; /* the first reason is enough */
        failed = failed || is_unusable;
    }
    daemon_logins_renew(s->front.logins, dynamic->settings);
    if (failed && dynamic->has_caught_up) {
        log_error(s->options.log, "controller", "a dynamic setting keeps its previous value",
                  "reason=\"%.*s\"", SLICE_ARG(buf_slice(&why)));
    } else if (failed) {
        retry_later(dynamic, buf_slice(&why));
    } else {
        dynamic->has_caught_up = controller_is_registered(&s->registration);
    }
    buf_fini(&why);
    settings_free(before);
}

/* While the log is replayed at a start, only the last of many changes is applied. */
void controller_dynamic_poke(struct controller_dynamic *dynamic)
{
    struct buf now = {0};
    put_stored(dynamic->server, &now);
    if (!slice_eq(buf_slice(&now), buf_slice(&dynamic->stored))) {
        buf_reset(&dynamic->stored);
        buf_put_slice(&dynamic->stored, buf_slice(&now));
        net_timer_set(&dynamic->apply, 0);
    } else if (!dynamic->has_caught_up && !net_timer_is_set(&dynamic->apply)) {
        dynamic->has_caught_up = controller_is_registered(&dynamic->server->registration);
    }
    buf_fini(&now);
}

/* ---- trials ---- */

/* A broker's `listeners` may leave those of the controller beside it out, but not change them. */
static enum err keep_listeners(const struct controller_server *s, const struct settings *settings,
                               struct buf *why)
{
    struct arena arena = {0};
    struct buf ignored = {0};
    struct metadata_listener *now = NULL;
    struct metadata_listener *wanted = NULL;
    int now_count = 0;
    int count = 0;
    bool same = s->options.beside_broker;
    if (same &&
        metadata_controller_listeners_read(settings, &arena, &wanted, &count, &ignored) ==
            ERR_NONE &&
        metadata_controller_listeners_read(s->options.settings, &arena, &now, &now_count,
                                           &ignored) == ERR_NONE) {
        same = count == now_count;
        for (int i = 0; same && i < count; i++) {
            same = strcmp(now[i].name, wanted[i].name) == 0 &&
                   now[i].protocol == wanted[i].protocol &&
                   now[i].bind.port == wanted[i].bind.port &&
                   strcmp(now[i].bind.host, wanted[i].bind.host) == 0;
        }
    }
    if (!same) {
        buf_put_str(why, "The listeners of a controller are set in its file, and change with a "
                         "restart.");
    }
    buf_fini(&ignored);
    arena_fini(&arena);
    return same ? ERR_NONE : ERR_CONFIG;
}

static bool only_deletes(const struct daemon_trial *trial)
{
    for (size_t i = 0; i < trial->count; i++) {
        if (trial->changes[i].op != METADATA_CONFIG_DELETE) {
            return false;
        }
    }
    return true;
}

enum err controller_dynamic_try(void *server, const struct daemon_trial *trial, struct buf *why)
{
    const struct controller_server *s = server;
    if (daemon_trial_moves_listeners(trial) && !only_deletes(trial)) {
        TRY(keep_listeners(s, trial->settings, why));
    }
    for (int i = 0; i < s->config.listener_count; i++) {
        const struct metadata_listener *l = &s->config.listeners[i];
        if (metadata_protocol_has_sasl(l->protocol) &&
            daemon_trial_touches(trial, l->name, "sasl.")) {
            TRY(daemon_logins_try(trial->settings, l->name, why));
        }
    }
    return daemon_secure_try(s->front.secure, trial, NULL, why);
}

/* Can this node's settings for a listener of that name reach the endpoint? */
static bool find_security(struct controller_server *s, const struct metadata_endpoint *at,
                          const struct net_security **out)
{
    enum metadata_security_protocol protocol =
        (enum metadata_security_protocol)at->security_protocol;
    struct arena arena = {0};
    struct buf ignored = {0};
    *out = NULL;
    bool fits = protocol == METADATA_PLAINTEXT ||
                (daemon_secure_client(s->front.secure, arena_str(&arena, at->name), out,
                                      &ignored) == ERR_NONE &&
                 ((*out)->tls != NULL) == metadata_protocol_has_tls(protocol) &&
                 ((*out)->login != NULL) == metadata_protocol_has_sasl(protocol));
    buf_fini(&ignored);
    arena_fini(&arena);
    return fits;
}

static struct daemon_alter_route route_to(struct controller_server *s,
                                          struct metadata_endpoints endpoints, const char *listener)
{
    struct daemon_alter_route route = {.who = DAEMON_ALTER_THERE};
    const struct metadata_endpoint *at =
        listener == NULL ? NULL : metadata_endpoint_find(endpoints, slice_str(listener));
    at = at == NULL && endpoints.count > 0 ? &endpoints.items[0] : at;
    route.at = at != NULL && find_security(s, at, &route.security) ? at : NULL;
    return route;
}

/* A broker that forwards a change has had it tried, unless it is for a node that is no broker. */
static struct daemon_alter_route route(void *arg, int32_t id, bool forwarded)
{
    struct controller_server *s = arg;
    const struct metadata_image *image = controller_committed(s->controller);
    const struct metadata_broker *broker = metadata_broker(image, id);
    const struct metadata_controller *controller = metadata_controller(image, id);
    bool is_active = controller_is_active(s->controller);
    if (id == s->config.node_id && !s->options.beside_broker) {
        return (struct daemon_alter_route){.who = DAEMON_ALTER_HERE};
    }
    if (is_active && broker != NULL && !broker->fenced && !forwarded) {
        return route_to(s, broker->endpoints,
                        settings_str(s->options.settings, "inter.broker.listener.name"));
    }
    if (is_active && broker == NULL && controller != NULL && id != s->config.node_id) {
        return route_to(s, controller->record.endpoints, s->config.listeners[0].name);
    }
    return (struct daemon_alter_route){.who = DAEMON_ALTER_NOBODY};
}

/* ---- life ---- */

static const struct metadata_image *committed_image(void *arg)
{
    const struct controller_server *s = arg;
    return controller_committed(s->controller);
}

void controller_dynamic_init(struct controller_dynamic *dynamic, struct controller_server *server)
{
    *dynamic = (struct controller_dynamic){.server = server,
                                           .alterer = {.loop = server->options.loop,
                                                       .log = server->options.log,
                                                       .node_id = server->config.node_id,
                                                       .given = server->options.settings,
                                                       .to_controllers = server->security,
                                                       .image = committed_image,
                                                       .route = route,
                                                       .try_here = controller_dynamic_try,
                                                       .arg = server}};
    daemon_alterer_init(&dynamic->alterer);
    net_timer_init(&dynamic->apply, server->options.loop, apply, dynamic);
}

void controller_dynamic_stop(struct controller_dynamic *dynamic)
{
    daemon_alterer_fini(&dynamic->alterer);
}

void controller_dynamic_fini(struct controller_dynamic *dynamic)
{
    if (dynamic->server != NULL) {
        net_timer_stop(&dynamic->apply);
    }
    settings_free(dynamic->settings);
    buf_fini(&dynamic->stored);
    buf_fini(&dynamic->problem);
}
