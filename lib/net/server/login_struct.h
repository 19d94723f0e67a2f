/* What the login of an accepted connection is made of. Private to net/. */
#ifndef NET_SERVER_LOGIN_STRUCT_H
#define NET_SERVER_LOGIN_STRUCT_H

#include "net/loop/loop.h"
#include "net/server/server.h"
#include "security/sasl/gate.h"

struct conn_login {
    struct net_conn *conn;
    const struct net_login *options;
    struct sasl_gate gate;
    struct net_request *refused; /* the last request, which is answered late; or NULL */
    const void *refusal;         /* its answer, in its arena; NULL: none */
    struct net_timer late;
    struct login_step *step; /* that a thread takes, or NULL */
};

/* `on_late` is called with it when a refusal has waited. */
struct conn_login *login_new(struct net_loop *loop, const struct net_login *options,
                             net_fn *on_late);

/* With the connection's memory. NULL is allowed. */
void login_free(struct conn_login *login);

#endif
