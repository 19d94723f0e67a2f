/* Settings in effect, for DescribeConfigs. */
#include "metadata/describe/configs.h"

#include "base/map.h"
#include "metadata/settings/client_metrics.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"
#include "metadata/topic_name.h"

#define RESULT struct wire_describe_configs_response_results
#define CONFIG struct wire_describe_configs_response_results_configs

enum { VERSION_DOCUMENTATION = 3 };

/* In one request. A group need not exist, so nothing that is stored bounds such a response. */
enum { GROUPS_MAX = 10000 };

/* So few keys are compared, not hashed: a survey names three for each of all topics. */
enum { FEW_KEYS = 4 };

struct describing {
    const struct settings_view *view;
    const struct wire_describe_configs_request *request;
    int16_t version;
    const struct wire_describe_configs_request_resources *resource;
    struct map keys; /* those that the request names, unless they are few */
    int groups;      /* in the request, up to this resource */
    enum settings_scope scope;
    bool of_all; /* the dynamic default of all brokers */
    struct arena *arena;
    RESULT *result;
};

static bool is_wanted(const struct describing *d, struct slice name)
{
    if (d->of_all && slice_is_null(metadata_config_get(d->view->image, METADATA_CONFIG_BROKER,
                                                       slice_str(""), name))) {
        return false; /* only what is set there is there */
    }
    int32_t count = d->resource->configuration_keys_count;
    for (int32_t i = 0; count <= FEW_KEYS && i < count; i++) {
        if (slice_eq(d->resource->configuration_keys[i], name)) {
            return true;
        }
    }
    return count <= 0 || (count > FEW_KEYS && map_get(&d->keys, name) != NULL);
}

/* Tools take a throttle that is listed for one that is set, as Apache Kafka lists no other. */
static bool shows_default(const struct describing *d, const struct setting *row)
{
    bool is_throttle = strcmp(row->name, "leader.replication.throttled.rate") == 0 ||
                       strcmp(row->name, "follower.replication.throttled.rate") == 0 ||
                       strcmp(row->name, "replica.alter.log.dirs.io.max.bytes.per.second") == 0;
    return is_throttle ? d->resource->configuration_keys_count > 0 : !row->internal;
}

static struct slice shown(const struct setting *row, const char *value)
{
    /* A password is never told, not even that it is empty. */
    return settings_is_secret(row, value) ? SLICE_NULL : slice_str(value);
}

/* The default of all brokers knows nothing of any one broker. */
static bool is_told(const struct describing *d, const struct settings_effective *link)
{
    return !d->of_all || link->source == SETTINGS_SOURCE_CLUSTER;
}

/* As in Kafka, a null default is not listed, nor a subscription's, which no broker setting backs.
 */
static bool is_synonym(const struct describing *d, const struct settings_effective *link)
{
    return is_told(d, link) && link->source_text != NULL &&
           (d->resource->resource_type != METADATA_CONFIG_CLIENT_METRICS ||
            link->source != SETTINGS_SOURCE_DEFAULT);
}

static void add_synonyms(const struct describing *d, const struct settings_chain *chain,
                         CONFIG *config)
{
    config->synonyms = wire_new_array(&wire_msg_describe_configs_response_results_configs_synonyms,
                                      d->arena, (int32_t)chain->count);
    for (size_t i = 0; i < chain->count; i++) {
        if (is_synonym(d, &chain->links[i])) {
            struct wire_describe_configs_response_results_configs_synonyms *synonym =
                &config->synonyms[config->synonyms_count++];
            synonym->name = slice_str(chain->links[i].source_name);
            synonym->value = shown(chain->links[i].row, chain->links[i].source_text);
            synonym->source = (int8_t)chain->links[i].source;
        }
    }
}

/* What a setting means, and whether it means it here. */
static struct slice documentation_of(const struct describing *d, const struct setting *row)
{
    if (row->has_effect) {
        return slice_str(row->doc);
    }
    if (row->doc[0] == '\0') {
        return slice_str("A setting of Apache Kafka that has no effect here.");
    }
    return slice_str(arena_printf(d->arena, "%s It has no effect here yet.", row->doc));
}

