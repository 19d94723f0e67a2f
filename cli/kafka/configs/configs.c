/* kafka-configs: its options, and what it shows. */
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "cli/client/admin/groups.h"
#include "cli/kafka/configs/alter.h"
#include "cli/kafka/configs/quotas.h"
#include "cli/kafka/configs/tool.h"
#include "cli/kafka/java_order.h"

/* ---- entities ---- */

static const struct kind kinds[] = {
    {"topics", "topic", NULL, METADATA_CONFIG_TOPIC, SETTINGS_SOURCE_TOPIC},
    {"clients", "client", "client-defaults", 0, 0},
    {"users", "user", "user-defaults", 0, 0},
    {"brokers", "broker", "broker-defaults", METADATA_CONFIG_BROKER, SETTINGS_SOURCE_BROKER},
    {"ips", "ip", "ip-defaults", 0, 0},
    {"client-metrics", "client-metrics", NULL, METADATA_CONFIG_CLIENT_METRICS, 7},
    {"groups", "group", NULL, METADATA_CONFIG_GROUP, SETTINGS_SOURCE_GROUP},
    {"broker-loggers", "broker-logger", NULL, METADATA_CONFIG_BROKER_LOGGER, 6},
};

static const struct kind *find_kind(struct cli *cli, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (strcmp(kinds[i].name, name) == 0) {
            return &kinds[i];
        }
    }
    cli_misuse(cli,
               "Invalid entity type %s, the entity type must be one of broker-loggers, "
               "topics, clients, users, brokers, ips, client-metrics, groups with a "
               "--bootstrap-server or --bootstrap-controller argument",
               name);
}

/* The part of an entity that has quotas; `name` NULL: all of them, "": the default. */
static void add_quota_part(struct quota_query *query, const struct kind *kind, const char *name)
{
    struct metadata_quota_entity *entity = &query->entity;
    bool is_default = name != NULL && name[0] == '\0';
    struct metadata_quota_part part = {true,
                                       is_default || name == NULL ? SLICE_NULL : slice_str(name)};
    if (strcmp(kind->name, "users") == 0) {
        entity->user = part;
        query->user_default = is_default;
    } else if (strcmp(kind->name, "clients") == 0) {
        entity->client_id = part;
        query->client_id_default = is_default;
    } else {
        entity->ip = part;
        query->ip_default = is_default;
    }
}

/* The names of --entity-name and --entity-default, in the order of the types that they belong to.
 */
static const char *entity_name(const struct cli *cli, int index)
{
    for (int i = 0; i < cli->args.given_count; i++) {
        struct slice option = args_name(cli->args.given[i].option);
        bool is_default = slice_eq_str(option, "entity-default");
        if ((is_default || slice_eq_str(option, "entity-name")) && index-- == 0) {
            cli->args.given[i].is_read = true;
            return is_default ? "" : cli->args.given[i].value;
        }
    }
    return NULL;
}

static bool is_pair_of_quotas(const struct kind *const *types, int count)
{
    return count == 2 && types[0]->type == 0 && types[1]->type == 0 &&
           strcmp(types[0]->name, "ips") != 0 && strcmp(types[1]->name, "ips") != 0;
}

