/* From the properties of a Kafka producer or consumer to the options of cli/client. An invalid
 * value ends the command with the message of the Java client. */
#ifndef CLI_KAFKA_CLIENT_SETTINGS_H
#define CLI_KAFKA_CLIENT_SETTINGS_H

#include "cli/client/consumer/consumer.h"
#include "cli/client/producer/sender.h"
#include "cli/kafka/properties.h"

/* Connects to --bootstrap-server, or else to bootstrap.servers. `client_id` is the default of
 * client.id. The properties must outlive the client. */
void client_settings_open(struct properties *p, const char *client_id, int64_t timeout_ms);

/* Sets acks (0 is treated as 1), the codec and the timeouts. */
void client_settings_producer(const struct properties *p, struct sender_options *sender);

/* Calls properties_check(), and sets the timeouts and the isolation level. */
void client_settings_consumer(struct properties *p, struct member_options *member,
                              struct puller_options *puller);

/* The group of --group or group.id, which must agree; null: neither is given. `file_option` is for
 * the message. */
struct slice client_settings_group(const struct properties *p, const char *file_option);

#endif
