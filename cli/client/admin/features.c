/* See features.h. */
#include "cli/client/admin/features.h"

#include "base/version.h"
enum { API_VERSIONS_VERSION = 4, UPDATE_VERSION = 2 };

const struct wire_api_versions_response *features_ask(struct cli *cli, int32_t node)
{
    struct wire_api_versions_request request;
    wire_init(&wire_msg_api_versions_request, &request);
    request.client_software_name = slice_str("craft");
    request.client_software_version = slice_str(CRAFT_VERSION);
    return ask_cluster(cli, NULL, CLIENT_CALL(node, API_VERSIONS, API_VERSIONS_VERSION, &request));
}

int16_t features_finalized(const struct wire_api_versions_response *response, struct slice feature)
{
    for (int32_t i = 0; i < response->finalized_features_count; i++) {
        if (slice_eq(response->finalized_features[i].name, feature)) {
            return response->finalized_features[i].max_version_level;
        }
    }
    return 0;
}

enum err features_update(struct cli *cli, const struct wire_update_features_request *request)
{
    const void *answer;
    return ask_try(cli, "features",
                   CLIENT_CALL(ASK_ACTIVE, UPDATE_FEATURES, UPDATE_VERSION, request), &answer);
}
