/* Findings about what nodes know to be wrong with themselves, and about recent failovers. */
#include "health/private.h"

enum { FAILOVER_WARNS_MS = 15 * 60 * 1000 };

struct health_conditions health_probed_conditions(const struct health_facts *facts, int32_t id,
                                                  bool is_controller)
{
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct wire_describe_broker_stats_response *stats = facts->brokers[i].stats;
        for (int32_t k = 0; stats != NULL && k < stats->links_count; k++) {
            const struct wire_probed_link *link = &stats->links[k];
            if (link->node_id == id && link->is_controller == is_controller &&
                link->conditions_count > 0) {
                return (struct health_conditions){link->conditions, link->conditions_count};
            }
        }
    }
    return (struct health_conditions){0};
}

struct health_conditions health_conditions_of(const struct health_facts *facts, int32_t id)
{
    const struct health_broker *broker = health_find_broker(facts, id);
    if (broker != NULL && broker->stats != NULL) {
        return (struct health_conditions){broker->stats->conditions,
                                          broker->stats->conditions_count};
    }
    return health_probed_conditions(facts, id, broker == NULL);
}

const struct wire_condition *health_find_condition(struct health_conditions conditions,
                                                   enum wire_condition_kind kind,
                                                   const char *detail)
{
    for (int32_t i = 0; i < conditions.count; i++) {
        const struct wire_condition *c = &conditions.items[i];
        if (c->kind == (int8_t)kind && (detail == NULL || slice_eq_str(c->detail, detail))) {
            return c;
        }
    }
    return NULL;
}

const struct wire_condition *health_condition_of(const struct health_facts *facts, int32_t id,
                                                 enum wire_condition_kind kind)
{
    struct health_conditions own = health_conditions_of(facts, id);
    const struct wire_condition *highest = NULL;
    for (int32_t i = 0; i < own.count; i++) {
        const struct wire_condition *c = &own.items[i];
        if (c->kind == (int8_t)kind && (highest == NULL || c->value > highest->value)) {
            highest = c;
        }
    }
    return highest;
}

struct slice health_release_of(const struct health_facts *facts, int32_t id)
{
    const struct wire_condition *release = health_condition_of(facts, id, WIRE_CONDITION_RELEASE);
    return release == NULL ? SLICE_NULL : release->detail;
}

bool health_takes_no_connections(const struct health_facts *facts, int32_t id)
{
    return health_condition_of(facts, id, WIRE_CONDITION_CONNECTION_LIMIT) != NULL ||
           health_condition_of(facts, id, WIRE_CONDITION_DESCRIPTORS) != NULL;
}

static void check_limit(const struct evaluation *e, int32_t id, struct slice setting)
{
    struct health_finding *f =
        health_add(e->report, HEALTH_BROKER, health_node_name(e, id),
                   "it keeps new connections out, as %.*s is reached", SLICE_ARG(setting));
    health_warn(f, "connection_limit", id,
                "raise that limit (with --bootstrap-controller, if the broker refuses the command "
                "too), or find the clients that hold so many: the broker's log and "
                "its connection metrics name the listener");
    if (slice_eq_str(setting, "max.connections")) { /* the others concern single hosts */
        f->severity = HEALTH_ERROR;
    }
}

/* The node serves as before, so it is not blamed for anything else. */
static void check_access(const struct evaluation *e, const char *target,
                         const struct wire_condition *c)
{
    switch (c->kind) {
    case WIRE_CONDITION_GROUPS_FILE:
        health_fail(health_add(e->report, HEALTH_AUTHORIZER, target,
                               "it has refused its groups file: %.*s", SLICE_ARG(c->detail)),
                    "groups_file_refused", HEALTH_NOBODY,
                    "changes of members do not reach it, and it may not start again: correct the "
                    "file that craft.authorizer.groups.file names");
        break;
    case WIRE_CONDITION_UNKNOWN_GROUP:
        health_fail(health_add(e->report, HEALTH_AUTHORIZER, target,
                               "a DENY names %.*s, which its groups file lacks",
                               SLICE_ARG(c->detail)),
                    "deny_without_group", HEALTH_NOBODY,
                    "that DENY applies to no user: add the group to the file, or remove the ACL");
        break;
    case WIRE_CONDITION_LDAP:
        health_fail(health_add(e->report, HEALTH_LINK, target, "LDAP is unavailable: %.*s",
                               SLICE_ARG(c->detail)),
                    "ldap_unavailable", HEALTH_NOBODY,
                    "the directory's users cannot connect: check its servers and their "
                    "certificates");
        break;
    case WIRE_CONDITION_ISSUER_KEYS:
        health_warn(health_add(e->report, HEALTH_LINK, target,
                               "it cannot read the keys of the OAuth issuer: %.*s",
                               SLICE_ARG(c->detail)),
                    "issuer_keys_unreadable", HEALTH_NOBODY,
                    "it refuses tokens of new keys, and would not start again: check "
                    "sasl.oauthbearer.jwks.endpoint.url");
        break;
    case WIRE_CONDITION_HANDSHAKES:
        health_warn(health_add(e->report, HEALTH_LINK, target,
                               "many clients connect at once: %" PRId64 " TLS handshakes wait",
                               c->value),
                    "connection_storm", HEALTH_NOBODY,
                    "new connections are slow until it has caught up; if this lasts, find the "
                    "clients that keep reconnecting");
        break;
    case WIRE_CONDITION_LOW_MEMORY:
        health_warn(health_add(e->report, HEALTH_BROKER, target,
                               "its memory limit is too low: %.*s", SLICE_ARG(c->detail)),
                    "memory_limit_low", HEALTH_NOBODY,
                    "the kernel may kill it when requests queue up: raise the limit, or lower "
                    "queued.max.request.bytes, and restart it");
        break;
    case WIRE_CONDITION_OPEN_FILES:
        health_warn(health_add(e->report, HEALTH_BROKER, target,
                               "it has more logs than the %" PRId64 " files that it may keep open",
                               c->value),
                    "open_files_low", HEALTH_NOBODY,
                    "reopening them slows writes and replication: raise its limit of open files "
                    "(ulimit -n, LimitNOFILE) to 24 for each log, and restart it");
        break;
    case WIRE_CONDITION_MIGRATION:
        if (!e->facts->by_node) { /* the controller has a metric with its own alert */
            health_warn(health_add(e->report, HEALTH_CONTROLLER, target,
                                   "problems of the migration off ZooKeeper: %" PRId64, c->value),
                        "migration_problems", HEALTH_NOBODY,
                        "a setting, ACL, quota or user that was changed in ZooKeeper may have no "
                        "effect: the migration's status lists each problem with its remedy");
        }
        break;
    default:
        break;
    }
}

