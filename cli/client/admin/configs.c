/* DescribeConfigs and IncrementalAlterConfigs; see configs.h. */
#include "cli/client/admin/configs.h"

#include "base/grow.h"
#include "base/text.h"
#include "metadata/settings/unsupported.h"

enum { DESCRIBE_VERSION = 4, ALTER_VERSION = 1 };

/* Sources that other clusters have. */
enum { SETTINGS_SOURCE_LOGGER = 6, SETTINGS_SOURCE_CLIENT_METRICS = 7 };

/* A broker answers for itself; any broker, or the active controller, for the rest. */
static int32_t node_for(const struct configs_resource *resource)
{
    bool is_of_broker = resource->name.len > 0 && (resource->type == METADATA_CONFIG_BROKER ||
                                                   resource->type == METADATA_CONFIG_BROKER_LOGGER);
    int64_t id;
    return is_of_broker && text_signed(resource->name, &id) ? (int32_t)id : ASK_ACTIVE;
}

const char *configs_source(int8_t source)
{
    static const char *const names[] = {
        [SETTINGS_SOURCE_UNKNOWN] = "unknown", [SETTINGS_SOURCE_TOPIC] = "topic",
        [SETTINGS_SOURCE_BROKER] = "broker",   [SETTINGS_SOURCE_CLUSTER] = "defaults",
        [SETTINGS_SOURCE_STATIC] = "file",     [SETTINGS_SOURCE_DEFAULT] = "default",
        [SETTINGS_SOURCE_LOGGER] = "logger",   [SETTINGS_SOURCE_CLIENT_METRICS] = "client metrics",
        [SETTINGS_SOURCE_GROUP] = "group",
    };
    bool is_known = source >= 0 && (size_t)source < ARRAY_LEN(names) && names[source] != NULL;
    return is_known ? names[source] : "unknown";
}

int8_t configs_own_source(const struct configs_resource *resource)
{
    switch (resource->type) {
    case METADATA_CONFIG_TOPIC:
        return SETTINGS_SOURCE_TOPIC;
    case METADATA_CONFIG_GROUP:
        return SETTINGS_SOURCE_GROUP;
    default:
        return resource->name.len == 0 ? SETTINGS_SOURCE_CLUSTER : SETTINGS_SOURCE_BROKER;
    }
}

enum err configs_describe(struct cli *cli, const char *about,
                          const struct configs_question *question,
                          const struct wire_describe_configs_response **out)
{
    struct wire_describe_configs_request request;
    wire_init(&wire_msg_describe_configs_request, &request);
    request.include_synonyms = question->with_synonyms;
    request.include_documentation = question->with_documentation;
    WIRE_ALLOC(request.resources, describe_configs_request_resources, &cli->arena, question->count);
    for (int32_t i = 0; i < question->count; i++) {
        request.resources[i].resource_type = question->resources[i].type;
        request.resources[i].resource_name = question->resources[i].name;
        request.resources[i].configuration_keys = question->only;
        request.resources[i].configuration_keys_count = question->only == NULL ? -1 : 1;
    }
    int32_t node = question->count == 0 ? ASK_ACTIVE : node_for(question->resources);
    if (node >= 0 && !client_has_node(cli, node)) {
        TRY(cluster_learn_nodes(cli));
    }
    const void *answer;
    enum err e = ask_try(cli, about,
                         CLIENT_CALL(node, DESCRIBE_CONFIGS, DESCRIBE_VERSION, &request), &answer);
    *out = answer;
    return e == ERR_NONE && (*out)->results_count != question->count ? ERR_MALFORMED : e;
}

void configs_add(struct configs_changes *changes, struct slice name, struct slice value,
                 struct arena *arena)
{
    enum { SET = 0, DELETE = 1 };
    changes->items = GROW(arena, changes->items, changes->count);
    changes->items[changes->count++] =
        (struct wire_incremental_alter_configs_request_resources_configs){
            .name = name, .config_operation = slice_is_null(value) ? DELETE : SET, .value = value};
}

