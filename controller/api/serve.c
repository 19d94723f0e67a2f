/* APIs that are answered from what this node knows, and those of the quorum itself. */
#include "controller/api/handlers.h"
#include "controller/server_struct.h"
#include "daemon/settings/loggers.h"
#include "metadata/describe/configs.h"
#include "metadata/describe/quotas.h"
#include "raft/node/change.h"

void controller_serve_node(struct rpc *rpc)
{
    if (rpc->header.api_key == WIRE_API_FETCH) {
        controller_failover_on_fetch(&rpc->server->failover, rpc->body, rpc->header.api_version);
    }
    node_handle(rpc->server->node, rpc->request);
}

void controller_serve_describe_quorum(struct rpc *rpc)
{
    if (!rpc->enveloped) {
        controller_serve_node(rpc);
        return;
    }
    controller_rpc_reply(rpc,
                         node_describe_quorum(rpc->server->node, rpc->body, rpc->header.api_version,
                                              controller_rpc_arena(rpc)));
}

void controller_serve_api_versions(struct rpc *rpc)
{
    struct wire_api_versions_response response;
    struct arena *arena = controller_rpc_arena(rpc);
    const struct controller_config *config = &rpc->server->config;
    enum err e = daemon_check_addressee(rpc->body, slice_str(config->cluster_id), config->node_id);
    net_request_api_versions(rpc->request, e, &response);
    metadata_describe_features(
        &(struct metadata_features_view){.supported = &config->supported,
                                         .image = controller_committed(rpc->server->controller),
                                         .kraft_version = node_kraft_version(rpc->server->node)},
        rpc->header.api_version, arena, &response);
    controller_rpc_reply(rpc, &response);
}

void controller_serve_describe_configs(struct rpc *rpc)
{
    struct wire_describe_configs_response response;
    const struct settings *settings = rpc->server->options.settings;
    const struct node_voter *voters;
    size_t voter_count = (size_t)node_voters(rpc->server->node, &voters);
    struct settings_view view = {
        .settings = settings,
        .expected_brokers = metadata_expected_size(settings, voter_count, true).brokers,
        .image = controller_committed(rpc->server->controller),
        .broker_id = rpc->server->config.node_id,
    };
    wire_init(&wire_msg_describe_configs_response, &response);
    metadata_describe_configs(&view, rpc->body, rpc->header.api_version, controller_rpc_arena(rpc),
                              &response);
    daemon_loggers_describe(rpc->server->options.log, view.broker_id, controller_rpc_arena(rpc),
                            &response);
    controller_rpc_reply(rpc, &response);
}

void controller_serve_describe_quotas(struct rpc *rpc)
{
    struct wire_describe_client_quotas_response response;
    wire_init(&wire_msg_describe_client_quotas_response, &response);
    metadata_describe_quotas(controller_committed(rpc->server->controller), rpc->body,
                             controller_rpc_arena(rpc), &response);
    controller_rpc_reply(rpc, &response);
}

bool controller_standby_describes_configs(const struct rpc *rpc)
{
    const struct wire_describe_configs_request *request = rpc->body;
    struct slice self =
        decide_text(controller_rpc_arena(rpc), "%" PRId32, rpc->server->config.node_id);
    for (int32_t i = 0; i < request->resources_count; i++) {
        int8_t type = request->resources[i].resource_type;
        if ((type != METADATA_CONFIG_BROKER && type != METADATA_CONFIG_BROKER_LOGGER) ||
            !slice_eq(request->resources[i].resource_name, self)) {
            return false;
        }
    }
    return true;
}
