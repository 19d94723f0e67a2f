/* Findings about nodes that do not enforce the ACLs which other nodes do. Such a node often refuses
 * the observer's authentication too, so the brokers' probes count as well. */
#include "base/map.h"
#include "health/private.h"

static int8_t by_settings(const struct health_broker *broker)
{
    for (int32_t i = 0; broker->settings != NULL && i < broker->settings->configs_count; i++) {
        if (slice_eq_str(broker->settings->configs[i].name, "authorizer.class.name") &&
            !broker->settings->configs[i].is_sensitive) {
            return broker->settings->configs[i].value.len > 0 ? HEALTH_AUTHORIZER_ON
                                                              : HEALTH_AUTHORIZER_OFF;
        }
    }
    return HEALTH_AUTHORIZER_UNKNOWN;
}

static void note(struct map *by_id, struct arena *arena, int32_t id, int8_t authorizer)
{
    if (authorizer != HEALTH_AUTHORIZER_UNKNOWN && map_get(by_id, MAP_KEY(id)) == NULL) {
        struct wire_probed_link *node = ARENA_NEW(arena, struct wire_probed_link);
        *node = (struct wire_probed_link){.node_id = id, .authorizer = authorizer};
        map_put(by_id, MAP_KEY(node->node_id), node);
    }
}

/* A broker's own word comes first. */
static void gather(const struct evaluation *e, struct map *by_id)
{
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        if (broker->stats != NULL) {
            note(by_id, e->arena, broker->id, broker->stats->authorizer);
        }
        note(by_id, e->arena, broker->id, by_settings(broker));
    }
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct wire_describe_broker_stats_response *stats = e->facts->brokers[i].stats;
        for (int32_t k = 0; stats != NULL && k < stats->links_count; k++) {
            note(by_id, e->arena, stats->links[k].node_id, stats->links[k].authorizer);
        }
    }
}

static bool is(const struct map *by_id, int32_t id, enum health_authorizer authorizer)
{
    const struct wire_probed_link *node = map_get(by_id, MAP_KEY(id));
    return node != NULL && node->authorizer == (int8_t)authorizer;
}

void health_check_authorizers(const struct evaluation *e)
{
    struct map by_id = {0};
    const char *guarded = NULL;
    gather(e, &by_id);
    for (size_t i = 0; i < e->blame.node_count && guarded == NULL; i++) {
        int32_t id = e->blame.nodes[i]->id;
        guarded = is(&by_id, id, HEALTH_AUTHORIZER_ON) ? health_node_name(e, id) : NULL;
    }
    for (size_t i = 0; i < e->blame.node_count && guarded != NULL; i++) {
        int32_t id = e->blame.nodes[i]->id;
        if (is(&by_id, id, HEALTH_AUTHORIZER_OFF)) {
            health_fail(health_add(e->report, HEALTH_AUTHORIZER, health_node_name(e, id),
                                   "it has no authorizer, unlike %s: its clients need no ACLs",
                                   guarded),
                        id,
                        "give it the authorizer.class.name, super.users and listener security of "
                        "the other nodes, and restart it");
        }
    }
    map_fini(&by_id);
}
