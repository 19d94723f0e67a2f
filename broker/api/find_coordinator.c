/* FindCoordinator: who leads the partition of a group in __consumer_offsets, of a transactional id
 * in __transaction_state, or of a share partition in __share_group_state. */
#include "broker/api/api.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/share_states.h"
#include "broker/link/forward.h"
#include "broker/link/successors.h"

enum { KEY_GROUP = 0, KEY_TRANSACTION = 1, KEY_SHARE = 2 };
enum { FIND_VERSION_BATCHED = 4, FIND_VERSION_SHARE = 6 };

static const char *const topics[] = {[KEY_GROUP] = "__consumer_offsets",
                                     [KEY_TRANSACTION] = "__transaction_state",
                                     [KEY_SHARE] = SHARE_STATE_TOPIC};

#define COORDINATOR struct wire_find_coordinator_response_coordinators

static enum err find_leader(struct broker *broker, const struct net_request *req, struct slice key,
                            COORDINATOR *out)
{
    const struct wire_find_coordinator_request *request = req->body;
    struct slice name = slice_str(topics[request->key_type]);
    const struct metadata_topic *topic = metadata_topic_by_name(broker->image, name);
    if (topic == NULL && request->key_type == KEY_SHARE) {
        broker_share_states_create_topic(broker);
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    if (topic == NULL) {
        broker_forward_create_topic(broker->forward, name, NULL);
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    const struct metadata_partition *p =
        metadata_partition(topic, group_partition_for(key, topic->partition_count));
    const struct metadata_broker *leader = metadata_broker(broker->image, p->leader);
    const struct metadata_endpoint *endpoint =
        broker_endpoint(broker, p->leader, slice_str(net_conn_listener(req->conn)));
    if (leader == NULL || leader->fenced || endpoint == NULL) {
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    out->node_id = leader->id;
    out->host = endpoint->host;
    out->port = endpoint->port;
    return ERR_NONE;
}

static void find(struct broker *broker, const struct net_request *req, struct slice key,
                 COORDINATOR *out)
{
    const struct wire_find_coordinator_request *request = req->body;
    out->key = key;
    out->node_id = -1;
    out->host = slice_str("");
    out->port = -1;
    enum err e = ERR_INVALID_REQUEST;
    struct share_key share;
    if (request->key_type == KEY_GROUP || request->key_type == KEY_TRANSACTION) {
        e = find_leader(broker, req, key, out);
    } else if (request->key_type == KEY_SHARE && req->header.api_version >= FIND_VERSION_SHARE &&
               share_key_parse(key, &share)) {
        struct arena arena = {0};
        e = find_leader(broker, req, share_key_text(share, &arena), out);
        arena_fini(&arena);
    }
    out->error_code = err_wire(e);
    if (e != ERR_NONE && slice_is_null(out->error_message)) {
        out->error_message = slice_str(err_text(e));
    }
}

void broker_api_find_coordinator(void *broker, struct net_request *req)
{
    if (broker_is_superseded(broker)) {
        net_request_close(req); /* after an error the client would ask the same broker again */
        return;
    }
    const struct wire_find_coordinator_request *request = req->body;
    struct wire_find_coordinator_response response;
    wire_init(wire_response(WIRE_API_FIND_COORDINATOR), &response);
    if (req->header.api_version < FIND_VERSION_BATCHED) {
        COORDINATOR one;
        wire_init(&wire_msg_find_coordinator_response_coordinators, &one);
        find(broker, req, request->key, &one);
        response.node_id = one.node_id;
        response.host = one.host;
        response.port = one.port;
        response.error_code = one.error_code;
        response.error_message = one.error_message;
    } else {
        int32_t count = request->coordinator_keys_count;
        WIRE_ALLOC(response.coordinators, find_coordinator_response_coordinators, &req->arena,
                   count);
        for (int32_t i = 0; i < count; i++) {
            find(broker, req, request->coordinator_keys[i], &response.coordinators[i]);
        }
    }
    net_reply(req, &response);
}
