/* Requests of the other members, and those who look at the quorum. */
#include "base/mem.h"
#include "raft/node/private.h"

static bool handles(int16_t api_key)
{
    switch (api_key) {
    case WIRE_API_FETCH:
    case WIRE_API_VOTE:
    case WIRE_API_BEGIN_QUORUM_EPOCH:
    case WIRE_API_END_QUORUM_EPOCH:
    case WIRE_API_DESCRIBE_QUORUM:
    case WIRE_API_FETCH_SNAPSHOT:
        return true;
    default:
        return false;
    }
}

static void pass_to_core(struct node *node, struct net_request *request)
{
    struct raft_request decoded;
    int32_t bytes_max;
    enum err e = node_decode_request(node, request, &decoded, &bytes_max);
    if (e != ERR_NONE) {
        if (e == ERR_INCONSISTENT_CLUSTER_ID) {
            log_warn(node->options.log, "raft", "refuses a member of another cluster", "peer=%s",
                     net_conn_peer(request->conn));
        }
        node_reply_error(request, e);
        return;
    }
    net_request_drop_body(request); /* it may be parked for long */
    struct node_parked *parked = MEM_NEW(struct node_parked);
    *parked = (struct node_parked){++node->last_token, request, bytes_max};
    map_put(&node->parked, MAP_KEY(parked->token), parked);
    struct raft_event event = {.type = RAFT_EVENT_REQUEST, .u.request = {parked->token, &decoded}};
    node_step(node, &event, SLICE_NULL);
}

void node_handle(struct node *node, struct net_request *request)
{
    ASSERT(handles(request->header.api_key));
    if (!node->started || node->broken) {
        node_reply_error(request, ERR_BROKER_NOT_AVAILABLE);
        return;
    }
    switch (request->header.api_key) {
    case WIRE_API_DESCRIBE_QUORUM:
        net_reply(request, node_describe_quorum(node, request->body, request->header.api_version,
                                                &request->arena));
        break;
    default:
        pass_to_core(node, request);
        break;
    }
}
