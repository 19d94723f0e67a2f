/* See bitnami.h. */
#include "cli/commands/run/bitnami.h"

#include <ctype.h>
#include <strings.h>

#include "base/grow.h"
#include "base/text.h"
#include "cli/commands/run/listeners.h"
#include "metadata/settings/rows.h"

#define MODULES "org.apache.kafka.common.security."
#define JAAS_FILE "kafka_jaas.conf"

struct users {
    struct run_user *items;
    size_t count;
};

bool run_bitnami_has_variable(const char *name)
{
    static const char *const prefixes[] = {
        "KAFKA_CERTIFICATE_PASSWORD", "KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_PASSWORDS",
        "KAFKA_CLIENT_USERS",         "KAFKA_CONTROLLER_PASSWORD",  "KAFKA_CONTROLLER_USER",
        "KAFKA_ENABLE_KRAFT",         "KAFKA_INTER_BROKER_USER",    "KAFKA_TLS_",
        "KAFKA_INTER_BROKER_PASSWORD"};
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return strcmp(name, "KAFKA_LOG_DIR") == 0; /* of log4j's files */
}

enum err run_bitnami_variable(struct run_draft *d, const char *name, const char **out)
{
    const char *of_file = arena_printf(d->arena, "%s_FILE", name);
    const char *path = run_draft_variable(d, of_file);
    *out = run_draft_variable(d, name);
    return path == NULL ? ERR_NONE : run_draft_read(d, path, of_file, out);
}

static char *in_case(struct run_draft *d, int (*convert)(int), const char *text)
{
    char *copy = arena_str(d->arena, slice_str(text));
    for (char *c = copy; *c != '\0'; c++) {
        *c = (char)convert((unsigned char)*c);
    }
    return copy;
}

const char *run_bitnami_path(struct run_draft *d, const char *name)
{
    const char *mounted = arena_printf(d->arena, "/bitnami/kafka/config/%s", name);
    return run_draft_exists(d, mounted) ? mounted : arena_printf(d->arena, "/opt%s", mounted);
}

/* ---- TLS ---- */

static const char *certificate_path(struct run_draft *d, const char *name)
{
    return run_bitnami_path(d, arena_printf(d->arena, "certs/%s", name));
}

static enum err add_key_store(struct run_draft *d, bool is_pem, const char *password)
{
    if (run_draft_get(d, "ssl.keystore.location") != NULL ||
        run_draft_get(d, "ssl.keystore.key") != NULL) {
        return ERR_NONE;
    }
    if (!is_pem) {
        run_draft_default(d, "ssl.keystore.location", certificate_path(d, "kafka.keystore.jks"));
        if (password != NULL) {
            run_draft_default(d, "ssl.keystore.password", password);
        }
        return ERR_NONE;
    }
    const char *key;
    const char *chain;
    TRY(run_draft_read(d, certificate_path(d, "kafka.keystore.key"), "KAFKA_TLS_TYPE", &key));
    TRY(run_draft_read(d, certificate_path(d, "kafka.keystore.pem"), "KAFKA_TLS_TYPE", &chain));
    run_draft_default(d, "ssl.keystore.type", "PEM");
    run_draft_default(d, "ssl.keystore.key", key);
    run_draft_default(d, "ssl.keystore.certificate.chain", chain);
    return ERR_NONE;
}

static void add_trust_store(struct run_draft *d, bool is_pem, const char *password)
{
    if (run_draft_get(d, "ssl.truststore.location") != NULL ||
        run_draft_get(d, "ssl.truststore.certificates") != NULL) {
        return;
    }
    const char *path = run_draft_variable(d, "KAFKA_TLS_TRUSTSTORE_FILE");
    const char *name = is_pem ? "kafka.truststore.pem" : "kafka.truststore.jks";
    run_draft_default(d, "ssl.truststore.location",
                      path != NULL ? path : certificate_path(d, name));
    if (is_pem) {
        run_draft_default(d, "ssl.truststore.type", "PEM");
    } else if (password != NULL) {
        run_draft_default(d, "ssl.truststore.password", password);
    }
}

