/* See peers.h. */
#include "broker/link/peers.h"

#include <stdio.h>

#include "base/map.h"
#include "base/mem.h"
#include "base/version.h"
#include "raft/node/follow.h"

enum {
    IDLE_MS = 600000,
    /* Versions of Fetch that name topics, and that every release of the role offers. */
    BROKER_FETCH_VERSION = 10,
    CONTROLLER_FETCH_VERSION = 12,
};

struct peer {
    int32_t id;
    struct net_client *client;
    enum { PERMISSION_UNKNOWN, PERMISSION_GRANTED, PERMISSION_DENIED } permission;
    bool is_checking_permission;
};

struct broker_peers {
    const struct broker *broker;
    struct broker_peers_options options;
    struct map by_id; /* struct peer */
};

/* ---- connections ---- */

static bool locate(const struct broker_peers *peers, int32_t id, struct slice *host, int *port)
{
    const struct broker *broker = peers->broker;
    if (!peers->options.are_controllers) {
        const struct metadata_endpoint *endpoint =
            broker_endpoint(broker, id, slice_str(broker->inter_broker_listener));
        if (endpoint != NULL) {
            *host = endpoint->host;
            *port = endpoint->port;
        }
        return endpoint != NULL;
    }
    const struct node_voter *voters;
    int count = node_voters(node_source(broker->node), &voters);
    for (int i = 0; i < count; i++) {
        if (voters[i].id == id && voters[i].host != NULL) {
            *host = slice_str(voters[i].host);
            *port = voters[i].port;
            return true;
        }
    }
    return false;
}

/* The peer may have restarted with other settings. */
static void on_open(void *arg)
{
    struct peer *peer = arg;
    peer->permission = PERMISSION_UNKNOWN;
}

static struct peer *add_peer(struct broker_peers *peers, int32_t id, const char *host, int port)
{
    const struct broker *broker = peers->broker;
    const struct broker_peers_options *o = &peers->options;
    struct peer *peer = MEM_NEW(struct peer);
    char client_id[48];
    if (o->client_id == NULL) {
        snprintf(client_id, sizeof client_id, "broker-%d-%s", broker->id, o->purpose);
    }
    struct net_client_options options = {
        .host = host,
        .port = port,
        .client_id = o->client_id == NULL ? client_id : o->client_id,
        .log = o->is_quiet ? NULL : broker->log,
        .security = o->are_controllers ? broker->to_controllers : broker->to_brokers,
        .negotiate = true,
        .connect_timeout_ms = o->connect_timeout_ms,
        .backoff_max_ms = o->backoff_max_ms,
        .idle_ms = o->idle_ms > 0 ? o->idle_ms : IDLE_MS,
        .on_open = on_open,
        .arg = peer};
    peer->id = id;
    peer->client = net_client_new(broker->loop, &options);
    net_client_expect(peer->client, broker->cluster_id, id);
    map_put(&peers->by_id, MAP_KEY(peer->id), peer);
    return peer;
}

/* NULL: its address is not known. */
static struct peer *peer_of(struct broker_peers *peers, int32_t id)
{
    struct slice name;
    int port;
    if (!locate(peers, id, &name, &port)) {
        return NULL;
    }
    char *host = slice_dup_str(name);
    struct peer *peer = map_get(&peers->by_id, MAP_KEY(id));
    if (peer == NULL) {
        peer = add_peer(peers, id, host, port);
    } else {
        net_client_set_address(peer->client, host, port);
    }
    mem_free(host);
    return peer;
}

struct net_call *broker_peers_call(struct broker_peers *peers, int32_t broker_id,
                                   const struct net_call_args *args)
{
    struct peer *peer = peer_of(peers, broker_id);
    return peer == NULL ? NULL : net_call(peer->client, args);
}

bool broker_peers_is_open(const struct broker_peers *peers, int32_t id)
{
    const struct peer *peer = map_get(&peers->by_id, MAP_KEY(id));
    return peer != NULL && net_client_is_open(peer->client);
}

enum net_step broker_peers_step(const struct broker_peers *peers, int32_t id)
{
    const struct peer *peer = map_get(&peers->by_id, MAP_KEY(id));
    return peer == NULL ? NET_STEP_LOOKUP : net_client_step(peer->client);
}

/* ---- probes ---- */

/* A controller refuses the whole request, a broker each partition. */
static bool is_denied(const struct wire_fetch_response *response)
{
    if (response->responses_count > 0 && response->responses->partitions_count > 0 &&
        response->responses->partitions->error_code == ERR_TOPIC_AUTHORIZATION_FAILED) {
        return true;
    }
    return response->error_code == ERR_CLUSTER_AUTHORIZATION_FAILED;
}

static void on_permission(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)raw;
    struct peer *peer = arg;
    peer->is_checking_permission = false;
    if (e == ERR_NONE) {
        peer->permission = is_denied(response) ? PERMISSION_DENIED : PERMISSION_GRANTED;
    }
}

