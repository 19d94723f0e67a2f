/* Groups that other brokers coordinate. These are asked while somebody looks, each one no more
 * often than every few seconds; what they said last is told at once. */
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

/* Before `peers`. NULL is allowed. */
void far_groups_free(struct far_groups *far);

/* What a broker has said. */
struct far_answer {
    int32_t broker;
    const struct wire_list_groups_response *groups; /* NULL: nothing yet */
    const struct wire_offset_fetch_response *offsets;
};

/* One broker after the other, and asks those that are due; start with *at = 0, false ends. Borrowed
 * until the loop turns. */
bool far_groups_next(struct far_groups *far, size_t *at, struct far_answer *out);

/* Drops that broker's responses, because the console has changed one of its groups. */
void far_groups_forget(struct far_groups *far, int32_t broker);

/* What the `i`th of the groups has committed; NULL: that is not known. */
const struct wire_offset_fetch_response_groups *far_answer_offsets(const struct far_answer *answer,
                                                                   int32_t i);

#endif
