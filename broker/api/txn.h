/* What the handlers of transactional producers share. */
#ifndef BROKER_API_TXN_H
#define BROKER_API_TXN_H

#include "broker/coordinator/txns.h"
#include "proto/kafka/wire.h"

/* A client whose request a coordinator has. */
struct txn_client {
    struct txn_token token;
    struct net_request *req;
};

/* In the request's arena. */
struct txn_token *txn_token_new(struct net_request *req,
                                void (*reply)(struct txn_token *token,
                                              const struct txn_reply *reply));

struct txn_origin txn_origin_of(const struct broker *broker, const struct net_request *req);

/* What the client is told of the coordinator's error. Versions before `since` say
 * INVALID_PRODUCER_EPOCH for PRODUCER_FENCED. The connection of a request that may be a delayed one
 * is finished (proto/kafka/sender.h). */
enum err txn_client_error(const struct net_request *req, enum err e, int16_t since);

/* InitProducerId with a transactional id. */
void txn_init_producer(struct broker *broker, struct net_request *req);

#endif
