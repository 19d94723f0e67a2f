/* TLS of a node's listeners and clients, and its renewal. */
#include "daemon/front/secure.h"

#include "base/list.h"
#include "base/mem.h"
#include "base/metrics.h"
#include "daemon/login/node_login.h"
#include "daemon/settings/providers.h"
#include "daemon/settings/trial.h"
#include "metadata/settings/addresses.h"
#include "metadata/settings/rows.h"
#include "net/net.h"
#include "net/client/tokens.h"
#include "security/sasl/client.h"
#include "security/tls/tls.h"

enum {
    LOOK_MS = 1000,
    /* A refusal can end without a change of the files: a certificate becomes valid, or the present
     * one expires and is no longer worth protecting. */
    RETRY_MS = 10 * 1000,
    DAY_MS = 24 * 3600 * 1000,
};

/* A login of this node. One that was replaced is kept: clients may be waiting for its tokens. */
struct own_login {
    struct sasl_login *login;
    struct own_login *earlier;
};

/* One side of one listener name with one protocol. It is never freed before the node ends, since
 * connections on other threads outlive their listener. */
struct side {
    struct list link;
    char *listener;
    enum metadata_security_protocol protocol;
    bool is_pages; /* a listener of Kafka's may have the same name */
    bool is_released;
    enum tls_side which;
    struct tls *tls;              /* NULL: without TLS */
    struct own_login *logins;     /* of a client, newest first; NULL: without SASL */
    struct net_security security; /* of a client */
    struct buf refusal;           /* of the last renewal; empty: it succeeded */
    int64_t retry_ms;             /* after a refusal */
    struct expiry_warning {
        int64_t expires_ms;
        int64_t days_left;
    } warned[TLS_CERTIFICATE_KINDS]; /* the last ones */
};

struct daemon_secure {
    struct net_loop *loop;
    const struct log *log;
    const struct settings *given; /* the node's file */
    const struct settings *settings;
    struct settings
        *reread; /* their ssl.… with placeholders resolved again; NULL: there are none */
    struct buf unresolved; /* the last complaint about a placeholder */
    struct list sides;
    struct net_timer look;
};

/* ---- settings ---- */

struct source {
    const struct settings *settings;
    const char *listener;
    bool has_logins;
};

/* Where people log in they are asked for certificates only if the listener's own setting says so:
 * that of all listeners is for those where a certificate is the only name. */
static const char *setting(void *arg, const char *name)
{
    const struct source *source = arg;
    bool is_for_others = strcmp(name, "ssl.client.auth") == 0 &&
                         !settings_listener_is_set(source->settings, source->listener, name) &&
                         source->has_logins;
    return is_for_others ? NULL : settings_listener_str(source->settings, source->listener, name);
}

static struct source source_of(const struct side *side, const struct settings *settings)
{
    return (struct source){settings, side->listener, metadata_protocol_has_sasl(side->protocol)};
}

static const struct settings *ssl_settings(const struct daemon_secure *secure)
{
    return secure->reread != NULL ? secure->reread : secure->settings;
}

/* Returns whether `text` differs from `last`, which then becomes a copy of it. */
static bool is_new_text(struct buf *last, const struct buf *text)
{
    bool is_new =
        last->len != text->len || (text->len > 0 && memcmp(last->data, text->data, text->len) != 0);
    buf_reset(last);
    buf_put_slice(last, buf_slice(text));
    return is_new;
}

static void reread_placeholders(struct daemon_secure *secure)
{
    struct settings *before = secure->reread;
    struct buf why = {0};
    secure->reread = providers_reread_stores(secure->settings, secure->given, before, &why);
    if (is_new_text(&secure->unresolved, &why) && why.len > 0) {
        log_error(secure->log, "tls", "certificates cannot be renewed: the present ones stay",
                  "reason=\"%.*s\"", SLICE_ARG(buf_slice(&why)));
    }
    settings_free(before);
    buf_fini(&why);
}

static bool is_side(const struct side *side, const char *listener, enum tls_side which)
{
    return side->which == which && !side->is_pages && strcasecmp(side->listener, listener) == 0;
}

static struct side *find_in_use(const struct daemon_secure *secure, const char *listener,
                                enum tls_side which)
{
    LIST_EACH(node, &secure->sides)
    {
        struct side *side = LIST_ENTRY(node, struct side, link);
        if (is_side(side, listener, which) && !side->is_released) {
            return side;
        }
    }
    return NULL;
}