/* A throttle is named where it explains a replica that is out of sync (brokers.c). */
static void check_condition(const struct evaluation *e, int32_t id, const struct wire_condition *c)
{
    const char *target = health_node_name(e, id);
    switch (c->kind) {
    case WIRE_CONDITION_LOOKUP:
        health_warn(
            health_add(e->report, HEALTH_LINK, target, "DNS lookup of %.*s", SLICE_ARG(c->detail)),
            "lookup_fails", HEALTH_NOBODY, /* the name may be that of a node that is down */
            "it uses the last good address, if any, and would not find a node that moves: "
            "check that name, and the name servers in its resolv.conf");
        break;
    case WIRE_CONDITION_CERTIFICATE_FILES:
        health_fail(health_add(e->report, HEALTH_CERTIFICATE, target,
                               "it has refused its new certificate files: %.*s",
                               SLICE_ARG(c->detail)),
                    "certificate_refused", id,
                    "it still uses the old ones, but would start with the new ones: correct them "
                    "before it restarts");
        break;
    case WIRE_CONDITION_CONNECTION_LIMIT:
        check_limit(e, id, c->detail);
        break;
    case WIRE_CONDITION_DESCRIPTORS:
        health_fail(health_add(e->report, HEALTH_BROKER, target,
                               "it has no file descriptors for new connections"),
                    "no_descriptors", id, "raise its limit of open files (ulimit -n, LimitNOFILE)");
        break;
    case WIRE_CONDITION_POOL_FULL:
        health_warn(health_add(e->report, HEALTH_BROKER, target,
                               "its request pool has been full for %" PRId64 " s", c->value),
                    "request_pool_full", HEALTH_NOBODY,
                    "producers wait: check its disks, or set quotas; a larger "
                    "queued.max.request.bytes helps only with bursts");
        break;
    case WIRE_CONDITION_TMPFS:
        if (!e->facts->by_node) { /* a test cluster may be there, so it raises no alert */
            health_warn(health_add(e->report, HEALTH_DISK, target, "%.*s is on tmpfs",
                                   SLICE_ARG(c->detail)),
                        "directory_in_memory", HEALTH_NOBODY,
                        "a sync does nothing there, and a reboot takes all its records");
            health_advise(e->report,
                          "once this passes, stop the node, copy the directory to a disk, and "
                          "name the copy in the node's file",
                          HINT("may-stop", .names = {slice_str(health_number(e, id))}));
        }
        break;
    case WIRE_CONDITION_SLOW_LOOP:
        health_warn(health_add(e->report, HEALTH_BROKER, target,
                               "it is slow: its main loop often runs %" PRId64 " ms late",
                               c->value),
                    "slow_loop", id,
                    "acknowledgements wait for it: check its CPU limit, the machine's load, and "
                    "swapping");
        break;
    case WIRE_CONDITION_LOST_RECORDS: /* no failure, as no command could end it */
        health_warn(health_add(e->report, HEALTH_DAMAGE, target,
                               "partitions that have lost committed records: %" PRId64, c->value),
                    "log_end_lost", HEALTH_NOBODY,
                    "find the offsets in its log (\"has lost committed records\"), produce the "
                    "records again, and reset the groups that had read them; its next restart ends "
                    "this warning");
        health_name_problem(e->report, "records_lost");
        break;
    default:
        check_access(e, target, c);
        break;
    }
}

