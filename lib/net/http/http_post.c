/* See http_post.h. */
#include "net/http/http_post.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/text.h"
#include "net/http/http_client.h"
#include "security/tls/tls.h"

/* What an address is made of. */
struct place {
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
                 const struct place *place)
{
    BIO *fields = BIO_new_mem_buf(form->fields.data, (int)form->fields.len);
    STACK_OF(CONF_VALUE) *headers = authorization(form);
    BIO *answer = OSSL_HTTP_transfer(NULL, place->host, place->port, place->path, place->tls, NULL,
                                     NULL, NULL, NULL, http_secure, target, 0, headers,
                                     "application/x-www-form-urlencoded", fields, NULL, 0,
                                     form->bytes_max, form->timeout_s, 0);
    headers_free(headers);
    BIO_free(fields);
    return answer;
}

enum err net_http_post(const struct net_http_form *form, struct buf *out, struct buf *why)
{
    struct place place = {0};
    ERR_clear_error();
    if (OSSL_HTTP_parse_url(form->url, &place.tls, NULL, &place.host, &place.port, NULL,
                            &place.path, NULL, NULL) != 1) {
        http_tell(why, form->url);
        return ERR_IO;
    }
    struct http_target target = {.host = place.host};
    enum err e = place.tls ? http_tls_new(form->tls, &target.tls, why) : ERR_NONE;
    if (e == ERR_NONE) {
        BIO *answer = post(form, &target, &place);
        if (answer == NULL || !http_read(answer, form->bytes_max, form->timeout_s, out)) {
            http_tell(why, form->url);
            e = ERR_IO;
        }
        BIO_free_all(answer);
    }
    tls_free(target.tls);
    OPENSSL_free(place.host);
    OPENSSL_free(place.port);
    OPENSSL_free(place.path);
    return e;
}
