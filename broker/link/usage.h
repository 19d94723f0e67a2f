/* What the controller's balancer asks of a broker: the space of its log directories, and the local
 * size of each replica. No disk is read for it. */
#ifndef BROKER_LINK_USAGE_H
#define BROKER_LINK_USAGE_H

#include "broker/broker.h"
#include "proto/kafka/messages.h"

/* Puts both into a heartbeat. */
void broker_usage_report(const struct broker *broker, struct arena *arena,
                         struct wire_broker_heartbeat_request *request);

#endif
