/* craft upgrade plan: in which order the nodes of a running cluster are restarted. */
#include "cli/client/cluster.h"
#include "cli/client/admin/quorum.h"

static void add_step(struct cli *cli, const char *what, int32_t node, const char *then)
{
    size_t steps = cli->out.count / cli->out.column_count;
    TABLE_ROW(&cli->out, (int64_t)steps + 1, what, table_cell_known(node), then);
}

static void add_controller(struct cli *cli, int32_t id)
{
    static const char quorum[] = "wait until `craft quorum status` finds nothing wrong";
    static const char both[] = "wait until `craft quorum status` finds nothing wrong and no "
                               "partition is under-replicated";
    bool is_both = cluster_has_broker(cli, id);
    add_step(cli, is_both ? "restart broker and controller" : "restart controller", id,
             is_both ? both : quorum);
}

static void add_controllers(struct cli *cli, const struct quorum *quorum)
{
    for (int i = 0; i < quorum->voter_count; i++) {
        if (quorum->voters[i].id != quorum->leader_id) {
            add_controller(cli, quorum->voters[i].id);
        }
    }
    add_controller(cli, quorum->leader_id); /* one election, not several */
}

static int compare_ids(const void *a, const void *b)
{
    return *(const int32_t *)a < *(const int32_t *)b ? -1 : 1;
}

/* Those that are nothing else. */
static void add_brokers(struct cli *cli, const struct quorum *quorum)
{
    int32_t count = cli->metadata->brokers_count;
    int32_t *ids = ARENA_ARRAY(&cli->arena, (size_t)count + 1, int32_t);
    for (int32_t i = 0; i < count; i++) {
        ids[i] = cli->metadata->brokers[i].node_id;
    }
    qsort(ids, (size_t)count, sizeof *ids, compare_ids);
    for (int32_t i = 0; i < count; i++) {
        if (quorum_voter(quorum, ids[i]) == NULL) {
            add_step(cli, "restart broker", ids[i], "wait until no partition is under-replicated");
        }
    }
}

static void plan(struct cli *cli)
{
    struct quorum quorum;
    enum err e = quorum_ask(cli, &quorum);
    if (e != ERR_NONE) {
        quorum_fail(cli, &quorum, e);
    }
    client_restart_clock(cli);
    cluster_ask(cli, NULL, 0);
    add_controllers(cli, &quorum);
    add_brokers(cli, &quorum);
    add_step(cli, "craft feature upgrade --latest", -1, "there is no way back to the old release");
    cli_print_rows(cli);
    struct cluster_health health = cluster_health(cli);
    if (health.under_replicated > 0 || health.without_leader > 0) {
        cli_complain(cli,
                     "do not begin yet: %" PRId64 " partitions are under-replicated, %" PRId64
                     " have no leader; see craft topic describe --under-replicated",
                     health.under_replicated, health.without_leader);
    }
}

static const struct table_column columns[] = {{"STEP", "step", TABLE_NUMBER},
                                              {"WHAT", "what", TABLE_TEXT},
                                              {"NODE", "node", TABLE_NUMBER},
                                              {"THEN", "then", TABLE_TEXT},
                                              {0}};

const struct cli_verb cli_upgrade_plan = {
    .name = "upgrade plan",
    .about = "Prints the restart order for a rolling upgrade",
    .more = "Installing a package restarts no node. The exit code is 1 while under-replicated "
            "partitions\n"
            "would make a restart disrupt clients.",
    .examples = "craft upgrade plan {B}",
    .columns = columns,
    .ask = plan,
};
