/* The TLS of one listener or client: today's context, and its renewal. */
#include "security/tls/tls.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "security/security.h"
#include "security/tls/change.h"
#include "security/tls/context.h"
#include "security/tls/name.h"
#include "security/tls/rules.h"

/* How a file looked when it was read. */
struct look {
    struct timespec changed; /* also by a copy that keeps the older time */
    off_t size;
    ino_t inode;
};

enum { FILES = 2 };
static const enum tls_setting files[FILES] = {TLS_KEYSTORE_LOCATION, TLS_TRUSTSTORE_LOCATION};

/* All that a renewal replaces. */
struct state {
    struct tls_settings settings;
    SSL_CTX *ctx;
    struct tls_rules *rules;
    struct look looks[FILES];
    struct tls_expiry expiries[TLS_CERTIFICATE_KINDS];
    bool refused;     /* the last renewal */
    unsigned changes; /* against the state before */
};

struct tls {
    pthread_mutex_t lock; /* of loops that begin sessions, and the one that renews */
    struct state now;
    struct tls_settings tried; /* in the last renewal, if that was refused */
};

/* ---- settings ---- */

static void copy_settings(const struct tls_from *from, struct tls_settings *out)
{
    out->side = from->side;
    out->between_nodes = from->between_nodes;
    for (int i = 0; i < TLS_SETTING_COUNT; i++) {
        out->values[i] = mem_strdup(from->setting(from->arg, tls_setting_names[i]));
    }
}

static void settings_fini(struct tls_settings *settings)
{
    for (int i = 0; i < TLS_SETTING_COUNT; i++) {
        if (settings->values[i] != NULL) {
            OPENSSL_cleanse(settings->values[i], strlen(settings->values[i]));
        }
        mem_free(settings->values[i]);
    }
}

/* ---- files ---- */

static struct look look_at(const char *path)
{
    struct stat st;
    if (path == NULL || stat(path, &st) != 0) {
        return (struct look){0};
    }
    return (struct look){st.st_ctim, st.st_size, st.st_ino};
}

static void look_at_all(const struct tls_settings *settings, struct look looks[FILES])
{
    for (int i = 0; i < FILES; i++) {
        looks[i] = look_at(tls_value(settings, files[i]));
    }
}

static bool same_look(const struct look *a, const struct look *b)
{
    return a->changed.tv_sec == b->changed.tv_sec && a->changed.tv_nsec == b->changed.tv_nsec &&
           a->size == b->size && a->inode == b->inode;
}

bool tls_files_changed(const struct tls *tls)
{
    struct look looks[FILES];
    look_at_all(&tls->now.settings, looks);
    for (int i = 0; i < FILES; i++) {
        if (!same_look(&looks[i], &tls->now.looks[i])) {
            return true;
        }
    }
    return false;
}

static bool same_settings(const struct tls_settings *settings, const struct tls_from *from)
{
    bool same = true;
    for (int i = 0; i < TLS_SETTING_COUNT && same; i++) {
        const char *value = from->setting(from->arg, tls_setting_names[i]);
        const char *own = settings->values[i];
        same = (value == NULL) == (own == NULL) && (own == NULL || strcmp(value, own) == 0);
    }
    return same;
}

bool tls_is_current(const struct tls *tls, const struct tls_from *from)
{
    return !tls->now.refused && !tls_files_changed(tls) && same_settings(&tls->now.settings, from);
}

bool tls_was_refused(const struct tls *tls, const struct tls_from *from)
{
    return tls->now.refused && !tls_files_changed(tls) && same_settings(&tls->tried, from);
}

/* ---- its life ---- */

/* Takes the settings, also when it fails. */
static enum err build(struct tls *tls, struct buf *why)
{
    const char *rules = tls_value(&tls->now.settings, TLS_MAPPING_RULES);
    TRY(tls_rules_new(rules == NULL ? "DEFAULT" : rules, &tls->now.rules, why));
    /* Looked at before they are read: what changes meanwhile is read again. */
    look_at_all(&tls->now.settings, tls->now.looks);
    tls->now.ctx = tls_context_new(&tls->now.settings, why);
    if (tls->now.ctx == NULL) {
        return ERR_CONFIG;
    }
    tls_expiries_read(tls->now.ctx, tls->now.expiries);
    return ERR_NONE;
}

