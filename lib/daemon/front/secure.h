/* How a node's connections are secured: the TLS of its own listeners, and its own as a client of
 * other nodes. Each listener name has its settings (`listener.name.<name>.ssl.…`, else `ssl.…`);
 * who dials a listener of that name uses the same ones from the other side.
 *
 *     struct daemon_secure *secure = daemon_secure_new(loop, log, settings);
 *     daemon_secure_listener(secure, "CLIENT", &listener_options.tls, &why);
 *     daemon_secure_client(secure, "CONTROLLER", &client_options.security, &why);
 *     … when settings have been set, be it to the same values:
 *     daemon_secure_renew(secure, settings);
 *
 * Keys and certificates are checked every second and reloaded when they have changed, also those
 * behind placeholders (providers.h). What cannot be used is logged, changes nothing, and is tried
 * again. Connections live on with what they began with. On the loop of the node. */
#ifndef DAEMON_SECURE_H
#define DAEMON_SECURE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"

struct daemon_secure;
struct daemon_trial;
struct metrics_page;
struct net_loop;
struct net_security;
struct settings;
struct tls;

/* `settings` are those of the node's file, and must outlive the result. */
struct daemon_secure *daemon_secure_new(struct net_loop *loop, const struct log *log,
                                        const struct settings *settings);

/* After the listeners and clients that use it. NULL is allowed. */
void daemon_secure_free(struct daemon_secure *secure);

/* What a listener of this node needs, by its name; `*out` is NULL if its protocol has no TLS. The
 * answer stays the same until it is released. Errors: ERR_CONFIG with a sentence in `why`. */
enum err MUST_USE daemon_secure_listener(struct daemon_secure *secure, const char *listener,
                                         struct tls **out, struct buf *why);

/* What the pages of craft.http.listener need: as a listener with the name https where people log
 * in. Once. Errors as above. */
enum err MUST_USE daemon_secure_pages(struct daemon_secure *secure, struct tls **out,
                                      struct buf *why);

/* What this node needs to dial listeners of that name. Errors as above. */
enum err MUST_USE daemon_secure_client(struct daemon_secure *secure, const char *listener,
                                       const struct net_security **out, struct buf *why);

/* The listener is closed, or is not dialled any more. The next call for its name starts from the
 * settings of that time, protocol included. What was handed out stays valid. */
void daemon_secure_release_listener(struct daemon_secure *secure, const char *listener);
void daemon_secure_release_client(struct daemon_secure *secure, const char *listener);

/* Reads everything again, files too, by the settings that count from now on. */
void daemon_secure_renew(struct daemon_secure *secure, const struct settings *settings);

/* The same for a node that learns its stored settings when it starts: their certificates need not
 * fit those of its file, which may be long out of use. Errors as above. */
enum err MUST_USE daemon_secure_restart(struct daemon_secure *secure,
                                        const struct settings *settings, struct buf *why);

/* Would daemon_secure_renew() succeed for all that the change touches? `leaving` is NULL, or a
 * NULL-terminated list of listeners that the change closes. Errors as above. */
enum err MUST_USE daemon_secure_try(const struct daemon_secure *secure,
                                    const struct daemon_trial *trial, char **leaving,
                                    struct buf *why);

/* Would daemon_secure_listener() succeed for a new listener? Errors as above. */
enum err MUST_USE daemon_secure_try_new(const struct settings *settings, const char *listener,
                                        struct buf *why);

/* A certificate that expires within this time is logged once a day. Automatic renewals commonly
 * happen 30 days ahead, so they have failed by then. */
enum { DAEMON_EXPIRY_WARN_MS = 21 * 24 * 3600 * 1000 };

/* When the first certificate in use expires (security/tls/expiry.h), in milliseconds since 1970;
 * INT64_MAX without TLS. */
int64_t daemon_secure_expiry_ms(const struct daemon_secure *secure);

/* Does the node neither listen nor connect with TLS or SASL? Its HTTP listener does not count. */
bool daemon_secure_is_plaintext(const struct daemon_secure *secure);

/* Does it have other listeners than that of HTTP, and does each require SASL or a certificate? */
bool daemon_secure_authenticates_all(const struct daemon_secure *secure);

/* The SASL user as whom this node dials listeners of that name; null: none. */
struct slice daemon_secure_own_user(const struct daemon_secure *secure, const char *listener);

/* Why certificate files that have changed are not in use, or null. A restart would fail on them, or
 * use them. Valid until the loop turns. */
struct slice daemon_secure_refusal(const struct daemon_secure *secure);

/* Those times for each listener. `role` tells the two front ends of a combined node apart. */
void daemon_secure_metrics(const struct daemon_secure *secure, const char *role,
                           struct metrics_page *page);

#endif