/* Slow syncs make its own writes slow too, and are the better explanation. */
static void check_disk_speed(const struct evaluation *e, const struct health_node *node)
{
    static const char advice[] =
        "check that disk's load and the kernel's log. Writes wait for it in each ISR that has the "
        "broker, even as a follower: if they still do and no other disk is slow, stop the broker "
        "until the disk is repaired";
    const char *name = health_node_name(e, node->id);
    const struct wire_condition *syncs = node->slow_syncs;
    struct health_conditions own = health_conditions_of(e->facts, node->id);
    if (syncs != NULL) {
        const char *target = arena_printf(e->arena, "%s, %.*s", name, SLICE_ARG(syncs->detail));
        health_warn(health_add(e->report, HEALTH_DISK, target,
                               "a slow disk: a sync takes %" PRId64 " ms", syncs->value),
                    "slow_disk", node->id, advice);
        health_name_problem(e->report, "slow_syncs");
    }
    for (int32_t i = 0; syncs == NULL && i < own.count; i++) {
        if (own.items[i].kind == WIRE_CONDITION_SLOW_APPENDS) {
            health_warn(health_add(e->report, HEALTH_DISK, name,
                                   "a slow disk: writes to %.*s take %" PRId64 " ms",
                                   SLICE_ARG(own.items[i].detail), own.items[i].value),
                        "slow_disk", node->id, advice);
        }
    }
}

/* Of a combined node, only the controller knows it. */
static void check_copy(const struct evaluation *e, int32_t id)
{
    const struct wire_condition *copy = health_find_condition(
        health_probed_conditions(e->facts, id, true), WIRE_CONDITION_COPY, NULL);
    if (copy != NULL) {
        health_fail(health_add(e->report, HEALTH_CONTROLLER,
                               arena_printf(e->arena, "controller %" PRId32, id),
                               "two processes run as this controller: %.*s",
                               SLICE_ARG(copy->detail)),
                    "controller_copy", id,
                    "the next election can lose metadata: stop the copied machine for good, and "
                    "restart no controller until then");
    }
}

static void check_names(const struct evaluation *e, int32_t id)
{
    const struct wire_condition *c = health_condition_of(e->facts, id, WIRE_CONDITION_NAME_TAKEN);
    if (c != NULL) {
        health_fail(health_add(e->report, HEALTH_DISK, health_node_name(e, id),
                               "it cannot store %.*s: its file system ignores case, and a topic "
                               "whose name differs only in case has that directory",
                               SLICE_ARG(c->detail)),
                    "name_differs_in_case", HEALTH_NOBODY,
                    "delete one of the two topics and give it another name, or move the log "
                    "directory to a file system that respects case");
    }
}

void health_check_conditions(const struct evaluation *e)
{
    for (size_t i = 0; i < e->blame.node_count; i++) {
        int32_t id = e->blame.nodes[i]->id;
        struct health_conditions conditions = health_conditions_of(e->facts, id);
        for (int32_t k = 0; k < conditions.count; k++) {
            check_condition(e, id, &conditions.items[k]);
        }
        check_disk_speed(e, e->blame.nodes[i]);
        check_copy(e, id);
        check_names(e, id);
    }
}

/* ---- failovers ---- */

static const char *what_happened(const struct wire_failover *failover)
{
    switch (failover->kind) {
    case WIRE_FAILOVER_SESSION:
        return "it was fenced";
    case WIRE_FAILOVER_LEADER:
        return "it was deposed as leader";
    case WIRE_FAILOVER_FOLLOWER:
        return "it was removed from ISRs";
    case WIRE_FAILOVER_DISK:
    case WIRE_FAILOVER_SLOW_DISK:
        return "it was replaced for its disk";
    default:
        return "it had a failover";
    }
}

/* The fault of a broker that kept running may show again only when it leads again. A crash leaves
 * no such doubt. Neither is blamed, as the findings about the present do that. */
void health_check_failovers(const struct evaluation *e)
{
    for (int32_t i = 0; i < e->facts->failover_count; i++) {
        const struct wire_failover *failover = &e->facts->failovers[i];
        const char *repeats =
            failover->count < 2
                ? ""
                : arena_printf(e->arena, ", %" PRId32 " times lately", failover->count);
        struct health_finding *f = health_add(
            e->report, HEALTH_FAILOVER,
            arena_printf(e->arena, "broker %" PRId32, failover->broker_id),
            "%s %" PRId64 " s ago%s, in %" PRId32 " partitions%s%.*s", what_happened(failover),
            failover->age_ms / 1000, repeats, failover->partitions,
            failover->reason.len > 0 ? ": " : "", SLICE_ARG(failover->reason));
        if (failover->kind != WIRE_FAILOVER_SESSION && failover->age_ms < FAILOVER_WARNS_MS) {
            health_warn(f, "failover", HEALTH_NOBODY,
                        failover->kind == WIRE_FAILOVER_DISK ||
                                failover->kind == WIRE_FAILOVER_SLOW_DISK
                            ? "check that disk and the kernel's log"
                            : "if no other finding explains it, the fault has ended, or hits only "
                              "large packets: check the MTU between the brokers");
            f->problem = "failover";
        }
    }
}
