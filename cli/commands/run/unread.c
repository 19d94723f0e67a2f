/* See unread.h. */
#include "cli/commands/run/unread.h"

#include "cli/commands/run/bitnami.h"
#include "cli/commands/run/listeners.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"

#define LISTENER_PREFIX "listener.name."
#define NO_SUCH_LISTENER "does not match a listener; in a variable, write its underscores twice"
#define DEFAULT_IS_OPEN "has no effect: listeners is not set, and its default is PLAINTEXT"

/* Settings without which a node admits more clients, or lets them do more. */
static const struct guard {
    const char *name;
    bool has_protocols; /* it restricts only if it selects TLS or SASL */
} guards[] = {
    {"listeners", true},
    {"advertised.listeners", true},
    {"listener.security.protocol.map", true},
    {"security.inter.broker.protocol", true},
    {"authorizer.class.name", false},
    {"connections.max.reauth.ms", false},
    {"craft.http.metrics.token", false},
    {"sasl.enabled.mechanisms", false},
    {"sasl.oauthbearer.expected.audience", false},
    {"sasl.oauthbearer.expected.issuer", false},
    {"sasl.oauthbearer.jwks.endpoint.url", false},
    {"ssl.cipher.suites", false},
    {"ssl.client.auth", false},
    {"ssl.enabled.protocols", false},
    {"ssl.principal.mapping.rules", false},
    {"ssl.truststore.certificates", false},
    {"ssl.truststore.location", false},
};

static void refuse(struct run_draft *d, const char *name, const char *reason)
{
    if (!settings_is_ignored(run_draft_get(d, SETTINGS_IGNORED), slice_str(name))) {
        d->plan->refusal = arena_printf(
            d->arena, "%s%s %s.\n", d->plan->refusal == NULL ? "" : d->plan->refusal, name, reason);
    }
}

