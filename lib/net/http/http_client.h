/* What requests by HTTP have in common, whatever they send. Private to net/. */
#ifndef NET_HTTP_HTTP_CLIENT_H
#define NET_HTTP_HTTP_CLIENT_H

#include <openssl/http.h>
#include <openssl/ssl.h>

#include "base/buf.h"
#include "base/err.h"

struct http_target {
    struct tls *tls; /* NULL: without TLS */
    const char *host;
};

/* For OpenSSL, with the target as its argument: puts TLS on the connection. */
BIO *http_secure(BIO *bio, void *target, int connecting, int detail);

/* By `options` (security/sasl/issuer_tls.h); without a truststore it trusts whom this system
 * trusts. Errors: ERR_IO with a sentence in `why`. */
enum err http_tls_new(char *const *options, struct tls **out, struct buf *why) MUST_USE;

/* Appends what comes, and waits for it. False: it takes longer, or is more. */
bool http_read(BIO *from, size_t bytes_max, int timeout_s, struct buf *out);

/* Appends why there is no answer. */
void http_tell(struct buf *why, const char *url);

#endif
