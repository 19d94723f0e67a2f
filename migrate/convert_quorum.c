/* The controllers' listener, and their settings; see convert.h.
 *
 * That listener is secured as the one between brokers is: the same protocol, key stores and
 * credentials, and therefore the same principals. */
#include <ctype.h>

#include "base/text.h"
#include "daemon/login/node_login.h"
#include "metadata/settings/roles.h"
#include "metadata/settings/rows.h"
#include "migrate/convert_private.h"
#include "security/sasl/client.h"
#include "security/sasl/secret.h"

#define PROTOCOL_MAP "listener.security.protocol.map"
#define USUAL_PROTOCOLS \
    "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"
#define MECHANISM "sasl.mechanism.controller.protocol"
#define LISTENER_PREFIX "listener.name."

/* "listener.name.internal." */
static const char *prefix_of(struct arena *arena, const char *listener)
{
    char *prefix = arena_printf(arena, LISTENER_PREFIX "%s.", listener);
    for (char *at = prefix; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return prefix;
}

static const char *address_text(struct arena *arena, const struct metadata_address *address)
{
    return arena_printf(arena, strchr(address->host, ':') == NULL ? "%s:%d" : "[%s]:%d",
                        address->host, address->port);
}

/* ---- on a broker ---- */

/* CONTROLLER is a usual name for the listener of control.plane.listener.name. */
static const char *choose_name(struct converting *c, const char *map)
{
    for (struct slice item, rest = slice_str(map); settings_next_item(&rest, &item);) {
        if (text_begins_any_case(arena_str(c->arena, item), "CONTROLLER:")) {
            return "QUORUM";
        }
    }
    return "CONTROLLER";
}

static void copy_security(struct converting *c, const char *from, const char *to)
{
    for (size_t i = 0, count = c->lines.count; i < count; i++) {
        struct settings_line line = c->lines.items[i];
        const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line.name));
        if (text_begins_any_case(line.name, from) && row != NULL &&
            (text_begins_any_case(row->name, "ssl.") || text_begins_any_case(row->name, "sasl."))) {
            convert_set(&c->lines, arena_printf(c->arena, "%s%s", to, line.name + strlen(from)),
                        line.value);
        }
    }
}

/* `opening` has the opening quote. */
static void put_quoted(struct buf *out, const char *before, struct slice text)
{
    buf_put_str(out, before);
    text_put_quoted(out, text);
}

static const char *jaas_setting(struct arena *arena, const char *listener, const char *mechanism)
{
    const char *path = arena_printf(arena, "%s.%s", listener, mechanism);
    return arena_printf(arena, "%ssasl.jaas.config", prefix_of(arena, path));
}

/* The cluster's SCRAM users are in the log that the controllers have yet to agree on, so their
 * listener gets the brokers' user in a JAAS entry. Returns its mechanism. Inside TLS, and with a
 * password of its own, that is PLAIN: nodes that 0.3.0 has set up use it. */
static const char *add_own_user(struct converting *c, const struct sasl_login *login,
                                const char *listener, bool has_tls)
{
    const char *given = c->options->controller_password;
    bool is_plain = has_tls || given != NULL;
    const char *mechanism = is_plain ? "PLAIN" : sasl_mechanism_name(login->mechanism);
    struct slice password = slice_str(given != NULL ? given : login->password);
    struct buf text = {0};
    buf_printf(&text, "org.apache.kafka.common.security.%s required",
               is_plain ? "plain.PlainLoginModule" : "scram.ScramLoginModule");
    put_quoted(&text, " username=", slice_str(login->user));
    put_quoted(&text, " password=", password);
    put_quoted(&text, " ", slice_str(arena_printf(c->arena, "user_%s", login->user)));
    put_quoted(&text, "=", password);
    convert_set(&c->lines, jaas_setting(c->arena, listener, mechanism),
                arena_printf(c->arena, "%.*s;", SLICE_ARG(buf_slice(&text))));
    migrate_find(c->options->findings, MIGRATE_NOTE, convert_about(c, MECHANISM),
                 "the controllers' listener uses %s, with the users in their files. The new files "
                 "hold a password of %s; if other brokers have other users, add those to the "
                 "controllers' files%s",
                 mechanism, login->user,
                 is_plain && !has_tls ? ". That password is sent in clear text: without "
                                        "--controller-password, the listener uses SCRAM"
                                      : "");
    secret_buf_fini(&text);
    return mechanism;
}

/* Credentials that cannot be read are reported by the start check. */
static void add_sasl(struct converting *c, const char *between_brokers, const char *listener,
                     bool has_tls)
{
    const char *name = settings_str(c->broker->settings, "sasl.mechanism.inter.broker.protocol");
    struct sasl_login *login;
    struct buf why = {0};
    if (daemon_node_login(c->broker->settings, between_brokers, &login, &why) == ERR_NONE &&
        login != NULL && sasl_mechanism_is_scram(login->mechanism)) {
        name = add_own_user(c, login, listener, has_tls);
    }
    sasl_login_free(login);
    buf_fini(&why);
    convert_set(&c->lines, MECHANISM, name);
    convert_set(&c->lines,
                arena_printf(c->arena, "%ssasl.enabled.mechanisms", prefix_of(c->arena, listener)),
                name);
}

