/* See node_login.h. */
#include "daemon/login/node_login.h"

#include "daemon/login/login_scram.h"
#include "daemon/login/login_settings.h"
#include "metadata/settings/addresses.h"
#include "security/sasl/client.h"

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

/* It elects itself and reads its users without asking anybody; only brokers authenticate to it. */
static bool is_only_controller(const struct settings *settings, struct arena *arena)
{
    char **voters = settings_list(settings, "controller.quorum.voters", arena);
    char **servers = settings_list(settings, "controller.quorum.bootstrap.servers", arena);
    char **named = voters[0] != NULL ? voters : servers;
    return named[0] == NULL || named[1] == NULL;
}

bool daemon_controllers_use_stored_scram(const struct settings *settings)
{
    struct arena arena = {0};
    struct buf why = {0};
    const char *listener = settings_list(settings, "controller.listener.names", &arena)[0];
    const char *name = settings_str(settings, "sasl.mechanism.controller.protocol");
    enum metadata_security_protocol protocol;
    enum sasl_mechanism mechanism;
    bool is_scram = listener != NULL && !login_scram_is_from_jaas(settings, listener) &&
                    metadata_listener_protocol(settings, listener, &protocol, &why) == ERR_NONE &&
                    metadata_protocol_has_sasl(protocol) &&
                    sasl_mechanism_parse(slice_str(name), &mechanism) &&
                    sasl_mechanism_is_scram(mechanism);
    buf_fini(&why);
    arena_fini(&arena);
    return is_scram;
}

/* The mechanism by which nodes log in there. */
static enum err read_mechanism(const struct settings *settings, const char *listener,
                               struct arena *arena, enum sasl_mechanism *out, struct buf *why)
{
    char **controllers = settings_list(settings, "controller.listener.names", arena);
    char **roles = settings_list(settings, "process.roles", arena);
    const char *setting = metadata_names_contain(controllers, listener)
                              ? "sasl.mechanism.controller.protocol"
                              : "sasl.mechanism.inter.broker.protocol";
    const char *name = settings_str(settings, setting);
    if (!sasl_mechanism_parse(slice_str(name), out)) {
        return REFUSE(why,
                      "%s = %s: nodes authenticate by PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, "
                      "OAUTHBEARER or GSSAPI",
                      setting, name);
    }
    bool of_brokers =
        metadata_names_contain(roles, "broker") && !metadata_names_contain(controllers, listener);
    if (sasl_mechanism_is_scram(*out) && metadata_names_contain(roles, "controller") &&
        !of_brokers && !login_scram_is_from_jaas(settings, listener) &&
        !is_only_controller(settings, arena)) {
        return REFUSE(
            why,
            "%s = %s: controllers cannot authenticate each other by SCRAM with the users "
            "in the log that they have yet to read; set craft.controller.scram.users=jaas, "
            "and add user_NAME=\"password\" to the listener's JAAS entry",
            setting, name);
    }
    return ERR_NONE;
}

enum err daemon_node_login(const struct settings *settings, const char *listener,
                           struct sasl_login **out, struct buf *why)
{
    *out = NULL;
    struct arena arena = {0};
    struct jaas_entry entry;
    struct login_place at = {settings, listener, SASL_PLAIN};
    enum err e = read_mechanism(settings, listener, &arena, &at.mechanism, why);
    if (e == ERR_NONE) {
        e = login_jaas(&at, &arena, &entry, why);
    }
    if (e == ERR_NONE) {
        struct sasl_login_from from = {
            .mechanism = at.mechanism,
            .entry = &entry,
            .endpoint = login_value(&at, "sasl.oauthbearer.token.endpoint.url"),
            .service = login_value(&at, "sasl.kerberos.service.name"),
            .client_id = login_value(&at, "sasl.oauthbearer.client.credentials.client.id"),
            .client_secret = login_value(&at, "sasl.oauthbearer.client.credentials.client.secret"),
            .scope = login_value(&at, "sasl.oauthbearer.scope")};
        e = sasl_login_read(&from, out, why);
        if (e != ERR_NONE) {
            buf_printf(why, " (nodes authenticate on the listener %s)", listener);
        }
    }
    arena_fini(&arena);
    return e;
}
