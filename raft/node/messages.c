/* The core's messages as Kafka's requests and responses. Each API has one topic with one partition;
 * errors of the envelope (cluster, topic) stand at the top of a response, those of the quorum in
 * the partition. */
#include "proto/kafka/field.h"
#include "raft/node/codec.h"

struct node_rpc node_rpc_of(enum raft_rpc rpc)
{
    /* Version 1 brings directory ids and endpoints, Vote 2 the pre-vote, and Fetch 18 the
     * follower's high watermark. */
    static const struct node_rpc all[] = {
        [RAFT_RPC_VOTE] = {WIRE_API_VOTE, 2},
        [RAFT_RPC_BEGIN_EPOCH] = {WIRE_API_BEGIN_QUORUM_EPOCH, 1},
        [RAFT_RPC_END_EPOCH] = {WIRE_API_END_QUORUM_EPOCH, 1},
        [RAFT_RPC_FETCH] = {WIRE_API_FETCH, 18},
        [RAFT_RPC_FETCH_SNAPSHOT] = {WIRE_API_FETCH_SNAPSHOT, 1},
    };
    ASSERT((size_t)rpc < ARRAY_LEN(all));
    return all[rpc];
}

const void *node_encode_request(struct node *node, const struct raft_request *request,
                                struct arena *arena)
{
    switch (request->rpc) {
    case RAFT_RPC_VOTE:
        return codec_vote_request(node, request, arena);
    case RAFT_RPC_BEGIN_EPOCH:
        return codec_begin_request(node, request, arena);
    case RAFT_RPC_END_EPOCH:
        return codec_end_request(node, request, arena);
    case RAFT_RPC_FETCH:
        return codec_fetch_request(node, request, arena);
    case RAFT_RPC_FETCH_SNAPSHOT:
        return codec_snapshot_request(node, request, arena);
    }
    UNREACHABLE();
}

void node_decode_response(struct node *node, enum raft_rpc rpc, const void *wire,
                          struct raft_response *out, struct slice *records)
{
    *out = (struct raft_response){.rpc = rpc, .leader_epoch = -1, .leader_id = RAFT_NOBODY};
    *records = SLICE_NULL;
    switch (rpc) {
    case RAFT_RPC_VOTE:
        codec_vote_response_read(node, wire, out);
        break;
    case RAFT_RPC_BEGIN_EPOCH:
        codec_begin_response_read(node, wire, out);
        break;
    case RAFT_RPC_END_EPOCH:
        codec_end_response_read(node, wire, out);
        break;
    case RAFT_RPC_FETCH:
        codec_fetch_response_read(node, wire, out, records);
        break;
    case RAFT_RPC_FETCH_SNAPSHOT:
        codec_snapshot_response_read(node, wire, out, records);
        break;
    }
}

enum err node_decode_request(struct node *node, const struct net_request *request,
                             struct raft_request *out, int32_t *bytes_max)
{
    *out = (struct raft_request){.leader_id = RAFT_NOBODY};
    *bytes_max = 0;
    switch (request->header.api_key) {
    case WIRE_API_VOTE:
        return codec_vote_request_read(node, request->body, out);
    case WIRE_API_BEGIN_QUORUM_EPOCH:
        return codec_begin_request_read(node, request->body, out);
    case WIRE_API_END_QUORUM_EPOCH:
        return codec_end_request_read(node, request->body, out);
    case WIRE_API_FETCH:
        return codec_fetch_request_read(node, request, out, bytes_max);
    case WIRE_API_FETCH_SNAPSHOT:
        return codec_snapshot_request_read(node, request->body, out, bytes_max);
    default:
        UNREACHABLE();
    }
}

void node_reply(struct node *node, struct net_request *request,
                const struct raft_response *response, struct slice records)
{
    switch (response->rpc) {
    case RAFT_RPC_VOTE:
        codec_vote_reply(node, request, response);
        break;
    case RAFT_RPC_BEGIN_EPOCH:
        codec_begin_reply(node, request, response);
        break;
    case RAFT_RPC_END_EPOCH:
        codec_end_reply(node, request, response);
        break;
    case RAFT_RPC_FETCH:
        codec_fetch_reply(node, request, response, records);
        break;
    case RAFT_RPC_FETCH_SNAPSHOT:
        codec_snapshot_reply(node, request, response, NULL);
        break;
    }
}

/* Every response of these APIs has its error code at the same place, as it must for one that failed
 * before anything of it was understood; the arrays stay empty. */
void node_reply_error(struct net_request *request, enum err error)
{
    int16_t api_key = request->header.api_key;
    if (api_key == WIRE_API_FETCH_SNAPSHOT && error == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        codec_snapshot_refuse_topic(request);
        return;
    }
    void *response = wire_new(wire_response(api_key), &request->arena);
    wire_field_set(wire_response(api_key), response, "ErrorCode", err_wire(error));
    net_reply(request, response);
}