/* --entity-type and the options that stand for one. */
static void read_entity(struct cli *cli, struct configs_tool *tool)
{
    const struct kind **types = ARENA_ARRAY(
        &cli->arena, (size_t)cli->args.given_count + ARRAY_LEN(kinds), const struct kind *);
    int count = 0;
    for (const char **at = cli_texts(cli, "entity-type"); *at != NULL; at++) {
        add_quota_part(&tool->quotas, find_kind(cli, *at), entity_name(cli, count));
        types[count++] = find_kind(cli, *at);
    }
    if (count > 0) {
        tool->kind = types[0]; /* of a pair, Kafka's tool reports the first */
    }
    tool->name = entity_name(cli, 0);
    bool has_flag = false;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const struct kind *kind = &kinds[i];
        bool is_default = kind->defaults != NULL && cli_has(cli, kind->defaults);
        cli_require(cli, !is_default || !cli_has(cli, kind->option),
                    "Duplicate entity type(s) specified: %s", kind->name);
        if (is_default || cli_has(cli, kind->option)) {
            const char *name = is_default ? "" : cli_text(cli, kind->option);
            if (!has_flag || (tool->name[0] == '\0' && !is_default)) {
                tool->kind = kind;
                tool->name = name;
            }
            types[count++] = kind;
            add_quota_part(&tool->quotas, kind, name);
            has_flag = true;
        }
    }
    cli_require(cli, count > 0, "At least one entity type must be specified");
    for (int i = 1; i < count; i++) {
        cli_require(cli, types[i] != types[i - 1], "Duplicate entity type(s) specified: %s",
                    types[i]->name);
    }
    cli_require(cli, count == 1 || is_pair_of_quotas(types, count),
                "Only 'users' and 'clients' entity types may be specified together");
    cli_require(cli, !has_flag || tool_count(cli, "entity-type,entity-name,entity-default") == 0,
                "--entity-{type,name,default} should not be used in conjunction with specific "
                "entity flags");
}

/* ---- checks ---- */

static void check_name(struct cli *cli, const struct configs_tool *tool)
{
    const struct kind *kind = tool->kind;
    bool is_logger = kind->type == METADATA_CONFIG_BROKER_LOGGER;
    bool has_name = tool->name != NULL && tool->name[0] != '\0';
    bool has_defaults = kind->defaults != NULL;
    int64_t id;
    cli_require(cli,
                (!is_logger && kind->type != METADATA_CONFIG_BROKER) || !has_name ||
                    text_signed(slice_str(tool->name), &id),
                "The entity name for %s must be a valid integer broker id, but it is: %s",
                kind->name, tool->name);
    if (cli_has(cli, "describe")) {
        cli_require(cli, has_defaults || !cli_has(cli, "entity-default"),
                    "--entity-default must not be specified with --describe of %s", kind->name);
        cli_require(cli, !is_logger || has_name,
                    "An entity name must be specified with --describe of %s", kind->name);
    } else {
        cli_require(cli, !has_defaults || tool->name != NULL,
                    "An entity-name or default entity must be specified with --alter of users, "
                    "clients, brokers or ips");
        cli_require(cli, has_defaults || has_name,
                    "An entity name must be specified with --alter of %s", kind->name);
    }
}

/* Of two names for one type, or one for two, the tool would change an entity that is not meant. */
static void check_name_count(struct cli *cli)
{
    int types = args_times(&cli->args, "entity-type");
    int names = args_times(&cli->args, "entity-name") + args_times(&cli->args, "entity-default");
    cli_require(cli, names == types, "An entity name must be specified for every entity type");
}

/* Of users alone, and not of what their clients are called? */
static bool is_of_users(const struct cli *cli)
{
    const struct configs_tool *tool = cli->state;
    return strcmp(tool->kind->name, "users") == 0 && !cli_has(cli, "client") &&
           !cli_has(cli, "client-defaults") && args_times(&cli->args, "entity-type") < 2;
}

static int32_t count_credentials(const struct configs_changes *changes)
{
    int32_t count = 0;
    for (int32_t i = 0; i < changes->count; i++) {
        count += configs_tool_is_credential(changes->items[i].name);
    }
    return count;
}

