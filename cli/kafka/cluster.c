/* kafka-cluster, and kafka-broker-api-versions, which is one of its subcommands on its own. */
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/version.h"
#include "cli/client/cluster.h"
#include "cli/kafka/subcommand.h"

#define NODE struct wire_describe_cluster_response_brokers

enum { API_VERSIONS_VERSION = 3, HOST_WIDTH_USUAL = 100, RACK_WIDTH_USUAL = 10 };

/* ---- nodes ---- */

static const struct wire_describe_cluster_response *describe(struct cli *cli, bool with_fenced)
{
    const struct wire_describe_cluster_response *response = NULL;
    enum ask_nodes kind = with_fenced ? ASK_BROKERS_AND_FENCED : ASK_BROKERS;
    kind = client_asks_controllers(cli) ? ASK_CONTROLLERS : kind;
    ask_need(cli, NULL, ask_nodes(cli, CLIENT_ANY, kind, &response));
    return response;
}

static void print_cluster_id(struct cli *cli)
{
    struct slice id = describe(cli, false)->cluster_id;
    printf("Cluster ID: %.*s\n", SLICE_ARG(id));
}

static int compare_nodes(const void *a, const void *b)
{
    const NODE *x = a;
    const NODE *y = b;
    return (x->broker_id > y->broker_id) - (x->broker_id < y->broker_id);
}

static NODE *sorted(struct cli *cli, const struct wire_describe_cluster_response *response)
{
    NODE *nodes = ARENA_ARRAY(&cli->arena, (size_t)response->brokers_count + 1, NODE);
    for (int32_t i = 0; i < response->brokers_count; i++) {
        nodes[i] = response->brokers[i];
    }
    qsort(nodes, (size_t)response->brokers_count, sizeof *nodes, compare_nodes);
    return nodes;
}

static const char *rack_of(struct cli *cli, struct slice rack)
{
    return slice_is_null(rack) ? "null" : arena_str(&cli->arena, rack);
}

static void list_endpoints(struct cli *cli)
{
    bool of_controllers = client_asks_controllers(cli);
    bool with_fenced = cli_has(cli, "include-fenced-brokers");
    if (of_controllers && with_fenced) {
        cli_fail(cli, "The option --include-fenced-brokers is only supported with "
                      "--bootstrap-server option");
    }
    const struct wire_describe_cluster_response *response = describe(cli, with_fenced);
    const NODE *nodes = sorted(cli, response);
    size_t host = 0;
    size_t rack = 0;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        host = max_size(host, nodes[i].host.len);
        rack = max_size(rack, nodes[i].rack.len);
    }
    int host_width = host == 0 ? HOST_WIDTH_USUAL : (int)host;
    int rack_width = rack == 0 ? RACK_WIDTH_USUAL : (int)rack;
    printf("%-10s %-*s %-10s %-*s %s%-15s\n", "ID", host_width, "HOST", "PORT", rack_width, "RACK",
           of_controllers ? "" : "STATE      ", "ENDPOINT_TYPE");
    for (const NODE *node = nodes; node < nodes + response->brokers_count; node++) {
        const char *state = node->is_fenced ? "fenced     " : "unfenced   ";
        printf("%-10" PRId32 " %-*.*s %-10" PRId32 " %-*s %s%-15s\n", node->broker_id, host_width,
               SLICE_ARG(node->host), node->port, rack_width, rack_of(cli, node->rack),
               of_controllers ? "" : state, of_controllers ? "controller" : "broker");
    }
}

static void unregister_broker(struct cli *cli)
{
    struct wire_unregister_broker_request request = {.broker_id = tool_int(cli, "id", -1)};
    (void)ask_cluster(cli, "broker", CLIENT_CALL(ASK_ACTIVE, UNREGISTER_BROKER, 0, &request));
    printf("Broker %" PRId32 " is no longer registered.\n", request.broker_id);
}

static void unregister_controller(struct cli *cli)
{
    struct wire_unregister_controller_request request = {.controller_id = tool_int(cli, "id", -1)};
    (void)ask_cluster(cli, "controller",
                      CLIENT_CALL(ASK_ACTIVE, UNREGISTER_CONTROLLER, 0, &request));
    printf("Controller %" PRId32 " is no longer registered.\n", request.controller_id);
}

/* ---- API versions ---- */

