/* Ends of TLS from settings in the test, with the certificate of a node. */
#ifndef TEST_NET_TLS_FIXTURE_H
#define TEST_NET_TLS_FIXTURE_H

#include <check.h>
#include <openssl/ssl.h>

#include "security/tls/tls.h"

#define STORES "tests/unit/security/stores/"

/* Pairs of name and value, NULL at the end. */
static inline const char *setting(void *arg, const char *name)
{
    for (const char *const *pair = arg; *pair != NULL; pair += 2) {
        if (strcmp(pair[0], name) == 0) {
            return pair[1];
        }
    }
    return NULL;
}

static inline struct tls *make(enum tls_side side, const char *const *settings)
{
    struct tls *tls;
    struct buf why = {0};
    struct tls_from from = {setting, (void *)settings, side, false};
    enum err e = tls_new(&from, &tls, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    buf_fini(&why);
    return tls;
}

/* Returns a ClientHello, which can be sent on many connections. The caller frees it. */
static inline struct buf client_hello(void)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_client_method());
    SSL *session = SSL_new(ctx);
    SSL_set_bio(session, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    ck_assert_int_eq(SSL_get_error(session, SSL_connect(session)), SSL_ERROR_WANT_READ);
    char *bytes;
    long len = BIO_get_mem_data(SSL_get_wbio(session), &bytes);
    struct buf hello = {0};
    buf_put(&hello, bytes, (size_t)len);
    SSL_free(session);
    SSL_CTX_free(ctx);
    return hello;
}

#define MAKE(side, ...) make(side, (const char *const[]){__VA_ARGS__, NULL})
#define KEY "ssl.keystore.location", STORES "node.pem"
#define TRUST "ssl.truststore.location", STORES "node.crt"

#endif
