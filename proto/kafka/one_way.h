/* The one request that gets no response. */
#ifndef PROTO_KAFKA_ONE_WAY_H
#define PROTO_KAFKA_ONE_WAY_H

#include "proto/kafka/wire.h"

/* A Produce with acks=0. `body` is the decoded request of that API. */
static inline bool wire_is_one_way(int16_t api_key, const void *body)
{
    return api_key == WIRE_API_PRODUCE && ((const struct wire_produce_request *)body)->acks == 0;
}

#endif
