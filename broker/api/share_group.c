/* ShareGroupHeartbeat, ShareGroupDescribe, AlterShareGroupOffsets and DeleteShareGroupOffsets: the
 * group's shard decides them. */
#include "broker/api/share_group.h"

#include "broker/api/api.h"
#include "broker/api/operations.h"
#include "broker/coordinator/groups.h"
#include "proto/kafka/field.h"

enum err broker_share_group_check(const struct broker *broker, struct slice group_id)
{
    if (metadata_feature_level(broker->image, slice_str(METADATA_SHARE_FEATURE)) < 1) {
        return ERR_UNSUPPORTED_VERSION;
    }
    return !slice_is_null(group_id) && group_id.len == 0 ? ERR_INVALID_GROUP_ID : ERR_NONE;
}

void broker_api_share_group(void *broker, struct net_request *req)
{
    const struct slice *group_id =
        wire_field_at(wire_request(req->header.api_key), req->body, "GroupId");
    struct group_token *token = ARENA_NEW(&req->arena, struct group_token);
    token->req = req;
    bool is_heartbeat = req->header.api_key == WIRE_API_SHARE_GROUP_HEARTBEAT;
    enum err e = broker_share_group_check(broker, is_heartbeat ? SLICE_NULL : *group_id);
    if (e == ERR_NONE) {
        broker_groups_submit(broker, token, *group_id, req->body);
    } else {
        broker_groups_refuse(token, req->body, e);
    }
}

static void describe_group(const struct broker *broker, struct net_request *req, struct slice id,
                           struct wire_share_group_describe_response_groups *out)
{
    const struct wire_share_group_describe_request *request = req->body;
    const struct group_shard *shard = broker_groups_shard(broker->groups, id);
    enum err e = broker_share_group_check(broker, id);
    if (e != ERR_NONE || shard == NULL) {
        out->group_id = id;
        out->error_code = err_wire(e != ERR_NONE ? e : ERR_NOT_COORDINATOR);
        return;
    }
    group_shard_describe_share(shard, id, &req->arena, out);
    if (request->include_authorized_operations && out->error_code == ERR_NONE) {
        out->authorized_operations = OPERATIONS_GROUP;
    }
}

/* A repeated group is described once, or a small request could take any amount of memory. */
void broker_api_share_group_describe(void *broker, struct net_request *req)
{
    const struct wire_share_group_describe_request *request = req->body;
    struct wire_share_group_describe_response response = {
        .groups = wire_new_array(&wire_msg_share_group_describe_response_groups, &req->arena,
                                 request->group_ids_count)};
    struct map seen = {0};
    for (int32_t i = 0; i < request->group_ids_count; i++) {
        if (map_put(&seen, request->group_ids[i], req) == NULL) {
            describe_group(broker, req, request->group_ids[i],
                           &response.groups[response.groups_count++]);
        }
    }
    map_fini(&seen);
    net_reply(req, &response);
}
