/* New leaders told along with errors. */
#include "broker/clients/leader_hint.h"

#include "base/grow.h"

struct wire_leader_hint broker_leader_hint(const struct broker *broker, struct uuid topic_id,
                                           int32_t index, enum err error)
{
    struct wire_leader_hint none = {-1, -1};
    if (error != ERR_NOT_LEADER_OR_FOLLOWER && error != ERR_FENCED_LEADER_EPOCH) {
        return none;
    }
    const struct metadata_topic *topic = metadata_topic_by_id(broker->image, topic_id);
    if (topic == NULL || index < 0 || index >= topic->partition_count) {
        return none;
    }
    const struct metadata_partition *p = metadata_partition(topic, index);
    if (p->leader < 0 || p->leader == broker->id) {
        return none;
    }
    return (struct wire_leader_hint){p->leader, p->leader_epoch};
}

void broker_add_endpoint(const struct broker *broker, struct net_request *req, int32_t leader_id,
                         struct wire_leader_endpoint **list, int32_t *count)
{
    ASSERT(*count >= 0);
    if (leader_id < 0) {
        return;
    }
    for (int32_t i = 0; i < *count; i++) {
        if ((*list)[i].node_id == leader_id) {
            return;
        }
    }
    const struct metadata_endpoint *at =
        broker_endpoint(broker, leader_id, slice_str(net_conn_listener(req->conn)));
    if (at != NULL) {
        *list = GROW(&req->arena, *list, *count);
        (*list)[(*count)++] = (struct wire_leader_endpoint){
            leader_id, at->host, at->port, metadata_broker(broker->image, leader_id)->rack};
    }
}
