/* Which nodes explain the bad links.
 *
 * A bad link has two ends, and each sees the other as the problem. So a node is at fault only if
 * nobody reaches it, if it reports a bad disk itself, or if it is the common end of two or more bad
 * links that no other fault explains. The nodes with the most such links are blamed first.
 * Probes that fail for a known reason are judged by refusals.c. */
#include "base/grow.h"
#include "health/private.h"
#include "proto/kafka/disk_speed.h"

enum {
    FOLLOWER_SLOW_MS = 2000, /* every write with acks=all waits for as long */
    /* Beside a slow follower, a second one that lags this much points at their leader. */
    SECOND_FOLLOWER_SLOW_MS = 500,
    /* A write waits for up to three syncs of a follower. More is not due to its disk. */
    SYNCS_IN_A_DELAY_MAX = 4,
    /* A sync that is not long counts only if all other brokers' are far quicker. */
    QUICKER_FACTOR = 4,
};

static struct health_node *find_node(const struct health_blame *blame, int32_t id)
{
    for (size_t i = 0; i < blame->node_count; i++) {
        if (blame->nodes[i]->id == id) {
            return blame->nodes[i];
        }
    }
    return NULL;
}

static struct health_link *find_link(const struct health_blame *blame, int32_t a, int32_t b)
{
    for (size_t i = 0; i < blame->link_count; i++) {
        struct health_link *link = &blame->links[i];
        if ((link->from->id == a && link->to->id == b) ||
            (link->from->id == b && link->to->id == a)) {
            return link;
        }
    }
    return NULL;
}

enum health_fault health_fault_of(const struct health_blame *blame, int32_t id)
{
    const struct health_node *node = find_node(blame, id);
    return node == NULL ? FAULT_NONE : node->fault;
}

bool health_is_cut(const struct health_blame *blame, int32_t a, int32_t b)
{
    const struct health_link *link = find_link(blame, a, b);
    return link != NULL && link->state == LINK_CUT;
}

bool health_is_refused(const struct health_blame *blame, int32_t from, int32_t to,
                       bool is_controller)
{
    for (size_t i = 0; i < blame->refusal_count; i++) {
        const struct health_refusal *r = &blame->refusals[i];
        if (r->from->id == from && r->to->id == to && r->probe->is_controller == is_controller) {
            return true;
        }
    }
    return false;
}

/* ---- the evidence ---- */

static struct health_node *add_node(struct health_blame *blame, int32_t id, struct arena *arena)
{
    struct health_node *node = find_node(blame, id);
    if (node == NULL) {
        node = ARENA_NEW(arena, struct health_node);
        node->id = id;
        blame->nodes = GROW(arena, blame->nodes, blame->node_count);
        blame->nodes[blame->node_count++] = node;
    }
    return node;
}

static void add_link(struct health_blame *blame, struct health_link link, struct arena *arena)
{
    struct health_link *known = find_link(blame, link.from->id, link.to->id);
    if (known == NULL) {
        blame->links = GROW(arena, blame->links, blame->link_count);
        blame->links[blame->link_count++] = link;
    } else if (link.state > known->state) {
        *known = link;
    }
}

/* False: the link is good. */
static bool judge_probe(const struct wire_probed_link *probe, int64_t lag_max_ms,
                        struct health_link *link)
{
    if (probe->round_trip_ms < 0) {
        link->state = LINK_CUT;
    } else if (probe->round_trip_ms >= HEALTH_ROUND_TRIP_SLOW_MS) {
        link->state = LINK_SLOW;
        link->delay_ms = probe->round_trip_ms;
    } else if (probe->follower_lag_ms >= lag_max_ms) {
        link->state = LINK_LAGS;
        link->delay_ms = probe->follower_lag_ms;
    } else {
        link->state = LINK_DELAYS_ACKS;
        link->delay_ms = probe->ack_wait_ms;
    }
    return link->state == LINK_CUT || link->delay_ms > 0;
}

/* Writes wait so long for the node. Do its syncs explain that? */
static void judge_syncs(const struct health_facts *facts, struct health_node *node,
                        int64_t delay_ms)
{
    const struct wire_condition *c = health_condition_of(facts, node->id, WIRE_CONDITION_SYNC_TIME);
    if (c != NULL && c->value >= delay_ms / SYNCS_IN_A_DELAY_MAX &&
        (node->slow_syncs == NULL || c->value > node->slow_syncs->value)) {
        node->slow_syncs = c;
    }
}

/* A probe that has waited among a node's handshakes says nothing about the network. */
static bool is_delayed_by_storm(const struct health_facts *facts,
                                const struct wire_probed_link *probe)
{
    return health_condition_of(facts, probe->node_id, WIRE_CONDITION_HANDSHAKES) != NULL &&
           (probe->failure == WIRE_FAILURE_SILENT ||
            (probe->failure == WIRE_FAILURE_CONNECT && probe->round_trip_ms >= 0) ||
            probe->round_trip_ms >= HEALTH_ROUND_TRIP_SLOW_MS);
}

