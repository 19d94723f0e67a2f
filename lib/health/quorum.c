/* Findings about the controllers. Without a leader, the brokers' probes still tell which are down.
 */
#include "health/private.h"

static void check_leader(const struct evaluation *e)
{
    const struct health_quorum *quorum = &e->facts->quorum;
    if (quorum->error == ERR_NONE) {
        health_add(e->report, HEALTH_CONTROLLER, "quorum",
                   "controller %" PRId32 " leads in epoch %" PRId32, quorum->leader_id,
                   quorum->epoch);
    } else if (quorum->error == ERR_CLUSTER_AUTHORIZATION_FAILED && e->facts->by_node) {
        health_add_unchecked(e->report, HEALTH_CONTROLLER, "quorum", err_text(quorum->error));
    } else if (quorum->error == ERR_CLUSTER_AUTHORIZATION_FAILED) { /* an exit code must say it */
        health_fail(
            health_add(e->report, HEALTH_CONTROLLER, "quorum", "%s", err_text(quorum->error)),
            "not_authorized", HEALTH_NOBODY, "most checks need DESCRIBE on the cluster");
    } else if (quorum->error != ERR_UNSUPPORTED_VERSION) { /* ZooKeeper mode has no quorum */
        health_fail(health_add(e->report, HEALTH_CONTROLLER, "quorum",
                               "no controller leads, or no broker reaches it: %s",
                               err_text(quorum->error)),
                    "no_controller", HEALTH_NOBODY,
                    "topics cannot be created and leaders not elected: is a majority of the "
                    "controllers running?");
        health_name_problem(e->report, "no_controller");
    }
}

static void check_controller(const struct evaluation *e, const struct health_node *node)
{
    const struct health_quorum *quorum = &e->facts->quorum;
    const struct health_voter *voter = health_find_voter(e->facts, node->id);
    const char *target = arena_printf(e->arena, "controller %" PRId32, node->id);
    enum health_voter_state state = HEALTH_VOTER_FOLLOWS;
    if (voter != NULL && voter->id != quorum->leader_id && quorum->now_ms >= 0) {
        state = health_voter_state(voter, quorum->now_ms, HEALTH_VOTER_LATE_MS);
    }
    if (metadata_ids_contain(quorum->duplicates, node->id)) {
        health_warn(health_add(e->report, HEALTH_CONTROLLER, target,
                               "two running nodes have this node.id, and only one of them votes"),
                    "controller_duplicate", node->id,
                    "stop one of them, or give it another node.id");
    }
    if (node->fault == FAULT_DOWN) {
        health_fail(
            health_add(e->report, HEALTH_CONTROLLER, target, "no broker gets a response from it"),
            "controller_down", node->id,
            "start it, or check its network; stop no other controller meanwhile. If it has lost "
            "its disk, follow \"Replace a controller\" in docs/operators/nodes.md, which ends with "
            "`quorum replace`");
    } else if (state == HEALTH_VOTER_SILENT) {
        health_fail(health_add(e->report, HEALTH_CONTROLLER, target,
                               "it does not fetch from the leader, controller %" PRId32,
                               quorum->leader_id),
                    "controller_silent", node->id,
                    "check that it runs, its log, its disk, and the network between the two");
        health_advise(e->report, "see when it last fetched", HINT("quorum status"));
    } else if (state == HEALTH_VOTER_LAGS) {
        health_warn(
            health_add(e->report, HEALTH_CONTROLLER, target, "it is not caught up with the leader"),
            "controller_lags", node->id,
            "after a start it catches up by itself; else check its disk and its network");
    }
}

/* Like static voters, this is no fault that a node should raise an alert for. */
static void check_features(const struct evaluation *e)
{
    const struct wire_condition *kept = NULL;
    for (size_t i = 0; kept == NULL && i < e->facts->broker_count; i++) {
        kept = health_condition_of(e->facts, e->facts->brokers[i].id, WIRE_CONDITION_KEPT_BACK);
    }
    if (kept != NULL && !e->facts->by_node) {
        health_warn(health_add(e->report, HEALTH_CONTROLLER, "features", "%.*s was not raised",
                               SLICE_ARG(kept->detail)),
                    "features_kept_back", HEALTH_NOBODY,
                    "the cluster can lose records that a new one would keep");
        health_advise(e->report, "see what will change", HINT("upgrade plan"));
        health_advise(e->report, "once all nodes run this release, raise the features",
                      HINT("feature upgrade --latest"));
    }
}

void health_check_quorum(const struct evaluation *e)
{
    check_leader(e);
    check_features(e);
    if (e->facts->quorum.has_static_voters) {
        health_warn(health_add(e->report, HEALTH_CONTROLLER, "quorum",
                               "the voters are static, so none can be added or removed"),
                    "static_voters", HEALTH_NOBODY,
                    "in a migration off ZooKeeper, give the command --bootstrap-controller instead "
                    "of a broker");
        health_advise(e->report, "while all controllers run, make them dynamic for good",
                      HINT("feature upgrade", .names = {slice_str("kraft.version=1")}));
    }
    for (size_t i = 0; i < e->blame.node_count; i++) {
        if (e->blame.nodes[i]->is_controller) {
            check_controller(e, e->blame.nodes[i]);
        }
    }
}
