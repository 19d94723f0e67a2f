/* See start_check.h. */
#include "migrate/start_check.h"

#include "daemon/logins.h"
#include "daemon/providers.h"
#include "daemon/secure.h"
#include "daemon/settings_load.h"
#include "metadata/settings/addresses.h"
#include "metadata/metadata.h"
#include "metadata/settings/rows.h"
#include "net/net.h"
#include "security/acl/authorizer.h"

struct checking {
    const struct migrate_start_check *check;
    struct migrate_findings *findings;
    struct arena arena;
    struct settings *settings;
    struct buf why;
    struct slice last; /* the last reason that was reported */
};

/* Reports the error of a call that had `why`. Several listeners may fail for the same reason. */
static bool passes(struct checking *c, enum err e)
{
    if (e != ERR_NONE && !slice_eq(c->last, buf_slice(&c->why))) {
        c->last = arena_dup(&c->arena, buf_slice(&c->why));
        migrate_find(c->findings, MIGRATE_STOP, slice_str(c->check->about),
                     "craft would not start: %.*s", SLICE_ARG(c->last));
    }
    buf_reset(&c->why);
    return e == ERR_NONE;
}

static bool load(struct checking *c)
{
    const struct settings_lines *given = c->check->lines;
    struct settings_lines lines = {.arena = &c->arena};
    struct providers_options providers = {.jvm_options = c->check->jvm_options};
    struct daemon_settings_source source = {.jvm_options = c->check->jvm_options};
    for (size_t i = 0; i < given->count; i++) {
        const struct settings_line *line = &given->items[i];
        *settings_lines_add(&lines, slice_str(line->name), slice_str(line->value)) = *line;
    }
    if (!passes(c, providers_resolve(&lines, &providers, &c->why))) {
        return false;
    }
    for (size_t i = 0; i < lines.count; i++) {
        enum err e = settings_set_line(c->settings, &lines.items[i], &c->why);
        (void)passes(c, c->check->skips_wrong_values ? ERR_NONE : e);
    }
    return passes(c, daemon_settings_load(&source, c->settings, &c->why));
}

static void discard_line(void *arg, enum log_level level, const char *line)
{
    (void)arg;
    (void)level;
    (void)line;
}

/* The loop never runs, so timers do not fire and no keys are fetched. */
static void check_security(struct checking *c, const struct metadata_listener *listeners, int count,
                           const char *const dialed[2])
{
    const struct log log = {.level = LOG_ERROR, .write = discard_line};
    struct net_loop *loop = net_loop_new(NULL);
    struct daemon_secure *secure = daemon_secure_new(loop, &log, c->settings);
    struct daemon_logins *logins = daemon_logins_new(
        &(struct daemon_logins_options){.loop = loop, .log = &log, .settings = c->settings});
    for (int i = 0; i < count; i++) {
        struct tls *tls;
        const struct net_login *login;
        (void)passes(c, daemon_secure_listener(secure, listeners[i].name, &tls, &c->why));
        (void)passes(c, daemon_logins_listener(logins, listeners[i].name, &login, &c->why));
    }
    for (int i = 0; i < 2; i++) {
        const struct net_security *security;
        if (dialed[i] != NULL) {
            (void)passes(c, daemon_secure_client(secure, dialed[i], &security, &c->why));
        }
    }
    daemon_logins_free(logins);
    daemon_secure_free(secure);
    net_loop_free(loop);
}

static void check_node(struct checking *c)
{
    struct metadata_listener *listeners;
    struct acl_authorizer *authorizer;
    int count;
    bool is_broker =
        settings_list_has(slice_str(settings_str(c->settings, "process.roles")), "broker");
    if (passes(c, acl_authorizer_new(c->settings, &authorizer, &c->why))) {
        acl_authorizer_free(authorizer);
    }
    if (passes(c, (is_broker ? metadata_listeners_read : metadata_controller_listeners_read)(
                      c->settings, &c->arena, &listeners, &count, &c->why))) {
        const char *dialed[2] = {
            NULL, settings_list(c->settings, "controller.listener.names", &c->arena)[0]};
        if (is_broker) {
            (void)passes(c, metadata_inter_broker_listener(c->settings, listeners, count,
                                                           &dialed[0], &c->why));
        }
        check_security(c, listeners, count, dialed);
    }
}

void migrate_check_start(const struct migrate_start_check *check, struct migrate_findings *findings)
{
    struct checking c = {.check = check, .findings = findings, .settings = settings_new()};
    if (load(&c)) {
        check_node(&c);
    }
    settings_free(c.settings);
    buf_fini(&c.why);
    arena_fini(&c.arena);
}
