/* SASL authentication of an accepted connection. Private to net/.
 *
 * The state machine of security/sasl/gate.h decides which request is allowed when. This is its
 * driver: a request is passed on, handled here, or closes the connection. A failure is reported
 * after a delay and is the last response. Without SASL on the listener, conn->login is NULL.
 *
 * SASL requests bypass the request pipeline (struct net_door), which needs a principal. */
#ifndef NET_SERVER_SASL_H
#define NET_SERVER_SASL_H

#include "net/server/server.h"
#include "security/sasl/gate.h"

struct conn_login;

/* For the listener's `login`, if it has one. */
void login_begin(struct net_conn *conn);

/* With the connection's memory. NULL is allowed. */
void login_free(struct conn_login *login);

/* Is this frame a token without a request header? Must be called for each frame. */
bool login_takes_bare(struct net_conn *conn, struct slice frame);

/* Takes that token; the response follows now or later. */
void login_take_bare(struct net_request *req);

/* Where a request goes whose header is decoded. `supported`: the server has that version. */
enum sasl_way login_way(struct net_conn *conn, const struct net_request *req, bool supported);

/* The reason for SASL_WAY_OUT, for the log. */
const char *login_problem(const struct net_conn *conn);

/* Takes a decoded SaslHandshake or SaslAuthenticate. */
void login_take(struct net_request *req, enum sasl_way way);

#endif
