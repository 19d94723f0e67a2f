/* See http_client.h. */
#include "net/http/http_client.h"

#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/httperr.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "base/text.h"
#include "net/http/http_rest.h"
#include "security/sasl/issuer_tls.h"
#include "security/tls/tls.h"

enum {
    NAP_MS = 100,                 /* where OpenSSL cannot wait for a socket */
    REDIRECTS_MAX = 50,           /* as in OSSL_HTTP_get() */
    SAME_DEADLINE = -1,           /* a request's timeout: that of its connection */
    OVERHEAD_BYTES_MAX = 1 << 20, /* of a response: its head, and TLS */
};

struct http_target {
    struct tls *tls; /* NULL: without TLS */
    const char *host;
    size_t bytes_max; /* from the socket */
};

/* OpenSSL 3.0 reads header lines, whatever the timeout, for as long as a server keeps up. */
static long limit_reads(BIO *bio, int operation, const char *data, size_t len, int argi, long argl,
                        int result, size_t *processed)
{
    (void)data, (void)len, (void)argi, (void)argl, (void)processed;
    const struct http_target *target = (void *)BIO_get_callback_arg(bio);
    if ((operation == BIO_CB_READ || operation == BIO_CB_GETS) &&
        BIO_number_read(bio) > target->bytes_max) {
        BIO_clear_retry_flags(bio);
        ERR_raise(ERR_LIB_HTTP, HTTP_R_MAX_RESP_LEN_EXCEEDED);
        return -1;
    }
    return result;
}

