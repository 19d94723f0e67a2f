/* The requests and responses of the APIs 83 to 87 as lists of partitions. All ten messages have one
 * shape, topics with partitions, and differ in which fields of struct share_state they carry. */
#ifndef BROKER_SHARE_STATE_MESSAGES_H
#define BROKER_SHARE_STATE_MESSAGES_H

#include "proto/kafka/share_state.h"
#include "proto/kafka/wire.h"

struct share_item {
    struct share_key key; /* a response has no group */
    struct share_state state;
    enum err error; /* of a response */
};

static inline int16_t share_call_api(enum share_call call)
{
    return (int16_t)(WIRE_API_INITIALIZE_SHARE_GROUP_STATE + call);
}

/* The partitions of a message, in its order. Fields that it lacks are as in SHARE_STATE_NONE. */
struct share_item *share_items_of(const struct wire_message *m, const void *message,
                                  struct arena *arena, size_t *count);

/* A message with the items in their order; a request has the group of the first. */
void *share_message_of(const struct wire_message *m, const struct share_item *items, size_t count,
                       struct arena *arena);

#endif