static struct tls_from from_of(const struct daemon_secure *secure, const struct side *side,
                               struct source *source)
{
    /* Nodes are at both ends of a listener that this one dials, too. */
    bool between_nodes = find_in_use(secure, side->listener, TLS_CLIENT) != NULL;
    return (struct tls_from){setting, source, side->which, between_nodes};
}

/* ---- reading a side ---- */

static bool logs_in(const struct side *side)
{
    return side->which == TLS_CLIENT && metadata_protocol_has_sasl(side->protocol);
}

static enum err read_login(const struct daemon_secure *secure, struct side *side, struct buf *why)
{
    struct sasl_login *login;
    TRY(daemon_node_login(secure->settings, side->listener, &login, why));
    if (side->logins != NULL && sasl_login_equal(side->logins->login, login)) {
        sasl_login_free(login);
        return ERR_NONE;
    }
    login->tokens = net_tokens_new(login);
    struct own_login *newest = MEM_NEW(struct own_login);
    *newest = (struct own_login){login, side->logins};
    side->logins = newest;
    side->security.login = login;
    return ERR_NONE;
}

/* Reads the settings as if the side were new. */
static enum err read_side(struct daemon_secure *secure, struct side *side, struct buf *why)
{
    struct source source = source_of(side, ssl_settings(secure));
    struct tls_from from = {setting, &source, side->which, false};
    if (side->tls != NULL && !tls_is_current(side->tls, &from)) {
        TRY(tls_replace(side->tls, &from, why));
    } else if (side->tls == NULL && metadata_protocol_has_tls(side->protocol)) {
        TRY(tls_new(&from, &side->tls, why));
        side->security.tls = side->tls;
        if (!net_timer_is_set(&secure->look)) {
            net_timer_set(&secure->look, LOOK_MS);
        }
    }
    return logs_in(side) ? read_login(secure, side, why) : ERR_NONE;
}

/* ---- expiry ---- */

static const char *name_of(const struct side *side)
{
    return side->which == TLS_SERVER ? "server" : "client";
}

/* NULL: it uses no such certificate. */
static const struct tls_expiry *expiry_of(const struct side *side, enum tls_certificate_kind kind)
{
    bool in_use = !side->is_released && side->tls != NULL;
    const struct tls_expiry *expiry = in_use ? tls_expiry(side->tls, kind) : NULL;
    return expiry != NULL && expiry->expires_ms != INT64_MAX ? expiry : NULL;
}

static void warn_of_expiry(const struct daemon_secure *secure, struct side *side,
                           enum tls_certificate_kind kind)
{
    const struct tls_expiry *expiry = expiry_of(side, kind);
    int64_t left_ms = expiry == NULL ? INT64_MAX : expiry->expires_ms - net_wall_ms(secure->loop);
    if (expiry == NULL || left_ms >= DAEMON_EXPIRY_WARN_MS) {
        return;
    }
    bool has_expired = left_ms < 0;
    struct expiry_warning now = {expiry->expires_ms, left_ms / DAY_MS - has_expired};
    struct expiry_warning *last = &side->warned[kind];
    if (now.expires_ms != last->expires_ms || now.days_left != last->days_left) {
        *last = now;
        LOG_AT(secure->log, has_expired ? LOG_ERROR : LOG_WARN, "tls",
               has_expired ? "certificate has expired" : "certificate expires soon",
               "listener=%s as=%s certificate=%s subject=\"%s\" days_left=%" PRId64, side->listener,
               name_of(side), tls_certificate_kind_name(kind), expiry->subject, now.days_left);
    }
}

int64_t daemon_secure_expiry_ms(const struct daemon_secure *secure)
{
    int64_t first_ms = INT64_MAX;
    LIST_EACH(node, &secure->sides)
    {
        for (enum tls_certificate_kind kind = 0; kind < TLS_CERTIFICATE_KINDS; kind++) {
            const struct tls_expiry *expiry = expiry_of(LIST_ENTRY(node, struct side, link), kind);
            if (expiry != NULL && kind != TLS_CERTIFICATE_TRUSTED) { /* it may be out of use */
                first_ms = min_i64(first_ms, expiry->expires_ms);
            }
        }
    }
    return first_ms;
}

struct slice daemon_secure_refusal(const struct daemon_secure *secure)
{
    LIST_EACH(node, &secure->sides)
    {
        const struct side *side = LIST_ENTRY(node, struct side, link);
        if (!side->is_released && side->refusal.len > 0) {
            return buf_slice(&side->refusal);
        }
    }
    return SLICE_NULL;
}