/* OpenSSL's callback: puts the limit and TLS on the connection. */
static BIO *http_secure(BIO *bio, void *arg, int connecting, int detail)
{
    (void)detail;
    const struct http_target *target = arg;
    if (connecting) {
        BIO_set_callback_arg(bio, arg);
        BIO_set_callback_ex(bio, limit_reads);
    }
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

/* A body ends after `length` bytes, because some servers keep the connection open; with 0, when the
 * connection does. False: it takes too long, or is too large. */
static bool http_read(BIO *from, size_t length, const struct net_url *limits, struct buf *out)
{
    time_t end = time(NULL) + limits->timeout_s;
    size_t start = out->len;
    char part[4096];
    while (out->len <= limits->bytes_max && time(NULL) <= end) {
        if (length > 0 && out->len - start >= length) {
            return true;
        }
        int n = BIO_read(from, part, sizeof part);
        if (n > 0) {
            buf_put(out, part, (size_t)n);
        } else if (!BIO_should_retry(from)) {
            return ERR_GET_REASON(ERR_peek_error()) != HTTP_R_MAX_RESP_LEN_EXCEEDED;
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

/* Of OpenSSL's `headers`; NULL: none. */
static STACK_OF(CONF_VALUE) * authorization(const char *user, const char *password)
{
    struct buf pair = {0};
    struct buf value = {0};
    STACK_OF(CONF_VALUE) *headers = NULL;
    buf_printf(&pair, "%s:%s", user, password);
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

struct transfer {
    struct net_url from;
    const struct net_http_form *form; /* NULL: GET */
    const char *user;                 /* NULL: no authentication */
    const char *password;
    bool follows_redirects;
    int tls; /* this and the following are the parts of the URL */
    char *host;
    char *port;
    char *path;
    size_t length;  /* the response's Content-Length; 0: none */
    char *location; /* of a redirect */
};

/* Returns the body of the response, or NULL. OpenSSL's shortcuts for this hide its length. */
static BIO *exchange(struct transfer *t, struct http_target *target)
{
    const struct net_http_form *form = t->form;
    OSSL_HTTP_REQ_CTX *http = OSSL_HTTP_open(t->host, t->port, NULL, NULL, t->tls, NULL, NULL,
                                             http_secure, target, 0, t->from.timeout_s);
    if (http == NULL) {
        return NULL;
    }
    BIO *fields = form == NULL ? NULL : BIO_new_mem_buf(form->fields.data, (int)form->fields.len);
    STACK_OF(CONF_VALUE) *headers = t->user == NULL ? NULL : authorization(t->user, t->password);
    const char *type = form == NULL ? NULL : "application/x-www-form-urlencoded";
    BIO *body = NULL;
    if (OSSL_HTTP_set1_request(http, t->path, headers, type, fields, NULL, 0, t->from.bytes_max,
                               SAME_DEADLINE, 0) == 1) {
        body = OSSL_HTTP_exchange(http, t->follows_redirects ? &t->location : NULL);
        t->length = OSSL_HTTP_REQ_CTX_get_resp_len(http);
    }
    (void)OSSL_HTTP_close(http, body != NULL);
    headers_free(headers);
    BIO_free(fields);
    return body;
}

/* False: there is no redirect, or it would leave TLS. */
static bool put_redirect(const struct transfer *t, struct buf *url)
{
    if (t->location == NULL) {
        return false;
    }
    if (t->location[0] == '/') {
        buf_printf(url, "%s%s:%s", t->tls ? OSSL_HTTPS_PREFIX : OSSL_HTTP_PREFIX, t->host, t->port);
    } else if (t->tls && strncmp(t->location, OSSL_HTTPS_PREFIX, strlen(OSSL_HTTPS_PREFIX)) != 0) {
        ERR_raise(ERR_LIB_HTTP, HTTP_R_REDIRECTION_FROM_HTTPS_TO_HTTP);
        return false;
    }
    buf_put(url, t->location, strlen(t->location) + 1);
    return true;
}

/* Appends the body to `out`, or for a GET that is redirected the new URL to `redirect`. */
static enum err transfer(struct transfer t, struct buf *out, struct buf *redirect, struct buf *why)
{
    ERR_clear_error();
    if (OSSL_HTTP_parse_url(t.from.url, &t.tls, NULL, &t.host, &t.port, NULL, &t.path, NULL,
                            NULL) != 1) {
        describe_failure(why, t.from.url);
        return ERR_IO;
    }
    struct http_target target = {.host = t.host,
                                 .bytes_max = t.from.bytes_max + OVERHEAD_BYTES_MAX};
    enum err e = t.tls ? http_tls_new(t.from.tls, &target.tls, why) : ERR_NONE;
    if (e == ERR_NONE) {
        BIO *body = exchange(&t, &target);
        if (body == NULL ? !put_redirect(&t, redirect) : !http_read(body, t.length, &t.from, out)) {
            describe_failure(why, t.from.url);
            e = ERR_IO;
        }
        BIO_free_all(body);
    }
    tls_free(target.tls);
    OPENSSL_free(t.host);
    OPENSSL_free(t.port);
    OPENSSL_free(t.path);
    OPENSSL_free(t.location);
    return e;
}

enum err net_http_get(const struct net_url *from, struct buf *out, struct buf *why)
{
    struct transfer get = {.from = *from, .follows_redirects = true};
    struct buf url = {0};
    time_t end = time(NULL) + from->timeout_s;
    for (int i = 0; i < REDIRECTS_MAX && time(NULL) <= end; i++) {
        struct buf redirect = {0};
        enum err e = transfer(get, out, &redirect, why);
        buf_fini(&url);
        if (redirect.len == 0) {
            return e;
        }
        url = redirect;
        get.from.url = (const char *)url.data;
    }
    buf_fini(&url);
    buf_printf(why, "%s: too many redirections", from->url);
    return ERR_IO;
}

enum err net_http_get_as(const struct net_url *from, const char *user, const char *password,
                         struct buf *out, struct buf *why)
{
    struct transfer get = {.from = *from, .user = user, .password = password};
    return transfer(get, out, NULL, why);
}

enum err net_http_post(const struct net_http_form *form, struct buf *out, struct buf *why)
{
    struct net_url to = {form->url, form->tls, form->bytes_max, form->timeout_s};
    struct transfer post = {
        .from = to, .form = form, .user = form->user, .password = form->password};
    return transfer(post, out, NULL, why);
}

void net_url_put_encoded(struct buf *out, const char *text)
{
    for (; *text != '\0'; text++) {
        bool plain = (*text >= '0' && *text <= '9') || (*text >= 'a' && *text <= 'z') ||
                     (*text >= 'A' && *text <= 'Z') || strchr("-._~", *text) != NULL;
        buf_printf(out, plain ? "%c" : "%%%02X", (uint8_t)*text);
    }
}