static enum err add_tls(struct run_draft *d)
{
    const char *type;
    const char *password;
    const char *client_auth;
    TRY(run_bitnami_variable(d, "KAFKA_TLS_TYPE", &type));
    TRY(run_bitnami_variable(d, "KAFKA_CERTIFICATE_PASSWORD", &password));
    TRY(run_bitnami_variable(d, "KAFKA_TLS_CLIENT_AUTH", &client_auth));
    bool is_pem = type != NULL && strcasecmp(type, "PEM") == 0;
    if (type != NULL && !is_pem && strcasecmp(type, "JKS") != 0) {
        buf_put_str(d->why, "KAFKA_TLS_TYPE must be JKS or PEM");
        return ERR_CONFIG;
    }
    TRY(add_key_store(d, is_pem, password));
    add_trust_store(d, is_pem, password);
    if (password != NULL) {
        run_draft_default(d, "ssl.key.password", password);
    }
    run_draft_default(d, "ssl.client.auth", client_auth != NULL ? client_auth : "required");
    for (const char **name = run_listeners_names(d); *name != NULL; name++) {
        const char *variable =
            arena_printf(d->arena, "KAFKA_TLS_%s_CLIENT_AUTH", in_case(d, toupper, *name));
        const char *setting = arena_printf(d->arena, "listener.name.%s.ssl.client.auth", *name);
        if (run_draft_variable(d, variable) != NULL) {
            run_draft_set(d, in_case(d, tolower, setting), run_draft_variable(d, variable),
                          variable);
        }
    }
    return ERR_NONE;
}

/* ---- SASL ---- */

/* Takes the next word off a text; NULL at its end. */
static const char *next_word(struct run_draft *d, const char **rest, const char *separators)
{
    if (*rest == NULL) {
        return NULL;
    }
    const char *word = *rest + strspn(*rest, separators);
    size_t len = strcspn(word, separators);
    *rest = word + len;
    return len == 0 ? NULL : arena_str(d->arena, slice_of(word, len));
}

static enum err read_users(struct run_draft *d, const char *name_variable,
                           const char *password_variable, const char *separators, struct users *out)
{
    const char *names;
    const char *passwords;
    TRY(run_bitnami_variable(d, name_variable, &names));
    TRY(run_bitnami_variable(d, password_variable, &passwords));
    for (;;) {
        const char *name = next_word(d, &names, separators);
        const char *password = next_word(d, &passwords, separators);
        if (name == NULL && password == NULL) {
            return ERR_NONE;
        }
        if (name == NULL || password == NULL) {
            buf_printf(d->why,
                       "%s must have one password for each user in %s; there are no defaults",
                       password_variable, name_variable);
            return ERR_CONFIG;
        }
        out->items = GROW(d->arena, out->items, out->count);
        out->items[out->count++] = (struct run_user){name, password};
    }
}

static void put_option(struct buf *out, const char *name, const char *value)
{
    buf_put_u8(out, ' ');
    text_put_quoted(out, slice_str(name));
    buf_put_u8(out, '=');
    text_put_quoted(out, slice_str(value));
}

static void put_accepted(struct run_draft *d, const struct users *users, struct buf *out)
{
    for (size_t i = 0; i < users->count; i++) {
        put_option(out, arena_printf(d->arena, "user_%s", users->items[i].name),
                   users->items[i].password);
    }
}

static void add_first_users(struct run_draft *d, const struct users *users)
{
    struct run_plan *plan = d->plan;
    for (size_t i = 0; i < users->count; i++) {
        bool is_known = false;
        for (size_t k = 0; k < plan->user_count; k++) {
            is_known = is_known || strcmp(plan->users[k].name, users->items[i].name) == 0;
        }
        if (!is_known) {
            plan->users = GROW(d->arena, plan->users, plan->user_count);
            plan->users[plan->user_count++] = users->items[i];
        }
    }
}

static bool is_scram(const char *mechanisms)
{
    return mechanisms != NULL && strcasestr(mechanisms, "SCRAM") != NULL;
}

static const char *jaas_name(struct run_draft *d, const char *listener, const char *mechanism)
{
    return in_case(
        d, tolower,
        arena_printf(d->arena, "listener.name.%s.%s.sasl.jaas.config", listener, mechanism));
}

/* Whether the variables make this JAAS entry. A mounted JAAS file takes their place. */
static bool makes_jaas_entry(struct run_draft *d, const char *listener, const char *mechanism)
{
    return mechanism != NULL && (strcasecmp(mechanism, "PLAIN") == 0 || is_scram(mechanism)) &&
           run_draft_get(d, jaas_name(d, listener, mechanism)) == NULL &&
           !run_draft_exists(d, run_bitnami_path(d, JAAS_FILE));
}

