/* See start_check.h. */
#include "migrate/start_check.h"

#include "base/search.h"
#include "daemon/front/groups_file.h"
#include "daemon/login/logins.h"
#include "daemon/settings/providers.h"
#include "daemon/front/secure.h"
#include "daemon/settings/settings_load.h"
#include "metadata/settings/addresses.h"
#include "metadata/metadata.h"
#include "metadata/settings/rows.h"
#include "migrate/census.h"
#include "migrate/tree/support.h"
#include "net/client/client.h"
#include "net/net.h"
#include "security/acl/authorizer.h"
#include "security/sasl/client.h"
#include "security/sasl/kerberos_rules.h"
#include "security/sasl/token.h"
#include "security/security.h"
#include "security/tls/tls.h"
#include "store/store.h"

struct checking {
    const struct migrate_start_check *check;
    struct migrate_findings *findings;
    struct arena arena;
    struct settings *settings;
    struct acl_authorizer *authorizer; /* NULL: there is none */
    bool is_dynamic;                   /* the settings include those in the metadata */
    struct buf why;
    struct slice last; /* the last reason that was reported */
};

/* Reports the error of a call that had `why`. Several listeners may fail for the same reason. */
static bool passes(struct checking *c, enum err e)
{
    if (e != ERR_NONE && !slice_eq(c->last, buf_slice(&c->why))) {
        c->last = arena_dup(&c->arena, buf_slice(&c->why));
        migrate_find(
            c->findings, MIGRATE_STOP, slice_str(c->check->about), "craft would not start%s: %.*s",
            c->is_dynamic ? " with the settings in /config/brokers" : "", SLICE_ARG(c->last));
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

/* ---- the controllers' principal ---- */

/* The realm of the name is taken for the default one. */
static bool put_kerberos_name(struct checking *c, const char *listener, const char *name,
                              struct buf *out)
{
    static const char setting[] = "sasl.kerberos.principal.to.local.rules";
    const char *realm = strrchr(name, '@');
    struct slice rest = slice_str(settings_listener_str(c->settings, listener, setting));
    const char **items = ARENA_ARRAY(&c->arena, rest.len + 1, const char *);
    struct kerberos_rules *rules = NULL;
    size_t count = 0;
    for (struct slice item; settings_next_item(&rest, &item);) {
        items[count++] = arena_str(&c->arena, item);
    }
    bool is_known = realm != NULL &&
                    kerberos_rules_new(items, realm + 1, &rules, &c->why) == ERR_NONE &&
                    kerberos_rules_apply(rules, slice_str(name), out);
    kerberos_rules_free(rules);
    buf_reset(&c->why);
    return is_known;
}

/* As which a node connects to that listener of its own. False: only a token or ticket says it. */
static bool put_principal(struct checking *c, struct daemon_secure *secure, const char *listener,
                          struct buf *out)
{
    const struct net_security *security;
    struct tls *tls;
    if (daemon_secure_client(secure, listener, &security, &c->why) != ERR_NONE ||
        daemon_secure_listener(secure, listener, &tls, &c->why) != ERR_NONE) {
        buf_reset(&c->why);
        return false;
    }
    const struct sasl_login *login = security == NULL ? NULL : security->login;
    if (login == NULL && tls != NULL) {
        return tls_own_principal(tls, out);
    }
    if (login == NULL) {
        buf_put_str(out, SECURITY_ANONYMOUS);
        return true;
    }
    if (login->user == NULL || login->mechanism == SASL_OAUTHBEARER) {
        return false;
    }
    buf_put_str(out, "User:");
    if (login->mechanism == SASL_GSSAPI) {
        return put_kerberos_name(c, listener, login->user, out);
    }
    buf_put_str(out, login->user);
    return true;
}

/* Controllers that follow ZooKeeper begin with metadata that have no ACLs; the others with none. */
static bool needs_super_user(const struct checking *c)
{
    return c->authorizer != NULL && !(settings_bool(c->settings, "craft.migration.rolling") &&
                                      settings_bool(c->settings, "allow.everyone.if.no.acl.found"));
}

/* The controllers get the broker's credentials, and have no ACLs before they have formed a quorum.
 * The principal is not added for the operator: an ACL may allow it less, or only from some hosts.
 */
static void check_principal(struct checking *c, struct daemon_secure *secure, const char *listener)
{
    struct slice about = slice_str(arena_printf(&c->arena, "%s: super.users", c->check->about));
    struct slice listed = settings_trim(slice_str(settings_str(c->settings, "super.users")));
    char **voters = settings_list(c->settings, "controller.quorum.voters", &c->arena);
    struct buf principal = {0};
    bool is_known = put_principal(c, secure, listener, &principal);
    if (!is_known || !acl_is_super_user(c->authorizer, buf_slice(&principal))) {
        const char *text = arena_printf(
            &c->arena,
            "controllers accept only super users until they have the ACLs, and they connect as the "
            "brokers do. Add %s to super.users in this file; Apache Kafka need not restart",
            is_known ? arena_str(&c->arena, buf_slice(&principal)) : "the brokers' principal");
        if (voters[0] != NULL && voters[1] != NULL && (is_known || listed.len == 0)) {
            migrate_find_unsupported(c->findings, about, "controller-principal", text,
                                     c->check->ignored);
        } else {
            migrate_find(c->findings, MIGRATE_NOTE, about, "%s", text);
        }
    }
    buf_fini(&principal);
}

/* ---- the node ---- */

/* Java does not check the dates of a trusted certificate. It may be unused, so this is no stop. */
static void note_expired(struct checking *c, const char *listener, const struct tls *tls,
                         int64_t wall_ms)
{
    const struct tls_expiry *first = tls_expiry(tls, TLS_CERTIFICATE_TRUSTED);
    bool is_last_pass = c->is_dynamic || c->check->image == NULL;
    if (is_last_pass && tls_asks_for_certificates(tls) && first->expires_ms < wall_ms) {
        migrate_find(c->findings, MIGRATE_NOTE, slice_str(c->check->about),
                     "listener %s trusts the expired certificate %s. Unlike Apache Kafka, craft "
                     "refuses the clients that depend on it",
                     listener, first->subject);
    }
}

/* The loop never runs, so timers do not fire and no keys are fetched. */
static void check_security(struct checking *c, const struct metadata_listener *listeners, int count,
                           const char *const dialed[2])
{
    struct net_loop *loop = net_loop_new(NULL);
    struct daemon_secure *secure = daemon_secure_new(loop, NULL, c->settings);
    struct daemon_logins *logins =
        daemon_logins_new(&(struct daemon_logins_options){.loop = loop, .settings = c->settings});
    for (int i = 0; i < count; i++) {
        struct tls *tls;
        const struct net_login *login;
        if (passes(c, daemon_secure_listener(secure, listeners[i].name, &tls, &c->why)) &&
            tls != NULL) {
            note_expired(c, listeners[i].name, tls, net_wall_ms(loop));
        }
        (void)passes(c, daemon_logins_listener(logins, listeners[i].name, &login, &c->why));
    }
    for (int i = 0; i < 2; i++) {
        const struct net_security *security;
        if (dialed[i] != NULL) {
            (void)passes(c, daemon_secure_client(secure, dialed[i], &security, &c->why));
        }
    }
    if (c->check->checks_principal && !c->is_dynamic && needs_super_user(c) && dialed[0] != NULL) {
        check_principal(c, secure, dialed[0]);
    }
    (void)passes(c, token_check_secret(c->settings, &c->why));
    struct daemon_groups_file *groups;
    struct daemon_groups_file_options of_groups = {
        .loop = loop, .settings = c->settings, .authorizer = c->authorizer};
    (void)passes(c, daemon_groups_file_new(&of_groups, &groups, &c->why));
    daemon_groups_file_free(groups);
    daemon_logins_free(logins);
    daemon_secure_free(secure);
    net_loop_free(loop);
}

/* Apache Kafka on ZooKeeper ignores this setting, which an attempt at KRaft may have left. */
static enum err check_metadata_dir(struct checking *c)
{
    const char *dir = settings_str(c->settings, "metadata.log.dir");
    if (dir == NULL ||
        store_fs_exists(store_fs_posix(), arena_printf(&c->arena, "%s/" STORE_META_FILE, dir))) {
        return ERR_NONE;
    }
    buf_printf(&c->why,
               "%s has no " STORE_META_FILE
               ". To keep the metadata log in log.dirs, give --ignore metadata.log.dir",
               dir);
    return ERR_CONFIG;
}

static enum err check_limits(struct checking *c, int listener_count)
{
    size_t dir_count = strings_count(settings_list(c->settings, "log.dirs", &c->arena));
    if (dir_count > MIGRATE_DIRS_MAX || listener_count > MIGRATE_LISTENERS_MAX) {
        buf_printf(&c->why, "a broker can have at most %d log directories and %d listeners",
                   MIGRATE_DIRS_MAX, MIGRATE_LISTENERS_MAX);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

static void check_node(struct checking *c)
{
    struct metadata_listener *listeners;
    int count;
    bool is_broker =
        settings_list_has(slice_str(settings_str(c->settings, "process.roles")), "broker");
    if (!passes(c, acl_authorizer_new(c->settings, &c->authorizer, &c->why))) {
        c->authorizer = NULL;
    }
    if (passes(c, (is_broker ? metadata_listeners_read : metadata_controller_listeners_read)(
                      c->settings, &c->arena, &listeners, &count, &c->why))) {
        const char *dialed[2] = {
            NULL, settings_list(c->settings, "controller.listener.names", &c->arena)[0]};
        if (is_broker) {
            (void)passes(c, metadata_inter_broker_listener(c->settings, listeners, count,
                                                           &dialed[0], &c->why));
            (void)passes(c, check_metadata_dir(c));
            (void)passes(c, check_limits(c, count));
        }
        check_security(c, listeners, count, dialed);
    }
}

/* A broker that cannot apply its dynamic settings waits, and does not serve. */
static void check_dynamic(struct checking *c)
{
    struct settings *given = c->settings;
    c->settings = settings_in_effect(given, c->check->image, settings_int(given, "node.id"));
    c->is_dynamic = true;
    acl_authorizer_free(c->authorizer);
    c->authorizer = NULL;
    if (passes(c, providers_resolve_dynamic(c->settings, given, given, &c->why))) {
        check_node(c);
    }
    settings_free(given);
}

void migrate_check_start(const struct migrate_start_check *check, struct migrate_findings *findings)
{
    struct checking c = {.check = check, .findings = findings, .settings = settings_new()};
    if (load(&c)) {
        check_node(&c);
    }
    if (check->image != NULL && slice_is_null(c.last)) {
        check_dynamic(&c);
    }
    acl_authorizer_free(c.authorizer);
    settings_free(c.settings);
    buf_fini(&c.why);
    arena_fini(&c.arena);
}
