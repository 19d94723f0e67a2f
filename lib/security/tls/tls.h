/* TLS of a listener, or of a node or tool as client: its settings, keys and certificates.
 *
 *     enum err e = tls_new(&(struct tls_from){setting, arg, TLS_SERVER}, &tls, &why);
 *     SSL *ssl = tls_session(tls, NULL);            // one for each connection; net/stream/tls.h
 * does … handshake … tls_principal(tls, ssl, &name);               // whom the peer's certificate
 * names e = tls_renew(tls, &from, &why);              // other settings, or the same files again
 *
 * Keys and certificates come from files or from the settings themselves: PEM, PKCS12 or JKS, which
 * is seen in the bytes and not taken from ssl.…store.type. Connections keep what they began with.
 * What is wrong with a setting is said in words that name it and its file, and hold no secret.
 *
 * Used on one thread, but for tls_session(), tls_principal() and tls_put_failure(): connections
 * live on several. */
#ifndef SECURITY_TLS_TLS_H
#define SECURITY_TLS_TLS_H

#include "base/buf.h"
#include "base/err.h"
#include "security/tls/expiry.h"
#include "security/tls/settings.h"

struct tls;
struct ssl_st; /* OpenSSL's SSL */

/* Where the settings come from: setting(arg, "ssl.keystore.location") is its text or NULL. They are
 * copied. Those that Apache Kafka has for Java alone have no effect. */
struct tls_from {
    const char *(*setting)(void *arg, const char *name);
    void *arg;
    enum tls_side side;
    /* Both ends have these settings: what is renewed must get on with what was there before, as
     * other nodes still have that. */
    bool between_nodes;
};

/* Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE tls_new(const struct tls_from *from, struct tls **out, struct buf *why);
void tls_free(struct tls *tls); /* NULL is allowed; sessions live on */

/* Connections from now on have the settings of `from`, and what their files hold now; with NULL the
 * settings stay. A server's certificate keeps its subject unless ssl.allow.dn.changes, and the
 * names it is valid for unless ssl.allow.san.changes is set (more are fine). Between nodes a
 * handshake with the present ones is tried, in both directions. Two new stores are also accepted
 * if they would be one after the other, so the order in which files arrive does not matter. On an
 * error, with a sentence in `why`, everything stays as it was. */
enum err MUST_USE tls_renew(struct tls *tls, const struct tls_from *from, struct buf *why);

/* What tls_renew(), or with a NULL `tls` what tls_new(), would return. Nothing changes. As in
 * Apache Kafka, the new stores must fit the present ones in one step. */
enum err MUST_USE tls_try(const struct tls *tls, const struct tls_from *from, struct buf *why);

/* As tls_renew(), but the new certificates need not fit the present ones. */
enum err MUST_USE tls_replace(struct tls *tls, const struct tls_from *from, struct buf *why);

/* Would tls_renew() find the same settings and files that were taken before? */
bool tls_is_current(const struct tls *tls, const struct tls_from *from);

/* Would tls_renew() find the same settings and files that it has refused last? */
bool tls_was_refused(const struct tls *tls, const struct tls_from *from);

/* Does a file look different from when it was read last? A look at its time and size. */
bool tls_files_changed(const struct tls *tls);

/* A session for a new connection; a client's names the `host` that it dials. */
struct ssl_st *tls_session(struct tls *tls, const char *host);

/* Appends "User:CN=…" of a peer that has shown a certificate, by ssl.principal.mapping.rules, or
 * SECURITY_ANONYMOUS. False: no rule fits the name, which was appended. */
bool tls_principal(struct tls *tls, const struct ssl_st *session, struct buf *out);

/* The same, on a server, for a client that has the server's own key store. */
bool tls_own_principal(struct tls *tls, struct buf *out);

/* Does a server request or require clients' certificates? */
bool tls_asks_for_certificates(const struct tls *tls);

/* Appends why the last handshake on this thread failed, for people on both sides: "the certificate
 * has expired". */
void tls_put_failure(struct ssl_st *session, struct buf *out);

/* Appends whom the certificate names, until when it is valid, for logs; nothing without one. */
void tls_describe(const struct tls *tls, struct buf *out);

enum tls_change {
    TLS_CHANGED_KEY = 1,
    TLS_CHANGED_CERTIFICATE = 2,
    TLS_CHANGED_CHAIN = 4,
    TLS_CHANGED_TRUSTSTORE = 8,
};

/* What the last renewal has replaced by something else: bits of enum tls_change. */
unsigned tls_changes(const struct tls *tls);

/* Appends that and the result as fields of a log line:
 * changed=key,certificate issuer="CN=ca" trusted=2 */
void tls_put_changes(const struct tls *tls, struct buf *out);

/* Of the certificates in use; valid until the next renewal. */
const struct tls_expiry *tls_expiry(const struct tls *tls, enum tls_certificate_kind kind);

#endif