void daemon_secure_metrics(const struct daemon_secure *secure, const char *role,
                           struct metrics_page *page)
{
    static const struct metric metric = {"craft_tls_certificate_expiry_timestamp_seconds",
                                         METRIC_GAUGE,
                                         "Earliest expiry time of the certificates, by kind."};
    struct metrics_sheet *sheet = metrics_sheet(page, &metric, 1);
    LIST_EACH(node, &secure->sides)
    {
        const struct side *side = LIST_ENTRY(node, struct side, link);
        for (enum tls_certificate_kind kind = 0; kind < TLS_CERTIFICATE_KINDS; kind++) {
            const struct tls_expiry *expiry = expiry_of(side, kind);
            if (expiry != NULL) {
                metrics_label(sheet, "role", slice_str(role));
                metrics_label(sheet, "listener", slice_str(side->listener));
                metrics_label(sheet, "side", slice_str(name_of(side)));
                metrics_label(sheet, "certificate", slice_str(tls_certificate_kind_name(kind)));
                metrics_row(sheet)[0] = (double)expiry->expires_ms / 1000;
            }
        }
    }
}

/* ---- renewal ---- */

static void log_renewal(const struct daemon_secure *secure, const struct side *side)
{
    unsigned changes = tls_changes(side->tls);
    struct buf text = {0};
    tls_describe(side->tls, &text);
    buf_put_str(&text, "\" ");
    tls_put_changes(side->tls, &text);
    log_info(secure->log, "tls",
             changes == 0                        ? "stores reloaded, no certificate has changed"
             : changes == TLS_CHANGED_TRUSTSTORE ? "truststore reloaded"
                                                 : "certificates renewed",
             "listener=%s as=%s own=\"%.*s", side->listener, name_of(side),
             SLICE_ARG(buf_slice(&text)));
    buf_fini(&text);
}

/* What was refused is tried again after a change or RETRY_MS. A mere retry is logged only if it
 * fails for another reason. */
static void renew(struct daemon_secure *secure, struct side *side, bool is_requested)
{
    struct source source = source_of(side, ssl_settings(secure));
    struct tls_from from = from_of(secure, side, &source);
    int64_t now_ms = net_now_ms(secure->loop);
    bool is_retry = !is_requested && tls_was_refused(side->tls, &from);
    if (tls_is_current(side->tls, &from) || (is_retry && now_ms < side->retry_ms)) {
        return;
    }
    struct buf why = {0};
    enum err e = tls_renew(side->tls, &from, &why);
    bool is_new = is_new_text(&side->refusal, &why);
    side->retry_ms = now_ms + RETRY_MS;
    if (e == ERR_NONE) {
        log_renewal(secure, side);
    } else if (is_new || !is_retry) {
        log_error(secure->log, "tls", "certificates cannot be renewed: the present ones stay",
                  "listener=%s as=%s reason=\"%.*s\"", side->listener, name_of(side),
                  SLICE_ARG(buf_slice(&why)));
    }
    buf_fini(&why);
}

void daemon_secure_renew(struct daemon_secure *secure, const struct settings *settings)
{
    secure->settings = settings;
    reread_placeholders(secure);
    LIST_EACH(node, &secure->sides)
    {
        struct side *side = LIST_ENTRY(node, struct side, link);
        struct buf why = {0};
        if (!side->is_released && side->tls != NULL) {
            renew(secure, side, true);
        }
        if (!side->is_released && logs_in(side) && read_login(secure, side, &why) != ERR_NONE) {
            log_error(secure->log, "login", "the node's own credentials are unchanged",
                      "listener=%s reason=\"%.*s\"", side->listener, SLICE_ARG(buf_slice(&why)));
        }
        buf_fini(&why);
    }
}

enum err daemon_secure_restart(struct daemon_secure *secure, const struct settings *settings,
                               struct buf *why)
{
    secure->settings = settings;
    reread_placeholders(secure);
    LIST_EACH(node, &secure->sides)
    {
        struct side *side = LIST_ENTRY(node, struct side, link);
        TRY(side->is_released ? ERR_NONE : read_side(secure, side, why));
    }
    return ERR_NONE;
}

static void look(void *arg)
{
    struct daemon_secure *secure = arg;
    if (secure->reread != NULL) {
        reread_placeholders(secure);
    }
    LIST_EACH(node, &secure->sides)
    {
        struct side *side = LIST_ENTRY(node, struct side, link);
        if (!side->is_released && side->tls != NULL &&
            (secure->reread != NULL || side->refusal.len > 0 || tls_files_changed(side->tls))) {
            renew(secure, side, false);
        }
        for (enum tls_certificate_kind kind = 0; kind < TLS_CERTIFICATE_KINDS; kind++) {
            warn_of_expiry(secure, side, kind);
        }
    }
    net_timer_set(&secure->look, LOOK_MS);
}

