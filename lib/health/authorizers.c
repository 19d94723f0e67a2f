/* Findings about nodes that do not enforce ACLs. A node without an authorizer often refuses the
 * observer's authentication too, so the brokers' probes count as well. */
#include "base/map.h"
#include "base/text.h"
#include "health/private.h"

static int8_t by_settings(const struct health_broker *broker)
{
    struct slice name = health_setting_of(broker->settings, "authorizer.class.name").value;
    if (slice_is_null(name)) {
        return HEALTH_AUTHORIZER_UNKNOWN;
    }
    return name.len > 0 ? HEALTH_AUTHORIZER_ON : HEALTH_AUTHORIZER_OFF;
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

/* `users` is a value of super.users, or null. */
static bool has_anonymous(struct slice users)
{
    for (struct slice user; text_item(&users, ';', &user);) {
        if (slice_eq_str(text_strip(user, " \t"), "User:ANONYMOUS")) {
            return true;
        }
    }
    return false;
}

static void check_super_users(const struct evaluation *e, const struct health_broker *broker)
{
    if (by_settings(broker) == HEALTH_AUTHORIZER_ON &&
        has_anonymous(health_setting_of(broker->settings, "super.users").value)) {
        health_warn(health_add(e->report, HEALTH_AUTHORIZER, health_node_name(e, broker->id),
                               "User:ANONYMOUS is a super user, so ACLs do not apply on a listener "
                               "without authentication"),
                    "anonymous_super_user", HEALTH_NOBODY,
                    "once nodes and clients authenticate, remove it from super.users on brokers "
                    "and controllers, and restart them");
    }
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
                        "no_authorizer", id,
                        "give it the authorizer.class.name, super.users and listener security of "
                        "the other nodes, and restart it");
        }
    }
    map_fini(&by_id);
    /* Nodes that replicate in plaintext need this super user, so it raises no alert. */
    for (size_t i = 0; i < e->facts->broker_count && !e->facts->by_node; i++) {
        check_super_users(e, &e->facts->brokers[i]);
    }
}
