/* The APIs that a broker serves as queries (daemon/front/query.h). */
#ifndef BROKER_API_QUERY_H
#define BROKER_API_QUERY_H

#include "daemon/front/query.h"

extern const struct daemon_query_type broker_query_metadata;
extern const struct daemon_query_type broker_query_configs;
extern const struct daemon_query_type broker_query_topic_partitions;

#endif
