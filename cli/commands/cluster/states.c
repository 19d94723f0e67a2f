/* What the running nodes say of the cluster. Who was paused would be silent, and is not asked. */
#include "cli/client/ask.h"
#include "cli/commands/cluster/local.h"
#include "cli/client/admin/quorum.h"

enum { PATIENCE_MS = 2000 };

/* A client to the nodes of a kind that may answer, the last one if these are the same; how many
 * they are. */
static int open_client(struct local *l, bool of_controllers)
{
    struct arena *arena = &l->cli->arena;
    struct local_asked *asked = &l->asked[of_controllers];
    struct client_options options = {
        .servers = "", .name = "dir", .controllers = of_controllers, .timeout_ms = PATIENCE_MS};
    int count = 0;
    l->asks_controllers = of_controllers;
    for (int i = 0; i < l->count; i++) {
        const struct local_node *node = &l->nodes[i];
        struct local_process process;
        pid_t pid = local_is(node, of_controllers) ? local_pid(l, node) : 0;
        if (pid != 0 && local_look(pid, &process) && !process.is_paused) {
            options.servers =
                arena_printf(arena, "%s%s%s", options.servers, count++ == 0 ? "" : ",",
                             local_address(l, node, of_controllers));
        }
    }
    if (asked->client != NULL && strcmp(asked->servers, options.servers) == 0) {
        l->cli->client = asked->client;
        return count;
    }
    if (!local_is_secure(l, LOCAL_OPEN) && count > 0) {
        bool by_login = of_controllers && local_is_secure(l, LOCAL_LOGINS);
        const char *name = by_login ? "admin-controllers.properties" : "admin.properties";
        options.properties = client_properties_of(l->cli, "dir", local_secret(l, name));
    }
    if (count > 0) {
        client_open(l->cli, &options);
        *asked = (struct local_asked){l->cli->client, options.servers};
    }
    return count;
}

/* Brokers are observers of the quorum, too. */
static void set(struct local *l, const char **states, int32_t id, const char *state)
{
    for (int i = 0; i < l->count; i++) {
        const struct local_node *node = &l->nodes[i];
        /* Of one that is both, what is wrong with the broker counts. */
        bool is_told = l->asks_controllers && !node->is_controller &&
                       (states[i] == NULL || strcmp(states[i], "unfenced") != 0);
        if (node->id == id && local_is(node, l->asks_controllers) && !is_told) {
            states[i] = state;
        }
    }
}

void local_ask_brokers(struct local *l, const char **states)
{
    const struct wire_describe_cluster_response *answer = NULL;
    for (int left = open_client(l, false); left > 0 && answer == NULL; left--) {
        client_restart_clock(l->cli);
        if (ask_nodes_once(l->cli, CLIENT_ANY, ASK_BROKERS_AND_FENCED, &answer) != ERR_NONE) {
            answer = NULL;
            client_turn(l->cli);
        }
    }
    for (int32_t i = 0; answer != NULL && i < answer->brokers_count; i++) {
        set(l, states, answer->brokers[i].broker_id,
            answer->brokers[i].is_fenced ? "fenced" : "unfenced");
    }
}

void local_ask_controllers(struct local *l, const char **states)
{
    struct quorum quorum = {0};
    bool is_known = false;
    for (int left = open_client(l, true); left > 0 && !is_known; left--) {
        client_restart_clock(l->cli);
        is_known = quorum_ask_once(l->cli, &quorum) == ERR_NONE;
        if (!is_known) {
            client_turn(l->cli);
        }
    }
    for (int i = 0; is_known && i < quorum.observer_count; i++) {
        set(l, states, quorum.observers[i].id, "observer");
    }
    for (int i = 0; is_known && i < quorum.voter_count; i++) {
        set(l, states, quorum.voters[i].id,
            quorum.voters[i].id == quorum.leader_id ? "leader" : "follower");
    }
}