enum err tls_new(const struct tls_from *from, struct tls **out, struct buf *why)
{
    struct tls *tls = MEM_NEW(struct tls);
    pthread_mutex_init(&tls->lock, NULL);
    copy_settings(from, &tls->now.settings);
    enum err e = build(tls, why);
    if (e != ERR_NONE) {
        tls_free(tls);
        tls = NULL;
    }
    *out = tls;
    return e;
}

void tls_free(struct tls *tls)
{
    if (tls != NULL) {
        SSL_CTX_free(tls->now.ctx);
        tls_rules_free(tls->now.rules);
        settings_fini(&tls->now.settings);
        settings_fini(&tls->tried);
        pthread_mutex_destroy(&tls->lock);
        mem_free(tls);
    }
}

static const char *own_setting(void *arg, const char *name)
{
    const struct tls *tls = arg;
    for (int i = 0; i < TLS_SETTING_COUNT; i++) {
        if (strcmp(tls_setting_names[i], name) == 0) {
            return tls->now.settings.values[i];
        }
    }
    return NULL;
}

/* What would take the place of `tls`, if it may. */
static enum err make_successor(const struct tls *tls, const struct tls_from *from,
                               bool allows_two_steps, struct tls **out, struct buf *why)
{
    TRY(tls_new(from, out, why));
    const struct state *next = &(*out)->now;
    enum err e = tls->now.settings.side == TLS_CLIENT
                     ? ERR_NONE
                     : tls_check_change(&next->settings, SSL_CTX_get0_certificate(tls->now.ctx),
                                        SSL_CTX_get0_certificate(next->ctx), why);
    if (e != ERR_NONE || !next->settings.between_nodes) {
        return e;
    }
    struct tls_stores before = {&tls->now.settings, tls->now.ctx};
    struct tls_stores after = {&next->settings, next->ctx};
    size_t why_len = why->len;
    e = tls_try_change(&before, &after, why);
    if (e != ERR_NONE && allows_two_steps && tls_fits_in_two_steps(&before, &after)) {
        why->len = why_len;
        return ERR_NONE;
    }
    return e;
}

static bool has_certificate(const STACK_OF(X509) * all, const X509 *wanted)
{
    for (int i = 0; i < sk_X509_num(all); i++) {
        if (X509_cmp(sk_X509_value(all, i), wanted) == 0) {
            return true;
        }
    }
    return false;
}

/* In any order. NULL is an empty list. */
static bool same_certificates(const STACK_OF(X509) * a, const STACK_OF(X509) * b)
{
    bool same = max_i64(sk_X509_num(a), 0) == max_i64(sk_X509_num(b), 0);
    for (int i = 0; same && i < sk_X509_num(a); i++) {
        same = has_certificate(b, sk_X509_value(a, i));
    }
    return same;
}

static STACK_OF(X509) * get_trusted(const SSL_CTX *ctx)
{
    return X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
}

static unsigned compare(SSL_CTX *before, SSL_CTX *after)
{
    const X509 *own[] = {SSL_CTX_get0_certificate(before), SSL_CTX_get0_certificate(after)};
    STACK_OF(X509) * trusted[] = {get_trusted(before), get_trusted(after)};
    STACK_OF(X509) * chains[] = {NULL, NULL};
    SSL_CTX_get0_chain_certs(before, &chains[0]);
    SSL_CTX_get0_chain_certs(after, &chains[1]);
    unsigned changes = same_certificates(chains[0], chains[1]) ? 0 : TLS_CHANGED_CHAIN;
    changes |= same_certificates(trusted[0], trusted[1]) ? 0 : TLS_CHANGED_TRUSTSTORE;
    if (own[0] == NULL || own[1] == NULL) {
        changes |= own[0] == own[1] ? 0 : TLS_CHANGED_KEY | TLS_CHANGED_CERTIFICATE;
    } else if (X509_cmp(own[0], own[1]) != 0) {
        bool same_key = EVP_PKEY_eq(X509_get0_pubkey(own[0]), X509_get0_pubkey(own[1])) == 1;
        changes |= TLS_CHANGED_CERTIFICATE | (same_key ? 0 : TLS_CHANGED_KEY);
        ERR_clear_error(); /* of keys that differ in type */
    }
    sk_X509_pop_free(trusted[0], X509_free);
    sk_X509_pop_free(trusted[1], X509_free);
    return changes;
}

