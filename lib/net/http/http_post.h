/* A form sent to an address of the web, by somebody with a name and a password: how an issuer of
 * tokens is asked for one. As http_get.h in all else. */
#ifndef NET_HTTP_HTTP_POST_H
#define NET_HTTP_HTTP_POST_H

#include "base/buf.h"
#include "base/err.h"

struct net_http_form {
    const char *url;
    char *const *tls; /* as in struct net_url */
    const char *user;
    const char *password;
    struct slice fields; /* "a=1&b=2" */
    size_t bytes_max;    /* of the answer */
    int timeout_s;
};

/* Errors: ERR_IO with a sentence in `why`. */
enum err net_http_post(const struct net_http_form *form, struct buf *out, struct buf *why) MUST_USE;

#endif
