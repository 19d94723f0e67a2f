/* Who looks. In a cluster where everybody may connect without TLS and login that is User:ANONYMOUS,
 * as for any client; else somebody who has logged in (login.c), by the cookie of his session, or
 * who has shown a certificate. What a viewer is told are the answers that a client of that name
 * would get: the rows of security/acl/needs.h decide. */
#ifndef BROKER_CONSOLE_VIEWER_H
#define BROKER_CONSOLE_VIEWER_H

#include "base/buf.h"
#include "base/map.h"
#include "broker/console/console.h"
#include "security/acl/guard.h"

struct console_proof;

enum { VIEWERS_MAX = 1000 };

struct viewers {
    const struct broker *broker;
    struct map sessions; /* struct viewer_session of viewer.c */
    struct buf named;    /* whom the last certificate named */
};

void viewers_init(struct viewers *viewers, const struct broker *broker);
void viewers_fini(struct viewers *viewers);

/* Begins a session and hands the browser its cookie, in the answer to `req`. The session takes over
 * `proof` (ways.h), which is left zeroed, and ends when that no longer holds. */
void viewers_add(struct viewers *viewers, struct net_http_request *req, struct slice principal,
                 struct console_proof *proof);

/* Ends it; the cookie goes. */
void viewers_remove(struct viewers *viewers, struct net_http_request *req);

/* One who is looking; texts are borrowed until the loop turns. */
struct viewer {
    const struct broker *broker;
    struct acl_client client;
};

/* Returns false if the request is refused; the response says why. */
bool viewer_of(struct viewers *viewers, struct net_http_request *req, struct viewer *out);

/* Can nobody read on the way what is asked and answered? By TLS, and on this machine. */
bool viewer_is_private(const struct net_http_request *req);

/* Would a client of that name get it from that request? `names` as in security/acl/needs.h. */
bool viewer_may(const struct viewer *viewer, int16_t api, const char *names, struct slice name);

/* Has the viewer DESCRIBE_CONFIGS on that resource? */
bool viewer_may_describe_configs(const struct viewer *viewer, int8_t resource_type,
                                 struct slice name);

#endif