static void add_probes(struct health_blame *blame, const struct health_facts *facts,
                       struct health_node *from,
                       const struct wire_describe_broker_stats_response *stats, struct arena *arena)
{
    int64_t lag_max_ms = FOLLOWER_SLOW_MS;
    for (int32_t i = 0; i < stats->links_count; i++) {
        if (stats->links[i].round_trip_ms >= 0 &&
            stats->links[i].follower_lag_ms >= FOLLOWER_SLOW_MS) {
            lag_max_ms = SECOND_FOLLOWER_SLOW_MS;
        }
    }
    for (int32_t i = 0; i < stats->links_count; i++) {
        const struct wire_probed_link *probe = &stats->links[i];
        struct health_node *to = add_node(blame, probe->node_id, arena);
        to->is_controller |= probe->is_controller;
        to->is_alive |= probe->round_trip_ms >= 0 || probe->failure == WIRE_FAILURE_PERMISSION ||
                        probe->failure == WIRE_FAILURE_AUTHENTICATION;
        bool is_accepted = probe->round_trip_ms >= 0 && probe->failure == WIRE_FAILURE_NONE;
        from->is_accepted[probe->is_controller] |= is_accepted;
        to->accepts[probe->is_controller] |= is_accepted;
        struct health_link link = {.from = from, .to = to};
        if (is_delayed_by_storm(facts, probe)) {
            continue;
        }
        if (health_is_refusal(probe)) {
            blame->refusals = GROW(arena, blame->refusals, blame->refusal_count);
            blame->refusals[blame->refusal_count++] = (struct health_refusal){from, to, probe};
        } else if (judge_probe(probe, lag_max_ms, &link)) {
            add_link(blame, link, arena);
            if (link.state == LINK_LAGS || link.state == LINK_DELAYS_ACKS) {
                judge_syncs(facts, to, link.delay_ms);
            }
        }
    }
}

static bool has_connection(const struct health_facts *facts, int32_t from, int32_t to)
{
    const struct health_broker *broker = health_find_broker(facts, from);
    for (int32_t i = 0; broker != NULL && broker->stats != NULL && i < broker->stats->links_count;
         i++) {
        const struct wire_probed_link *probe = &broker->stats->links[i];
        if (probe->node_id == to && !probe->is_controller) {
            return probe->round_trip_ms >= 0;
        }
    }
    return false;
}

/* Two brokers still replicate while either can fetch from the other, so a rolling restart that
 * brings new credentials can go on. A controller is cut off only by its own fault. */
static void add_refused_links(struct health_blame *blame, const struct health_facts *facts,
                              struct arena *arena)
{
    for (size_t i = 0; i < blame->refusal_count; i++) {
        const struct health_refusal *r = &blame->refusals[i];
        bool is_cut = r->probe->is_controller ? health_refusal_culprit(r) != r->from
                                              : !has_connection(facts, r->to->id, r->from->id);
        if (is_cut && r->probe->round_trip_ms < 0) {
            add_link(blame, (struct health_link){r->from, r->to, LINK_CUT, 0, true}, arena);
        }
    }
    blame->has_fault |= blame->refusal_count > 0;
}

static bool has_bad_disk(const struct health_broker *broker)
{
    for (int32_t i = 0; broker->dirs != NULL && i < broker->dirs->results_count; i++) {
        const struct wire_describe_log_dirs_response_results *dir = &broker->dirs->results[i];
        if (dir->error_code != ERR_NONE || (dir->total_bytes > 0 && dir->usable_bytes == 0)) {
            return true;
        }
    }
    return broker->stats != NULL && broker->stats->disk_wait_ms >= HEALTH_DISK_HUNG_MS;
}

static void add_evidence(struct health_blame *blame, const struct health_facts *facts,
                         struct arena *arena)
{
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct health_broker *broker = &facts->brokers[i];
        struct health_node *node = add_node(blame, broker->id, arena);
        node->is_alive |= health_broker_responds(facts, broker);
        node->fault = has_bad_disk(broker) ? FAULT_DISK : FAULT_NONE;
        if (broker->stats != NULL) {
            add_probes(blame, facts, node, broker->stats, arena);
        }
    }
    const struct health_quorum *quorum = &facts->quorum;
    for (size_t i = 0; i < quorum->voter_count; i++) {
        const struct health_voter *voter = &quorum->voters[i];
        bool has_witness = find_node(blame, voter->id) != NULL;
        struct health_node *node = add_node(blame, voter->id, arena);
        node->is_controller = true;
        node->is_alive |= !has_witness || health_voter_is_confirmed(quorum, voter);
    }
    add_refused_links(blame, facts, arena);
}

/* ---- the conclusion ---- */