/* ---- trials ---- */

/* `settings` have what the placeholders of the node's file stood for at its start. */
static enum err try_tls(const struct daemon_secure *secure, const struct side *side,
                        const struct settings *settings, struct buf *why)
{
    struct buf ignored = {0};
    struct settings *reread =
        providers_reread_stores(settings, secure->given, secure->reread, &ignored);
    struct source source = source_of(side, reread != NULL ? reread : settings);
    struct tls_from from = from_of(secure, side, &source);
    enum err e = tls_try(side->tls, &from, why);
    settings_free(reread);
    buf_fini(&ignored);
    return e;
}

enum err daemon_secure_try_new(const struct settings *settings, const char *listener,
                               struct buf *why)
{
    enum metadata_security_protocol protocol;
    TRY(metadata_listener_protocol(settings, listener, &protocol, why));
    struct source source = {settings, listener, metadata_protocol_has_sasl(protocol)};
    struct tls_from from = {setting, &source, TLS_SERVER, false};
    return metadata_protocol_has_tls(protocol) ? tls_try(NULL, &from, why) : ERR_NONE;
}

/* Other nodes log in at this one by the mechanism that it uses at them. */
static enum err keep_mechanism(const struct daemon_secure *secure, const struct side *side,
                               const struct daemon_trial *trial, enum sasl_mechanism mechanism,
                               struct buf *why)
{
    static const char enabled[] = "sasl.enabled.mechanisms";
    const char *name = sasl_mechanism_name(mechanism);
    bool is_changed = daemon_trial_touches(trial, side->listener, enabled) ||
                      daemon_trial_names(trial, "sasl.mechanism.inter.broker.protocol");
    if (is_changed && find_in_use(secure, side->listener, TLS_SERVER) != NULL &&
        !settings_list_has(
            slice_str(settings_listener_str(trial->settings, side->listener, enabled)), name)) {
        buf_printf(why, "%s must include %s, by which nodes authenticate there", enabled, name);
        return ERR_CONFIG;
    }
    return ERR_NONE;
}

static enum err try_side(const struct daemon_secure *secure, const struct side *side,
                         const struct daemon_trial *trial, struct buf *why)
{
    if (side->tls != NULL && daemon_trial_touches(trial, side->listener, "ssl.")) {
        TRY(try_tls(secure, side, trial->settings, why));
    }
    if (logs_in(side) && daemon_trial_touches(trial, side->listener, "sasl.")) {
        struct sasl_login *login;
        TRY(daemon_node_login(trial->settings, side->listener, &login, why));
        enum sasl_mechanism mechanism = login->mechanism;
        sasl_login_free(login);
        TRY(keep_mechanism(secure, side, trial, mechanism, why));
    }
    return ERR_NONE;
}

enum err daemon_secure_try(const struct daemon_secure *secure, const struct daemon_trial *trial,
                           char **leaving, struct buf *why)
{
    LIST_EACH(node, &secure->sides)
    {
        const struct side *side = LIST_ENTRY(node, struct side, link);
        bool leaves = side->which == TLS_SERVER && !side->is_pages && leaving != NULL &&
                      metadata_names_contain(leaving, side->listener);
        size_t before = why->len;
        buf_printf(why, "listener %s: ", side->listener);
        TRY(side->is_released || leaves ? ERR_NONE : try_side(secure, side, trial, why));
        why->len = before; /* nothing to complain about */
    }
    return ERR_NONE;
}

/* ---- sides ---- */

static void free_side(struct side *side)
{
    tls_free(side->tls);
    while (side->logins != NULL) {
        struct own_login *newest = side->logins;
        side->logins = newest->earlier;
        net_tokens_free(newest->login->tokens);
        sasl_login_free(newest->login);
        mem_free(newest);
    }
    buf_fini(&side->refusal);
    mem_free(side->listener);
    mem_free(side);
}

static struct side *new_side(struct daemon_secure *secure, const char *listener,
                             enum tls_side which, enum metadata_security_protocol protocol)
{
    struct side *side = MEM_NEW(struct side);
    side->listener = mem_strdup(listener);
    side->which = which;
    side->protocol = protocol;
    side->is_released = true;
    list_add_tail(&secure->sides, &side->link);
    return side;
}

