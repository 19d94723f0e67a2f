/* Settings to rules, and the users that they name; see logins.h. */
#include "daemon/login/logins.h"

#include <stdlib.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/system.h"
#include "daemon/login/issuer_keys.h"
#include "daemon/login/login_issuer.h"
#include "daemon/login/login_kerberos.h"
#include "daemon/login/login_ldap.h"
#include "daemon/login/login_scram.h"
#include "metadata/metadata.h"
#include "net/net.h"
#include "security/sasl/gate.h"
#include "security/sasl/kerberos.h"
#include "security/sasl/secret.h"
#include "security/sasl/token.h"

enum { LDAP_SESSION_MS = 3600 * 1000 };

struct listener_login {
    struct list link;
    struct daemon_logins *all;
    char *name;
    bool is_released;
    struct arena arena; /* what was read from the settings */
    struct net_login net;
    struct sasl_rules rules;
    struct jaas_entry plain;      /* its users */
    struct login_scram own_scram; /* if it has users, those of the metadata do not count */
    struct login_issuer issuer;
    struct kerberos *kerberos; /* NULL: there is no GSSAPI */
    struct login_ldap *ldap;   /* may be NULL; its settings are static, so a renewal keeps it */
};

struct daemon_logins {
    struct daemon_logins_options options;
    struct list listeners; /* those with SASL */
    struct net_timer turns;
    bool running;              /* the loop does: nothing may wait any more */
    struct token_keys *tokens; /* NULL: none was shown yet */
};

#define REFUSE(why, ...) (buf_printf(why, __VA_ARGS__), ERR_CONFIG)

/* ---- who is known ---- */

static const struct metadata_image *image_of(const struct listener_login *l)
{
    const struct daemon_logins_options *options = &l->all->options;
    return options->image == NULL || l->own_scram.count > 0 ? NULL : options->image(options->arg);
}

static bool is_loaded(void *arg, enum sasl_mechanism mechanism)
{
    const struct listener_login *l = arg;
    return mechanism == SASL_OAUTHBEARER        ? login_issuer_is_known(&l->issuer)
           : sasl_mechanism_is_scram(mechanism) ? l->own_scram.count > 0 || image_of(l) != NULL
                                                : true;
}

static struct slice password(void *arg, struct slice user)
{
    const struct listener_login *l = arg;
    return jaas_option_of(&l->plain, "user_", user);
}

static void begin_check(void *arg, struct sasl_check *check)
{
    const struct listener_login *l = arg;
    login_ldap_check(l->ldap, check);
}

static bool scram(void *arg, enum sasl_mechanism mechanism, struct slice user,
                  struct scram_credential *out)
{
    const struct listener_login *l = arg;
    if (l->own_scram.count > 0) {
        return login_scram_find(&l->own_scram, mechanism, user, out);
    }
    const struct metadata_image *image = image_of(l);
    const struct metadata_scram *found =
        image == NULL ? NULL : metadata_scram(image, user, login_scram_code(mechanism));
    if (found == NULL || found->record.stored_key.len != scram_key_len(mechanism)) {
        return false;
    }
    out->salt = found->record.salt;
    out->iterations = found->record.iterations;
    return scram_key_set(&out->stored_key, found->record.stored_key) &&
           scram_key_set(&out->server_key, found->record.server_key);
}

/* The server's key of the first user: the same on all nodes, and known to him at most. */
static struct slice decoy_key(void *arg, int32_t *iterations)
{
    const struct listener_login *l = arg;
    if (l->own_scram.count > 0) { /* random, like the salts of those users */
        return slice_of(l->own_scram.decoy_key, sizeof l->own_scram.decoy_key);
    }
    const struct metadata_image *image = image_of(l);
    if (image == NULL) {
        return SLICE_NULL;
    }
    struct metadata_iter it = metadata_scrams(image);
    const struct metadata_scram *first = metadata_scram_next(&it);
    if (first == NULL) {
        return SLICE_NULL;
    }
    *iterations = first->record.iterations;
    return first->record.server_key;
}

