/* The login of an accepted connection. Private to net/.
 *
 * What may be said when, and what follows, is decided by the connection's gate; the table of its
 * rules is in security/sasl/gate.h. Here its words are obeyed: requests are let on, taken or closed
 * on, refusals come late and are the last answer. A connection of a listener without logins has
 * conn->login == NULL and pays nothing.
 *
 * Requests of the login do not pass the server's door: nothing that is asked there is known yet. */
#ifndef NET_SERVER_LOGIN_H
#define NET_SERVER_LOGIN_H

#include "net/server/server.h"
#include "security/sasl/gate.h"

/* For the listener's `login`, if it has one. */
void login_begin(struct net_conn *conn);

/* Is the next frame a token without a header? */
bool login_takes_bare(const struct net_conn *conn);

/* Takes it; the request is answered now or later. */
void login_take_bare(struct net_request *req);

/* Where a request goes whose header has been read. `supported`: the server has that version. */
enum sasl_way login_way(struct net_conn *conn, const struct net_request *req, bool supported);

/* Why it goes out, for people. */
const char *login_problem(const struct net_conn *conn);

/* Takes a SaslHandshake or SaslAuthenticate with its body. */
void login_take(struct net_request *req, enum sasl_way way);

#endif