/* The side that is in use, else one by the present settings. */
static enum err acquire(struct daemon_secure *secure, const char *listener, enum tls_side which,
                        struct side **out, struct buf *why)
{
    enum metadata_security_protocol protocol;
    *out = find_in_use(secure, listener, which);
    if (*out != NULL) {
        return ERR_NONE;
    }
    TRY(metadata_listener_protocol(secure->settings, listener, &protocol, why));
    LIST_EACH(node, &secure->sides)
    {
        struct side *side = LIST_ENTRY(node, struct side, link);
        if (is_side(side, listener, which) && side->protocol == protocol) {
            *out = side;
        }
    }
    if (*out == NULL) {
        *out = new_side(secure, listener, which, protocol);
    }
    TRY(read_side(secure, *out, why));
    (*out)->is_released = false;
    return ERR_NONE;
}

enum err daemon_secure_listener(struct daemon_secure *secure, const char *listener,
                                struct tls **out, struct buf *why)
{
    struct side *side;
    TRY(acquire(secure, listener, TLS_SERVER, &side, why));
    *out = side->tls;
    return ERR_NONE;
}

enum err daemon_secure_pages(struct daemon_secure *secure, struct tls **out, struct buf *why)
{
    struct side *side = new_side(secure, "https", TLS_SERVER, METADATA_SASL_SSL);
    side->is_pages = true;
    TRY(read_side(secure, side, why));
    side->is_released = false;
    *out = side->tls;
    return ERR_NONE;
}

enum err daemon_secure_client(struct daemon_secure *secure, const char *listener,
                              const struct net_security **out, struct buf *why)
{
    struct side *side;
    TRY(acquire(secure, listener, TLS_CLIENT, &side, why));
    *out = &side->security;
    return ERR_NONE;
}

bool daemon_secure_is_plaintext(const struct daemon_secure *secure)
{
    LIST_EACH(node, &secure->sides)
    {
        const struct side *side = LIST_ENTRY(node, struct side, link);
        if (!side->is_released && !side->is_pages && side->protocol != METADATA_PLAINTEXT) {
            return false;
        }
    }
    return true;
}

static bool authenticates(const struct daemon_secure *secure, const struct side *side)
{
    struct source source = source_of(side, ssl_settings(secure));
    const char *auth = side->tls == NULL ? NULL : setting(&source, "ssl.client.auth");
    return source.has_logins || (auth != NULL && strcasecmp(auth, "required") == 0);
}

bool daemon_secure_authenticates_all(const struct daemon_secure *secure)
{
    bool has_listener = false;
    LIST_EACH(node, &secure->sides)
    {
        const struct side *side = LIST_ENTRY(node, struct side, link);
        if (!side->is_released && !side->is_pages && side->which == TLS_SERVER) {
            if (!authenticates(secure, side)) {
                return false;
            }
            has_listener = true;
        }
    }
    return has_listener;
}

struct slice daemon_secure_own_user(const struct daemon_secure *secure, const char *listener)
{
    const struct side *side = find_in_use(secure, listener, TLS_CLIENT);
    return side == NULL || side->logins == NULL ? SLICE_NULL : slice_str(side->logins->login->user);
}

static void release(struct side *side)
{
    if (side != NULL) {
        side->is_released = true;
    }
}

void daemon_secure_release_listener(struct daemon_secure *secure, const char *listener)
{
    release(find_in_use(secure, listener, TLS_SERVER));
}

void daemon_secure_release_client(struct daemon_secure *secure, const char *listener)
{
    release(find_in_use(secure, listener, TLS_CLIENT));
}

/* ---- its life ---- */

struct daemon_secure *daemon_secure_new(struct net_loop *loop, const struct log *log,
                                        const struct settings *settings)
{
    struct daemon_secure *secure = MEM_NEW(struct daemon_secure);
    secure->loop = loop;
    secure->log = log;
    secure->given = settings;
    secure->settings = settings;
    reread_placeholders(secure);
    list_init(&secure->sides);
    net_timer_init(&secure->look, loop, look, secure);
    return secure;
}

void daemon_secure_free(struct daemon_secure *secure)
{
    if (secure == NULL) {
        return;
    }
    net_timer_stop(&secure->look);
    while (!list_empty(&secure->sides)) {
        struct side *side = LIST_ENTRY(secure->sides.next, struct side, link);
        list_remove(&side->link);
        free_side(side);
    }
    settings_free(secure->reread);
    buf_fini(&secure->unresolved);
    mem_free(secure);
}
