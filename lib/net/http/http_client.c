/* See http_client.h. */
#include "net/http/http_client.h"

#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/text.h"
#include "security/sasl/issuer_tls.h"
#include "security/tls/tls.h"

enum { NAP_MS = 100 }; /* where OpenSSL cannot wait for a socket */

struct http_target {
    struct tls *tls; /* NULL: without TLS */
    const char *host;
};

/* OpenSSL's callback: puts TLS on the connection. */
static BIO *http_secure(BIO *bio, void *arg, int connecting, int detail)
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

/* `options`: security/sasl/issuer_tls.h. Without a truststore, the system's is used. */
static enum err http_tls_new(char *const *options, struct tls **out, struct buf *why)
{
    struct tls_from from = {issuer_tls_setting, (void *)(uintptr_t)options, TLS_CLIENT, false};
    return tls_new(&from, out, why) == ERR_NONE ? ERR_NONE : ERR_IO;
}

/* False: the body takes too long, or is too large. */
static bool http_read(BIO *from, size_t bytes_max, int timeout_s, struct buf *out)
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

static void describe_failure(struct buf *why, const char *url)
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
        describe_failure(why, from->url);
        return ERR_IO;
    }
    struct http_target target = {.host = host};
    enum err e = tls ? http_tls_new(from->tls, &target.tls, why) : ERR_NONE;
    if (e == ERR_NONE) {
        BIO *answer = OSSL_HTTP_get(from->url, NULL, NULL, NULL, NULL, http_secure, &target, 0,
                                    NULL, NULL, 0, from->bytes_max, from->timeout_s);
        if (answer == NULL || !http_read(answer, from->bytes_max, from->timeout_s, out)) {
            describe_failure(why, from->url);
            e = ERR_IO;
        }
        BIO_free_all(answer);
    }
    tls_free(target.tls);
    OPENSSL_free(host);
    return e;
}

/* ---- POST ---- */

struct url_parts {
    int tls;
    char *host;
    char *port;
    char *path;
};

/* Of OpenSSL's `headers`; NULL: none. */
static STACK_OF(CONF_VALUE) * authorization(const struct net_http_form *form)
{
    struct buf pair = {0};
    struct buf value = {0};
    STACK_OF(CONF_VALUE) *headers = NULL;
    buf_printf(&pair, "%s:%s", form->user, form->password);
    buf_put_str(&value, "Basic ");
    text_put_base64(&value, buf_slice(&pair));
    buf_put_u8(&value, 0);
    X509V3_add_value("Authorization", (const char *)value.data, &headers);
    OPENSSL_cleanse(pair.data, pair.cap);
    OPENSSL_cleanse(value.data, value.cap);
    buf_fini(&pair);
    buf_fini(&value);
    return headers;
}

static void headers_free(STACK_OF(CONF_VALUE) * headers)
{
    for (int i = 0; i < sk_CONF_VALUE_num(headers); i++) {
        char *value = sk_CONF_VALUE_value(headers, i)->value;
        OPENSSL_cleanse(value, strlen(value));
    }
    sk_CONF_VALUE_pop_free(headers, X509V3_conf_free);
}

static BIO *post(const struct net_http_form *form, struct http_target *target,
                 const struct url_parts *parts)
{
    BIO *fields = BIO_new_mem_buf(form->fields.data, (int)form->fields.len);
    STACK_OF(CONF_VALUE) *headers = authorization(form);
    BIO *answer = OSSL_HTTP_transfer(NULL, parts->host, parts->port, parts->path, parts->tls, NULL,
                                     NULL, NULL, NULL, http_secure, target, 0, headers,
                                     "application/x-www-form-urlencoded", fields, NULL, 0,
                                     form->bytes_max, form->timeout_s, 0);
    headers_free(headers);
    BIO_free(fields);
    return answer;
}

enum err net_http_post(const struct net_http_form *form, struct buf *out, struct buf *why)
{
    struct url_parts parts = {0};
    ERR_clear_error();
    if (OSSL_HTTP_parse_url(form->url, &parts.tls, NULL, &parts.host, &parts.port, NULL,
                            &parts.path, NULL, NULL) != 1) {
        describe_failure(why, form->url);
        return ERR_IO;
    }
    struct http_target target = {.host = parts.host};
    enum err e = parts.tls ? http_tls_new(form->tls, &target.tls, why) : ERR_NONE;
    if (e == ERR_NONE) {
        BIO *answer = post(form, &target, &parts);
        if (answer == NULL || !http_read(answer, form->bytes_max, form->timeout_s, out)) {
            describe_failure(why, form->url);
            e = ERR_IO;
        }
        BIO_free_all(answer);
    }
    tls_free(target.tls);
    OPENSSL_free(parts.host);
    OPENSSL_free(parts.port);
    OPENSSL_free(parts.path);
    return e;
}
