/* ApiVersions: the dispatch table, and the cluster's features (KIP-584). */
#include "broker/api/api.h"
#include "broker/clients/client.h"
#include "broker/link/channel.h"
#include "daemon/front/door.h"
#include "raft/node/change.h"
#include "proto/kafka/wire.h"
#include "metadata/way_back.h"

/* Clients that see them would push. */
static void hide_telemetry(struct wire_api_versions_response *response)
{
    int32_t kept = 0;
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        int16_t api = response->api_keys[i].api_key;
        if (api != WIRE_API_GET_TELEMETRY_SUBSCRIPTIONS && api != WIRE_API_PUSH_TELEMETRY) {
            response->api_keys[kept++] = response->api_keys[i];
        }
    }
    response->api_keys_count = kept;
}

static bool is_for_controller(const struct broker *broker, int16_t api)
{
    return api == WIRE_API_DESCRIBE_QUORUM || api == WIRE_API_CREATE_DELEGATION_TOKEN ||
           api == WIRE_API_RENEW_DELEGATION_TOKEN || api == WIRE_API_EXPIRE_DELEGATION_TOKEN ||
           broker->door->guard.elsewhere[wire_api_slot(api)];
}

/* A client then builds what the controller answers in a version that it has (KIP-590). */
static void limit_to_controller(const struct broker *broker,
                                struct wire_api_versions_response *response)
{
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        struct wire_api_versions_response_api_keys *api = &response->api_keys[i];
        if (is_for_controller(broker, api->api_key)) {
            broker_channel_limit_versions(broker->channel, api->api_key, &api->min_version,
                                          &api->max_version);
        }
    }
}

/* A client that learned an id here would use it with Apache Kafka's brokers, which do not know it.
 */
static void hide_topic_ids(struct wire_api_versions_response *response)
{
    static const struct {
        int16_t api;
        int16_t version;
    } by_name[] = {{WIRE_API_PRODUCE, 12},
                   {WIRE_API_METADATA, 9},
                   {WIRE_API_OFFSET_COMMIT, 9},
                   {WIRE_API_OFFSET_FETCH, 9},
                   {WIRE_API_CREATE_TOPICS, 6}};
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        for (size_t k = 0; k < ARRAY_LEN(by_name); k++) {
            if (response->api_keys[i].api_key == by_name[k].api) {
                response->api_keys[i].max_version = by_name[k].version;
            }
        }
    }
}

void broker_api_api_versions(void *arg, struct net_request *req)
{
    struct broker *broker = arg;
    struct wire_api_versions_response response;
    broker_client_seen(broker, req);
    net_request_api_versions(req, daemon_check_addressee(req->body, broker->cluster_id, broker->id),
                             &response);
    if (metadata_has_private_topic_ids(broker->image)) {
        hide_topic_ids(&response);
    }
    limit_to_controller(broker, &response);
    if (broker->telemetry == NULL) {
        hide_telemetry(&response);
    }
    metadata_describe_features(
        &(struct metadata_features_view){.supported = &broker->supported,
                                         .image = broker->image,
                                         .kraft_version = node_kraft_version(broker->node)},
        req->header.api_version, &req->arena, &response);
    net_reply(req, &response);
}
