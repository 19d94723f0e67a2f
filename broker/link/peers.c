/* See peers.h. */
#include "broker/link/peers.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mem.h"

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