static void swap(struct tls *tls, struct tls *next)
{
    struct state before = tls->now;
    next->now.changes = compare(before.ctx, next->now.ctx);
    pthread_mutex_lock(&tls->lock);
    tls->now = next->now;
    pthread_mutex_unlock(&tls->lock);
    next->now = before;
}

enum err tls_renew(struct tls *tls, const struct tls_from *from, struct buf *why)
{
    struct tls_from same = {own_setting, tls, tls->now.settings.side,
                            tls->now.settings.between_nodes};
    struct tls *next;
    /* A file that was refused is not looked at again until it changes again. */
    look_at_all(&tls->now.settings, tls->now.looks);
    tls->now.refused = true;
    settings_fini(&tls->tried);
    tls->tried = (struct tls_settings){0};
    enum err e = make_successor(tls, from == NULL ? &same : from, true, &next, why);
    if (e == ERR_NONE) {
        swap(tls, next);
    } else {
        copy_settings(from == NULL ? &same : from, &tls->tried);
    }
    tls_free(next);
    return e;
}

enum err tls_try(const struct tls *tls, const struct tls_from *from, struct buf *why)
{
    struct tls *next;
    enum err e =
        tls == NULL ? tls_new(from, &next, why) : make_successor(tls, from, false, &next, why);
    tls_free(next);
    return e;
}

enum err tls_replace(struct tls *tls, const struct tls_from *from, struct buf *why)
{
    struct tls *next;
    TRY(tls_new(from, &next, why));
    swap(tls, next);
    tls_free(next);
    return ERR_NONE;
}

/* ---- sessions ---- */

