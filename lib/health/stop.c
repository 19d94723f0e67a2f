/* Whether a node may stop now; see health.h. */
#include "health/private.h"

static struct health_stop not_now(const char *reason)
{
    return (struct health_stop){.verdict = HEALTH_STOP_NOT_NOW, .reason = reason};
}

static struct health_stop judge_voter(const struct health_facts *facts,
                                      const struct health_blame *blame, int32_t node,
                                      struct arena *arena)
{
    const struct health_quorum *quorum = &facts->quorum;
    size_t left = 0;
    int32_t missing = HEALTH_NOBODY;
    for (size_t i = 0; i < quorum->voter_count; i++) {
        const struct health_voter *voter = &quorum->voters[i];
        if (voter->id == node) {
            continue;
        }
        const struct health_broker *combined = health_find_broker(facts, voter->id);
        bool is_stopping =
            combined != NULL && combined->stats != NULL && combined->stats->is_stopping;
        if (health_voter_is_confirmed(quorum, voter) && !is_stopping &&
            health_fault_of(blame, voter->id) != FAULT_CUT &&
            !metadata_ids_contain(quorum->full_disks, voter->id)) {
            left++;
        } else {
            missing = voter->id;
        }
    }
    if (left * 2 > quorum->voter_count) {
        return (struct health_stop){.verdict = HEALTH_STOP_SAFE};
    }
    const char *reason =
        arena_printf(arena, "%zu of %zu voters would be left, which is not a majority", left,
                     quorum->voter_count);
    if (missing == HEALTH_NOBODY) {
        return (struct health_stop){.verdict = HEALTH_STOP_OUTAGE, .reason = reason};
    }
    return not_now(
        arena_printf(arena, "%s; controller %" PRId32 " is not healthy", reason, missing));
}

/* ---- brokers ---- */

/* The ISR alone is no evidence: a dead broker stays in it until it is fenced. */
static bool works(const struct health_facts *facts, const struct health_blame *blame, int32_t id)
{
    const struct health_broker *broker = health_find_broker(facts, id);
    if (broker == NULL || broker->is_fenced || !health_broker_responds(facts, broker)) {
        return false;
    }
    /* Apache Kafka on ZooKeeper lacks DescribeQuorum. */
    bool is_on_zookeeper = broker->stats == NULL && broker->quorum_error == ERR_UNSUPPORTED_VERSION;
    if (broker->quorum_error != ERR_NONE && !is_on_zookeeper) {
        return false;
    }
    if (broker->stats == NULL ? broker->stats_error != ERR_UNSUPPORTED_VERSION
                              : broker->stats->is_stopping) {
        return false;
    }
    enum health_fault fault = health_fault_of(blame, id);
    return fault == FAULT_NONE || fault == FAULT_SLOW;
}

/* Members of the ISR other than `node` that work and reach each other. */
static size_t count_survivors(const struct health_facts *facts, const struct health_blame *blame,
                              const struct health_partition *p, int32_t node)
{
    int32_t survivors[METADATA_REPLICAS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < p->isr.count && count < ARRAY_LEN(survivors); i++) {
        int32_t id = p->isr.items[i];
        bool survives = id != node && works(facts, blame, id);
        for (size_t k = 0; k < count && survives; k++) {
            survives = !health_is_cut(blame, id, survivors[k]);
        }
        if (survives) {
            survivors[count++] = id;
        }
    }
    return count;
}

/* The worst comes last. */
enum risk {
    RISK_NONE,
    RISK_UNKNOWN_MIN_ISR,
    RISK_NEEDS_ALL,
    RISK_SOLE,
    RISK_REASSIGNING,
    RISK_TOO_FEW,
    RISK_OFFLINE,
    RISKS
};

static enum risk risk_of(const struct health_partition *p, int32_t node, size_t survivors)
{
    if (p->min_isr > 0 && survivors >= (size_t)p->min_isr) {
        return RISK_NONE;
    }
    if (survivors + 1 < p->replicas.count) {
        return RISK_TOO_FEW;
    }
    if (p->target.count > 0 && p->min_isr > 0 &&
        (!metadata_ids_contain(p->target, node) || p->target.count > (size_t)p->min_isr)) {
        return RISK_REASSIGNING;
    }
    return survivors == 0 ? RISK_SOLE : p->min_isr == 0 ? RISK_UNKNOWN_MIN_ISR : RISK_NEEDS_ALL;
}

