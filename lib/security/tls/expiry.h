/* When the certificates of a TLS context expire.
 *
 * A trusted certificate does not count if the truststore has a later one of its subject and key. A
 * large truststore is a bundle of public authorities, some of which always expire: of those only
 * the issuers of the own certificate and its chain count. */
#ifndef SECURITY_TLS_EXPIRY_H
#define SECURITY_TLS_EXPIRY_H

#include "base/base.h"

struct ssl_ctx_st; /* OpenSSL's SSL_CTX */

enum tls_certificate_kind {
    TLS_CERTIFICATE_OWN,
    TLS_CERTIFICATE_CHAIN,   /* the others in the keystore */
    TLS_CERTIFICATE_ISSUER,  /* of those, in the truststore */
    TLS_CERTIFICATE_TRUSTED, /* any in the truststore; nobody may be using it */
    TLS_CERTIFICATE_KINDS
};

enum { TLS_PRIVATE_TRUSTSTORE_MAX = 32 };

/* The certificate of one kind that expires first. */
struct tls_expiry {
    int64_t expires_ms; /* since 1970; INT64_MAX: there is none */
    char subject[128];  /* its beginning */
};

/* Before the context is shared with other threads. */
void tls_expiries_read(struct ssl_ctx_st *ctx, struct tls_expiry out[TLS_CERTIFICATE_KINDS]);

const char *tls_certificate_kind_name(enum tls_certificate_kind kind);

#endif