static void check(struct cli *cli)
{
    struct configs_tool *tool = cli->state = ARENA_NEW(&cli->arena, struct configs_tool);
    int connections = tool_count(cli, "bootstrap-server,bootstrap-controller");
    cli_require(cli, tool_count(cli, "alter,describe") == 1,
                "Command must include exactly one action: --describe, --alter");
    tool_allow(cli, "describe", "add-config,delete-config");
    read_entity(cli, tool);
    cli_require(cli, connections > 0,
                "Either --bootstrap-server or --bootstrap-controller must be specified.");
    cli_require(cli, connections == 1,
                "Only one of --bootstrap-server or --bootstrap-controller can be specified");
    check_name(cli, tool);
    cli_require(cli, tool_count(cli, "add-config,add-config-file") < 2,
                "Only one of --add-config or --add-config-file must be specified");
    cli_require(cli,
                !cli_has(cli, "alter") ||
                    tool_count(cli, "add-config,add-config-file,delete-config") > 0,
                "At least one of --add-config, --add-config-file, or --delete-config must be "
                "specified with --alter");
    if (!cli_has(cli, "alter")) {
        return;
    }
    check_name_count(cli);
    configs_tool_read_changes(cli);
    int32_t credentials = count_credentials(&tool->changes);
    if (credentials > 0 && !is_of_users(cli)) {
        cli_fail(cli, "%s have no credentials, users do", tool->kind->name);
    }
    if (credentials > 0 && credentials < tool->changes.count) {
        cli_fail(cli, "Cannot alter both quota and SCRAM credential configs simultaneously for "
                      "'users' using --bootstrap-server.");
    }
}

/* What Kafka's tool says of an exception that it did not expect: every option and value, in their
 * order. */
static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    struct buf call = {0};
    for (int i = 0; i < cli->args.given_count; i++) {
        const struct args_given *given = &cli->args.given[i];
        buf_printf(&call, "%s--%.*s%s%s", i == 0 ? "" : " ", SLICE_ARG(args_name(given->option)),
                   given->value[0] == '\0' ? "" : " ", given->value);
    }
    tool_say("Error while executing config command with args '%.*s'", SLICE_ARG(buf_slice(&call)));
    tool_say("%s", tool_exception(cli, e, text));
    buf_fini(&call);
}

/* ---- describe ---- */

static const char *source_name(int8_t source)
{
    static const char *const names[] = {
        "UNKNOWN",
        "DYNAMIC_TOPIC_CONFIG",
        "DYNAMIC_BROKER_CONFIG",
        "DYNAMIC_DEFAULT_BROKER_CONFIG",
        "STATIC_BROKER_CONFIG",
        "DEFAULT_CONFIG",
        "DYNAMIC_BROKER_LOGGER_CONFIG",
        "DYNAMIC_CLIENT_METRICS_CONFIG",
        "DYNAMIC_GROUP_CONFIG",
    };
    return source >= 0 && (size_t)source < ARRAY_LEN(names) ? names[source] : names[0];
}

static void print_config(const struct wire_describe_configs_response_results_configs *config)
{
    printf("  %.*s=%.*s sensitive=%s synonyms={", SLICE_ARG(config->name), SLICE_ARG(config->value),
           config->is_sensitive ? "true" : "false");
    for (int32_t i = 0; i < config->synonyms_count; i++) {
        const struct wire_describe_configs_response_results_configs_synonyms *synonym =
            &config->synonyms[i];
        printf("%s%s:%.*s=%.*s", i == 0 ? "" : ", ", source_name(synonym->source),
               SLICE_ARG(synonym->name), SLICE_ARG(synonym->value));
    }
    puts("}");
}

static void describe_one(struct cli *cli, struct slice name)
{
    const struct kind *kind = ((const struct configs_tool *)cli->state)->kind;
    bool all = cli_has(cli, "all");
    if (name.len == 0) {
        printf("Default configs for %s in the cluster are:\n", kind->name);
    } else {
        printf("%s configs for %.*s %.*s are:\n", all ? "All" : "Dynamic",
               SLICE_ARG(configs_tool_singular(kind)), SLICE_ARG(name));
    }
    const struct wire_describe_configs_response_results *result = configs_tool_ask(cli, name);
    if (result->configs_count > 0) {
        qsort(result->configs, (size_t)result->configs_count, sizeof *result->configs,
              order_slices);
    }
    for (int32_t i = 0; i < result->configs_count; i++) {
        if (all || kind->type == METADATA_CONFIG_BROKER_LOGGER ||
            configs_tool_is_own(kind, name, &result->configs[i])) {
            print_config(&result->configs[i]);
        }
    }
}

