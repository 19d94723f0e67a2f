/* Groups that other brokers coordinate. Those are queried only on demand, and callers that come
 * together share the responses. */
#ifndef BROKER_CONSOLE_FAR_GROUPS_H
#define BROKER_CONSOLE_FAR_GROUPS_H

#include "broker/console/console.h"
#include "proto/kafka/wire.h"

enum { FAR_GROUPS_MAX = 2000 }; /* of a broker; others are not told */

struct broker_peers;
struct far_groups;

/* All are borrowed. */
struct far_groups *far_groups_new(const struct broker *broker, struct broker_peers *peers,
                                  struct broker_log_ends *ends);

/* Before `peers`. Waiters are not called. NULL is allowed. */
void far_groups_free(struct far_groups *far);

/* Queries the brokers whose responses are some seconds old, and does not wait for them. */
void far_groups_refresh(struct far_groups *far);

/* Calls `done`, perhaps at once, when the responses are current. It does not wait for a broker
 * whose last query has failed. False: too many wait already. */
typedef void far_groups_done(void *arg, struct net_http_request *req);
bool far_groups_await(struct far_groups *far, far_groups_done *done, void *arg,
                      struct net_http_request *req);

/* What a broker has said. */
struct far_answer {
    int32_t broker;
    const struct wire_list_groups_response *groups; /* NULL: nothing yet */
    const struct wire_offset_fetch_response *offsets;
    int64_t offsets_ms; /* they are no older than this, by net_now_ms() */
};

/* One broker after the other; start with *at = 0, false ends. Borrowed until the loop turns. */
bool far_groups_next(struct far_groups *far, size_t *at, struct far_answer *out);

/* Drops that broker's responses, because the console has changed one of its groups. */
void far_groups_forget(struct far_groups *far, int32_t broker);

/* What the `i`th of the groups has committed; NULL: that is not known. */
const struct wire_offset_fetch_response_groups *far_answer_offsets(const struct far_answer *answer,
                                                                   int32_t i);

#endif
