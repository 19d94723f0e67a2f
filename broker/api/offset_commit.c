/* OffsetCommit: the group's shard decides about the partitions that exist. */
#include "broker/api/api.h"
#include "broker/api/offset_topics.h"

void broker_api_offset_commit(void *broker, struct net_request *req)
{
    const struct wire_offset_commit_request *request = req->body;
    struct offset_topics *topics = ARENA_NEW(&req->arena, struct offset_topics);
    offset_topics_check(topics, broker, req);
    broker_groups_submit(broker, &topics->token, request->group_id, request);
}