/* `own` is who the nodes authenticate as on this listener, if they connect to it. */
static void add_jaas_entry(struct run_draft *d, const char *listener, const char *mechanism,
                           const struct users *own, const struct users *clients)
{
    bool is_plain = strcasecmp(mechanism, "PLAIN") == 0;
    if (!makes_jaas_entry(d, listener, mechanism) || own->count + clients->count == 0) {
        return;
    }
    struct buf entry = {0};
    buf_put_str(&entry, is_plain ? MODULES "plain.PlainLoginModule required"
                                 : MODULES "scram.ScramLoginModule required");
    if (own->count > 0) {
        put_option(&entry, "username", own->items[0].name);
        put_option(&entry, "password", own->items[0].password);
    }
    if (is_plain) {
        put_accepted(d, own, &entry);
        put_accepted(d, clients, &entry);
    }
    buf_put_u8(&entry, ';');
    run_draft_default(d, jaas_name(d, listener, mechanism), arena_take_str(d->arena, &entry));
}

static void add_sasl_listener(struct run_draft *d, const char *listener, const struct users *own,
                              const struct users *clients)
{
    const char *enabled = in_case(
        d, tolower, arena_printf(d->arena, "listener.name.%s.sasl.enabled.mechanisms", listener));
    const char *of_controllers = run_draft_get(d, "sasl.mechanism.controller.protocol");
    if (run_listeners_is_controller(d, listener) && of_controllers != NULL) {
        run_draft_default(d, enabled, of_controllers);
    }
    run_draft_default(d, "sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
    const char *rest = run_draft_get(d, enabled);
    rest = rest != NULL ? rest : run_draft_get(d, "sasl.enabled.mechanisms");
    for (const char *mechanism; (mechanism = next_word(d, &rest, ", ")) != NULL;) {
        add_jaas_entry(d, listener, mechanism, own, clients);
    }
}

static enum err add_sasl(struct run_draft *d)
{
    struct users nobody = {0};
    struct users clients = {0};
    struct users broker = {0};
    struct users controller = {0};
    TRY(read_users(d, "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", ",; \n", &clients));
    TRY(read_users(d, "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "", &broker));
    TRY(read_users(d, "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "", &controller));
    const char *of_brokers = run_draft_get(d, "sasl.mechanism.inter.broker.protocol");
    const char *inter_broker = run_draft_get(d, "inter.broker.listener.name");
    inter_broker =
        inter_broker != NULL ? inter_broker : run_draft_get(d, "security.inter.broker.protocol");
    for (const char **name = run_listeners_names(d); *name != NULL; name++) {
        if (!metadata_protocol_has_sasl(run_listeners_protocol(d, *name))) {
            continue;
        }
        if (run_listeners_is_controller(d, *name)) {
            add_sasl_listener(d, *name, &controller, &nobody);
        } else {
            bool is_inter_broker = inter_broker != NULL && strcasecmp(inter_broker, *name) == 0;
            if (is_inter_broker && broker.count == 0 && clients.count > 0 &&
                makes_jaas_entry(d, *name, of_brokers)) {
                buf_printf(d->why,
                           "brokers authenticate on the listener %s: set "
                           "KAFKA_INTER_BROKER_USER and KAFKA_INTER_BROKER_PASSWORD",
                           *name);
                return ERR_CONFIG;
            }
            add_sasl_listener(d, *name, is_inter_broker ? &broker : &nobody, &clients);
        }
    }
    if (is_scram(run_draft_get(d, "sasl.enabled.mechanisms"))) {
        add_first_users(d, &clients);
    }
    if (is_scram(of_brokers)) {
        add_first_users(d, &broker);
    }
    if (is_scram(run_draft_get(d, "sasl.mechanism.controller.protocol"))) {
        add_first_users(d, &controller);
    }
    return ERR_NONE;
}

enum err run_bitnami_secure(struct run_draft *d)
{
    if (run_listeners_any(d, metadata_protocol_has_tls)) {
        TRY(add_tls(d));
    }
    if (run_draft_exists(d, run_bitnami_path(d, JAAS_FILE))) {
        run_draft_default(d, "craft.jaas.file", run_bitnami_path(d, JAAS_FILE));
    }
    return add_sasl(d);
}
