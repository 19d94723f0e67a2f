/* Probes that fail for a known reason, which is not the network.
 *
 * Unlike a cut link such a refusal has a direction. The prober is at fault if no node of that role
 * accepts it, and the target if it accepts no prober. If both hold, it depends on whose setting the
 * cause is; if neither does, both ends are named. */
#include "base/grow.h"
#include "health/private.h"

static const struct cause {
    const char *words; /* NULL: it may be the network */
    bool is_of_target;
    const char *advice;
} causes[] = {
    [WIRE_FAILURE_LOOKUP] = {"the DNS lookup fails", false,
                             "check the host names, and the name servers in resolv.conf"},
    [WIRE_FAILURE_DESCRIPTORS] = {"it lacks file descriptors", false,
                                  "raise its limit of open files (ulimit -n, LimitNOFILE)"},
    [WIRE_FAILURE_TLS] = {"the TLS handshake fails", false,
                          "check its certificate, its truststore, and the listener's protocol"},
    [WIRE_FAILURE_AUTHENTICATION] = {"authentication fails", false,
                                     "the credentials in a broker's sasl.jaas.config must be "
                                     "those that the other nodes know; if they were changed, "
                                     "correct the file and restart the broker"},
    [WIRE_FAILURE_OTHER_NODE] = {"the address is wrong", true,
                                 "check its advertised.listeners, and what that name resolves to"},
    [WIRE_FAILURE_PERMISSION] = {"the permission is missing", true,
                                 "the brokers' principal must be in its super.users, or have an "
                                 "ACL for CLUSTER_ACTION on the cluster"},
};

static const struct cause only_old_ones = {
    "only old ones work", true,
    "check max.connections and its limit of open files, and firewalls that track connections"};

static const struct cause *cause_of(const struct wire_probed_link *probe)
{
    bool is_named = probe->failure > 0 && (size_t)probe->failure < ARRAY_LEN(causes) &&
                    causes[probe->failure].words != NULL;
    return is_named ? &causes[probe->failure] : &only_old_ones;
}

/* On a slow link a handshake may just not have ended in time. */
bool health_is_refusal(const struct wire_probed_link *probe)
{
    return cause_of(probe) != &only_old_ones ||
           (probe->failure != WIRE_FAILURE_NONE && probe->round_trip_ms >= 0 &&
            probe->round_trip_ms < HEALTH_ROUND_TRIP_SLOW_MS);
}

struct health_node *health_refusal_culprit(const struct health_refusal *refusal)
{
    const struct wire_probed_link *probe = refusal->probe;
    bool is_prober = !refusal->from->is_accepted[probe->is_controller];
    bool is_target = !refusal->to->accepts[probe->is_controller];
    if (probe->failure == WIRE_FAILURE_DESCRIPTORS) {
        return refusal->from;
    }
    if (is_prober && is_target) {
        return cause_of(probe)->is_of_target ? refusal->to : refusal->from;
    }
    return is_prober ? refusal->from : is_target ? refusal->to : NULL;
}

/* ---- findings ---- */

/* Those of one culprit, one side and one cause make one finding. */
struct group {
    const struct health_refusal *first;
    const struct health_node *culprit;
    const char *peers;
};

static bool has_other_finding(const struct evaluation *e, const struct health_refusal *r)
{
    bool is_silent = cause_of(r->probe) == &only_old_ones;
    if (is_silent && (r->from->fault != FAULT_NONE || r->to->fault != FAULT_NONE)) {
        return true;
    }
    /* A connection that is closed at once looks like a failed TLS handshake. */
    return r->to->fault == FAULT_DOWN ||
           ((is_silent || r->probe->failure == WIRE_FAILURE_TLS) && !r->probe->is_controller &&
            health_takes_no_connections(e->facts, r->to->id));
}

static bool belongs_to(const struct group *group, const struct health_refusal *r,
                       const struct health_node *culprit)
{
    return culprit != NULL && culprit == group->culprit &&
           (culprit == r->from) == (culprit == group->first->from) &&
           cause_of(r->probe) == cause_of(group->first->probe);
}

static void report_group(const struct evaluation *e, const struct group *group)
{
    const struct health_refusal *r = group->first;
    const struct cause *cause = cause_of(r->probe);
    const struct health_node *node = group->culprit == NULL ? r->from : group->culprit;
    const char *target = health_node_name(e, node->id);
    const char *what = "new connections fail";
    if (group->culprit == NULL) {
        target = arena_printf(e->arena, "%s to %s", target, health_node_name(e, r->to->id));
    } else {
        what = arena_printf(e->arena,
                            node == r->from ? "its new connections to nodes %s fail"
                                            : "new connections to it from nodes %s fail",
                            group->peers);
    }
    struct health_finding *f = health_add(e->report, HEALTH_LINK, target, "%s: %s (%.*s)", what,
                                          cause->words, SLICE_ARG(r->probe->reason));
    health_fail(f, "connections_refused", node->id, cause->advice);
    if (group->culprit == NULL) {
        f->nodes[f->node_count++] = r->to->id;
    }
}

void health_check_refusals(const struct evaluation *e)
{
    struct group *groups = NULL;
    size_t count = 0;
    for (size_t i = 0; i < e->blame.refusal_count; i++) {
        const struct health_refusal *r = &e->blame.refusals[i];
        if (has_other_finding(e, r)) {
            continue;
        }
        const struct health_node *culprit = health_refusal_culprit(r);
        int32_t peer = culprit == r->from ? r->to->id : r->from->id;
        size_t at = 0;
        while (at < count && !belongs_to(&groups[at], r, culprit)) {
            at++;
        }
        if (at == count) {
            groups = GROW(e->arena, groups, count);
            groups[count++] = (struct group){r, culprit, arena_printf(e->arena, "%" PRId32, peer)};
        } else {
            groups[at].peers = arena_printf(e->arena, "%s, %" PRId32, groups[at].peers, peer);
        }
    }
    for (size_t i = 0; i < count; i++) {
        report_group(e, &groups[i]);
    }
}
