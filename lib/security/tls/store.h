/* What a keystore or truststore holds, whatever its form. Private to security/tls/.
 *
 * The form is seen in the bytes: PEM, JKS, else PKCS12. Errors are ERR_CONFIG with the end of a
 * sentence in `why`, which begins with the name of the store ("…: the password is wrong"). They
 * never hold a secret. */
#ifndef SECURITY_TLS_STORE_H
#define SECURITY_TLS_STORE_H

#include <openssl/x509.h>

#include "base/buf.h"
#include "base/err.h"

struct tls_identity {
    EVP_PKEY *key;
    STACK_OF(X509) * chain; /* the key's own certificate first, each signed by the next */
};

/* NULL for what is not given; the key's password is that of the store unless it has one. */
struct tls_passwords {
    const char *store;
    const char *key;
};

enum err MUST_USE tls_identity_read(struct slice bytes, const struct tls_passwords *passwords,
                                    struct tls_identity *out, struct buf *why);

/* Adds the certificates to `out`; of a key's chain in PKCS12 or JKS only the first. Without a
 * password the store's integrity is not checked. */
enum err MUST_USE tls_trusted_read(struct slice bytes, const char *password, STACK_OF(X509) * out,
                                   struct buf *why);

void tls_identity_fini(struct tls_identity *identity);

/* The one that could not be read says so in `why`. */
X509 *tls_certificate_read(struct slice der, struct buf *why);

/* Names and key identifiers may fit several CAs, so this also checks the signature. */
bool tls_has_signed(X509 *issuer, X509 *subject);

/* ---- the forms ---- */

/* `key` may be NULL: then only trusted certificates are read. */
enum err MUST_USE pkcs12_read(struct slice bytes, const char *password, EVP_PKEY **key,
                              STACK_OF(X509) * certificates, struct buf *why);

bool jks_is(struct slice bytes);

/* `key` may be NULL: then only trusted certificates are read. */
enum err MUST_USE jks_read(struct slice bytes, const struct tls_passwords *passwords,
                           EVP_PKEY **key, STACK_OF(X509) * certificates, struct buf *why);

#endif
