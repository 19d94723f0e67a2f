/* Drained brokers; see drained.h.
 *
 * A broker leaves the list by `drain --undo` or `unregister`, when `rebalance cancel` cancels a
 * move off it, or when it is empty and `rebalance apply` gives it replicas again. */
#include "cli/commands/rebalance/drained.h"

#include "cli/client/admin/configs.h"
#include "cli/client/admin/reassignments.h"
#include "base/search.h"

#define SETTING "craft.drained.brokers"

const struct wire_describe_brokers_response *drained_ask(struct cli *cli)
{
    struct wire_describe_brokers_request request;
    wire_init(&wire_msg_describe_brokers_request, &request);
    const void *body;
    enum err e = ask_try(cli, NULL, CLIENT_CALL(ASK_ACTIVE, DESCRIBE_BROKERS, 0, &request), &body);
    if (e == ERR_UNSUPPORTED_VERSION) {
        return NULL;
    }
    ask_need(cli, NULL, e);
    const struct wire_describe_brokers_response *response = body;
    return slice_is_null(response->balancer_state) ? NULL : response;
}

const struct wire_describe_brokers_response_brokers *
drained_find(const struct wire_describe_brokers_response *response, int32_t id)
{
    for (int32_t i = 0; response != NULL && i < response->brokers_count; i++) {
        if (response->brokers[i].broker_id == id) {
            return &response->brokers[i];
        }
    }
    return NULL;
}

enum err drained_set(struct cli *cli, int32_t id, bool is_drained)
{
    return configs_change(cli, (struct configs_key){METADATA_CONFIG_BROKER, "", SETTING},
                          is_drained ? METADATA_CONFIG_APPEND : METADATA_CONFIG_SUBTRACT,
                          slice_str(arena_printf(&cli->arena, "%" PRId32, id)));
}

bool drained_has_replicas(struct cli *cli, int32_t id)
{
    for (const struct wire_metadata_response_topics **at = cluster_topics(cli); *at != NULL; at++) {
        for (int32_t i = 0; i < (*at)->partitions_count; i++) {
            const struct wire_metadata_response_topics_partitions *p = &(*at)->partitions[i];
            if (ids_contain(p->replica_nodes, p->replica_nodes_count, id)) {
                return true;
            }
        }
    }
    return false;
}

static bool is_target(const struct parts *moves, int32_t id)
{
    for (int32_t i = 0; i < moves->count; i++) {
        if (ids_contain(moves->items[i].replicas, moves->items[i].replica_count, id)) {
            return true;
        }
    }
    return false;
}

/* `cause` follows "broker N". */
static void undo(struct cli *cli, int32_t id, const char *cause)
{
    enum err e = drained_set(cli, id, false);
    if (e == ERR_NONE) {
        cli_say(cli, "broker %" PRId32 " %s, so it is no longer drained", id, cause);
    } else {
        cli_say(cli, "broker %" PRId32 " %s, but stays in " SETTING ": %s", id, cause, err_name(e));
    }
}

void drained_undo_for(struct cli *cli, const struct parts *moves)
{
    const struct wire_describe_brokers_response *response = drained_ask(cli);
    for (int32_t i = 0; response != NULL && i < response->brokers_count; i++) {
        int32_t id = response->brokers[i].broker_id;
        if (!response->brokers[i].is_drained || !is_target(moves, id)) {
            continue;
        }
        cluster_ask(cli, NULL, 0);
        if (!drained_has_replicas(cli, id)) {
            undo(cli, id, "gets replicas");
        }
    }
}

static bool was_losing(const struct wire_list_partition_reassignments_response *running,
                       const struct parts *cancelled, int32_t id)
{
    for (int32_t i = 0; i < cancelled->count; i++) {
        const struct part *part = &cancelled->items[i];
        struct reassignment_move move;
        if (part->error == ERR_NONE &&
            reassignments_find(running, part->topic, part->partition, &move) &&
            ids_contain(move.removing.ids, move.removing.count, id)) {
            return true;
        }
    }
    return false;
}

void drained_undo_cancelled(struct cli *cli,
                            const struct wire_list_partition_reassignments_response *running,
                            const struct parts *cancelled)
{
    const struct wire_describe_brokers_response *response = drained_ask(cli);
    for (int32_t i = 0; response != NULL && i < response->brokers_count; i++) {
        int32_t id = response->brokers[i].broker_id;
        if (response->brokers[i].is_drained && was_losing(running, cancelled, id)) {
            undo(cli, id, "keeps its replicas");
        }
    }
}
