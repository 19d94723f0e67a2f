/* The rule against delayed requests in the first transaction protocol.
 *
 * There, all transactions of a producer have the same epoch, so a delayed request looks like one of
 * the next transaction (KAFKA-17754). But a client that gives up on a request also leaves its
 * connection. So a request has no effect if its producer has since used a newer connection at the
 * same place: its coordinator, a group's coordinator, or a partition.
 *
 * The refusal is ERR_NETWORK_EXCEPTION. The handler then finishes the connection and responds with
 * a retriable error, so a client that still uses that connection retries on a newer one. Pure. */
#ifndef PROTO_KAFKA_SENDER_H
#define PROTO_KAFKA_SENDER_H

#include "base/err.h"

/* A producer, and a connection as net_conn_number() numbers them. It is never stored on disk. */
struct sender {
    int64_t producer_id;
    uint64_t connection; /* 0: none */
    int16_t epoch;
};

static inline bool sender_is_known(const struct sender *newest, struct sender request)
{
    return newest->connection != 0 && newest->producer_id == request.producer_id &&
           newest->epoch == request.epoch;
}

/* Refuses the request of a producer that is not fenced, or notes it in `newest`. Connections below
 * `oldest` are refused too: the producer may have left them while another broker was the leader. */
static inline enum err sender_note(struct sender *newest, struct sender request, uint64_t oldest)
{
    if (request.connection < oldest ||
        (sender_is_known(newest, request) && request.connection < newest->connection)) {
        return ERR_NETWORK_EXCEPTION;
    }
    *newest = request;
    return ERR_NONE;
}

#endif