static void expect_host(struct tls *tls, SSL *session, const char *host)
{
    uint8_t address[sizeof(struct in6_addr)];
    size_t address_len = inet_pton(AF_INET, host, address) == 1    ? sizeof(struct in_addr)
                         : inet_pton(AF_INET6, host, address) == 1 ? sizeof(struct in6_addr)
                                                                   : 0;
    /* A final dot only steers the lookup. SNI must not have it, and a certificate may. */
    size_t len = strlen(host);
    len -= len > 1 && host[len - 1] == '.';
    if (address_len == 0) {
        char *name = slice_dup_str(slice_of(host, len));
        SSL_set_tlsext_host_name(session, name);
        mem_free(name);
    }
    /* Set to nothing it is off; not set it is on. */
    const char *algorithm = tls->now.settings.values[TLS_ENDPOINT_IDENTIFICATION];
    if (algorithm != NULL && *algorithm == '\0') {
        return;
    }
    X509_VERIFY_PARAM *param = SSL_get0_param(session);
    X509_VERIFY_PARAM_set_hostflags(param, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    int set = address_len > 0 ? X509_VERIFY_PARAM_set1_ip(param, address, address_len)
                              : X509_VERIFY_PARAM_set1_host(param, host, len) &&
                                    X509_VERIFY_PARAM_add1_host(param, host, 0);
    ASSERT(set == 1); /* or any name would do */
}

SSL *tls_session(struct tls *tls, const char *host)
{
    pthread_mutex_lock(&tls->lock);
    SSL *session = SSL_new(tls->now.ctx);
    ASSERT(session != NULL);
    if (tls->now.settings.side == TLS_SERVER) {
        SSL_set_accept_state(session);
    } else {
        SSL_set_connect_state(session);
        expect_host(tls, session, host);
    }
    pthread_mutex_unlock(&tls->lock);
    return session;
}

static bool put_principal(struct tls *tls, const X509 *certificate, struct buf *out)
{
    if (certificate == NULL) {
        buf_put_str(out, SECURITY_ANONYMOUS);
        return true;
    }
    struct buf name = {0};
    tls_name_put(X509_get_subject_name(certificate), &name);
    buf_put_str(out, "User:");
    pthread_mutex_lock(&tls->lock);
    bool mapped = tls_rules_apply(tls->now.rules, buf_slice(&name), out);
    pthread_mutex_unlock(&tls->lock);
    if (!mapped) {
        buf_put_slice(out, buf_slice(&name));
    }
    buf_fini(&name);
    return mapped;
}

bool tls_principal(struct tls *tls, const SSL *session, struct buf *out)
{
    return put_principal(tls, SSL_get0_peer_certificate(session), out);
}

bool tls_asks_for_certificates(const struct tls *tls)
{
    return (SSL_CTX_get_verify_mode(tls->now.ctx) & SSL_VERIFY_PEER) != 0;
}

bool tls_own_principal(struct tls *tls, struct buf *out)
{
    bool asks = tls_asks_for_certificates(tls);
    return put_principal(tls, asks ? SSL_CTX_get0_certificate(tls->now.ctx) : NULL, out);
}

/* ---- for people ---- */

/* Appends the subject that context.c has noted. The peer has chosen it, so it is truncated, and
 * what is not printable ASCII is escaped as in RFC 4514. */
static void put_refused_subject(struct buf *out)
{
    enum { SHOWN_BYTES_MAX = 200 };
    const char *at = "";
    unsigned long error;
    do {
        error = ERR_get_error_all(NULL, NULL, NULL, &at, NULL);
    } while (error != 0 && ERR_GET_LIB(error) != ERR_LIB_USER);
    if (error != 0) {
        buf_put_str(out, " (subject ");
        for (size_t end = out->len + SHOWN_BYTES_MAX; *at != '\0' && out->len < end; at++) {
            buf_printf(out, *at >= ' ' && *at <= '~' ? "%c" : "\\%02X", (uint8_t)*at);
        }
        buf_put_str(out, *at == '\0' ? ")" : "...)");
    }
}

void tls_put_failure(SSL *session, struct buf *out)
{
    unsigned long error = ERR_peek_last_error();
    long verified = SSL_get_verify_result(session);
    int reason = ERR_GET_REASON(error);
    const char *text = ERR_reason_error_string(error);
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED && verified != X509_V_OK) {
        buf_printf(out, "the peer's certificate is refused: %s",
                   X509_verify_cert_error_string(verified));
        put_refused_subject(out);
    } else if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST) {
        buf_put_str(out, "the peer does not speak TLS");
    } else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE) {
        buf_put_str(out, "the peer has shown no certificate, which ssl.client.auth requires");
    } else {
        buf_printf(out, "TLS: %s", text == NULL ? "the handshake failed" : text);
    }
    ERR_clear_error();
}

void tls_describe(const struct tls *tls, struct buf *out)
{
    const X509 *certificate = SSL_CTX_get0_certificate(tls->now.ctx);
    struct tm end;
    if (certificate != NULL && ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end)) {
        tls_name_put(X509_get_subject_name(certificate), out);
        buf_printf(out, ", valid until %04d-%02d-%02d", end.tm_year + 1900, end.tm_mon + 1,
                   end.tm_mday);
    }
}

unsigned tls_changes(const struct tls *tls)
{
    return tls->now.changes;
}

void tls_put_changes(const struct tls *tls, struct buf *out)
{
    static const char *const names[] = {"key", "certificate", "chain", "truststore"};
    const X509 *certificate = SSL_CTX_get0_certificate(tls->now.ctx);
    STACK_OF(X509) *trusted = get_trusted(tls->now.ctx);
    const char *separator = "";
    buf_put_str(out, tls->now.changes == 0 ? "changed=none" : "changed=");
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if ((tls->now.changes & 1U << i) != 0) {
            buf_printf(out, "%s%s", separator, names[i]);
            separator = ",";
        }
    }
    if (certificate != NULL) {
        buf_put_str(out, " issuer=\"");
        tls_name_put(X509_get_issuer_name(certificate), out);
        buf_put_str(out, "\"");
    }
    buf_printf(out, " trusted=%d", sk_X509_num(trusted));
    sk_X509_pop_free(trusted, X509_free);
}

const struct tls_expiry *tls_expiry(const struct tls *tls, enum tls_certificate_kind kind)
{
    return &tls->now.expiries[kind];
}
