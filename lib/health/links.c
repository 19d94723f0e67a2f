/* Findings about the network between the nodes, and about followers that delay writes. */
#include "health/private.h"

static void check_node(const struct evaluation *e, const struct health_node *node)
{
    if (node->peers == NULL) {
        return;
    }
    if (node->fault == FAULT_CUT) {
        health_fail(health_add(e->report, HEALTH_LINK, health_node_name(e, node->id),
                               "it runs, but is cut off from nodes %s", node->peers),
                    "node_cut_off", node->id,
                    "check its network, its firewall and its advertised.listeners");
    } else if (node->fault == FAULT_SLOW) {
        health_warn(health_add(e->report, HEALTH_LINK, health_node_name(e, node->id),
                               "requests or replication between it and nodes %s are slow",
                               node->peers),
                    "node_slow", node->id,
                    "check its network, disks and CPU; writes with acks=all may wait for it");
    }
}

static bool is_fenced(const struct evaluation *e, const struct health_node *node)
{
    const struct health_broker *broker = health_find_broker(e->facts, node->id);
    return broker != NULL && broker->is_fenced;
}

static void check_link(const struct evaluation *e, const struct health_link *link)
{
    static const char advice[] = "check the network and the firewalls between the two";
    const char *from = health_node_name(e, link->from->id);
    const char *to = health_node_name(e, link->to->id);
    if (link->state == LINK_LAGS || link->state == LINK_DELAYS_ACKS) {
        struct health_finding *f =
            link->state == LINK_LAGS
                ? health_add(e->report, HEALTH_LINK, to,
                             "it is in the ISR, but %" PRId64 " ms behind its leader, %s",
                             link->delay_ms, from)
                : health_add(e->report, HEALTH_LINK, to,
                             "slow acknowledgements: its leader, %s, often waits %" PRId64
                             " ms for it",
                             from, link->delay_ms);
        health_warn(
            f, "follower_slow", e->blame.has_fault ? HEALTH_NOBODY : link->to->id,
            "writes with acks=all wait for it: check its disks, and the bandwidth between the two");
        return;
    }
    const char *target = arena_printf(e->arena, "%s to %s", from, to);
    struct health_finding *f;
    if (link->state == LINK_CUT) {
        f = health_add(e->report, HEALTH_LINK, target, "no response, although both run");
        health_fail(f, "link_cut", link->from->id, advice);
    } else {
        f = health_add(e->report, HEALTH_LINK, target, "a round trip takes %" PRId64 " ms",
                       link->delay_ms);
        health_warn(f, "link_slow", link->from->id, advice);
    }
    f->nodes[f->node_count++] = link->to->id;
}

void health_check_links(const struct evaluation *e)
{
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        health_note_missing(e, HEALTH_LINK, broker, broker->stats_error);
    }
    for (size_t i = 0; i < e->blame.node_count; i++) {
        check_node(e, e->blame.nodes[i]);
    }
    for (size_t i = 0; i < e->blame.link_count; i++) {
        const struct health_link *link = &e->blame.links[i];
        /* A fenced broker has its own finding, and its view of its followers is stale. */
        if (health_link_is_unexplained(link) && !link->is_refusal && !is_fenced(e, link->from) &&
            !is_fenced(e, link->to)) {
            check_link(e, link);
        }
    }
}
