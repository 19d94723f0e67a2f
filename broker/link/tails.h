/* The leader's side of controller/archive/tails.c. A heartbeat response names tiered partitions
 * that are about to be deleted. The leader begins to copy what they have, and its next heartbeat
 * says up to where. */
#ifndef BROKER_LINK_TAILS_H
#define BROKER_LINK_TAILS_H

#include "broker/broker.h"
#include "proto/kafka/messages.h"

/* Replaces the contents of `tails` with the array for the next request. A partition that is not led
 * here yet is left out, and the controller asks again. */
void broker_tails_copy(struct broker *broker, const struct wire_broker_heartbeat_response *response,
                       struct buf *tails);

#endif
