/* From settings to a context of OpenSSL. Private to security/tls/. */
#ifndef SECURITY_TLS_CONTEXT_H
#define SECURITY_TLS_CONTEXT_H

#include <openssl/ssl.h>

#include "base/buf.h"
#include "security/tls/settings.h"

/* NULL, ERR_CONFIG and a sentence in `why` if they do not fit together. Files are read. */
SSL_CTX *tls_context_new(const struct tls_settings *settings, struct buf *why);

#endif
