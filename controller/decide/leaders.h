/* Who leads, when nobody failed: the balance of preferred leaders, leaders for partitions without
 * one, and ElectLeaders (KIP-460). */
#ifndef CONTROLLER_DECIDE_LEADERS_H
#define CONTROLLER_DECIDE_LEADERS_H

#include "controller/decide/decision.h"
#include "proto/kafka/messages.h"

/* Elections of one periodic run; the next run follows at once when this many were needed. */
enum { DECIDE_ELECTIONS_MAX = 1000 };

/* Partitions that are led by another than their first replica, where that one is fit to lead. */
void decide_balance_leaders(const struct decide_input *in, struct decision *out);

/* The same, without the wait for links that were lost a short time ago. */
void decide_spread_leaders(const struct decide_input *in, struct decision *out);

/* More than half of the brokers, and more than one. */
bool decide_are_most_fenced(const struct metadata_image *image);

/* Partitions without a leader, by the election that their topic allows. */
void decide_elect_unled(const struct decide_input *in, struct decision *out);

/* Without a response: replicas were asked how far their logs go (decision.wanted); to be decided
 * again when something about that is new. Errors: top level INVALID_REQUEST (unknown type); per
 * partition UNKNOWN_TOPIC_OR_PARTITION, ELECTION_NOT_NEEDED, PREFERRED_LEADER_NOT_AVAILABLE,
 * ELIGIBLE_LEADERS_NOT_AVAILABLE. */
void decide_elect_leaders(const struct decide_input *in,
                          const struct wire_elect_leaders_request *request, struct decision *out);

/* Elects the sender of a heartbeat where it asks for that (broker/partition/divergence.h). */
void decide_takeovers(const struct decide_input *in,
                      const struct wire_broker_heartbeat_request *request, struct decision *out);

#endif
