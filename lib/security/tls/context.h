/* From settings to a context of OpenSSL. Private to security/tls/. */
#ifndef SECURITY_TLS_CONTEXT_H
#define SECURITY_TLS_CONTEXT_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/err.h"
#include "security/tls/settings.h"

/* NULL, ERR_CONFIG and a sentence in `why` if they do not fit together. Files are read. */
SSL_CTX *tls_context_new(const struct tls_settings *settings, struct buf *why);

/* Applies a client's settings to a context that another library has created, and drops the CAs that
 * it trusted. That library checks the host name. Errors: ERR_CONFIG with a sentence in `why`. */
enum err tls_context_adopt(SSL_CTX *ctx, const struct tls_settings *settings,
                           struct buf *why) MUST_USE;

#endif
