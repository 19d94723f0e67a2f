/* Tells the controller how far logs go of partitions that nobody leads, for their elections.
 *
 * It asks in its answer to a heartbeat; the next heartbeat, at once, tells. What cannot be told yet
 * (this broker has not read that nobody leads, the log is being opened) is left out: the controller
 * asks again. Both are tagged fields of our own, which Apache Kafka's nodes do not see. */
#ifndef BROKER_REPLICA_LOGS_H
#define BROKER_REPLICA_LOGS_H

#include "broker/broker.h"
#include "proto/kafka/messages.h"

/* What was asked last and not told yet. Zeroed at first. */
struct broker_wanted_logs {
    struct wire_broker_heartbeat_response_wanted_logs *items;
    int32_t count;
};

void broker_wanted_logs_fini(struct broker_wanted_logs *wanted);

/* Keeps what this broker can tell. */
void broker_wanted_logs_take(struct broker_wanted_logs *wanted, struct broker *broker,
                             const struct wire_broker_heartbeat_response *response);

/* Puts it into a heartbeat, which also says that this broker answers such questions. */
void broker_wanted_logs_tell(struct broker_wanted_logs *wanted, struct broker *broker,
                             struct arena *arena, struct wire_broker_heartbeat_request *request);

/* Names the replicas with damage in a heartbeat, so that others lead in their place. */
void broker_damaged_logs_report(const struct broker *broker, struct arena *arena,
                                struct wire_broker_heartbeat_request *request);

#endif
