/* See login_struct.h. */
#include "net/server/login_struct.h"

#include "base/mem.h"

struct conn_login *login_new(struct net_loop *loop, const struct net_login *options,
                             net_fn *on_late)
{
    struct conn_login *login = MEM_NEW(struct conn_login);
    login->options = options;
    sasl_gate_init(&login->gate, options->rules);
    net_timer_init(&login->late, loop, on_late, login);
    return login;
}

void login_free(struct conn_login *login)
{
    if (login != NULL) {
        net_timer_stop(&login->late);
        sasl_gate_fini(&login->gate);
        mem_free(login);
    }
}
