/* What the APIs of the quorum have in common; see codec.h. */
#include "raft/node/codec.h"

enum err codec_check(const struct node *node, struct slice cluster_id, bool is_metadata)
{
    if (!slice_is_null(cluster_id) && node->options.cluster_id != NULL &&
        !slice_eq_str(cluster_id, node->options.cluster_id)) {
        return ERR_INCONSISTENT_CLUSTER_ID;
    }
    return is_metadata ? ERR_NONE : ERR_INVALID_REQUEST;
}

bool codec_open(struct raft_response *out, int16_t error_code, bool has_one)
{
    out->error = (enum err)error_code;
    if (out->error == ERR_NONE && !has_one) {
        out->error = ERR_MALFORMED;
    }
    return out->error == ERR_NONE;
}

struct wire_voters_record_voters codec_listeners(const struct node *node, int32_t id,
                                                 struct arena *arena)
{
    struct wire_voters_record_voters all = {0};
    if (id == node->options.node_id && node->advertised_count > 0) {
        return node_voters_own(node, arena);
    }
    const struct wire_voters_record_voters *recorded = node_voters_entry(
        node_voters_newest(&node->voter_records, arena), (struct raft_key){id, UUID_ZERO});
    if (recorded != NULL) {
        return *recorded;
    }
    const struct node_address *address = node_address_find(&node->addresses, id);
    if (address != NULL) {
        all.endpoints = ARENA_NEW(arena, struct wire_voters_record_voters_endpoints);
        all.endpoints_count = 1;
        *all.endpoints = (struct wire_voters_record_voters_endpoints){
            slice_str(node->options.listener_name), slice_str(address->host), address->port};
    }
    return all;
}

bool codec_reply_endpoint(const struct node *node, struct net_request *request, int32_t leader_id,
                          struct node_endpoint *out)
{
    /* KIP-853. */
    int16_t first = request->header.api_key == WIRE_API_FETCH ? 16 : 1;
    if (request->header.api_version < first || leader_id < 0) {
        return false;
    }
    const char *listener = net_conn_listener(request->conn);
    if (strcmp(listener, node->options.listener_name) == 0) {
        const struct node_address *address = node_address_find(&node->addresses, leader_id);
        if (address != NULL) {
            *out = (struct node_endpoint){slice_str(address->host), address->port};
        }
        return address != NULL;
    }
    struct wire_voters_record_voters all = codec_listeners(node, leader_id, &request->arena);
    const struct wire_voters_record_voters_endpoints *at = node_voters_listener(&all, listener);
    if (at != NULL) {
        *out = (struct node_endpoint){at->host, at->port};
    }
    return at != NULL;
}

struct slice codec_cluster_id(const struct node *node)
{
    return slice_str(node->options.cluster_id);
}
