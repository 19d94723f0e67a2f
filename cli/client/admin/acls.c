/* DescribeAcls, CreateAcls and DeleteAcls; see acls.h. */
#include "cli/client/admin/acls.h"

#include "base/grow.h"

enum { ACLS_VERSION = 3 };

struct metadata_acl_filter acls_all(void)
{
    return (struct metadata_acl_filter){.resource_type = METADATA_RESOURCE_ANY,
                                        .pattern_type = METADATA_PATTERN_ANY,
                                        .operation = METADATA_OPERATION_ANY,
                                        .permission = METADATA_PERMISSION_ANY};
}

struct metadata_acl_filter acls_one(const struct metadata_acl *acl)
{
    return (struct metadata_acl_filter){
        .resource_type = acl->resource_type,
        .pattern_type = acl->pattern_type,
        .operation = acl->operation,
        .permission = acl->permission,
        .resource_name = acl->resource_name,
        .principal = acl->principal,
        .host = acl->host,
    };
}

void acls_add(struct cli *cli, struct acls *acls, const struct metadata_acl *acl)
{
    acls->items = GROW(&cli->arena, acls->items, acls->count);
    acls->items[acls->count++] = *acl;
}

enum err acls_list(struct cli *cli, const struct metadata_acl_filter *filter, struct acls *out)
{
    const struct wire_describe_acls_request request = {
        .resource_type_filter = filter->resource_type,
        .resource_name_filter = filter->resource_name,
        .pattern_type_filter = filter->pattern_type,
        .principal_filter = filter->principal,
        .host_filter = filter->host,
        .operation = filter->operation,
        .permission_type = filter->permission,
    };
    const void *answer;
    *out = (struct acls){0};
    TRY(ask_try(cli, "ACLs", CLIENT_CALL(CLIENT_ANY, DESCRIBE_ACLS, ACLS_VERSION, &request),
                &answer));
    const struct wire_describe_acls_response *response = answer;
    for (int32_t i = 0; i < response->resources_count; i++) {
        const struct wire_describe_acls_response_resources *resource = &response->resources[i];
        for (int32_t k = 0; k < resource->acls_count; k++) {
            acls_add(cli, out,
                     &(struct metadata_acl){.resource_type = resource->resource_type,
                                            .pattern_type = resource->pattern_type,
                                            .operation = resource->acls[k].operation,
                                            .permission = resource->acls[k].permission_type,
                                            .resource_name = resource->resource_name,
                                            .principal = resource->acls[k].principal,
                                            .host = resource->acls[k].host});
        }
    }
    return ERR_NONE;
}

enum err acls_create(struct cli *cli, const struct acls *acls)
{
    struct wire_create_acls_request request = {.creations_count = acls->count};
    request.creations =
        wire_new_array(&wire_msg_create_acls_request_creations, &cli->arena, acls->count);
    for (int32_t i = 0; i < acls->count; i++) {
        const struct metadata_acl *acl = &acls->items[i];
        request.creations[i] = (struct wire_create_acls_request_creations){
            .resource_type = acl->resource_type,
            .resource_name = acl->resource_name,
            .resource_pattern_type = acl->pattern_type,
            .principal = acl->principal,
            .host = acl->host,
            .operation = acl->operation,
            .permission_type = acl->permission,
        };
    }
    const void *answer;
    return ask_try(cli, "ACLs", CLIENT_CALL(ASK_ACTIVE, CREATE_ACLS, ACLS_VERSION, &request),
                   &answer);
}

enum err acls_delete(struct cli *cli, const struct metadata_acl_filter *filters, int32_t count,
                     struct acls *removed)
{
    struct wire_delete_acls_request request = {.filters_count = count};
    request.filters = wire_new_array(&wire_msg_delete_acls_request_filters, &cli->arena, count);
    for (int32_t i = 0; i < count; i++) {
        request.filters[i] = (struct wire_delete_acls_request_filters){
            .resource_type_filter = filters[i].resource_type,
            .resource_name_filter = filters[i].resource_name,
            .pattern_type_filter = filters[i].pattern_type,
            .principal_filter = filters[i].principal,
            .host_filter = filters[i].host,
            .operation = filters[i].operation,
            .permission_type = filters[i].permission,
        };
    }
    const void *answer;
    TRY(ask_try(cli, "ACLs", CLIENT_CALL(ASK_ACTIVE, DELETE_ACLS, ACLS_VERSION, &request),
                &answer));
    const struct wire_delete_acls_response *response = answer;
    for (int32_t i = 0; removed != NULL && i < response->filter_results_count; i++) {
        for (int32_t k = 0; k < response->filter_results[i].matching_acls_count; k++) {
            const struct wire_delete_acls_response_filter_results_matching_acls *match =
                &response->filter_results[i].matching_acls[k];
            acls_add(cli, removed,
                     &(struct metadata_acl){.resource_type = match->resource_type,
                                            .pattern_type = match->pattern_type,
                                            .operation = match->operation,
                                            .permission = match->permission_type,
                                            .resource_name = match->resource_name,
                                            .principal = match->principal,
                                            .host = match->host});
        }
    }
    return ERR_NONE;
}
