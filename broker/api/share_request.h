/* What the files of ShareFetch and ShareAcknowledge share: a request until its response. */
#ifndef BROKER_API_SHARE_REQUEST_H
#define BROKER_API_SHARE_REQUEST_H

#include "broker/queues/session.h"
#include "broker/tiered/read.h"

/* A partition of the response. */
struct share_result {
    struct share_request *request;
    struct uuid topic_id;
    int32_t index;
    struct queue_ack ack;
    enum err error; /* of fetching */
    struct store_read piece;
    size_t ranges_at; /* in the request's ranges */
    size_t ranges_count;
};

/* It lives in the arena of `req`. */
struct share_request {
    struct broker *broker;
    struct net_request *req;
    struct queue_session *session; /* NULL: it fetches no more */
    struct queue_fetcher fetcher;
    struct share_result **results;
    size_t count;
    size_t acks_pending;
    struct buf ranges; /* struct share_range: what was acquired */
    struct tiered_held held;
    struct share_demand demand;
    int32_t min_bytes;
    struct net_timer timer;
    bool timed_out;

    enum err error; /* of the whole request */
    const char *why;
    int32_t lock_ms;
    int32_t throttle_ms;
};

/* share_response.c: responds, which frees the request; the pieces go to the connection. */
void share_respond(struct share_request *request);

#endif
