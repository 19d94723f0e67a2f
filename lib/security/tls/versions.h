/* ssl.enabled.protocols, ssl.protocol and ssl.cipher.suites. Private to security/tls/. */
#ifndef SECURITY_TLS_VERSIONS_H
#define SECURITY_TLS_VERSIONS_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/err.h"
#include "security/tls/settings.h"

/* ERR_CONFIG and a sentence in `why`: OpenSSL has none of them. */
enum err MUST_USE tls_set_versions(SSL_CTX *ctx, const struct tls_settings *settings,
                                   struct buf *why);

#endif