static void add_config(const struct describing *d, const struct setting *row,
                       struct settings_chain chain)
{
    size_t at = 0;
    while (at < chain.count && !is_told(d, &chain.links[at])) {
        at++;
    }
    if (at == chain.count) {
        return; /* what is stored there is not allowed in this version */
    }
    const struct settings_effective *effective = &chain.links[at];
    bool is_private = row->internal && row->type == SETTINGS_PASSWORD; /* the node has set it */
    if (is_private || (effective->source == SETTINGS_SOURCE_DEFAULT && !shows_default(d, row))) {
        return;
    }
    CONFIG *config = &d->result->configs[d->result->configs_count++];
    config->name = slice_str(row->name);
    config->value = shown(row, effective->value);
    config->read_only = row->mode == SETTINGS_READ_ONLY;
    config->config_source = (int8_t)effective->source;
    config->is_default = d->version == 0 && effective->source == SETTINGS_SOURCE_DEFAULT;
    config->is_sensitive = settings_is_secret(row, effective->value);
    config->config_type = (int8_t)row->type;
    if (d->request->include_documentation) {
        config->documentation = documentation_of(d, row);
    } else if (d->version >= VERSION_DOCUMENTATION) {
        config->documentation = SLICE_NULL;
    }
    if (d->request->include_synonyms) {
        add_synonyms(d, &chain, config);
    }
}

/* ---- settings of one listener or config provider, which have no rows of their own ---- */

/* Where they may be set, in order of precedence. */
enum { LAYER_BROKER, LAYER_CLUSTER, LAYER_FILE, LAYERS };
static const enum settings_source layer_sources[LAYERS] = {
    SETTINGS_SOURCE_BROKER, SETTINGS_SOURCE_CLUSTER, SETTINGS_SOURCE_STATIC};

/* A listener's own values precede those for all listeners. */
static struct settings_chain prefixed_chain(const struct describing *d,
                                            const struct settings_lines *layers,
                                            const struct setting *named,
                                            struct settings_chain general)
{
    struct settings_chain chain = {
        .links = ARENA_ARRAY(d->arena, LAYERS + general.count, struct settings_effective)};
    for (size_t i = 0; i < LAYERS; i++) {
        const char *value = settings_lines_get(&layers[i], named->name);
        if (value != NULL) {
            chain.links[chain.count++] =
                (struct settings_effective){named, value, layer_sources[i], named->name, value};
        }
    }
    for (size_t i = 0; i < general.count; i++) {
        chain.links[chain.count++] = general.links[i];
    }
    return chain;
}

/* Tools that describe a broker and then send AlterConfigs delete what they were not shown. */
static void add_prefixed(const struct describing *d, const struct settings_lines *layers,
                         size_t layer)
{
    for (size_t i = 0; i < layers[layer].count; i++) {
        const char *name = layers[layer].items[i].name;
        const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, slice_str(name));
        if (row == NULL || strcmp(name, row->name) == 0 || !is_wanted(d, slice_str(name))) {
            continue;
        }
        struct setting named = *row;
        struct settings_chain general = {0};
        named.name = name;
        if (strcmp(row->name, SETTINGS_PROVIDERS) == 0) {
            named.type = SETTINGS_PASSWORD; /* as in Kafka: a parameter may be a secret */
        } else {
            general = settings_chain(d->view, SETTINGS_SERVER, SLICE_NULL, row->name, d->arena);
        }
        struct settings_chain chain = prefixed_chain(d, layers, &named, general);
        if (chain.links[0].source == layer_sources[layer]) {
            add_config(d, &named, chain);
        }
    }
}

static struct settings_lines stored_lines(const struct describing *d, struct slice broker)
{
    struct settings_lines lines = {.arena = d->arena};
    const struct metadata_config_resource *stored =
        d->view->image == NULL
            ? NULL
            : metadata_config_resource(d->view->image, METADATA_CONFIG_BROKER, broker);
    for (size_t i = 0; stored != NULL && i < stored->count; i++) {
        settings_lines_add(&lines, stored->entries[i].name, stored->entries[i].value);
    }
    return lines;
}

/* ---- resources ---- */

static void add_all(const struct describing *d)
{
    struct slice name = d->resource->resource_name;
    struct settings_lines layers[LAYERS] = {0};
    if (d->scope == SETTINGS_SERVER) {
        layers[LAYER_CLUSTER] = stored_lines(d, slice_str(""));
    }
    if (d->scope == SETTINGS_SERVER && !d->of_all) {
        layers[LAYER_BROKER] = stored_lines(d, name);
        layers[LAYER_FILE] = settings_lines_of(d->view->settings, d->arena);
    }
    int32_t rows = (int32_t)(layers[LAYER_BROKER].count + layers[LAYER_CLUSTER].count +
                             layers[LAYER_FILE].count);
    size_t at = 0;
    while (settings_next(d->scope, &at) != NULL) {
        rows++;
    }
    if (d->scope != SETTINGS_SERVER && d->resource->configuration_keys_count > 0) {
        rows = (int32_t)min_i64(rows, d->resource->configuration_keys_count);
    }
    d->result->configs =
        wire_new_array(&wire_msg_describe_configs_response_results_configs, d->arena, rows);
    at = 0;
    for (const struct setting *row = settings_next(d->scope, &at); row != NULL;
         row = settings_next(d->scope, &at)) {
        if (is_wanted(d, slice_str(row->name))) {
            add_config(d, row, settings_chain(d->view, d->scope, name, row->name, d->arena));
        }
    }
    for (size_t layer = 0; layer < LAYERS; layer++) {
        add_prefixed(d, layers, layer);
    }
}