/* Kafka lists what a broker might serve as UNSUPPORTED, but not what only controllers serve,
 * nor the requests that went with ZooKeeper. */
static bool is_of_brokers(int16_t key)
{
    static const int16_t of_controllers[] = {WIRE_API_VOTE,
                                             WIRE_API_BEGIN_QUORUM_EPOCH,
                                             WIRE_API_END_QUORUM_EPOCH,
                                             WIRE_API_ALTER_PARTITION,
                                             WIRE_API_ENVELOPE,
                                             WIRE_API_FETCH_SNAPSHOT,
                                             WIRE_API_BROKER_REGISTRATION,
                                             WIRE_API_BROKER_HEARTBEAT,
                                             WIRE_API_ALLOCATE_PRODUCER_IDS,
                                             WIRE_API_CONTROLLER_REGISTRATION,
                                             WIRE_API_ASSIGN_REPLICAS_TO_DIRS,
                                             WIRE_API_UPDATE_RAFT_VOTER};
    for (size_t i = 0; i < ARRAY_LEN(of_controllers); i++) {
        if (key == of_controllers[i]) {
            return false;
        }
    }
    return key < WIRE_API_LEADER_AND_ISR || key > WIRE_API_CONTROLLED_SHUTDOWN;
}

/* NULL: Kafka does not have it. */
static const struct wire_api_info *kafka_api(int16_t key)
{
    return key < WIRE_API_OURS ? wire_api(key) : NULL;
}

static void put_versions(const struct wire_api_versions_response_api_keys *row, struct buf *out)
{
    const struct wire_api_info *api = kafka_api(row->api_key);
    buf_printf(out, "%s(%d): %d", api == NULL ? "UNKNOWN" : api->name, row->api_key,
               row->min_version);
    if (row->max_version != row->min_version) {
        buf_printf(out, " to %d", row->max_version);
    }
    if (api != NULL && api->version_max < row->min_version) {
        buf_put_str(out, " [unusable: node too new]");
    } else if (api != NULL) {
        buf_printf(out, " [usable: %d]", (int)min_i64(api->version_max, row->max_version));
    }
}

static void put_apis(const struct wire_api_versions_response *response, struct buf *out)
{
    const char *separator = "(\n\t";
    for (int32_t key = 0; key <= INT16_MAX; key++) {
        const struct wire_api_info *api = kafka_api((int16_t)key);
        int32_t at = 0;
        while (at < response->api_keys_count && response->api_keys[at].api_key != key) {
            at++;
        }
        if (at < response->api_keys_count) {
            buf_put_str(out, separator);
            put_versions(&response->api_keys[at], out);
        } else if (api != NULL && is_of_brokers(api->key)) {
            buf_printf(out, "%s%s(%d): UNSUPPORTED", separator, api->name, api->key);
        } else {
            continue;
        }
        separator = ",\n\t";
    }
    buf_put_str(out, "\n)\n");
}

/* A node that does not respond is a line of the output, not a failure. */
static void print_node_versions(struct cli *cli, const NODE *node)
{
    struct wire_api_versions_request request = {.client_software_name = slice_str("craft"),
                                                .client_software_version =
                                                    slice_str(CRAFT_VERSION)};
    struct buf out = {0};
    const void *response = NULL;
    buf_printf(&out, "%.*s:%" PRId32 " (id: %" PRId32 " rack: %s isFenced: false) -> ",
               SLICE_ARG(node->host), node->port, node->broker_id, rack_of(cli, node->rack));
    if (client_call_once(cli,
                         CLIENT_CALL(node->broker_id, API_VERSIONS, API_VERSIONS_VERSION, &request),
                         &response) == ERR_NONE) {
        put_apis(response, &out);
    } else {
        buf_printf(&out, "ERROR: %s\n", client_why(cli));
    }
    cli_print(cli, &out);
}

static void print_versions(struct cli *cli, const struct wire_describe_cluster_response *response)
{
    const NODE *nodes = sorted(cli, response);
    ask_learn(cli, response);
    for (int32_t i = 0; i < response->brokers_count; i++) {
        print_node_versions(cli, &nodes[i]);
    }
}

static void api_versions(struct cli *cli)
{
    print_versions(cli, describe(cli, false));
}

/* Uses Metadata, which every release serves. Health checks rely on the wait for a broker. If all
 * brokers are fenced, a response may list them, but it names no controller. */
