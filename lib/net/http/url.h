/* The text behind an address, of a file or of the web: what an issuer of tokens publishes.
 *
 * Waits for disks, hosts and sockets: for threads of a work queue alone. Addresses begin with
 * file:, http:// or https://; a certificate must be for its host and by an authority of the
 * truststore, or without one of this system. They must be from the owner's own settings, never
 * from a request: they reach what only this machine may reach (CVE-2025-27817). */
#ifndef NET_HTTP_URL_H
#define NET_HTTP_URL_H

#include "base/buf.h"
#include "base/err.h"

bool net_url_is_file(const char *url);

struct net_url {
    const char *url;
    char *const *tls; /* for https://; see security/sasl/issuer_tls.h */
    size_t bytes_max; /* more is refused */
    int timeout_s;
};

/* Errors: ERR_IO with a sentence in `why`. */
enum err net_url_get(const struct net_url *from, struct buf *out, struct buf *why) MUST_USE;

#endif
