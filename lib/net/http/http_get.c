/* OpenSSL's client of HTTP; see http_get.h and http_client.h. */
#include "net/http/http_get.h"

#include <openssl/err.h>

#include "net/http/http_client.h"
#include "security/sasl/issuer_tls.h"
#include "security/tls/tls.h"

enum { NAP_MS = 100 }; /* where OpenSSL cannot wait for a socket */

BIO *http_secure(BIO *bio, void *arg, int connecting, int detail)
{
    (void)detail;
    const struct http_target *target = arg;
    /* OpenSSL "disconnects" before the body is read: TLS stays on, and is freed with the answer. */
    if (target->tls == NULL || !connecting) {
        return bio;
    }
    BIO *tls = BIO_new(BIO_f_ssl());
    BIO_set_ssl(tls, tls_session(target->tls, target->host), BIO_CLOSE);
    return BIO_push(tls, bio);
}

enum err http_tls_new(char *const *options, struct tls **out, struct buf *why)
{
    struct tls_from from = {issuer_tls_setting, (void *)(uintptr_t)options, TLS_CLIENT, false};
    return tls_new(&from, out, why) == ERR_NONE ? ERR_NONE : ERR_IO;
}

bool http_read(BIO *from, size_t bytes_max, int timeout_s, struct buf *out)
{
    time_t end = time(NULL) + timeout_s;
    char part[4096];
    while (out->len <= bytes_max && time(NULL) <= end) {
        int n = BIO_read(from, part, sizeof part);
        if (n > 0) {
            buf_put(out, part, (size_t)n);
        } else if (!BIO_should_retry(from)) {
            return true;
        } else if (BIO_wait(from, end, NAP_MS) <= 0) {
            return false;
        }
    }
    return false;
}

void http_tell(struct buf *why, const char *url)
{
    const char *data = NULL;
    int flags = 0;
    unsigned long code = ERR_get_error_all(NULL, NULL, NULL, &data, &flags);
    const char *reason = code == 0 ? NULL : ERR_reason_error_string(code);
    buf_printf(why, "%s: %s", url, reason == NULL ? "no whole answer" : reason);
    if ((flags & ERR_TXT_STRING) != 0 && data != NULL && data[0] != '\0') {
        buf_printf(why, " (%s)", data);
    }
    ERR_clear_error();
}

enum err net_http_get(const struct net_url *from, struct buf *out, struct buf *why)
{
    int tls = 0;
    char *host = NULL;
    ERR_clear_error();
    if (OSSL_HTTP_parse_url(from->url, &tls, NULL, &host, NULL, NULL, NULL, NULL, NULL) != 1) {
        http_tell(why, from->url);
        return ERR_IO;
    }
    struct http_target target = {.host = host};
    enum err e = tls ? http_tls_new(from->tls, &target.tls, why) : ERR_NONE;
    if (e == ERR_NONE) {
        BIO *answer = OSSL_HTTP_get(from->url, NULL, NULL, NULL, NULL, http_secure, &target, 0,
                                    NULL, NULL, 0, from->bytes_max, from->timeout_s);
        if (answer == NULL || !http_read(answer, from->bytes_max, from->timeout_s, out)) {
            http_tell(why, from->url);
            e = ERR_IO;
        }
        BIO_free_all(answer);
    }
    tls_free(target.tls);
    OPENSSL_free(host);
    return e;
}
