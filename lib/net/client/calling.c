/* Calls of the client's users: sent at once, or when there is a connection. */
#include "net/client/client_struct.h"

static void tell_later(void *arg)
{
    calls_tell(arg);
}

static struct net_call *start(struct net_call *call)
{
    struct net_client *client = call->client;
    bool open = client->state == CLIENT_OPEN;
    if (call->error == ERR_NONE && open && !call_is_supported(call)) {
        call->error = ERR_UNSUPPORTED;
    }
    if (call->error != ERR_NONE) {
        call_fail(call, call->error);
        loop_defer_duty(client->loop, tell_later, client);
    } else if (open) {
        call_send(call);
    } else {
        list_add_tail(&client->waiting, &call->link);
        client_want(client);
    }
    return call;
}

struct net_call *net_call(struct net_client *client, const struct net_call_args *args)
{
    return start(call_new(client, args, NULL));
}

struct net_call *net_client_raw_call(struct net_client *client, const struct net_call_args *args,
                                     struct slice body)
{
    return start(call_new(client, args, &body));
}
