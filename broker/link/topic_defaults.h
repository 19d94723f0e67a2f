/* num.partitions and default.replication.factor are read by both roles: by a broker for
 * auto-creation, and by the controller for CreateTopics. Only a creation shows that they differ. */
#ifndef BROKER_TOPIC_DEFAULTS_H
#define BROKER_TOPIC_DEFAULTS_H

#include "broker/broker.h"
#include "metadata/defaults.h"

/* What this broker sends with its requests, for the default factor. */
struct metadata_size broker_expected_size(const struct broker *broker);

/* Warns if the first topic of a forwarded CreateTopics got another default than this broker sets.
 * `body` is the controller's response in `version`; before version 5 it does not tell. */
void broker_topic_defaults_compare(const struct broker *broker, struct net_request *req,
                                   int16_t version, struct slice body);

#endif
