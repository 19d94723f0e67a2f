/* DescribeConfigs: settings in effect, from the newest image and this broker's file. */
#include "broker/api/api.h"
#include "daemon/settings/loggers.h"
#include "proto/kafka/wire.h"

void broker_api_describe_configs(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    struct wire_describe_configs_response response;
    struct settings_view view = broker_settings_view(broker);
    wire_init(wire_response(WIRE_API_DESCRIBE_CONFIGS), &response);
    metadata_describe_configs(&view, req->body, req->header.api_version, &req->arena, &response);
    daemon_loggers_describe(broker->log, broker->id, &req->arena, &response);
    net_reply(req, &response);
}
