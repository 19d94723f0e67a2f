/* The connections of a server that authenticate with SASL. On the main loop. */
#ifndef NET_SERVER_SESSIONS_H
#define NET_SERVER_SESSIONS_H

#include "net/server/conn.h"
#include "security/sasl/server.h"

struct net_server;

struct net_session {
    struct net_conn *conn;
    enum sasl_mechanism mechanism;
    struct sasl_identity who; /* sasl_gate_identity(); borrowed for the call */
    bool is_node;             /* net_conn_is_a_node() */
};

/* Visits the open ones that have named a principal. `visit` may close connections. */
void net_server_visit_sessions(struct net_server *server,
                               void (*visit)(void *arg, const struct net_session *session),
                               void *arg);

/* Closes the connection. If its only open request changes SCRAM users, and so may have removed its
 * own, it first gets the response; nothing more is read. */
void net_session_end(const struct net_session *session);

#endif