/* By a variable or a file that is read, and not by a default. */
static bool is_given(const struct run_draft *d, const char *name)
{
    const struct settings_lines *lines = &d->plan->settings;
    for (size_t i = 0; i < lines->count; i++) {
        if (lines->items[i].origin != NULL && strcmp(lines->items[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The items of Kafka's default protocol map select nothing. */
static bool selects_security(struct run_draft *d, const char *list)
{
    static const char defaults[] = "SSL:SSL,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT";
    struct slice rest = slice_str(list);
    for (struct slice item; rest.len > 0 && settings_next_item(&rest, &item);) {
        char *text = arena_str(d->arena, item);
        text[strcspn(text, "/")] = '\0';
        if (!settings_list_has(slice_str(defaults), text) &&
            (strcasestr(text, "SSL") != NULL || strcasestr(text, "SASL") != NULL)) {
            return true;
        }
    }
    return false;
}

static bool is_off(const char *value)
{
    return value[0] == '\0' || settings_list_has(slice_str("0,false,no,none"), value);
}

static bool restricts(struct run_draft *d, const char *name, const char *value)
{
    const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(name));
    for (size_t i = 0; i < ARRAY_LEN(guards) && row != NULL; i++) {
        if (strcmp(guards[i].name, row->name) == 0) {
            return guards[i].has_protocols ? selects_security(d, value) : !is_off(value);
        }
    }
    return false;
}

/* Whether the plan neither has the value nor overrides it on purpose. */
static bool is_lost(struct run_draft *d, const char *name, const char *value)
{
    const char *planned = run_draft_get(d, name);
    return !is_given(d, name) && (planned == NULL || strcmp(planned, value) != 0);
}

/* ---- names ---- */

/* The setting that an unknown name was probably meant for, or NULL. Other images take values from
 * NAME_FILE and NAME_COMMAND. */
static const char *intended_name(struct run_draft *d, const char *name)
{
    const char *own = name;
    if (begins(name, LISTENER_PREFIX)) {
        const char *dot = strchr(name + strlen(LISTENER_PREFIX), '.');
        own = dot == NULL ? name : dot + 1;
    }
    const char *last = strrchr(own, '.');
    bool is_indirect = last != NULL && settings_list_has(slice_str(".file,.command"), last);
    const char *nearest = settings_nearest(
        SETTINGS_SERVER, is_indirect ? slice_of(own, (size_t)(last - own)) : slice_str(own));
    return nearest == NULL ? NULL
                           : arena_printf(d->arena, "%.*s%s", (int)(own - name), name, nearest);
}

static bool is_about_security(const char *name)
{
    static const char *const words[] = {"auth", "jaas", "password", "sasl", "ssl", "tls"};
    bool found = false;
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        found = found || strstr(name, words[i]) != NULL;
    }
    return found;
}

static bool has_open_default(const struct run_draft *d)
{
    return !is_given(d, "listeners") && !is_given(d, "advertised.listeners") &&
           !run_listeners_are_secured(d);
}

/* `name` has periods where a variable had single underscores. */
static bool is_misnamed_listener(struct run_draft *d, struct slice name, bool takes_mechanism)
{
    char *listener = arena_str(d->arena, name);
    char *dot = strchr(listener, '.');
    if (dot != NULL && (!takes_mechanism || strchr(dot + 1, '.') != NULL)) {
        return true;
    }
    listener[strcspn(listener, ".")] = '\0';
    /* Controllers often share the settings of the brokers' listeners. */
    const char *roles = run_draft_get(d, "process.roles");
    bool is_broker = roles == NULL || settings_list_has(slice_str(roles), "broker");
    return is_broker && strcasecmp(listener, "https") != 0 && !run_listeners_is_known(d, listener);
}

/* Whether it restricts a listener that does not exist. */
static bool misses_listener(struct run_draft *d, const struct settings_line *line)
{
    if (!begins(line->name, LISTENER_PREFIX)) {
        return false;
    }
    const char *from = line->name + strlen(LISTENER_PREFIX);
    for (const char *dot = strchr(from, '.'); dot != NULL; dot = strchr(dot + 1, '.')) {
        if (restricts(d, dot + 1, line->value)) {
            return is_misnamed_listener(d, slice_of(from, (size_t)(dot - from)),
                                        !begins(dot + 1, "ssl."));
        }
    }
    return false;
}

/* A setting of SASL restricts nothing unless a listener has SASL, however it is spelled. */
static bool can_apply(const struct run_draft *d, const char *name)
{
    return !begins(name, "sasl.") || run_listeners_any(d, metadata_protocol_has_sasl);
}

static void check_unknown(struct run_draft *d, const struct settings_line *line, const char *shown)
{
    bool is_of_bitnami = d->is_bitnami && run_bitnami_has_variable(shown);
    const char *intended = is_of_bitnami ? NULL : intended_name(d, line->name);
    if (intended != NULL && can_apply(d, intended) && restricts(d, intended, line->value) &&
        is_lost(d, intended, line->value)) {
        refuse(d, shown, arena_printf(d->arena, "is not read, and %s is not set", intended));
    } else if (misses_listener(d, line)) {
        refuse(d, shown, NO_SUCH_LISTENER);
    } else if (has_open_default(d) && !is_off(line->value) &&
               (is_about_security(line->name) ||
                (strstr(line->name, "protocol") != NULL && selects_security(d, line->value)))) {
        refuse(d, shown, DEFAULT_IS_OPEN);
    }
}

static bool is_for_secured_listener(struct run_draft *d, const char *name, const char *value)
{
    const char *http = run_draft_get(d, "craft.http.listener");
    if (begins(name, "ssl.") && (http == NULL || strcasestr(http, "https://") == NULL)) {
        return restricts(d, name, value) || (begins(name, "ssl.keystore.") && !is_off(value));
    }
    return begins(name, "sasl.") && restricts(d, name, value);
}

static void check_known(struct run_draft *d, const struct settings_line *line,
                        const struct setting *row)
{
    if (misses_listener(d, line)) {
        refuse(d, line->name, NO_SUCH_LISTENER);
    } else if (has_open_default(d) && is_for_secured_listener(d, row->name, line->value)) {
        refuse(d, line->name, DEFAULT_IS_OPEN);
    }
}

static void check_names(struct run_draft *d)
{
    static const char *const indirect[] = {"KAFKA_CONF_FILE", "KAFKA_EXTRA_FLAGS",
                                           "KAFKA_MOUNTED_CONF_DIR"};
    for (size_t i = 0; i < ARRAY_LEN(indirect); i++) {
        if (run_draft_variable(d, indirect[i]) != NULL) {
            refuse(d, indirect[i], "is not read: give its settings as variables");
        }
    }
    const char *allowed = run_draft_variable(d, "ALLOW_PLAINTEXT_LISTENER");
    if (allowed != NULL && is_off(allowed) && !run_listeners_are_secured(d)) {
        refuse(d, "ALLOW_PLAINTEXT_LISTENER", "is off, but no listener has TLS or SASL");
    }
    for (size_t i = 0; i < d->other_variables.count; i++) {
        check_unknown(d, &d->other_variables.items[i], d->other_variables.items[i].origin);
    }
    /* The conversion of a migration knows older names, and reports the rest. */
    for (size_t i = 0; i < d->plan->settings.count && !d->plan->is_rolling; i++) {
        const struct settings_line *line = &d->plan->settings.items[i];
        const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(line->name));
        if (row == NULL) {
            check_unknown(d, line, line->name);
        } else if (line->origin != NULL &&
                   settings_lines_get(&d->plan->settings, line->name) == line->value) {
            check_known(d, line, row);
        }
    }
}

/* ---- files ---- */

/* Without these a node would found a cluster of its own, write beside its volume, or listen on
 * every address. */
static bool places_node(const char *name)
{
    static const char names[] = "controller.quorum.bootstrap.servers,controller.quorum.voters,"
                                "listeners,log.dir,log.dirs,metadata.log.dir,zookeeper.connect";
    return settings_list_has(slice_str(names), name);
}

static bool read_text(struct run_draft *d, const char *path, struct slice *text)
{
    struct buf ignored = {0};
    enum err e = d->container->read(d->container->arg, path, text, &ignored);
    buf_fini(&ignored);
    return e == ERR_NONE;
}

/* The image keeps a copy of each of its example files (packaging/image/make.py). */
static bool is_unchanged_example(struct run_draft *d, const char *path)
{
    struct slice text;
    struct slice original;
    return read_text(d, arena_printf(d->arena, "/usr/share/craft/originals%s", path), &original) &&
           read_text(d, path, &text) && slice_cmp(text, original) == 0;
}

/* A file of --write agrees with the plan. */
static void check_file(struct run_draft *d, const char *path)
{
    struct settings_lines lines = {.arena = d->arena};
    struct slice text;
    struct buf ignored = {0};
    bool is_readable =
        read_text(d, path, &text) && settings_lines_parse(&lines, text, path, &ignored) == ERR_NONE;
    buf_fini(&ignored);
    const char *lost = is_readable ? NULL : "settings that cannot be checked";
    for (size_t i = 0; i < lines.count && lost == NULL; i++) {
        const struct settings_line *line = &lines.items[i];
        if ((restricts(d, line->name, line->value) || places_node(line->name)) &&
            is_lost(d, line->name, line->value)) {
            lost = line->name;
        }
    }
    if (lost != NULL) {
        refuse(d, path,
               arena_printf(d->arena, "has %s, but is not read: mount it at " RUN_SETTINGS_FILE,
                            lost));
    }
}

static void check_files(struct run_draft *d)
{
    static const char *const dirs[] = {
        "/bitnami/kafka/config", "/etc/craft",         "/etc/kafka",
        "/etc/kafka/docker",     "/mnt/shared/config", "/opt/bitnami/kafka/config",
        "/opt/kafka/config"};
    static const char *const names[] = {"server",       "broker",       "controller",      "kafka",
                                        "kraft/server", "kraft/broker", "kraft/controller"};
    static const char scripts[] = "/docker-entrypoint-initdb.d";
    /* Outside the image, such files belong to other nodes of the machine. */
    if (!run_draft_exists(d, "/etc/kafka/docker/run")) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
            const char *path = arena_printf(d->arena, "%s/%s.properties", dirs[i], names[k]);
            if (run_draft_exists(d, path) && !is_unchanged_example(d, path)) {
                check_file(d, path);
            }
        }
    }
    if (d->is_bitnami && run_draft_exists(d, scripts)) {
        refuse(d, scripts, "is for scripts that may change settings, and they are not run");
    }
}

void run_unread_check(struct run_draft *d)
{
    check_names(d);
    check_files(d);
}
