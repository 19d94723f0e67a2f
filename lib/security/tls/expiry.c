/* See expiry.h. */
#include "security/tls/expiry.h"

#include <openssl/ssl.h>
#include <stdio.h>
#include <time.h>

#include "security/tls/name.h"
#include "security/tls/store.h"

const char *tls_certificate_kind_name(enum tls_certificate_kind kind)
{
    static const char *const names[TLS_CERTIFICATE_KINDS] = {"own", "chain", "issuer", "trusted"};
    return names[kind];
}

static int64_t expires_ms(const X509 *certificate)
{
    struct tm end;
    bool has_end = certificate != NULL && ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &end);
    return has_end ? (int64_t)timegm(&end) * 1000 : INT64_MAX;
}

static void take_if_earlier(struct tls_expiry *first, const X509 *certificate)
{
    if (expires_ms(certificate) < first->expires_ms) {
        struct buf name = {0};
        tls_name_put(X509_get_subject_name(certificate), &name);
        buf_put(&name, "", 1);
        snprintf(first->subject, sizeof first->subject, "%s", (const char *)name.data);
        first->expires_ms = expires_ms(certificate);
        buf_fini(&name);
    }
}

static bool is_same_authority(X509 *a, X509 *b)
{
    return X509_subject_name_cmp(a, b) == 0 &&
           ASN1_STRING_cmp(X509_get0_pubkey_bitstr(a), X509_get0_pubkey_bitstr(b)) == 0;
}

/* Returns the certificate that expires last of those that fit `other`, or NULL. */
static const X509 *latest_of(const STACK_OF(X509) * all, bool (*fits)(X509 *, X509 *), X509 *other)
{
    const X509 *latest = NULL;
    for (int i = 0; i < sk_X509_num(all); i++) {
        X509 *certificate = sk_X509_value(all, i);
        if (fits(certificate, other) &&
            (latest == NULL || expires_ms(certificate) > expires_ms(latest))) {
            latest = certificate;
        }
    }
    return latest;
}

void tls_expiries_read(SSL_CTX *ctx, struct tls_expiry out[TLS_CERTIFICATE_KINDS])
{
    X509 *own = SSL_CTX_get0_certificate(ctx);
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(ctx));
    STACK_OF(X509) *chain = NULL;
    struct tls_expiry *authority = &out[TLS_CERTIFICATE_ISSUER];
    for (int i = 0; i < TLS_CERTIFICATE_KINDS; i++) {
        out[i] = (struct tls_expiry){.expires_ms = INT64_MAX};
    }
    if (own != NULL) {
        SSL_CTX_get0_chain_certs(ctx, &chain);
        take_if_earlier(&out[TLS_CERTIFICATE_OWN], own);
        take_if_earlier(authority, latest_of(trusted, tls_has_signed, own));
    }
    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *link = sk_X509_value(chain, i);
        take_if_earlier(&out[TLS_CERTIFICATE_CHAIN], link);
        take_if_earlier(authority, latest_of(trusted, tls_has_signed, link));
    }
    int count = sk_X509_num(trusted);
    for (int i = 0; i < count && count <= TLS_PRIVATE_TRUSTSTORE_MAX; i++) {
        X509 *one = sk_X509_value(trusted, i);
        take_if_earlier(&out[TLS_CERTIFICATE_TRUSTED], latest_of(trusted, is_same_authority, one));
    }
    sk_X509_pop_free(trusted, X509_free);
}