static bool token(void *arg, enum sasl_mechanism mechanism, struct slice id, struct sasl_token *out)
{
    const struct listener_login *l = arg;
    struct daemon_logins *logins = l->all;
    const struct metadata_image *image = image_of(l);
    const struct metadata_token *found = image == NULL ? NULL : metadata_token(image, id);
    const char *secret = token_secret(logins->options.settings);
    if (found == NULL || secret == NULL) {
        return false;
    }
    struct scram_key hmac;
    uint8_t random[SASL_RANDOM_BYTES];
    system_random(random, sizeof random);
    token_hmac(slice_str(secret), id, &hmac);
    if (logins->tokens == NULL) {
        logins->tokens = token_keys_new();
    }
    *out = (struct sasl_token){.owner = found->record.owner,
                               .expires_ms = found->record.expiration_timestamp_ms};
    token_keys_get(logins->tokens, mechanism, &hmac, random, &out->credential);
    secret_wipe(&hmac, sizeof hmac);
    return true;
}

static struct kerberos *kerberos(void *arg)
{
    const struct listener_login *l = arg;
    return l->kerberos;
}

static void bearer(void *arg, struct slice text, int64_t now_ms, struct arena *arena,
                   struct sasl_bearer *out)
{
    struct listener_login *l = arg;
    login_issuer_check(&l->issuer, text, now_ms, arena, out);
}

/* ---- listeners ---- */

static enum err add_mechanism(struct listener_login *l, const char *name, struct buf *why)
{
    const struct daemon_logins_options *options = &l->all->options;
    struct sasl_rules *rules = &l->rules;
    struct login_place at = {options->settings, l->name, SASL_PLAIN};
    if (!sasl_mechanism_parse(slice_str(name), &at.mechanism)) {
        return REFUSE(why,
                      "sasl.enabled.mechanisms: %s offers %s, which is not supported; expected "
                      "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI",
                      l->name, name);
    }
    for (int i = 0; i < rules->count; i++) {
        if (rules->mechanisms[i] == at.mechanism) {
            return ERR_NONE;
        }
    }
    if (at.mechanism == SASL_PLAIN) {
        TRY(login_jaas(&at, &l->arena, &l->plain, why));
        if (l->ldap == NULL) {
            TRY(login_ldap_new(&at, options->loop, options->log, &l->ldap, why));
        }
        rules->advised_ms = login_is_set(&at, "connections.max.reauth.ms") ? 0 : LDAP_SESSION_MS;
    } else if (at.mechanism == SASL_OAUTHBEARER) {
        struct login_issuer_options issuer = {options->loop, options->log, !l->all->running};
        TRY(login_issuer_read(&l->issuer, &issuer, &at, &l->arena, why));
    } else if (at.mechanism == SASL_GSSAPI) {
        TRY(login_kerberos_read(&at, &l->arena, &l->kerberos, why));
    } else if (login_scram_is_from_jaas(options->settings, l->name)) {
        TRY(login_scram_read(&l->own_scram, &at, &l->arena, why));
    }
    rules->mechanisms[rules->count++] = at.mechanism;
    rules->reauth_ms[at.mechanism] = login_long(&at, "connections.max.reauth.ms");
    return ERR_NONE;
}

static enum err read_listener(struct listener_login *l, struct buf *why)
{
    const struct settings *settings = l->all->options.settings;
    char *const *names =
        login_list(&l->arena, settings_listener_str(settings, l->name, "sasl.enabled.mechanisms"));
    if (names == NULL) {
        return REFUSE(why, "sasl.enabled.mechanisms: %s offers none", l->name);
    }
    for (; *names != NULL; names++) {
        TRY(add_mechanism(l, *names, why));
    }
    l->rules.directory =
        (struct sasl_directory){.arg = l,
                                .is_loaded = is_loaded,
                                .password = password,
                                .begin_check = l->ldap == NULL ? NULL : begin_check,
                                .scram = scram,
                                .decoy_key = decoy_key,
                                .token = token,
                                .kerberos = kerberos,
                                .bearer = bearer};
    l->net = (struct net_login){
        .rules = &l->rules,
        .delay_ms = settings_int(settings, "connection.failed.authentication.delay.ms"),
        .frame_bytes_max = (int)strtol(
            settings_listener_str(settings, l->name, "sasl.server.max.receive.size"), NULL, 10)};
    return ERR_NONE;
}

static void listener_free(struct listener_login *l)
{
    login_ldap_free(l->ldap);
    login_issuer_fini(&l->issuer);
    kerberos_unref(l->kerberos);
    arena_fini(&l->arena);
    mem_free(l->name);
    mem_free(l);
}

static enum err renew(struct listener_login *l, struct buf *why);

static struct listener_login *find(const struct daemon_logins *logins, const char *listener)
{
    LIST_EACH(node, &logins->listeners)
    {
        struct listener_login *l = LIST_ENTRY(node, struct listener_login, link);
        if (strcasecmp(l->name, listener) == 0) {
            return l;
        }
    }
    return NULL;
}

