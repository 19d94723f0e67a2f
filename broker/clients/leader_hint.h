/* Who leads a partition now, for clients that asked the wrong broker (KIP-951). */
#ifndef BROKER_LEADER_HINT_H
#define BROKER_LEADER_HINT_H

#include "broker/broker.h"

/* The leader by the newest image when `error` is one that a new leader fixes
 * (NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH), else {−1, −1}. */
struct wire_leader_hint broker_leader_hint(const struct broker *broker, struct uuid topic_id,
                                           int32_t index, enum err error);

/* Adds a hinted leader, unless it is −1, to the NodeEndpoints of the response to `req`. The list
 * begins empty, grows in the request's arena, and has each leader once. */
void broker_add_endpoint(const struct broker *broker, struct net_request *req, int32_t leader_id,
                         struct wire_leader_endpoint **list, int32_t *count);

#endif
