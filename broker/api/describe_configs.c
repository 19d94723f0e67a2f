/* DescribeConfigs: settings in effect, from the newest image and this broker's file. */
#include "broker/api/query.h"
#include "broker/broker.h"
#include "broker/link/topic_defaults.h"
#include "daemon/settings/loggers.h"
#include "proto/kafka/wire.h"

enum { RESOURCE_US = 60 };

static int64_t plan(const void *node, struct net_request *req)
{
    (void)node;
    const struct wire_describe_configs_request *request = req->body;
    return (int64_t)request->resources_count * RESOURCE_US;
}

static void build(struct daemon_query *query, void *response)
{
    const struct broker *broker = query->node;
    const struct acl_request *r = &query->request;
    struct settings_view view = {.settings = broker->given,
                                 .image = r->image,
                                 .broker_id = broker->id,
                                 .expected_brokers = (int32_t)query->sampled};
    metadata_describe_configs(&view, r->body, r->version, r->arena, response);
    daemon_loggers_describe(broker->log, broker->id, r->arena, response);
}

static int64_t sample(const void *node)
{
    return broker_expected_size(node).brokers;
}

const struct daemon_query_type broker_query_configs = {
    .plan = plan, .build = build, .sample = sample};
