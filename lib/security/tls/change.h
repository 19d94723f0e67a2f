/* May another certificate take the place of a server's? Private to security/tls/. */
#ifndef SECURITY_TLS_CHANGE_H
#define SECURITY_TLS_CHANGE_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/err.h"
#include "security/tls/settings.h"

/* May `after` take the place of `before`, by the settings for that? */
enum err MUST_USE tls_check_change(const struct tls_settings *settings, X509 *before, X509 *after,
                                   struct buf *why);

/* A context, and the settings that it was built from. */
struct tls_stores {
    const struct tls_settings *settings;
    SSL_CTX *ctx;
};

/* Do nodes that have `before` and nodes that have `after` accept each other's certificates, whoever
 * dials? */
enum err MUST_USE tls_try_change(const struct tls_stores *before, const struct tls_stores *after,
                                 struct buf *why);

/* Would tls_try_change() accept the truststore of `after` and then its keystore, or the reverse? */
bool tls_fits_in_two_steps(const struct tls_stores *before, const struct tls_stores *after);

#endif
