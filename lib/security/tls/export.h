/* The keys and certificates of a TLS client as PEM, for libraries that do not read Java's stores.
 */
#ifndef SECURITY_TLS_EXPORT_H
#define SECURITY_TLS_EXPORT_H

#include "security/tls/tls.h"

/* Appends the unencrypted private key and its certificate chain; nothing without a keystore. */
void tls_export_identity(struct tls *tls, struct buf *out);

/* Appends the trusted certificates. Only for a client that has a truststore. */
void tls_export_trusted(struct tls *tls, struct buf *out);

#endif
