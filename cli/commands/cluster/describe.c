/* craft cluster describe: a cluster in a few numbers. */
#include "cli/client/cluster.h"
#include "cli/client/admin/quorum.h"

struct summary {
    int32_t brokers; /* that serve */
    int32_t fenced;  /* −1: not told */
};

/* ---- asking ---- */

static struct summary ask_brokers(struct cli *cli)
{
    struct summary s = {0};
    const struct wire_describe_cluster_response *response;
    enum err e = ask_nodes(cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &response);
    if (e == ERR_UNSUPPORTED_VERSION) { /* it tells only of brokers that serve */
        cluster_ask_brokers(cli);
        return (struct summary){cli->metadata->brokers_count, -1};
    }
    ask_need(cli, NULL, e);
    for (int32_t i = 0; i < response->brokers_count; i++) {
        s.fenced += response->brokers[i].is_fenced;
        s.brokers += !response->brokers[i].is_fenced;
    }
    return s;
}

/* ---- the command ---- */

static void describe(struct cli *cli)
{
    struct summary s = ask_brokers(cli);
    cluster_ask(cli, NULL, 0);
    struct cluster_health health = cluster_health(cli);
    struct quorum quorum;
    bool is_led = quorum_ask(cli, &quorum) == ERR_NONE;
    TABLE_ROW(&cli->out, cli->metadata->cluster_id,
              table_cell_known(is_led ? quorum.leader_id : -1),
              table_cell_known(is_led ? quorum.epoch : -1),
              table_cell_known(is_led ? quorum.voter_count : -1), s.brokers,
              table_cell_known(s.fenced), cli->metadata->topics_count, health.partitions,
              health.replicas, health.under_replicated, health.without_leader);
    cli_print_rows(cli);
    if (!is_led) {
        cli_complain(cli, "no controller that leads was found; see craft quorum status");
    }
}

static const struct table_column columns[] = {{"CLUSTER ID", "clusterId", TABLE_TEXT},
                                              {"CONTROLLER", "controllerId", TABLE_NUMBER},
                                              {"EPOCH", "controllerEpoch", TABLE_NUMBER},
                                              {"CONTROLLERS", "controllers", TABLE_NUMBER},
                                              {"BROKERS", "brokers", TABLE_NUMBER},
                                              {"FENCED", "fencedBrokers", TABLE_NUMBER},
                                              {"TOPICS", "topics", TABLE_NUMBER},
                                              {"PARTITIONS", "partitions", TABLE_NUMBER},
                                              {"REPLICAS", "replicas", TABLE_NUMBER},
                                              {"UNDER-REPLICATED", "underReplicated", TABLE_NUMBER},
                                              {"WITHOUT LEADER", "withoutLeader", TABLE_NUMBER},
                                              {0}};

const struct cli_verb cli_cluster_describe = {
    .name = "cluster describe",
    .uses = CLI_HAS_ONE_ROW,
    .about = "Summarizes a cluster",
    .more = "For details use `craft broker list`, `craft quorum status` and `craft topic describe\n"
            "--under-replicated`.",
    .examples = "craft cluster describe {B}\n"
                "craft cluster describe {B} --format json",
    .columns = columns,
    .ask = describe,
};
