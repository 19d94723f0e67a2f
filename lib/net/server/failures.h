/* The counters of failed authentications and of TLS handshakes. Any thread may read them. */
#ifndef NET_SERVER_FAILURES_H
#define NET_SERVER_FAILURES_H

#include "base/base.h"

struct net_listener;
struct net_server;

enum net_auth_failure {
    NET_AUTH_REFUSED,     /* by TLS or SASL */
    NET_AUTH_UNAVAILABLE, /* the directory has not decided */
    NET_AUTH_FAILURES
};

int64_t net_listener_failures(const struct net_listener *listener, enum net_auth_failure kind);

struct net_handshakes {
    int64_t waiting; /* for their loop, now */
    int64_t closed;  /* by a limit or a timeout, or by a client that was waiting */
};

struct net_handshakes net_server_handshakes(const struct net_server *server);

#endif
