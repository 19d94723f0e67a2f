/* DescribeAcls: from the newest image. */
#include "broker/api/api.h"
#include "security/acl/guard.h"
#include "proto/kafka/wire.h"

void broker_api_describe_acls(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    struct wire_describe_acls_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_ACLS), &response);
    if (broker->guard->authorizer == NULL) {
        response.error_code = ERR_SECURITY_DISABLED;
        response.error_message = slice_str("No Authorizer is configured on the broker");
    } else {
        metadata_describe_acls(broker->image, req->body, &req->arena, &response);
    }
    net_reply(req, &response);
}