static bool counts_for(const struct health_link *link, enum health_fault fault)
{
    return health_link_is_unexplained(link) && (link->state == LINK_CUT || fault == FAULT_SLOW);
}

static const char *peers_of(const struct health_blame *blame, const struct health_node *node,
                            enum health_fault fault, struct arena *arena)
{
    const char *text = "";
    for (size_t i = 0; i < blame->link_count; i++) {
        const struct health_link *link = &blame->links[i];
        if (counts_for(link, fault) && !link->is_refusal &&
            (link->from == node || link->to == node)) {
            text = arena_printf(arena, "%s%s%" PRId32, text, text[0] == '\0' ? "" : ", ",
                                (link->from == node ? link->to : link->from)->id);
        }
    }
    return text[0] == '\0' ? NULL : text;
}

/* Blames all nodes that have the most links, as nothing tells them apart. False: none has two. */
static bool blame_common_ends(struct health_blame *blame, enum health_fault fault,
                              struct arena *arena)
{
    size_t most = 0;
    for (size_t i = 0; i < blame->node_count; i++) {
        blame->nodes[i]->degree = 0;
    }
    for (size_t i = 0; i < blame->link_count; i++) {
        if (counts_for(&blame->links[i], fault)) {
            most = max_size(most, ++blame->links[i].from->degree);
            most = max_size(most, ++blame->links[i].to->degree);
        }
    }
    if (most < 2) {
        return false;
    }
    for (size_t i = 0; i < blame->node_count; i++) {
        if (blame->nodes[i]->degree == most) {
            blame->nodes[i]->peers = peers_of(blame, blame->nodes[i], fault, arena);
        }
    }
    for (size_t i = 0; i < blame->node_count; i++) {
        if (blame->nodes[i]->degree == most) {
            blame->nodes[i]->fault = fault;
        }
    }
    return true;
}

static bool are_others_quicker(const struct health_facts *facts, int32_t id, int64_t sync_ms)
{
    int64_t others_ms = -1;
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct wire_condition *syncs =
            health_condition_of(facts, facts->brokers[i].id, WIRE_CONDITION_SYNC_TIME);
        if (syncs != NULL && facts->brokers[i].id != id) {
            others_ms = max_i64(others_ms, syncs->value);
        }
    }
    return others_ms >= 0 && others_ms * QUICKER_FACTOR <= sync_ms;
}

/* Such syncs are too short to explain a slow link, so the node gets no fault for them. */
static void name_slowest_disk(struct health_blame *blame, const struct health_facts *facts)
{
    for (size_t i = 0; i < facts->broker_count; i++) {
        struct health_node *node = find_node(blame, facts->brokers[i].id);
        const struct wire_condition *syncs =
            health_condition_of(facts, node->id, WIRE_CONDITION_SLOW_DISK);
        if (node->slow_syncs == NULL && syncs != NULL &&
            are_others_quicker(facts, node->id, syncs->value)) {
            node->slow_syncs = syncs;
        }
    }
}

/* Those that say so themselves. False: no further one does. */
static bool blame_slow_brokers(struct health_blame *blame, const struct health_facts *facts)
{
    bool has_blamed = false;
    for (size_t i = 0; i < facts->broker_count; i++) {
        struct health_node *node = find_node(blame, facts->brokers[i].id);
        struct health_conditions own = health_conditions_of(facts, node->id);
        const struct wire_condition *appends =
            health_find_condition(own, WIRE_CONDITION_SLOW_APPENDS, NULL);
        if (appends != NULL) {
            judge_syncs(facts, node, appends->value);
        }
        const struct wire_condition *syncs =
            health_condition_of(facts, node->id, WIRE_CONDITION_SLOW_DISK);
        if (node->slow_syncs == NULL && syncs != NULL && syncs->value >= WIRE_DISK_LONG_SYNC_MS) {
            node->slow_syncs = syncs; /* once it is replaced, no write waits for it */
        }
        if (node->fault == FAULT_NONE &&
            (appends != NULL || node->slow_syncs != NULL ||
             health_find_condition(own, WIRE_CONDITION_SLOW_LOOP, NULL) != NULL)) {
            node->fault = FAULT_SLOW;
            has_blamed = true;
        }
    }
    return has_blamed;
}

struct health_blame health_blame(const struct health_facts *facts, struct arena *arena)
{
    struct health_blame blame = {0};
    add_evidence(&blame, facts, arena);
    for (size_t i = 0; i < blame.node_count; i++) {
        if (!blame.nodes[i]->is_alive) {
            blame.nodes[i]->fault = FAULT_DOWN;
        }
        blame.has_fault |= blame.nodes[i]->fault != FAULT_NONE;
    }
    while (blame_common_ends(&blame, FAULT_CUT, arena) || blame_slow_brokers(&blame, facts) ||
           blame_common_ends(&blame, FAULT_SLOW, arena)) {
        blame.has_fault = true;
    }
    name_slowest_disk(&blame, facts);
    return blame;
}
