/* See export.h. */
#include "security/tls/export.h"

#include <openssl/pem.h>
#include <openssl/ssl.h>

static void put_and_free(BIO *pem, struct buf *out)
{
    char *text;
    long len = BIO_get_mem_data(pem, &text);
    buf_put(out, text, (size_t)len);
    BIO_free(pem);
}

void tls_export_identity(struct tls *tls, struct buf *out)
{
    SSL *session = tls_session(tls, "localhost");
    EVP_PKEY *key = SSL_get_privatekey(session);
    if (key != NULL) {
        BIO *pem = BIO_new(BIO_s_secmem());
        STACK_OF(X509) *chain = NULL;
        SSL_get0_chain_certs(session, &chain);
        ASSERT(PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL) == 1);
        ASSERT(PEM_write_bio_X509(pem, SSL_get_certificate(session)) == 1);
        for (int i = 0; i < sk_X509_num(chain); i++) {
            ASSERT(PEM_write_bio_X509(pem, sk_X509_value(chain, i)) == 1);
        }
        put_and_free(pem, out);
    }
    SSL_free(session);
}

void tls_export_trusted(struct tls *tls, struct buf *out)
{
    SSL *session = tls_session(tls, "localhost");
    X509_STORE *store = SSL_CTX_get_cert_store(SSL_get_SSL_CTX(session));
    STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(store);
    BIO *pem = BIO_new(BIO_s_mem());
    for (int i = 0; i < sk_X509_num(trusted); i++) {
        ASSERT(PEM_write_bio_X509(pem, sk_X509_value(trusted, i)) == 1);
    }
    put_and_free(pem, out);
    sk_X509_pop_free(trusted, X509_free);
    SSL_free(session);
}
