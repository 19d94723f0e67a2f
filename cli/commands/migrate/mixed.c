/* Asking a cluster whose nodes move one by one; see mixed.h. */
#include "cli/commands/migrate/mixed.h"

#include "cli/client/admin/configs.h"
#include "cli/client/admin/features.h"
#include "cli/client/admin/health.h"
#include "base/grow.h"
#include "cli/client/admin/queue_outlook.h"
#include "cli/client/admin/quorum.h"
#include "cli/frame/hints.h"
#include "health/exposure.h"
#include "metadata/defaults.h"
#include "metadata/record/format.h"
#include "metadata/metadata.h"

#define RESULT struct wire_describe_configs_response_results

bool mixed_is_asked(const struct cli *cli)
{
    bool may_ask_controllers = (cli->verb->uses & CLI_USES_CONTROLLERS) != 0;
    return cli_has(cli, "bootstrap-server") || cli_has(cli, "profile") ||
           (may_ask_controllers && cli_has(cli, "bootstrap-controller"));
}

/* ---- nodes ---- */

static int compare_nodes(const void *a, const void *b)
{
    const struct migrate_node *x = a;
    const struct migrate_node *y = b;
    return x->is_controller != y->is_controller ? x->is_controller - y->is_controller
           : x->id < y->id                      ? -1
                                                : x->id > y->id;
}

static struct migrate_node *find_broker(struct migrate_mixed *cluster, int32_t id)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].id == id && !cluster->nodes[i].is_controller) {
            return &cluster->nodes[i];
        }
    }
    return NULL;
}

static void add_node(struct mixed *m, struct migrate_node node)
{
    m->cluster.nodes = GROW(&m->cli->arena, m->cluster.nodes, m->cluster.count);
    m->cluster.nodes[m->cluster.count++] = node;
}

/* Brokers that serve, and those that do not but have replicas. */
static void add_brokers(struct mixed *m)
{
    const struct wire_metadata_response *metadata = m->cli->metadata;
    for (int32_t i = 0; i < metadata->brokers_count; i++) {
        const struct wire_metadata_response_brokers *broker = &metadata->brokers[i];
        add_node(m, (struct migrate_node){
                        .id = broker->node_id,
                        .address = client_address(&m->cli->arena, broker->host, broker->port)});
    }
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        for (int32_t k = 0; k < metadata->topics[i].partitions_count; k++) {
            const struct wire_metadata_response_topics_partitions *p =
                &metadata->topics[i].partitions[k];
            for (int32_t r = 0; r < p->replica_nodes_count; r++) {
                if (find_broker(&m->cluster, p->replica_nodes[r]) == NULL) {
                    add_node(m, (struct migrate_node){.id = p->replica_nodes[r], .is_away = true});
                }
            }
        }
    }
    m->cluster.has_brokers = true;
}

static void add_controllers(struct mixed *m, const struct quorum *quorum)
{
    for (int i = 0; i < quorum->voter_count; i++) {
        const struct quorum_replica *voter = &quorum->voters[i];
        bool is_leader = voter->id == quorum->leader_id;
        bool is_late =
            quorum_state(m->cli, quorum, voter, HEALTH_VOTER_LATE_MS) != HEALTH_VOTER_FOLLOWS;
        bool is_known = !slice_is_null(voter->host);
        add_node(m,
                 (struct migrate_node){
                     .id = voter->id,
                     .is_controller = true,
                     .is_leader = is_leader,
                     .is_away = is_late,
                     .address = is_known ? client_address(&m->cli->arena, voter->host, voter->port)
                                         : NULL});
        if (is_known && !client_has_node(m->cli, voter->id)) {
            client_set_node(m->cli, voter->id, voter->host, voter->port);
        }
    }
}

/* ---- who runs them ---- */

/* All settings of the node; NULL: it does not answer. */
static const RESULT *ask_settings(struct cli *cli, int32_t id)
{
    struct wire_describe_configs_request request = {0};
    const void *answer;
    health_request_settings(id, &cli->arena, &request);
    if (!client_has_node(cli, id) ||
        client_call_once(cli, CLIENT_CALL(id, DESCRIBE_CONFIGS, 4, &request), &answer) !=
            ERR_NONE) {
        return NULL;
    }
    const struct wire_describe_configs_response *response = answer;
    return response->results_count == 1 && response->results->error_code == 0 ? response->results
                                                                              : NULL;
}

static void ask_node(struct mixed *m, struct migrate_node *node)
{
    const struct migrate_node *broker = find_broker(&m->cluster, node->id);
    if (node->is_controller && broker != NULL) {
        node->maker = broker->maker; /* one process is both */
        return;
    }
    const RESULT *result = node->is_away ? NULL : ask_settings(m->cli, node->id);
    if (result == NULL) {
        return;
    }
    enum wire_vendor vendor = net_client_vendor(client_node_net(m->cli, node->id));
    node->maker = vendor == WIRE_VENDOR_CRAFT ? MIGRATE_CRAFT : MIGRATE_APACHE;
    migrate_check_vendor(vendor, slice_str(arena_printf(&m->cli->arena, "node %" PRId32, node->id)),
                         m->ignored, &m->findings);
    if (node->maker == MIGRATE_APACHE) {
        migrate_mixed_settings(result, m->ignored, &m->idle, &m->findings);
    }
}