static struct health_stop judge_broker(const struct health_facts *facts,
                                       const struct health_blame *blame, int32_t node,
                                       struct arena *arena)
{
    static const char *const texts[RISKS] = {
        [RISK_UNKNOWN_MIN_ISR] = "have a min.insync.replicas that could not be read",
        [RISK_NEEDS_ALL] = "need all their replicas for min.insync.replicas",
        [RISK_SOLE] = "have no other replica",
        [RISK_REASSIGNING] = "need this replica until their reassignment has ended",
        [RISK_TOO_FEW] = "would have fewer healthy in-sync replicas than min.insync.replicas",
        [RISK_OFFLINE] = "have no leader, and their recovery may need this replica",
    };
    const char *hidden = health_hidden_partitions(facts);
    if (hidden != NULL) {
        return not_now(hidden);
    }
    size_t counts[RISKS] = {0};
    enum risk worst = RISK_NONE;
    const struct health_partition *example = NULL;
    for (size_t i = 0; i < facts->partition_count; i++) {
        const struct health_partition *p = &facts->partitions[i];
        enum risk risk = RISK_NONE;
        if (p->leader >= 0 && metadata_ids_contain(p->isr, node)) {
            risk = risk_of(p, node, count_survivors(facts, blame, p, node));
        } else if (p->leader < 0 && metadata_ids_contain(p->replicas, node) &&
                   works(facts, blame, node)) {
            risk = RISK_OFFLINE;
        }
        counts[risk]++;
        if (risk > worst) {
            worst = risk;
            example = p;
        }
    }
    if (example == NULL) {
        return (struct health_stop){.verdict = HEALTH_STOP_SAFE};
    }
    return (struct health_stop){
        .verdict = worst >= RISK_REASSIGNING ? HEALTH_STOP_NOT_NOW : HEALTH_STOP_OUTAGE,
        .reason = arena_printf(arena, "%zu partitions %s", counts[worst], texts[worst]),
        .partition =
            arena_printf(arena, "%.*s-%" PRId32, SLICE_ARG(example->topic), example->index)};
}

/* A leader that has lost its majority still describes the quorum for a few seconds. */
static bool has_majority(const struct health_quorum *quorum)
{
    size_t count = 0;
    for (size_t i = 0; i < quorum->voter_count; i++) {
        count += health_voter_is_confirmed(quorum, &quorum->voters[i]);
    }
    return count * 2 > quorum->voter_count;
}

struct health_stop health_may_stop(const struct health_facts *facts, int32_t node,
                                   struct arena *arena)
{
    if (!facts->of_controllers && facts->source == NULL) {
        return not_now("no broker has described the partitions");
    }
    if (facts->quorum.error != ERR_NONE) {
        return not_now(arena_printf(arena, "no active controller has described the quorum: %s",
                                    err_text(facts->quorum.error)));
    }
    if (!has_majority(&facts->quorum)) {
        return not_now("no majority of the voters follows the active controller");
    }
    bool is_voter = health_find_voter(facts, node) != NULL;
    bool is_broker = health_find_broker(facts, node) != NULL;
    if (!is_voter && !is_broker && !metadata_ids_contain(facts->quorum.observers, node)) {
        return not_now("the cluster has no such node");
    }
    if (health_condition_of(facts, node, WIRE_CONDITION_GROUPS_FILE) != NULL) {
        return not_now(HEALTH_REFUSED_GROUPS);
    }
    struct health_blame blame = health_blame(facts, arena);
    struct health_stop safe = {.verdict = HEALTH_STOP_SAFE};
    struct health_stop as_voter = is_voter ? judge_voter(facts, &blame, node, arena) : safe;
    struct health_stop as_broker =
        is_broker && facts->source != NULL ? judge_broker(facts, &blame, node, arena) : safe;
    struct health_stop stop = as_voter.verdict >= as_broker.verdict ? as_voter : as_broker;
    /* Not NOT_NOW, as a certificate with another subject is meant to be loaded by a restart. */
    if (stop.verdict == HEALTH_STOP_SAFE &&
        health_condition_of(facts, node, WIRE_CONDITION_CERTIFICATE_FILES) != NULL) {
        stop.verdict = HEALTH_STOP_OUTAGE;
        stop.reason = HEALTH_REFUSED_FILES;
    }
    return stop;
}

/* ---- leases ---- */

static const char *why_unreserved(enum err e)
{
    if (e == ERR_UNSUPPORTED_VERSION) {
        return "Apache Kafka grants no leases, nor does a cluster that is migrating from ZooKeeper";
    }
    return e == ERR_CLUSTER_AUTHORIZATION_FAILED ? "a lease needs ALTER on the cluster" : NULL;
}

struct health_stop health_judge_stop(const struct health_facts *facts,
                                     const struct health_stop_request *request, struct arena *arena)
{
    struct health_stop stop = health_may_stop(facts, request->node, arena);
    if (!health_stop_is_allowed(stop, request->accepts_outage)) {
        return stop;
    }
    const struct wire_describe_brokers_response *listed = facts->leases.listed;
    for (int32_t i = 0; listed != NULL && i < listed->stop_leases_count; i++) {
        const struct wire_describe_brokers_response_stop_leases *lease = &listed->stop_leases[i];
        bool has_role = lease->is_voter ? health_find_voter(facts, request->node) != NULL
                                        : health_find_broker(facts, request->node) != NULL;
        if (has_role && lease->node_id != request->node) {
            return not_now(arena_printf(arena,
                                        "node %" PRId32 " holds the lease to stop, until it has "
                                        "restarted or for %" PRId32 " s more",
                                        lease->node_id, lease->remaining_ms / 1000 + 1));
        }
    }
    enum err e = request->wants_lease ? facts->leases.error : ERR_NONE;
    stop.unreserved = why_unreserved(e);
    if (e == ERR_NONE || stop.unreserved != NULL) {
        return stop;
    }
    return not_now(e == ERR_INVALID_UPDATE_VERSION
                       ? "another node got the lease to stop first"
                       : arena_printf(arena, "the lease to stop was not granted: %s", err_text(e)));
}
