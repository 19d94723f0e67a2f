/* Share coordinators: one pure shard (broker/share_state/) per led partition of
 * __share_group_state. Callers within the broker use share_ask.h. */
#ifndef BROKER_COORDINATOR_SHARE_STATES_H
#define BROKER_COORDINATOR_SHARE_STATES_H

#include "broker/replica/replica.h"
#include "broker/share_state/shard.h"

#define SHARE_STATE_TOPIC "__share_group_state"

struct broker_share_states *broker_share_states_new(struct broker *broker);
void broker_share_states_free(struct broker_share_states *states);

/* This broker became leader of / stopped leading a partition of __share_group_state. */
void broker_share_states_elected(struct broker_share_states *states, struct replica *r);
void broker_share_states_resigned(struct broker_share_states *states, int32_t partition);

/* There is a new image, in which topics may be gone. */
void broker_share_states_topics_changed(struct broker_share_states *states);

/* The partition that owns a key, by the newest image; -1: there is no topic. */
int32_t broker_share_states_partition(const struct broker_share_states *states,
                                      struct share_key key);

/* Has the controller create the topic, unless share.version is 0. */
void broker_share_states_create_topic(struct broker *broker);

/* What a request's token points to. */
struct share_token {
    void (*reply)(struct share_token *token, const struct share_state_reply *reply);
};

/* Gives the request to the shard of `partition`. The token gets one reply, never within this call;
 * after an error none. Errors: NOT_COORDINATOR, and those of share_state_shard_submit(). */
enum err broker_share_states_submit(struct broker_share_states *states, int32_t partition,
                                    const struct share_state_request *request) MUST_USE;

/* All shards here; start with *at = 0, NULL ends. */
const struct share_state_shard *broker_share_states_next(const struct broker_share_states *states,
                                                         size_t *at);

#endif