void convert_check_scram(struct converting *c)
{
    const struct settings *old = c->broker->settings;
    enum metadata_security_protocol protocol;
    struct buf why = {0};
    bool is_scram =
        metadata_listener_protocol(old, migrate_inter_broker_listener(old), &protocol, &why) ==
            ERR_NONE &&
        metadata_protocol_has_sasl(protocol) &&
        text_begins_any_case(settings_str(old, "sasl.mechanism.inter.broker.protocol"), "SCRAM");
    if (c->options->controller_password != NULL && !is_scram) {
        migrate_find(c->options->findings, MIGRATE_STOP, convert_about(c, MECHANISM),
                     "--controller-password is only for brokers that use SCRAM among themselves");
    }
    buf_fini(&why);
}

void convert_add_quorum(struct converting *c)
{
    const struct settings *old = c->broker->settings;
    const char *between = migrate_inter_broker_listener(old);
    const char *map =
        settings_is_set(old, PROTOCOL_MAP) ? settings_str(old, PROTOCOL_MAP) : USUAL_PROTOCOLS;
    const char *name = choose_name(c, map);
    const char *voters = "";
    enum metadata_security_protocol protocol;
    struct buf why = {0};
    for (size_t i = 0; i < c->options->controller_count; i++) {
        const struct metadata_quorum_address *voter = &c->options->controllers[i];
        voters = arena_printf(c->arena, "%s%s%" PRId32 "@%s", voters, i == 0 ? "" : ",", voter->id,
                              address_text(c->arena, &voter->address));
    }
    convert_set(&c->lines, "controller.quorum.voters", voters);
    convert_set(&c->lines, "controller.listener.names", name);
    if (metadata_listener_protocol(old, between, &protocol, &why) != ERR_NONE) {
        migrate_find(c->options->findings, MIGRATE_STOP, slice_str(c->broker->file), "%.*s",
                     SLICE_ARG(buf_slice(&why)));
        buf_fini(&why);
        return;
    }
    convert_set(&c->lines, PROTOCOL_MAP,
                arena_printf(c->arena, "%s,%s:%s", map, name, metadata_protocol_name(protocol)));
    copy_security(c, prefix_of(c->arena, between), prefix_of(c->arena, name));
    if (metadata_protocol_has_sasl(protocol)) {
        add_sasl(c, between, name, metadata_protocol_has_tls(protocol));
    }
}

/* ---- on a controller ---- */

static bool is_of_brokers_only(const char *name, const char *own_prefix)
{
    static const char *const prefixes[] = {
        "advertised.",  "craft.http.", "inter.broker.listener.", "log.dir", "metadata.log.dir",
        "log.cleaner.", "replica.",    LISTENER_PREFIX};
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        if (text_begins_any_case(name, prefixes[i])) {
            return !text_begins_any_case(name, own_prefix);
        }
    }
    return settings_roles_of(name) == SETTINGS_BROKER;
}

static bool has_own_scram_users(const struct settings_lines *lines, const char *listener)
{
    const char *mechanism = settings_lines_get(lines, MECHANISM);
    const char *entry =
        mechanism == NULL || !text_begins_any_case(mechanism, "SCRAM")
            ? NULL
            : settings_lines_get(lines, jaas_setting(lines->arena, listener, mechanism));
    return entry != NULL && strstr(entry, " \"user_") != NULL;
}

struct settings_lines migrate_convert_controller(const struct settings_lines *of_broker,
                                                 const struct metadata_quorum_address *controller,
                                                 const char *dir, struct slice cluster_id)
{
    struct arena *arena = of_broker->arena;
    struct settings_lines lines = {.arena = arena};
    const char *name = settings_lines_get(of_broker, "controller.listener.names");
    const char *prefix = prefix_of(arena, name);
    for (size_t i = 0; i < of_broker->count; i++) {
        const struct settings_line *line = &of_broker->items[i];
        if (!is_of_brokers_only(line->name, prefix)) {
            *settings_lines_add(&lines, slice_str(line->name), slice_str(line->value)) = *line;
        }
    }
    if (has_own_scram_users(of_broker, name)) {
        convert_set(&lines, "craft.controller.scram.users", "jaas");
    }
    convert_set(&lines, "process.roles", "controller");
    convert_set(&lines, "node.id", arena_printf(arena, "%" PRId32, controller->id));
    convert_set(&lines, "listeners",
                arena_printf(arena, "%s://%s", name, address_text(arena, &controller->address)));
    convert_set(&lines, "log.dirs", dir);
    convert_set(&lines, "craft.migration.cluster.id", arena_str(arena, cluster_id));
    return lines;
}