/* It needs no timeout: that of the probe behind it closes the connection. */
static void check_permission(const struct broker_peers *peers, struct peer *peer)
{
    struct wire_fetch_request_topics_partitions partition;
    wire_init(&wire_msg_fetch_request_topics_partitions, &partition);
    /* No topic can have this name, so the fetch changes no follower's position. */
    struct wire_fetch_request_topics topic = {
        .topic = slice_str("craft probe"), .partitions = &partition, .partitions_count = 1};
    struct wire_fetch_request request;
    wire_init(&wire_msg_fetch_request, &request);
    request.replica_id = peers->broker->id;
    request.topics = &topic;
    request.topics_count = 1;
    struct net_call_args args = {
        .api = WIRE_API_FETCH,
        .version = peers->options.are_controllers ? CONTROLLER_FETCH_VERSION : BROKER_FETCH_VERSION,
        .request = &request,
        .done = on_permission,
        .arg = peer};
    peer->is_checking_permission = true;
    net_call(peer->client, &args);
}

struct net_call *broker_peers_probe(struct broker_peers *peers, int32_t id, int64_t timeout_ms,
                                    net_call_done *done, void *arg)
{
    struct peer *peer = peer_of(peers, id);
    if (peer == NULL) {
        return NULL;
    }
    bool is_granted = peer->permission == PERMISSION_GRANTED && net_client_is_open(peer->client);
    if (!is_granted && !peer->is_checking_permission) {
        check_permission(peers, peer);
    }
    struct wire_api_versions_request request = {.client_software_name = slice_str("craft"),
                                                .client_software_version = slice_str(CRAFT_VERSION),
                                                .cluster_id = peers->broker->cluster_id,
                                                .node_id = id};
    return net_call(peer->client, &(struct net_call_args){.api = WIRE_API_API_VERSIONS,
                                                          .version = 5,
                                                          .request = &request,
                                                          .timeout_ms = timeout_ms,
                                                          .done = done,
                                                          .arg = arg});
}

/* The two roles of a combined node have the same id, but only the broker takes records. */
static bool is_named_node(const struct broker_peers *peers,
                          const struct wire_api_versions_response *response)
{
    bool takes_records = false;
    for (int32_t i = 0; i < response->api_keys_count; i++) {
        takes_records |= response->api_keys[i].api_key == WIRE_API_PRODUCE;
    }
    return response->error_code == 0 && takes_records != peers->options.are_controllers;
}

static struct broker_probe_result failed(enum wire_link_failure failure, const char *reason)
{
    struct broker_probe_result result = {.failure = failure};
    snprintf(result.reason, sizeof result.reason, "%s", reason);
    return result;
}

static struct broker_probe_result judge_connection(const struct net_client *client, enum err e)
{
    const char *reason = net_client_failure(client);
    bool is_closed = e != ERR_TIMED_OUT && reason != NULL;
    switch (net_client_step(client)) {
    case NET_STEP_LOOKUP:
        return failed(WIRE_FAILURE_LOOKUP, is_closed ? reason : "no response from a name server");
    case NET_STEP_SOCKET:
        return failed(WIRE_FAILURE_DESCRIPTORS, "no file descriptor for a socket");
    case NET_STEP_CONNECT:
        return failed(net_client_is_refused(client) ? WIRE_FAILURE_REFUSED : WIRE_FAILURE_CONNECT,
                      is_closed ? reason : "no response");
    case NET_STEP_TLS:
        if (is_closed && strcmp(reason, err_text(ERR_CLOSED)) == 0) {
            reason = "closed after the handshake, as for a client certificate that is not trusted";
        }
        return is_closed ? failed(WIRE_FAILURE_TLS, reason)
                         : failed(WIRE_FAILURE_SILENT, "no response to the TLS handshake");
    case NET_STEP_AUTHENTICATION:
        return is_closed ? failed(WIRE_FAILURE_AUTHENTICATION, reason)
                         : failed(WIRE_FAILURE_SILENT, "no response during authentication");
    case NET_STEP_API_VERSIONS:
    case NET_STEP_OPEN:
        break;
    }
    return failed(WIRE_FAILURE_SILENT, e == ERR_TIMED_OUT ? "no response" : err_text(e));
}

struct broker_probe_result broker_peers_probe_result(const struct broker_peers *peers, int32_t id,
                                                     enum err e, const void *response)
{
    const struct peer *peer = map_get(&peers->by_id, MAP_KEY(id));
    if (peer == NULL) {
        return failed(WIRE_FAILURE_CONNECT, "its address is not known");
    }
    if (e != ERR_NONE && !net_client_is_misdirected(peer->client)) {
        return judge_connection(peer->client, e);
    }
    if (e != ERR_NONE || !is_named_node(peers, response)) {
        return failed(WIRE_FAILURE_OTHER_NODE, "another node responds at its address");
    }
    if (peer->permission == PERMISSION_DENIED) {
        return failed(WIRE_FAILURE_PERMISSION, "it denies this broker CLUSTER_ACTION");
    }
    return (struct broker_probe_result){.failure = WIRE_FAILURE_NONE};
}

/* ---- life ---- */

void broker_peers_close(struct broker_peers *peers, int32_t broker_id)
{
    struct peer *peer = map_remove(&peers->by_id, MAP_KEY(broker_id));
    if (peer != NULL) {
        net_client_free(peer->client);
        mem_free(peer);
    }
}

struct broker_peers *broker_peers_new_with(const struct broker *broker,
                                           const struct broker_peers_options *options)
{
    struct broker_peers *peers = MEM_NEW(struct broker_peers);
    peers->broker = broker;
    peers->options = *options;
    return peers;
}

struct broker_peers *broker_peers_new(const struct broker *broker, const char *purpose)
{
    return broker_peers_new_with(broker, &(struct broker_peers_options){.purpose = purpose});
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
