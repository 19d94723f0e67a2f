/* See cluster_id.h. */
#include "broker/link/cluster_id.h"

#include "base/mem.h"
#include "proto/kafka/wire.h"

enum { DESCRIBE_VERSION = 1, ENDPOINT_CONTROLLERS = 2, TIMEOUT_MS = 2000, RETRY_MS = 100 };

struct broker_cluster_id {
    struct broker *broker;
    broker_cluster_id_fn *done;
    void *arg;
    struct arena arena;
    struct metadata_quorum_address *controllers;
    int count;
    int next;
    struct net_client **clients; /* as `controllers`; each remembers the addresses that it tried */
    struct net_call *call;       /* in flight, or NULL */
    struct net_timer retry;
};

static void on_response(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    struct broker_cluster_id *query = arg;
    struct broker *broker = query->broker;
    const struct wire_describe_cluster_response *response = body;
    query->call = NULL;
    e = e == ERR_NONE ? (enum err)response->error_code : e;
    if (e == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        broker->failed(broker->failed_arg,
                       "meta.properties has no cluster.id, and this broker may not ask the "
                       "controllers for it: allow it to alter the cluster, or add the line "
                       "cluster.id=ID to meta.properties in each of log.dirs");
    } else if (e != ERR_NONE || response->cluster_id.len == 0 ||
               response->cluster_id.len > STORE_CLUSTER_ID_MAX) {
        log_debug(broker->log, "server", "no cluster id yet", "error=%s", err_name(e));
        net_client_disconnect(query->clients[query->next]);
        query->next = (query->next + 1) % query->count;
        net_timer_set(&query->retry, RETRY_MS);
    } else {
        query->done(query->arg, response->cluster_id);
    }
}

static void ask_next(void *arg)
{
    struct broker_cluster_id *query = arg;
    struct broker *broker = query->broker;
    const struct metadata_quorum_address *to = &query->controllers[query->next];
    struct net_client **client = &query->clients[query->next];
    struct net_client_options options = {.host = to->address.host,
                                         .port = to->address.port,
                                         .client_id = "broker-cluster-id",
                                         .log = broker->log,
                                         .security = broker->to_controllers,
                                         .negotiate = true};
    *client = *client != NULL ? *client : net_client_new(broker->loop, &options);
    struct wire_describe_cluster_request request;
    wire_init(wire_request(WIRE_API_DESCRIBE_CLUSTER), &request);
    request.endpoint_type = ENDPOINT_CONTROLLERS;
    struct net_call_args args = {.api = WIRE_API_DESCRIBE_CLUSTER,
                                 .version = DESCRIBE_VERSION,
                                 .request = &request,
                                 .timeout_ms = TIMEOUT_MS,
                                 .done = on_response,
                                 .arg = query};
    query->call = net_call(*client, &args);
}

enum err broker_cluster_id_ask(struct broker *broker, broker_cluster_id_fn *done, void *arg,
                               struct broker_cluster_id **out, struct buf *why)
{
    struct broker_cluster_id *query = MEM_NEW(struct broker_cluster_id);
    *query = (struct broker_cluster_id){.broker = broker, .done = done, .arg = arg};
    *out = query;
    net_timer_init(&query->retry, broker->loop, ask_next, query);
    TRY(metadata_quorum_read(broker->settings, &query->arena, &query->controllers, &query->count,
                             why));
    query->clients = ARENA_ARRAY(&query->arena, (size_t)query->count, struct net_client *);
    net_timer_set(&query->retry, 0);
    return ERR_NONE;
}

void broker_cluster_id_free(struct broker_cluster_id *query)
{
    if (query == NULL) {
        return;
    }
    if (query->call != NULL) {
        net_call_cancel(query->call);
    }
    for (int i = 0; query->clients != NULL && i < query->count; i++) {
        net_client_free(query->clients[i]);
    }
    net_timer_stop(&query->retry);
    arena_fini(&query->arena);
    mem_free(query);
}
