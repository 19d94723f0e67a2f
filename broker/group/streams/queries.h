/* Queries on streams groups (KIP-1071). They change nothing, and copy their results to `arena`. */
#ifndef BROKER_GROUP_STREAMS_QUERIES_H
#define BROKER_GROUP_STREAMS_QUERIES_H

#include "broker/group/group.h"
#include "proto/kafka/messages.h"

/* The statuses in a heartbeat's response, by Kafka's numbers. */
enum streams_status {
    STREAMS_READY = -1, /* never sent */
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
    STREAMS_MISSING_CLIENT_TAGS = 6,
};

/* One entry of a StreamsGroupDescribe response. Errors in it: GROUP_ID_NOT_FOUND
 * (also for another type of group), COORDINATOR_LOAD_IN_PROGRESS, NOT_COORDINATOR. */
void group_shard_describe_streams(const struct group_shard *shard, struct slice group_id,
                                  struct arena *arena,
                                  struct wire_streams_group_describe_response_groups *out);

/* The internal topics that the caller should create after a heartbeat has returned the status
 * MISSING_INTERNAL_TOPICS: as many as a controller accepts in one request, perhaps none. */
void group_shard_missing_topics(const struct group_shard *shard, struct slice group_id,
                                struct arena *arena, struct wire_create_topics_request *out);

#endif
