/* DescribeAcls: from the newest image. */
#include "base/grow.h"
#include "base/text.h"
#include "broker/api/api.h"
#include "security/acl/groups.h"
#include "security/acl/guard.h"
#include "proto/kafka/wire.h"

/* A resource is listed once for each group that has ACLs on it. */
static void describe_groups(const struct broker *broker, struct net_request *req, struct slice user,
                            struct wire_describe_acls_response *out)
{
    struct wire_describe_acls_request request =
        *(const struct wire_describe_acls_request *)req->body;
    int8_t permission = request.permission_type;
    const struct acl_groups *groups = acl_authorizer_groups(broker->guard->authorizer);
    for (const struct acl_principals *at = acl_groups_of(groups, user); at != NULL; at = at->next) {
        if (at->only_denies && permission == METADATA_PERMISSION_ALLOW) {
            continue;
        }
        struct wire_describe_acls_response part = {0};
        request.principal_filter = at->principal;
        request.permission_type = at->only_denies ? METADATA_PERMISSION_DENY : permission;
        metadata_describe_acls(broker->image, &request, &req->arena, &part);
        out->error_code = part.error_code;
        for (int32_t i = 0; i < part.resources_count; i++) {
            out->resources = GROW(&req->arena, out->resources, out->resources_count);
            out->resources[out->resources_count++] = part.resources[i];
        }
    }
}

void broker_api_describe_acls(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    const struct wire_describe_acls_request *request = req->body;
    struct slice member = text_behind(request->principal_filter, ACL_GROUPS_OF_PREFIX);
    struct wire_describe_acls_response response;
    wire_init(wire_response(WIRE_API_DESCRIBE_ACLS), &response);
    if (broker->guard->authorizer == NULL) {
        response.error_code = ERR_SECURITY_DISABLED;
        response.error_message = slice_str("No Authorizer is configured on the broker");
    } else if (!slice_is_null(member)) {
        describe_groups(broker, req, member, &response);
    } else {
        metadata_describe_acls(broker->image, request, &req->arena, &response);
    }
    net_reply(req, &response);
}
