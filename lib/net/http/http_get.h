/* The text behind an address of the web: what an issuer of tokens publishes. */
#ifndef NET_HTTP_HTTP_GET_H
#define NET_HTTP_HTTP_GET_H

#include "net/http/url.h"

/* net_url_get() for an address that begins with http:// or https://. */
enum err net_http_get(const struct net_url *from, struct buf *out, struct buf *why) MUST_USE;

#endif