enum err daemon_logins_listener(struct daemon_logins *logins, const char *listener,
                                const struct net_login **out, struct buf *why)
{
    enum metadata_security_protocol protocol;
    *out = NULL;
    TRY(metadata_listener_protocol(logins->options.settings, listener, &protocol, why));
    if (!metadata_protocol_has_sasl(protocol)) {
        return ERR_NONE;
    }
    struct listener_login *l = find(logins, listener);
    if (l != NULL) {
        TRY(l->is_released ? renew(l, why) : ERR_NONE);
        *out = &l->net;
        return ERR_NONE;
    }
    l = MEM_NEW(struct listener_login);
    l->all = logins;
    l->name = mem_strdup(listener);
    enum err e = read_listener(l, why);
    if (e != ERR_NONE) {
        listener_free(l);
        return e;
    }
    list_add_tail(&logins->listeners, &l->link);
    *out = &l->net;
    return ERR_NONE;
}

/* What connections point to stays where it is, and gets other contents. */
static enum err renew(struct listener_login *l, struct buf *why)
{
    struct listener_login next = {
        .all = l->all, .name = l->name, .issuer = l->issuer, .ldap = l->ldap};
    enum err e = read_listener(&next, why);
    if (e != ERR_NONE) {
        if (next.issuer.keys != l->issuer.keys) {
            login_issuer_fini(&next.issuer);
        }
        if (next.ldap != l->ldap) {
            login_ldap_free(next.ldap);
        }
        arena_fini(&next.arena);
        kerberos_unref(next.kerberos);
        return e;
    }
    arena_fini(&l->arena);
    kerberos_unref(l->kerberos);
    next.link = l->link;
    next.rules.directory.arg = l;
    next.net.rules = &l->rules;
    *l = next;
    return ERR_NONE;
}

void daemon_logins_renew(struct daemon_logins *logins, const struct settings *settings)
{
    logins->options.settings = settings;
    LIST_EACH(node, &logins->listeners)
    {
        struct listener_login *l = LIST_ENTRY(node, struct listener_login, link);
        struct buf why = {0};
        if (!l->is_released && renew(l, &why) != ERR_NONE) {
            log_error(logins->options.log, "login", "SASL settings are unchanged",
                      "listener=%s reason=\"%.*s\"", l->name, SLICE_ARG(buf_slice(&why)));
        }
        buf_fini(&why);
    }
}

void daemon_logins_release(struct daemon_logins *logins, const char *listener)
{
    struct listener_login *l = find(logins, listener);
    if (l != NULL) {
        l->is_released = true;
    }
}

struct daemon_logins_failures daemon_logins_failures(const struct daemon_logins *logins)
{
    struct daemon_logins_failures all = {0};
    LIST_EACH(node, &logins->listeners)
    {
        const struct listener_login *l = LIST_ENTRY(node, struct listener_login, link);
        if (!l->is_released && l->ldap != NULL && all.ldap.len == 0) {
            all.ldap = login_ldap_failure(l->ldap);
        }
        if (!l->is_released && l->issuer.keys != NULL && all.issuer.len == 0) {
            all.issuer = issuer_keys_failure(l->issuer.keys);
        }
    }
    return all;
}

enum err daemon_logins_try(const struct settings *settings, const char *listener, struct buf *why)
{
    struct daemon_logins nobody = {.options = {.settings = settings}};
    struct listener_login *l = MEM_NEW(struct listener_login);
    l->all = &nobody;
    l->name = mem_strdup(listener);
    enum err e = read_listener(l, why);
    listener_free(l);
    return e;
}

/* ---- life ---- */

static void on_turn(void *arg)
{
    ((struct daemon_logins *)arg)->running = true;
}

struct daemon_logins *daemon_logins_new(const struct daemon_logins_options *options)
{
    struct daemon_logins *logins = MEM_NEW(struct daemon_logins);
    logins->options = *options;
    list_init(&logins->listeners);
    net_timer_init(&logins->turns, options->loop, on_turn, logins);
    net_timer_set(&logins->turns, 0);
    return logins;
}

void daemon_logins_free(struct daemon_logins *logins)
{
    if (logins == NULL) {
        return;
    }
    net_timer_stop(&logins->turns);
    while (!list_empty(&logins->listeners)) {
        struct list *first = logins->listeners.next;
        list_remove(first);
        listener_free(LIST_ENTRY(first, struct listener_login, link));
    }
    token_keys_free(logins->tokens);
    mem_free(logins);
}