/* Adds the groups that have nothing but settings, if the broker can list them for this user. */
static void add_configured_groups(struct cli *cli, struct parts *names)
{
    int8_t type = METADATA_CONFIG_GROUP;
    struct wire_list_config_resources_request request = {.resource_types = &type,
                                                         .resource_types_count = 1};
    const void *body = NULL;
    enum err e =
        ask_try(cli, NULL, CLIENT_CALL(CLIENT_ANY, LIST_CONFIG_RESOURCES, 1, &request), &body);
    if (e == ERR_UNSUPPORTED_VERSION || e == ERR_CLUSTER_AUTHORIZATION_FAILED) {
        return;
    }
    ask_need(cli, NULL, e);
    const struct wire_list_config_resources_response *response = body;
    for (int32_t i = 0; i < response->config_resources_count; i++) {
        struct slice name = response->config_resources[i].resource_name;
        int32_t at = 0;
        while (at < names->count && slice_cmp(names->items[at].topic, name) != 0) {
            at++;
        }
        if (at == names->count) {
            parts_add(names, &cli->arena, arena_dup(&cli->arena, name), 0);
        }
    }
}

/* All that there are of the kind, in Kafka's order; NULL at the end. */
static const char **find_names(struct cli *cli, int8_t type)
{
    struct parts names = {0};
    struct group_list groups = {0};
    enum err e = ERR_NONE;
    if (type == METADATA_CONFIG_TOPIC) {
        cluster_ask(cli, NULL, 0);
        for (const struct wire_metadata_response_topics **at = cluster_topics(cli); *at != NULL;
             at++) {
            parts_add(&names, &cli->arena, (*at)->name, 0);
        }
        java_sort(names.items, (size_t)names.count, sizeof *names.items, JAVA_STRING,
                  JAVA_CAPACITY);
    } else if (type == METADATA_CONFIG_GROUP) {
        e = group_list(cli, &groups);
    } else if (type == METADATA_CONFIG_CLIENT_METRICS) {
        return configs_list_subscriptions(cli);
    } else { /* the brokers, and their default */
        cluster_ask_brokers(cli);
        for (int32_t i = 0; i < cli->metadata->brokers_count; i++) {
            parts_add(&names, &cli->arena,
                      slice_str(tool_ids(cli, &cli->metadata->brokers[i].node_id, 1)), 0);
        }
        parts_add(&names, &cli->arena, slice_str(""), 0);
    }
    ask_need_most(cli, "groups", e);
    for (int32_t i = 0; i < groups.count; i++) {
        parts_add(&names, &cli->arena, groups.items[i].name, 0);
    }
    if (type == METADATA_CONFIG_GROUP && ((const struct configs_tool *)cli->state)->name == NULL) {
        add_configured_groups(cli, &names);
    }
    const char **out = ARENA_ARRAY(&cli->arena, (size_t)names.count + 1, const char *);
    for (int32_t i = 0; i < names.count; i++) {
        out[i] = arena_str(&cli->arena, names.items[i].topic);
    }
    return out;
}

/* A group or a subscription exists by its settings alone, too. */
static bool has_settings(struct cli *cli, const struct configs_tool *tool)
{
    struct configs_resource resource = {tool->kind->type, slice_str(tool->name)};
    struct configs_question question = {.resources = &resource, .count = 1};
    const struct wire_describe_configs_response *response;
    if (tool->kind->type != METADATA_CONFIG_GROUP &&
        tool->kind->type != METADATA_CONFIG_CLIENT_METRICS) {
        return false;
    }
    bool is_there = false;
    enum err e = configs_describe(cli, tool->name, &question, &response);
    for (int32_t i = 0; e == ERR_NONE && i < response->results->configs_count; i++) {
        is_there = is_there ||
                   configs_tool_is_own(tool->kind, resource.name, &response->results->configs[i]);
    }
    return is_there;
}

/* Controllers have no list of topics, and tell of no nodes but themselves. */
static bool is_there_for_controllers(struct cli *cli, const struct configs_tool *tool)
{
    int64_t id;
    bool is_node = tool->kind->type == METADATA_CONFIG_BROKER ||
                   tool->kind->type == METADATA_CONFIG_BROKER_LOGGER;
    if (!is_node || !text_signed(slice_str(tool->name), &id)) {
        return true;
    }
    ask_need(cli, NULL, cluster_learn_nodes(cli));
    return client_has_node(cli, (int32_t)id);
}

