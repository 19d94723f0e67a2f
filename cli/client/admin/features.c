/* See features.h. */
#include "cli/client/admin/features.h"

#include "base/version.h"
#include "metadata/metadata.h"
#include "metadata/record/format.h"
#include "metadata/way_back.h"

enum { API_VERSIONS_VERSION = 4, UPDATE_VERSION = 2 };

static enum err ask_versions(struct cli *cli, int32_t node, const void **response)
{
    struct wire_api_versions_request request;
    wire_init(&wire_msg_api_versions_request, &request);
    request.client_software_name = slice_str("craft");
    request.client_software_version = slice_str(CRAFT_VERSION);
    return ask_try(cli, NULL, CLIENT_CALL(node, API_VERSIONS, API_VERSIONS_VERSION, &request),
                   response);
}

const struct wire_api_versions_response *features_ask(struct cli *cli, int32_t node)
{
    const void *response;
    ask_need(cli, NULL, ask_versions(cli, node, &response));
    return response;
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

bool features_is_irreversible(struct slice feature)
{
    return slice_eq_str(feature, METADATA_KRAFT_FEATURE) ||
           slice_eq_str(feature, METADATA_ENCODING_FEATURE) ||
           slice_eq_str(feature, METADATA_MIRROR_FEATURE) ||
           slice_eq_str(feature, METADATA_REMOTE_FEATURE);
}

enum err features_raise_all(struct cli *cli)
{
    struct wire_update_features_request request;
    const void *body;
    TRY(ask_versions(cli, CLIENT_ANY, &body));
    const struct wire_api_versions_response *response = body;
    wire_init(&wire_msg_update_features_request, &request);
    request.feature_updates = wire_new_array(&wire_msg_update_features_request_feature_updates,
                                             &cli->arena, response->supported_features_count);
    for (int32_t i = 0; i < response->supported_features_count; i++) {
        if (!features_is_irreversible(response->supported_features[i].name)) {
            request.feature_updates[request.feature_updates_count++] =
                (struct wire_update_features_request_feature_updates){
                    .feature = response->supported_features[i].name,
                    .max_version_level = response->supported_features[i].max_version,
                    .upgrade_type = FEATURES_UPGRADE};
        }
    }
    return features_update(cli, &request);
}

bool features_has_condition(struct cli *cli, enum wire_condition_kind kind)
{
    struct wire_describe_broker_stats_request request = {0};
    const void *body = NULL;
    enum err e =
        ask_try(cli, NULL, CLIENT_CALL(CLIENT_ANY, DESCRIBE_BROKER_STATS, 0, &request), &body);
    if (e == ERR_UNSUPPORTED_VERSION || e == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        return false; /* ALTER, which a change of features needs, implies DESCRIBE */
    }
    ask_need(cli, "features", e);
    const struct wire_describe_broker_stats_response *stats = body;
    bool has = false;
    for (int32_t i = 0; i < stats->conditions_count; i++) {
        has |= stats->conditions[i].kind == (int8_t)kind;
    }
    return has;
}

/* From KRaft any feature counts, because the release that the cluster came from is not known. */
bool features_ends_way_back(struct cli *cli, struct slice feature, int16_t level)
{
    const struct wire_api_versions_response *response = features_ask(cli, CLIENT_ANY);
    struct slice encoding = slice_str(METADATA_ENCODING_FEATURE);
    bool is_from_kraft = false;
    for (int32_t i = 0; i < response->supported_features_count; i++) {
        is_from_kraft |= slice_eq(response->supported_features[i].name, encoding) &&
                         response->finalized_features_count > 0 &&
                         features_finalized(response, encoding) == METADATA_ENCODING_KAFKA;
    }
    return level > features_finalized(response, feature) &&
           (is_from_kraft || (metadata_feature_ends_way_back(feature) &&
                              features_has_condition(cli, WIRE_CONDITION_WAY_BACK)));
}

void features_change(struct cli *cli, const struct wire_update_features_request *request)
{
    bool ends = false;
    for (int32_t i = 0; i < request->feature_updates_count && !ends; i++) {
        ends = features_ends_way_back(cli, request->feature_updates[i].feature,
                                      request->feature_updates[i].max_version_level);
    }
    ask_need(cli, "features", features_update(cli, request));
    if (ends) {
        cli_say(cli,
                "warning: this %s the way back to ZooKeeper, or to any release of Apache Kafka "
                "without these levels",
                request->validate_only ? "would end" : "has ended");
    }
}
