/* DescribeClientQuotas: from the newest image. */
#include "broker/api/api.h"
#include "metadata/describe/quotas.h"
#include "proto/kafka/wire.h"

void broker_api_describe_quotas(void *arg, struct net_request *req)
{
    const struct broker *broker = arg;
    struct wire_describe_client_quotas_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_CLIENT_QUOTAS), &response);
    metadata_describe_quotas(broker->image, req->body, &req->arena, &response);
    net_reply(req, &response);
}