/* Brokers of Kafka take the settings of a broker from itself only; one that is not there may be
 * changed nevertheless, by anybody of ours. A logger is set by its node alone. */
static enum err try_alter(struct cli *cli, const char *about, const struct configs_changes *changes)
{
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = changes->resource.type,
        .resource_name = changes->resource.name,
        .configs = changes->items,
        .configs_count = changes->count};
    struct wire_incremental_alter_configs_request request = {
        .resources = &resource, .resources_count = 1, .validate_only = changes->validate_only};
    struct client_call call = {node_for(&changes->resource), WIRE_API_INCREMENTAL_ALTER_CONFIGS,
                               ALTER_VERSION, &request, 0};
    bool is_logger = changes->resource.type == METADATA_CONFIG_BROKER_LOGGER;
    bool asks_active = client_asks_controllers(cli) && !is_logger;
    if (call.node >= 0 && !asks_active && !client_has_node(cli, call.node)) {
        TRY(cluster_learn_nodes(cli));
    }
    if (asks_active || !client_has_node(cli, call.node)) {
        call.node = ASK_ACTIVE;
    }
    const void *response;
    return ask_try(cli, about, &call, &response);
}

void configs_warn_of_no_effect(struct cli *cli, int8_t resource_type, struct slice name)
{
    enum settings_scope scope = resource_type == METADATA_CONFIG_TOPIC   ? SETTINGS_TOPIC
                                : resource_type == METADATA_CONFIG_GROUP ? SETTINGS_GROUP
                                                                         : SETTINGS_SERVER;
    const char *reason = settings_no_effect_reason(scope, name);
    const struct net_client *node = reason == NULL ? NULL : client_node_net(cli, cli->node);
    if (node != NULL && net_client_vendor(node) == WIRE_VENDOR_CRAFT) {
        cli_say(cli, "warning: %.*s has no effect: %s", SLICE_ARG(name), reason);
    }
}

void configs_alter(struct cli *cli, const char *about, const struct configs_changes *changes)
{
    ask_need(cli, about, try_alter(cli, about, changes));
    for (int32_t i = 0; i < changes->count; i++) {
        if (!slice_is_null(changes->items[i].value)) {
            configs_warn_of_no_effect(cli, changes->resource.type, changes->items[i].name);
        }
    }
}

enum err configs_change(struct cli *cli, struct configs_key key, int8_t op, struct slice value)
{
    struct configs_changes changes = {.resource = {key.type, slice_str(key.resource)}};
    configs_add(&changes, slice_str(key.name), value, &cli->arena);
    changes.items[0].config_operation = op;
    return try_alter(cli, key.name, &changes);
}

enum err configs_get(struct cli *cli, struct configs_key key, struct slice *out)
{
    struct configs_resource resource = {key.type, slice_str(key.resource)};
    struct slice name = slice_str(key.name);
    const struct wire_describe_configs_response *response;
    *out = slice_str("");
    TRY(configs_describe(cli, key.name, &(struct configs_question){&resource, 1, .only = &name},
                         &response));
    const struct wire_describe_configs_response_results *found = response->results;
    if (found->configs_count == 1 &&
        found->configs->config_source == configs_own_source(&resource) &&
        found->configs->value.len > 0) {
        *out = arena_dup(&cli->arena, found->configs->value);
    }
    return ERR_NONE;
}

/* Version 0 lists nothing but subscriptions. */
const char **configs_list_subscriptions(struct cli *cli)
{
    struct wire_list_config_resources_request request = {0};
    const struct wire_list_config_resources_response *response =
        ask_cluster(cli, NULL, CLIENT_CALL(CLIENT_ANY, LIST_CONFIG_RESOURCES, 0, &request));
    const char **names =
        ARENA_ARRAY(&cli->arena, (size_t)response->config_resources_count + 1, const char *);
    for (int32_t i = 0; i < response->config_resources_count; i++) {
        names[i] = arena_str(&cli->arena, response->config_resources[i].resource_name);
    }
    return names;
}
