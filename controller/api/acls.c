/* ACLs without an authorizer: nobody would ask them. */
#include "controller/decide/acls.h"

#include "controller/api/handlers.h"
#include "controller/api/rpc.h"
#include "controller/server_struct.h"

bool controller_acls_are_off(const struct rpc *rpc)
{
    return !daemon_door_is_guarded(&rpc->server->front.door);
}

void controller_serve_describe_acls(struct rpc *rpc)
{
    struct wire_describe_acls_response response;
    if (controller_acls_are_off(rpc)) {
        controller_rpc_reply(rpc, controller_refuse(rpc, ERR_SECURITY_DISABLED));
        return;
    }
    wire_init(&wire_msg_describe_acls_response, &response);
    metadata_describe_acls(controller_committed(rpc->server->controller), rpc->body,
                           controller_rpc_arena(rpc), &response);
    controller_rpc_reply(rpc, &response);
}

void controller_decide_create_acls(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out)
{
    if (controller_acls_are_off(rpc)) {
        out->response = controller_refuse(rpc, ERR_SECURITY_DISABLED);
    } else {
        decide_create_acls(in, rpc->body, out);
    }
}

void controller_decide_delete_acls(struct rpc *rpc, const struct decide_input *in,
                                   struct decision *out)
{
    if (controller_acls_are_off(rpc)) {
        out->response = controller_refuse(rpc, ERR_SECURITY_DISABLED);
    } else {
        decide_delete_acls(in, rpc->body, out);
    }
}
