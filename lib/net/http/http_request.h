/* What a request of HTTP says besides its path and its headers (http.h), for handlers of pages.
 *
 * A path of the table that begins with "POST " is asked for by that method alone; its body has at
 * most 64 KiB. All is borrowed until the answer. */
#ifndef NET_HTTP_HTTP_REQUEST_H
#define NET_HTTP_HTTP_REQUEST_H

#include "net/http/http.h"

/* Appends the value of `name` in what follows the '?' ("a=1&b=x%20y"); false: it is not there. */
bool net_http_parameter(const struct net_http_request *req, const char *name, struct buf *out);

struct slice net_http_body(const struct net_http_request *req);

/* The address that it came from, e.g. "127.0.0.1". */
const char *net_http_peer(const struct net_http_request *req);

bool net_http_is_from_loopback(const struct net_http_request *req);

/* Did it come by TLS? */
bool net_http_is_secured(const struct net_http_request *req);

/* Appends "User:CN=…" of the certificate that it came with (tls_principal()). False: nothing was
 * appended, as there is none, or no rule fits its name. */
bool net_http_principal(const struct net_http_request *req, struct buf *out);

#endif
