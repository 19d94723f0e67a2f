/* See peers.h. */
#include "broker/link/peers.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/version.h"

enum { IDLE_MS = 600000 };

struct peer {
    int32_t id;
    struct net_client *client;
};

struct broker_peers {
    const struct broker *broker;
    const char *purpose;
    struct map by_id; /* struct peer */
};

static struct peer *peer_of(struct broker_peers *peers, int32_t id, const char *host, int port)
{
    struct peer *peer = map_get(&peers->by_id, MAP_KEY(id));
    if (peer != NULL) {
        net_client_set_address(peer->client, host, port);
        return peer;
    }
    char client_id[48];
    snprintf(client_id, sizeof client_id, "broker-%d-%s", peers->broker->id, peers->purpose);
    struct net_client_options options = {.host = host,
                                         .port = port,
                                         .client_id = client_id,
                                         .log = peers->broker->log,
                                         .security = peers->broker->to_brokers,
                                         .negotiate = true,
                                         .idle_ms = IDLE_MS};
    peer = MEM_NEW(struct peer);
    peer->id = id;
    peer->client = net_client_new(peers->broker->loop, &options);
    map_put(&peers->by_id, MAP_KEY(peer->id), peer);
    return peer;
}

struct net_call *broker_peers_call(struct broker_peers *peers, int32_t broker_id,
                                   const struct net_call_args *args)
{
    const struct broker *broker = peers->broker;
    const struct metadata_endpoint *endpoint =
        broker_endpoint(broker, broker_id, slice_str(broker->inter_broker_listener));
    if (endpoint == NULL) {
        return NULL;
    }
    char *host = slice_dup_str(endpoint->host);
    struct peer *peer = peer_of(peers, broker_id, host, endpoint->port);
    mem_free(host);
    return net_call(peer->client, args);
}

struct net_call *broker_peers_probe(struct broker_peers *peers, int32_t broker_id,
                                    net_call_done *done, void *arg)
{
    struct wire_api_versions_request request = {.client_software_name = slice_str("craft"),
                                                .client_software_version = slice_str(CRAFT_VERSION),
                                                .cluster_id = peers->broker->cluster_id,
                                                .node_id = broker_id};
    struct net_call_args args = {
        .api = WIRE_API_API_VERSIONS,
        .version = 5,
        .request = &request,
        .timeout_ms = settings_int(peers->broker->settings, "broker.session.timeout.ms") / 2,
        .done = done,
        .arg = arg};
    return broker_peers_call(peers, broker_id, &args);
}

bool broker_peers_probe_matches(const struct wire_api_versions_response *response)
{
    /* The controller of a combined node has the same id, but takes no records. */
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        if (response->api_keys[i].api_key == WIRE_API_PRODUCE) {
            return response->error_code == 0;
        }
    }
    return false;
}

bool broker_peers_is_refused(const struct broker_peers *peers, int32_t broker_id)
{
    const struct peer *peer = map_get(&peers->by_id, MAP_KEY(broker_id));
    return peer != NULL && net_client_is_refused(peer->client);
}

void broker_peers_close(struct broker_peers *peers, int32_t broker_id)
{
    struct peer *peer = map_remove(&peers->by_id, MAP_KEY(broker_id));
    if (peer != NULL) {
        net_client_free(peer->client);
        mem_free(peer);
    }
}

struct broker_peers *broker_peers_new(const struct broker *broker, const char *purpose)
{
    struct broker_peers *peers = MEM_NEW(struct broker_peers);
    peers->broker = broker;
    peers->purpose = purpose;
    return peers;
}

void broker_peers_free(struct broker_peers *peers)
{
    if (peers == NULL) {
        return;
    }
    size_t at = 0;
    for (struct peer *peer; (peer = map_next(&peers->by_id, &at)) != NULL;) {
        net_client_free(peer->client);
        mem_free(peer);
    }
    map_fini(&peers->by_id);
    mem_free(peers);
}
