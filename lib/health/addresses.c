/* Findings about bootstrap addresses and advertised addresses. */
#include "health/private.h"

/* NULL: the failure says nothing more. */
static const char *advise_by_step(const struct health_broker *server)
{
    if (server->is_accepted) {
        return "the network works, but the process takes no connection: it has reached "
               "max.connections, has no file descriptors, or hangs";
    }
    return server->is_unresolved ? "check the name, and the name servers of this machine" : NULL;
}

static const char *advise_bootstrap(const struct health_broker *server)
{
    if (server->error == ERR_UNSUPPORTED_VERSION) {
        return "this looks like a controller: give the address of a broker, or use "
               "--bootstrap-controller with the commands that have it";
    }
    if (server->error == ERR_MALFORMED || strstr(server->failure, "plain text") != NULL) {
        return "give the port of a PLAINTEXT listener, or the security settings with "
               "--command-config";
    }
    if (strstr(server->failure, "refused") != NULL) {
        return "nothing listens there: is the broker running, and is this the port of its "
               "`listeners`? In a container: is the port published?";
    }
    if (advise_by_step(server) != NULL) {
        return advise_by_step(server);
    }
    if (server->error == ERR_TIMED_OUT) {
        return "packets get lost: a firewall, a wrong address, or a process that hangs";
    }
    return "check the name and the network";
}

void health_check_bootstrap(const struct evaluation *e)
{
    for (size_t i = 0; i < e->facts->bootstrap_count; i++) {
        const struct health_broker *server = &e->facts->bootstrap[i];
        const char *target = arena_str(e->arena, slice_str(server->address));
        if (server->error != ERR_NONE) {
            health_fail(health_add(e->report, HEALTH_CONNECT, target, "%s", server->failure),
                        "no_connection", HEALTH_NOBODY, advise_bootstrap(server));
            continue;
        }
        struct health_finding *f =
            health_add(e->report, HEALTH_CONNECT, target, "cluster %.*s with %" PRId32 " brokers",
                       SLICE_ARG(server->cluster_id), server->broker_count);
        if (slice_cmp(server->cluster_id, e->facts->cluster_id) != 0) {
            health_fail(f, "two_clusters", HEALTH_NOBODY,
                        "the addresses lead to different clusters: name those of one only");
        }
    }
}

/* ---- advertised addresses ---- */

static bool is_loopback(const char *host)
{
    return strcmp(host, "localhost") == 0 || strcmp(host, "::1") == 0 ||
           strncmp(host, "127.", 4) == 0;
}

static bool is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 || host[0] == '\0';
}

static bool is_observed_remotely(const struct health_facts *facts)
{
    for (size_t i = 0; i < facts->bootstrap_count; i++) {
        if (health_broker_responds(facts, &facts->bootstrap[i])) {
            return !is_loopback(facts->bootstrap[i].host);
        }
    }
    return false;
}

/* An address is proposed only if this very broker has responded there. */
static const char *advise_address(const struct evaluation *e, const struct health_broker *broker)
{
    for (size_t i = 0; i < e->facts->bootstrap_count; i++) {
        const struct health_broker *server = &e->facts->bootstrap[i];
        bool is_same = e->facts->broker_count == 1 ||
                       (server->stats != NULL && server->stats->node_id == broker->id);
        if (is_same && health_broker_responds(e->facts, server) &&
            strcmp(server->address, broker->address) != 0) {
            return arena_printf(
                e->arena,
                "the broker responds at %s: put that into its advertised.listeners, or "
                "another address at which its clients reach it",
                server->address);
        }
    }
    if (broker->is_accepted) {
        return advise_by_step(broker);
    }
    return "if the broker runs, check the network, and that its advertised.listeners has a host "
           "and a port at which clients reach its `listeners`";
}

/* NULL: it leads to that broker. */
static const char *address_problem(const struct evaluation *e, const struct health_broker *broker)
{
    if (is_wildcard(broker->host)) {
        return "no client can connect to \"every address\"";
    }
    if (broker->error != ERR_NONE && is_loopback(broker->host) && is_observed_remotely(e->facts)) {
        return arena_printf(e->arena, "%s; that address means the client's own machine, everywhere",
                            broker->failure);
    }
    if (broker->error != ERR_NONE) {
        return broker->failure;
    }
    if (slice_cmp(broker->cluster_id, e->facts->cluster_id) != 0) {
        return arena_printf(e->arena, "a broker of another cluster responds, %.*s",
                            SLICE_ARG(broker->cluster_id));
    }
    return broker->is_other_broker ? "another broker responds" : NULL;
}

static void check_address(const struct evaluation *e, const struct health_broker *broker)
{
    const char *target =
        arena_printf(e->arena, "broker %" PRId32 ", %s", broker->id, broker->address);
    const char *problem = address_problem(e, broker);
    if (problem != NULL) {
        /* A node that does not reach a broker with a session may be the one that is cut off. */
        bool is_unclear = e->facts->by_node && broker->error != ERR_NONE;
        health_fail(health_add(e->report, HEALTH_ADDRESS, target, "%s", problem), "wrong_address",
                    is_unclear ? HEALTH_NOBODY : broker->id, advise_address(e, broker));
    } else if (is_loopback(broker->host) && is_observed_remotely(e->facts)) {
        health_warn(health_add(e->report, HEALTH_ADDRESS, target,
                               "reachable only by clients on this machine"),
                    "loopback_address", broker->id, advise_address(e, broker));
    } else {
        health_add(e->report, HEALTH_ADDRESS, target,
                   "reachable, and the expected broker responds");
    }
}

void health_check_addresses(const struct evaluation *e)
{
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        if (!e->facts->brokers[i].is_fenced) {
            check_address(e, &e->facts->brokers[i]);
        }
    }
}
