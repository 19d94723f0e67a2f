/* The counters of a listener's failed authentications. Any thread may read them. */
#ifndef NET_SERVER_FAILURES_H
#define NET_SERVER_FAILURES_H

#include "base/base.h"

struct net_listener;

enum net_auth_failure {
    NET_AUTH_REFUSED,     /* by TLS or SASL */
    NET_AUTH_UNAVAILABLE, /* the directory has not decided */
    NET_AUTH_FAILURES
};

int64_t net_listener_failures(const struct net_listener *listener, enum net_auth_failure kind);

#endif