static void broker_api_versions(struct cli *cli)
{
    for (cluster_ask_brokers(cli); cli->metadata->controller_id < 0; cluster_ask_brokers(cli)) {
        if (!client_retry(cli, ERR_TIMED_OUT)) {
            cli_fail(cli, "The cluster has no broker that is ready.");
        }
    }
    struct wire_describe_cluster_response brokers = {.brokers_count = cli->metadata->brokers_count};
    brokers.brokers = ARENA_ARRAY(&cli->arena, (size_t)brokers.brokers_count, NODE);
    for (int32_t i = 0; i < brokers.brokers_count; i++) {
        const struct wire_metadata_response_brokers *broker = &cli->metadata->brokers[i];
        brokers.brokers[i] = (NODE){.broker_id = broker->node_id,
                                    .host = broker->host,
                                    .port = broker->port,
                                    .rack = broker->rack};
    }
    print_versions(cli, &brokers);
}

/* A health check must fail at once when nobody listens, so the first request is not retried. */
static void probe_and_list(struct cli *cli)
{
    const void *response = NULL;
    struct slice none = SLICE_NULL;
    const struct wire_metadata_request *request = cluster_question(&none, 0, &cli->arena);
    enum err e = ERR_CLOSED;
    struct slice rest = slice_str(cli_text(cli, "bootstrap-server"));
    struct slice server;
    while (e != ERR_NONE && text_item(&rest, ',', &server)) {
        e = client_call_once(
            cli, CLIENT_CALL(CLIENT_ANY, METADATA, CLUSTER_METADATA_VERSION, request), &response);
    }
    if (e != ERR_NONE) {
        cli_fail(cli, "Request METADATA failed on brokers: %s", client_why(cli));
    }
    broker_api_versions(cli);
}

/* ---- the command lines ---- */

static const struct subcommand commands[] = {
    {"cluster-id", NULL, NULL, print_cluster_id},
    {"unregister", "id", "id", unregister_broker},
    {"unregister-controller", "id", "id", unregister_controller},
    {"list-endpoints", "include-fenced-brokers", NULL, list_endpoints},
    {"api-versions", NULL, NULL, api_versions},
    {0}};

static void check(struct cli *cli)
{
    subcommand_check(cli, commands, "bootstrap-server,bootstrap-controller,command-config,config");
    subcommand_require_one(cli, "bootstrap-server,bootstrap-controller");
    cli_require(cli, tool_count(cli, "config,command-config") < 2,
                "--config and --command-config cannot be specified together.");
    (void)tool_int(cli, "id", -1);
    if (cli_has(cli, "config")) {
        args_add(&cli->args, &cli->arena, "command-config", cli_text(cli, "config"));
    }
}

static void ask(struct cli *cli)
{
    subcommand_run(cli, commands);
}

static void complain(struct cli *cli, const char *about, enum err e, const char *text)
{
    (void)about;
    cli_complain(cli, "%s", tool_exception(cli, e, text));
}

static const struct args_option options[] = {
    ARGS_TEXT("bootstrap-server,b", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("bootstrap-controller,C", "SERVERS", "host:port,… of controllers"),
    ARGS_TEXT("command-config,c", "FILE", "a client properties file"),
    ARGS_TEXT("config", "FILE", "the old name of --command-config"),
    ARGS_TEXT("id,i", "ID", "unregister, unregister-controller: the node"),
    ARGS_FLAG("include-fenced-brokers", "list-endpoints: also list fenced brokers"),
    {0}};

const struct cli_verb kafka_cluster = {
    .name = "kafka-cluster",
    .words = "cluster-id|unregister|unregister-controller|list-endpoints|api-versions",
    .words_max = 1,
    .uses = CLI_USES_CONTROLLERS,
    .about = "Shows the id and the nodes of a cluster, and unregisters nodes",
    .more = "kafka-cluster: error: ",
    .options = options,
    .check = check,
    .ask = ask,
    .complain = complain,
};

static const struct args_option version_options[] = {
    ARGS_TEXT("bootstrap-server", "SERVERS", "host:port,… of brokers"),
    ARGS_TEXT("command-config", "FILE", "a client properties file"),
    {0}};

const struct cli_verb kafka_broker_api_versions = {
    .name = "kafka-broker-api-versions",
    .about = "Shows the APIs and versions that each broker serves",
    .options = version_options,
    .ask = probe_and_list,
    .complain = tool_complain,
};
