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

struct incoming {
    struct node *node;
    struct net_request *request;
    struct raft_request decoded;
    int32_t bytes_max;
    struct node_mark mark; /* of a fetch; see history.h */
};

static void pass_to_core(const struct incoming *in)
{
    struct node *node = in->node;
    struct node_parked *parked = MEM_NEW(struct node_parked);
    *parked = (struct node_parked){++node->last_token, in->request, in->bytes_max};
    map_put(&node->parked, MAP_KEY(parked->token), parked);
    struct raft_event event = {.type = RAFT_EVENT_REQUEST,
                               .u.request = {parked->token, &in->decoded}};
    node_step(node, &event, SLICE_NULL);
}

static void refuse_mark(const struct incoming *in)
{
    log_error(in->node->options.log, "raft", "a broker has committed records that this log lacks",
              "broker=%d end=%" PRId64 " epoch=%d", in->decoded.u.fetch.replica.id,
              in->mark.end_offset, in->mark.epoch);
    node_reply_error(in->request, NODE_ERR_FORGOTTEN);
}

static void on_leadership_confirmed(void *arg, enum err e)
{
    struct incoming *in = arg;
    if (e != ERR_NONE || in->node->broken || in->node->closed) {
        node_reply_error(in->request, ERR_NOT_LEADER_OR_FOLLOWER);
    } else if (node_history_judge(in->node, in->mark) == NODE_MARK_ACCEPTED) {
        pass_to_core(in);
    } else {
        refuse_mark(in);
    }
    mem_free(in);
}

/* A mark may be ahead because this leader is new or deposed, which a read rules out. A voter's
 * fetch cannot wait for that, since the read may need it. A refused mark ends a broker, so that of
 * another history is left to the core while its own quorum may exist. */
static void check_mark(const struct incoming *in)
{
    struct node *node = in->node;
    enum raft_sender sender = raft_judge_sender(node->raft, &in->decoded);
    bool judges = raft_role(node->raft) == RAFT_ROLE_LEADER &&
                  (sender == RAFT_SENDER_OURS || sender == RAFT_SENDER_REPLACED);
    enum node_mark_verdict verdict =
        judges ? node_history_judge(node, in->mark) : NODE_MARK_ACCEPTED;
    if (verdict == NODE_MARK_LOST) {
        refuse_mark(in);
    } else if (verdict == NODE_MARK_AHEAD &&
               raft_voter_set_find(raft_voters(node->raft), in->decoded.u.fetch.replica) < 0) {
        struct incoming *waiting = MEM_NEW(struct incoming);
        *waiting = *in;
        node_read(node, on_leadership_confirmed, waiting);
    } else {
        pass_to_core(in);
    }
}

static void handle_rpc(struct node *node, struct net_request *request)
{
    struct incoming in = {.node = node, .request = request};
    enum err e = node_decode_request(node, request, &in.decoded, &in.bytes_max);
    if (e != ERR_NONE) {
        if (e == ERR_INCONSISTENT_CLUSTER_ID) {
            log_warn(node->options.log, "raft", "refuses a member of another cluster", "peer=%s",
                     net_conn_peer(request->conn));
        }
        node_reply_error(request, e);
        return;
    }
    if (in.decoded.rpc == RAFT_RPC_FETCH) {
        const struct wire_fetch_request *wire = request->body;
        in.mark = (struct node_mark){wire->committed.end_offset, wire->committed.epoch,
                                     wire->committed.epoch_timestamp};
    }
    net_request_drop_body(request); /* it may be parked for long */
    check_mark(&in);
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
        handle_rpc(node, request);
        break;
    }
}