/* ---- the cluster ---- */

static void ask_features(struct mixed *m)
{
    const struct wire_api_versions_response *response = features_ask(m->cli, CLIENT_ANY);
    for (int32_t i = 0; i < response->finalized_features_count; i++) {
        const struct wire_api_versions_response_finalized_features *feature =
            &response->finalized_features[i];
        migrate_mixed_feature(feature->name, feature->max_version_level, m->servers, &m->findings);
    }
    m->metadata_version = features_finalized(response, slice_str(METADATA_VERSION_FEATURE));
    m->has_elr = features_finalized(response, slice_str(METADATA_ELR_FEATURE)) > 0;
    m->has_defaults = features_finalized(response, slice_str(METADATA_DEFAULTS_FEATURE)) > 0;
    m->cluster.is_craft_encoding =
        features_finalized(response, slice_str(METADATA_ENCODING_FEATURE)) > 0;
}

static void ask_quorum(struct mixed *m)
{
    struct quorum quorum;
    client_restart_clock(m->cli);
    enum err e = quorum_ask(m->cli, &quorum);
    if (e != ERR_NONE) {
        quorum_fail(m->cli, &quorum, e);
    }
    m->cluster_id = quorum.cluster_id;
    add_controllers(m, &quorum);
}

/* Nobody else can serve them while their broker is started again. */
static void find_lonely(struct mixed *m)
{
    const struct wire_metadata_response *metadata = m->cli->metadata;
    int64_t count = 0;
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        for (int32_t k = 0; k < metadata->topics[i].partitions_count; k++) {
            count += metadata->topics[i].partitions[k].replica_nodes_count == 1;
        }
    }
    if (count > 0) {
        migrate_find(&m->findings, MIGRATE_NOTE, slice_str("replicas"),
                     "%" PRId64
                     " partitions have one replica and are unavailable while its broker is moved",
                     count);
    }
}

/* Those that are registered and do not serve; before Apache Kafka 4.0 nobody tells of them. */
static void add_fenced(struct mixed *m)
{
    const struct wire_describe_cluster_response *response;
    enum err e = ask_nodes(m->cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return;
    }
    ask_need(m->cli, NULL, e);
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct wire_describe_cluster_response_brokers *broker = &response->brokers[i];
        if (broker->is_fenced && find_broker(&m->cluster, broker->broker_id) == NULL) {
            add_node(m, (struct migrate_node){.id = broker->broker_id, .is_away = true});
        }
    }
}

static void ask_partitions(struct mixed *m)
{
    cluster_ask(m->cli, NULL, 0);
    find_lonely(m);
    struct cluster_health health = cluster_health(m->cli);
    m->partitions = health.partitions;
    m->cluster.under_replicated = health.under_replicated;
    m->cluster.without_leader = health.without_leader;
    add_brokers(m);
    add_fenced(m);
}

void mixed_ask(struct cli *cli, const char *ignored, struct mixed *out)
{
    client_open_usual(cli);
    bool of_controllers = client_asks_controllers(cli);
    const char *option = of_controllers ? "bootstrap-controller" : "bootstrap-server";
    *out = (struct mixed){.cli = cli, .ignored = ignored};
    out->servers = arena_printf(&cli->arena, "--%s %s", option, cli_text(cli, option));
    if (cli_has(cli, "command-config")) {
        out->servers = arena_printf(&cli->arena, "%s --command-config %s", out->servers,
                                    cli_text(cli, "command-config"));
    }
    if (!of_controllers) {
        ask_partitions(out);
    }
    ask_quorum(out);
    ask_features(out);
    qsort(out->cluster.nodes, out->cluster.count, sizeof *out->cluster.nodes, compare_nodes);
    for (size_t i = 0; i < out->cluster.count; i++) {
        client_restart_clock(cli);
        ask_node(out, &out->cluster.nodes[i]);
    }
    struct migrate_next next = migrate_mixed_next(&out->cluster);
    if (next.step == MIGRATE_MOVE) {
        struct health_stop stop =
            health_may_stop(observer_survey(observer_new(cli)), next.node->id, &cli->arena);
        out->cluster.obstacle =
            stop.verdict == HEALTH_STOP_NOT_NOW ? observer_explain(cli, stop) : NULL;
    }
}

void mixed_foresee(struct mixed *m)
{
    if (m->cluster.has_brokers && !m->has_defaults) {
        struct health_site site = {.facts = observer_survey(observer_new(m->cli)),
                                   .removes_leftover = m->has_elr};
        m->outlook = m->exposed =
            (struct health_report){.arena = &m->cli->arena, .connection = hints_connection(m->cli)};
        m->removes_minimum = m->has_elr && health_minimum_is_leftover(site.facts);
        health_outlook(&site, &m->outlook);
        queue_outlook(m->cli, site.facts, &m->outlook);
        health_foresee_exposure(&site, &m->exposed);
    }
}

void mixed_end(struct mixed *mixed)
{
    migrate_findings_fini(&mixed->findings);
    buf_fini(&mixed->idle);
}
