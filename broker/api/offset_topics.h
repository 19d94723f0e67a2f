/* The topics of OffsetCommit, TxnOffsetCommit and OffsetDelete. A group's shard sees only the
 * partitions that exist: an offset of any other would stay until it expires. The others are refused
 * here, in their topic's entry of the response, because clients expect one entry for each topic. */
#ifndef BROKER_API_OFFSET_TOPICS_H
#define BROKER_API_OFFSET_TOPICS_H

#include "broker/coordinator/groups.h"

/* In the request's arena, zeroed. */
struct offset_topics {
    struct group_token token;
    struct refused_topic *refused;
    int32_t refused_count;
};

/* Removes what does not exist from the body of `req`, names the topics that are given by id, and
 * sets up the token, whose reply adds the refusals. */
void offset_topics_check(struct offset_topics *topics, const struct broker *broker,
                         struct net_request *req);

#endif