static enum err refuse(const struct describing *d, enum err e, const char *message)
{
    d->result->error_message = slice_str(message);
    return e;
}

static enum err check_topic(const struct describing *d)
{
    TRY(metadata_topic_name_check(d->resource->resource_name, d->arena, &d->result->error_message));
    return metadata_topic_by_name(d->view->image, d->resource->resource_name) == NULL
               ? refuse(d, ERR_UNKNOWN_TOPIC_OR_PARTITION, "There is no such topic.")
               : ERR_NONE;
}

static enum err check_broker(struct describing *d)
{
    struct slice name = d->resource->resource_name;
    d->of_all = name.len == 0;
    if (d->of_all || slice_eq_str(name, arena_printf(d->arena, "%d", d->view->broker_id))) {
        return ERR_NONE;
    }
    return refuse(d, ERR_INVALID_REQUEST,
                  arena_printf(d->arena,
                               "Unexpected broker id, expected %d or empty string, but received "
                               "%.*s: a node knows only its own settings.",
                               d->view->broker_id, SLICE_ARG(name)));
}

static enum err check_group(const struct describing *d)
{
    if (d->groups > GROUPS_MAX) {
        return refuse(d, ERR_INVALID_REQUEST, "A request may describe at most 10000 groups.");
    }
    return d->resource->resource_name.len == 0
               ? refuse(d, ERR_INVALID_REQUEST, "Group name must not be empty.")
               : ERR_NONE;
}

static enum err check_resource(struct describing *d)
{
    switch (d->resource->resource_type) {
    case METADATA_CONFIG_TOPIC:
        d->scope = SETTINGS_TOPIC;
        return check_topic(d);
    case METADATA_CONFIG_BROKER:
        d->scope = SETTINGS_SERVER;
        return check_broker(d);
    case METADATA_CONFIG_GROUP:
        d->scope = SETTINGS_GROUP;
        return check_group(d);
    default:
        return refuse(d, ERR_INVALID_REQUEST,
                      "Unsupported resource type: there are settings of topics (2), brokers (4), "
                      "loggers (8), client metrics (16) and groups (32).");
    }
}

static enum err describe_subscription(const struct describing *d)
{
    struct slice name = d->resource->resource_name;
    if (name.len == 0) {
        return refuse(d, ERR_INVALID_REQUEST, "A subscription to client metrics needs a name.");
    }
    d->result->configs = wire_new_array(&wire_msg_describe_configs_response_results_configs,
                                        d->arena, SETTINGS_CLIENT_METRICS_COUNT);
    for (int i = 0; i < SETTINGS_CLIENT_METRICS_COUNT; i++) {
        const struct setting *row = &settings_client_metrics_rows[i];
        if (is_wanted(d, slice_str(row->name))) {
            add_config(d, row, settings_client_metrics_chain(d->view->image, name, row, d->arena));
        }
    }
    return ERR_NONE;
}

static enum err describe(struct describing *d)
{
    if (d->resource->resource_type == METADATA_CONFIG_CLIENT_METRICS) {
        return describe_subscription(d);
    }
    TRY(check_resource(d));
    add_all(d);
    return ERR_NONE;
}

void metadata_describe_configs(const struct settings_view *view,
                               const struct wire_describe_configs_request *request, int16_t version,
                               struct arena *arena, struct wire_describe_configs_response *out)
{
    WIRE_ALLOC(out->results, describe_configs_response_results, arena, request->resources_count);
    int groups = 0;
    for (int i = 0; i < request->resources_count; i++) {
        groups += request->resources[i].resource_type == METADATA_CONFIG_GROUP;
        struct describing d = {.view = view,
                               .request = request,
                               .version = version,
                               .groups = groups,
                               .resource = &request->resources[i],
                               .arena = arena,
                               .result = &out->results[i]};
        d.result->resource_type = d.resource->resource_type;
        d.result->resource_name = d.resource->resource_name;
        int32_t keys = d.resource->configuration_keys_count;
        for (int k = 0; keys > FEW_KEYS && k < keys; k++) {
            map_put(&d.keys, d.resource->configuration_keys[k], &d);
        }
        d.result->error_code = err_wire(describe(&d));
        map_fini(&d.keys);
    }
}
