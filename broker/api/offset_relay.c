/* An OffsetFetch of librdkafka that has reached a former coordinator.
 *
 * After NOT_COORDINATOR its consumer never reads its partitions, and its admin client crashes. That
 * one also keeps the coordinator whatever the response is. So this broker asks the current one. If
 * that fails it closes the connection, after which the consumer looks for the coordinator. */
#include "broker/api/api.h"
#include "broker/coordinator/groups.h"
#include "broker/group/spelling.h"
#include "broker/link/peers.h"
#include "broker/permit.h"

enum { VERSION_BATCHED = 8, TIMEOUT_MS = 5000 };

struct relay {
    struct net_request *req;
    struct wire_offset_fetch_request_groups group;
};

/* The coordinator has judged this broker's principal. The client's is judged here. */
static bool is_refused(const struct wire_offset_fetch_response_groups *answer)
{
    bool refused = answer->error_code == ERR_NOT_COORDINATOR ||
                   answer->error_code == ERR_GROUP_AUTHORIZATION_FAILED;
    for (int32_t t = 0; t < answer->topics_count; t++) {
        for (int32_t i = 0; i < answer->topics[t].partitions_count; i++) {
            refused |= answer->topics[t].partitions[i].error_code == ERR_TOPIC_AUTHORIZATION_FAILED;
        }
    }
    return refused;
}

static void on_offsets(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct relay *relay = arg;
    struct net_request *req = relay->req;
    const struct wire_offset_fetch_response *got = body;
    if (e != ERR_NONE || got->groups_count < 1 || is_refused(got->groups) ||
        is_refused(&got->groups[got->groups_count - 1])) {
        net_request_close(req);
        return;
    }
    struct wire_offset_fetch_response response = {.groups = got->groups, .groups_count = 1};
    if (req->header.api_version < VERSION_BATCHED) {
        group_offset_fetch_downgrade(&relay->group, got->groups, req->header.api_version,
                                     &req->arena, &response);
    }
    net_reply(req, &response);
}

/* Can the ACLs of all that it reads be checked here? A list of all topics would silently lack those
 * that this broker may not describe, and only the coordinator knows how a group's id is stored. */
static bool names_all(const struct wire_offset_fetch_request_groups *group)
{
    return group->topics_count >= 0 && !group_id_has_two_spellings(group->group_id);
}

void broker_api_relay_offset_fetch(struct broker *broker, struct net_request *req, bool may_wait)
{
    const struct wire_offset_fetch_request *request = req->body;
    const struct metadata_topic *topic =
        metadata_topic_by_name(broker->image, slice_str(OFFSETS_TOPIC));
    struct relay *relay = ARENA_NEW(&req->arena, struct relay);
    relay->req = req;
    if (req->header.api_version < VERSION_BATCHED) {
        group_offset_fetch_upgrade(request, &req->arena, &relay->group);
    } else {
        relay->group = *request->groups;
    }
    if (topic == NULL || (broker_has_authorizer(broker) && !names_all(&relay->group))) {
        net_request_close(req);
        return;
    }
    /* A request for several groups never waits, so a second entry without topics prevents that. */
    struct wire_offset_fetch_request_groups groups[] = {
        relay->group, {.group_id = relay->group.group_id, .member_epoch = -1}};
    struct wire_offset_fetch_request relayed = {.groups = groups,
                                                .groups_count = may_wait ? 1 : 2,
                                                .require_stable = request->require_stable};
    struct net_call_args args = {.api = WIRE_API_OFFSET_FETCH,
                                 .version =
                                     (int16_t)max_i64(req->header.api_version, VERSION_BATCHED),
                                 .request = &relayed,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_offsets,
                                 .arg = relay};
    int32_t index = group_partition_for(relay->group.group_id, topic->partition_count);
    if (broker_peers_call(broker_groups_relay_peers(broker->groups),
                          metadata_partition(topic, index)->leader, &args) == NULL) {
        net_request_close(req);
    }
}
