/* The handler of all queries. */
#include "broker/api/query.h"

#include "broker/api/api.h"
#include "daemon/front/front.h"

static const struct daemon_query_type *const types[] = {
    [WIRE_API_METADATA] = &broker_query_metadata,
    [WIRE_API_DESCRIBE_CONFIGS] = &broker_query_configs,
    [WIRE_API_DESCRIBE_TOPIC_PARTITIONS] = &broker_query_topic_partitions,
};

void broker_api_query(void *broker, struct net_request *req)
{
    struct daemon_front *front = ((struct broker *)broker)->front;
    ASSERT((size_t)req->header.api_key < ARRAY_LEN(types));
    daemon_queries_handle(&front->queries, types[req->header.api_key], req);
}
