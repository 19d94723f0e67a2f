/* A request and its answer; see rpc.h. */
#include "controller/api/rpc.h"

#include "controller/decide/restore.h"
#include "daemon/settings/alter.h"
#include "daemon/front/door.h"
#include "security/acl/guard.h"

struct rpc *controller_rpc_new(struct controller_server *server, const struct rpc_api *api,
                               struct net_request *request)
{
    struct rpc *rpc = ARENA_NEW(&request->arena, struct rpc);
    rpc->server = server;
    rpc->api = api;
    rpc->request = request;
    rpc->header = request->header;
    rpc->body = request->body;
    rpc->origin = daemon_request_cause(request);
    rpc->by_token = net_conn_by_token(request->conn);
    return rpc;
}

struct metadata_cause controller_rpc_cause(const struct rpc *rpc)
{
    struct metadata_cause cause = rpc->origin;
    cause.node = rpc->api->asker == NULL ? -1 : rpc->api->asker(rpc->body);
    return cause;
}

/* The answer to a request from inside an Envelope, header included; `e` is what it was refused
 * with, if it was. NOT_CONTROLLER is said by the Envelope itself, so that the broker looks for the
 * active controller instead of telling the client. */
static void reply_enveloped(struct rpc *rpc, const void *response, enum err e)
{
    struct wire_envelope_response envelope;
    struct buf data = {0};
    wire_init(&wire_msg_envelope_response, &envelope);
    if (e == ERR_NOT_CONTROLLER) {
        envelope.error_code = err_wire(e);
    } else {
        const struct wire_header *header = &rpc->header;
        wire_response_header_encode(header->api_key, header->api_version, header->correlation_id,
                                    &data);
        enum err bad =
            wire_encode(wire_response(header->api_key), header->api_version, response, &data);
        envelope.error_code = err_wire(bad);
        envelope.response_data = bad == ERR_NONE ? buf_slice(&data) : SLICE_NULL;
    }
    daemon_door_leave(rpc->door, rpc->header.api_key, rpc->since_us, data.len);
    net_reply(rpc->request, &envelope);
    buf_fini(&data);
}

static void answer(struct rpc *rpc, const void *response, enum err e)
{
    struct arena decided = rpc->decided; /* the rpc is gone after the reply */
    struct decide_backup backup = rpc->backup == NULL ? (struct decide_backup){0} : *rpc->backup;
    if (rpc->alter != NULL) {
        response = daemon_alter_response(rpc->alter, response);
    }
    if (rpc->enveloped) {
        if (rpc->pass != NULL) {
            response = acl_guard_leave(&rpc->door->guard, rpc->pass,
                                       rpc->door->image(rpc->door->arg), response);
        }
        reply_enveloped(rpc, response, e);
    } else {
        net_reply(rpc->request, response);
    }
    arena_fini(&decided);
    decide_backup_fini(&backup);
}

void controller_rpc_reply(struct rpc *rpc, const void *response)
{
    answer(rpc, response, ERR_NONE);
}

void controller_rpc_refuse(struct rpc *rpc, enum err e)
{
    answer(rpc, controller_refuse(rpc, e), e);
}

/* ---- refusals ---- */

/* For people, where a response has room for it; null: the usual sentence. */
static struct slice text_of(enum err e)
{
    if (e == ERR_NOT_CONTROLLER) {
        return slice_str("This is not the active controller.");
    }
    if (e == ERR_POLICY_VIOLATION) {
        return slice_str("The request is too large to be written at once; split it.");
    }
    return SLICE_NULL;
}

void *controller_refuse(const struct rpc *rpc, enum err e)
{
    return controller_refuse_with(rpc, e, text_of(e));
}

void *controller_refuse_with(const struct rpc *rpc, enum err e, struct slice text)
{
    struct acl_request asks = {.api = rpc->header.api_key,
                               .version = rpc->header.api_version,
                               .body = (void *)(uintptr_t)rpc->body,
                               .arena = controller_rpc_arena(rpc)};
    struct acl_refusal refusal = {.error = e, .text = text};
    return acl_refuse(&asks, &refusal);
}