static void describe(struct cli *cli)
{
    const struct configs_tool *tool = cli->state;
    bool is_there = false;
    if (tool->name != NULL && client_asks_controllers(cli)) {
        is_there = is_there_for_controllers(cli, tool);
    } else {
        for (const char **at = find_names(cli, tool->kind->type); *at != NULL; at++) {
            if (tool->name == NULL) {
                describe_one(cli, slice_str(*at));
            } else {
                is_there = is_there || strcmp(*at, tool->name) == 0;
            }
        }
    }
    if (tool->name == NULL) {
        return;
    }
    if (is_there || has_settings(cli, tool)) {
        describe_one(cli, slice_str(tool->name));
    } else {
        printf("The %.*s '%s' doesn't exist and doesn't have dynamic config.\n",
               SLICE_ARG(configs_tool_singular(tool->kind)), tool->name);
    }
}

static void ask_quotas(struct cli *cli)
{
    const struct configs_tool *tool = cli->state;
    if (!cli_has(cli, "alter")) {
        configs_quotas_describe(cli, &tool->quotas);
        return;
    }
    configs_quotas_alter(cli, &tool->quotas.entity, &tool->changes);
    configs_tool_say_altered(tool);
}

static void ask(struct cli *cli)
{
    const struct configs_tool *tool = cli->state;
    if (tool->kind->type == 0) {
        bool credentials = count_credentials(&tool->changes) > 0;
        if (!credentials) {
            ask_quotas(cli);
        }
        if (is_of_users(cli) && (credentials || cli_has(cli, "describe"))) {
            configs_tool_users(cli);
        }
    } else if (cli_has(cli, "alter")) {
        configs_alter(cli, tool->name, &tool->changes);
        configs_tool_say_altered(tool);
    } else {
        describe(cli);
    }
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller", "SERVERS", "host:port,… of controllers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    ARGS_FLAG("alter", "change settings"),
    ARGS_FLAG("describe", "show overridden settings"),
    ARGS_FLAG("all", "show all settings"),
    ARGS_TEXT("entity-type", "TYPE",
              "topics, brokers, groups, users, clients, ips, broker-loggers or\nclient-metrics"),
    ARGS_TEXT("entity-name", "NAME", "name of the topic or group, id of the broker"),
    ARGS_FLAG("entity-default", "the default of all brokers"),
    ARGS_TEXT("topic", "NAME", "a topic"),
    ARGS_TEXT("broker", "ID", "a broker"),
    ARGS_FLAG("broker-defaults", "the default of all brokers"),
    ARGS_TEXT("broker-logger", "ID", "the loggers of a broker"),
    ARGS_TEXT("group", "NAME", "a group"),
    ARGS_TEXT("client-metrics", "NAME", "a client metrics subscription"),
    ARGS_TEXT("client", "ID", "a client id, for its quotas"),
    ARGS_FLAG("client-defaults", "the default quotas of client ids"),
    ARGS_TEXT("user", "NAME", "a user, for its quotas"),
    ARGS_FLAG("user-defaults", "the default quotas of users"),
    ARGS_TEXT("ip", "ADDRESS", "an IP address, for its quotas"),
    ARGS_FLAG("ip-defaults", "the default quotas of IP addresses"),
    ARGS_TEXT("add-config", "K=V,…", "settings to set; put a value with commas in [brackets]"),
    ARGS_TEXT("add-config-file", "FILE", "settings to set, as properties"),
    ARGS_TEXT("delete-config", "K,…", "settings to delete"),
    ARGS_FLAG("force", "accepted for compatibility; there is no prompt"),
    {0}};

const struct cli_verb kafka_configs = {
    .name = "kafka-configs",
    .uses = CLI_USES_CONTROLLERS,
    .about = "Shows and changes settings of topics, brokers and groups",
    .options = options,
    .repeats = "entity-type,entity-name,delete-config",
    .check = check,
    .ask = ask,
    .complain = complain,
};
