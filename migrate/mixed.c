/* The order of a move node by node, and what craft has of Apache Kafka's; see mixed.h. */
#include "migrate/mixed.h"

#include "base/text.h"
#include "metadata/features/levels.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "metadata/features/supported.h"
#include "migrate/tree/support.h"
#include "proto/kafka/messages.h"

#define STANDARD_AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
#define RESULT struct wire_describe_configs_response_results
#define CONFIG struct wire_describe_configs_response_results_configs

/* ---- the order ---- */

size_t migrate_mixed_count(const struct migrate_mixed *cluster, enum migrate_maker maker)
{
    size_t count = 0;
    for (size_t i = 0; i < cluster->count; i++) {
        count += cluster->nodes[i].maker == maker;
    }
    return count;
}

static const struct migrate_node *find_away(const struct migrate_mixed *cluster)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].is_away) {
            return &cluster->nodes[i];
        }
    }
    return NULL;
}

/* One process can be broker and controller: then both have its id. */
static bool is_leading(const struct migrate_mixed *cluster, int32_t id)
{
    for (size_t i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].is_leader && cluster->nodes[i].id == id) {
            return true;
        }
    }
    return false;
}

static const struct migrate_node *find_made_by(const struct migrate_mixed *cluster,
                                               enum migrate_maker maker)
{
    const struct migrate_node *leader = NULL;
    for (size_t i = 0; i < cluster->count; i++) {
        const struct migrate_node *node = &cluster->nodes[i];
        if (node->maker == maker && !is_leading(cluster, node->id)) {
            return node;
        }
        leader = leader == NULL && node->maker == maker ? node : leader;
    }
    return leader;
}

struct migrate_next migrate_mixed_next(const struct migrate_mixed *cluster)
{
    const struct migrate_node *away = find_away(cluster);
    const struct migrate_node *old = find_made_by(cluster, MIGRATE_APACHE);
    const struct migrate_node *unknown = find_made_by(cluster, MIGRATE_SOMEBODY);
    if (away != NULL) {
        return (struct migrate_next){MIGRATE_START, away};
    }
    if (old != NULL && (!old->is_controller || unknown == NULL)) {
        return cluster->obstacle == NULL ? (struct migrate_next){MIGRATE_MOVE, old}
                                         : (struct migrate_next){MIGRATE_WAIT, NULL};
    }
    /* The way back stays until the last node that moved has caught up. */
    if (cluster->under_replicated > 0 || cluster->without_leader > 0) {
        return (struct migrate_next){MIGRATE_WAIT, NULL};
    }
    if (unknown != NULL) {
        return (struct migrate_next){MIGRATE_ASK, unknown};
    }
    return (struct migrate_next){cluster->is_craft_encoding ? MIGRATE_DONE : MIGRATE_FINALIZE,
                                 NULL};
}

/* ---- features ---- */

void migrate_mixed_feature(struct slice name, int16_t level, const char *servers,
                           struct migrate_findings *findings)
{
    struct metadata_supported supported;
    metadata_supported_init(&supported);
    const struct metadata_supported_feature *row = metadata_supported_find(&supported, name);
    if (row == NULL && level > 0) {
        migrate_find(findings, MIGRATE_STOP, name,
                     "craft does not have this feature, and controllers register no node without "
                     "it. Switch it off, with all that needs it: "
                     "craft feature downgrade %.*s=0 %s",
                     SLICE_ARG(name), servers);
    } else if (row != NULL && level > row->max) {
        migrate_find(findings, MIGRATE_STOP, name,
                     "is at level %d, craft has levels up to %d: "
                     "craft feature downgrade %.*s=%d %s",
                     level, row->max, SLICE_ARG(name), row->max, servers);
    } else if (row != NULL && level < row->min) {
        migrate_find(findings, MIGRATE_STOP, name,
                     "is at level %d, craft has levels from %d on: "
                     "craft feature upgrade %.*s=%d %s",
                     level, row->min, SLICE_ARG(name), row->min, servers);
    }
}

/* ---- settings ---- */

/* Those that decide about what clients may do, or where records are. */
static const struct {
    const char *name;
    const char *harmless; /* the value with which craft does the same */
    enum migrate_severity severity;
    const char *text;
} special[] = {
    {"authorizer.class.name", STANDARD_AUTHORIZER, MIGRATE_STOP,
     "craft has " STANDARD_AUTHORIZER " alone: the rules must be ACLs of the cluster first. "
     "For ACLs with groups, set craft.authorizer.groups.file"},
    {"remote.log.storage.system.enable", "false", MIGRATE_STOP,
     "craft cannot read Kafka's remote tier: bring the records back into the log directories "
     "first"},
};

/* True: nothing more is to be said. */
static bool find_special(struct slice name, struct slice value, struct migrate_findings *findings)
{
    for (size_t i = 0; i < ARRAY_LEN(special); i++) {
        if (!slice_eq_str(name, special[i].name)) {
            continue;
        }
        bool is_harmless =
            slice_is_null(value) || value.len == 0 ||
            (special[i].harmless != NULL && slice_eq_str(value, special[i].harmless));
        if (!is_harmless) {
            migrate_find(findings, special[i].severity, name, "%s", special[i].text);
        }
        return true;
    }
    return false;
}

/* craft registers a name that is spelled alike throughout as it is; Kafka's nodes want capitals. */
static bool has_small_listener(struct slice name, struct slice value)
{
    struct slice item;
    while (slice_eq_str(name, "listeners") && settings_next_item(&value, &item)) {
        for (size_t i = 0; i < item.len && item.data[i] != ':'; i++) {
            if (item.data[i] >= 'a' && item.data[i] <= 'z') {
                return true;
            }
        }
    }
    return false;
}

/* What craft says of it, as if it stood in its own file. */
static void find_usual(struct slice name, struct slice value, struct buf *idle,
                       struct migrate_findings *findings)
{
    const struct setting *row = settings_find(SETTINGS_SERVER, name);
    const char *unsupported = settings_unsupported_reason(SETTINGS_SERVER, name, value);
    struct settings *settings = settings_new();
    struct buf why = {0};
    if (settings_set(settings, name, value, "craft refuses it", &why) != ERR_NONE) {
        migrate_find(findings, MIGRATE_CHANGE, name, "%.*s", SLICE_ARG(buf_slice(&why)));
    } else if (unsupported != NULL) {
        settings_put_unsupported(name, unsupported, &why);
        migrate_find(findings, MIGRATE_LOSS, name, "%.*s", SLICE_ARG(buf_slice(&why)));
    } else if (has_small_listener(name, value)) {
        migrate_find(
            findings, MIGRATE_CHANGE, name,
            "write the listener names in capitals, which is how Apache Kafka's nodes look them up");
    } else if (row == NULL ? settings_notes(settings).len > 0 : !row->has_effect) {
        buf_printf(idle, "%s%.*s", idle->len == 0 ? "" : ", ", SLICE_ARG(name));
    }
    buf_fini(&why);
    settings_free(settings);
}

static bool find_unknown_access(struct slice name, const char *ignored,
                                struct migrate_findings *findings)
{
    return settings_find_prefixed(SETTINGS_SERVER, name) == NULL &&
           migrate_find_unknown_access(findings, name, arena_str(&findings->arena, name), ignored);
}

static void check_setting(struct slice name, struct slice value, const char *ignored,
                          struct buf *idle, struct migrate_findings *findings)
{
    bool is_hidden = slice_is_null(value) && settings_find(SETTINGS_SERVER, name) != NULL;
    bool is_idle = settings_list_has(buf_slice(idle), arena_str(&findings->arena, name));
    if (!is_hidden && !migrate_is_found(findings, name) && !is_idle &&
        !find_special(name, value, findings) && !find_unknown_access(name, ignored, findings)) {
        find_usual(name, slice_is_null(value) ? slice_str("") : value, idle, findings);
    }
}

/* Without a listener's prefix `auth` is for all listeners, and any of them may be meant. */
static bool lacks_truststore(const RESULT *result, const CONFIG *auth, struct arena *arena)
{
    static const char name[] = "ssl.client.auth";
    if (!text_ends(auth->name, name) || slice_is_null(auth->value) ||
        text_eq_any_case(auth->value, slice_str("none"))) {
        return false;
    }
    const char *own = arena_printf(arena, "%.*sssl.truststore.",
                                   (int)(auth->name.len - strlen(name)), auth->name.data);
    bool lacks = true;
    for (const CONFIG *c = result->configs; c < result->configs + result->configs_count; c++) {
        lacks &= c->config_source == SETTINGS_SOURCE_DEFAULT ||
                 !(text_has(c->name, own) || text_begins(c->name, "ssl.truststore.")) ||
                 !(text_ends(c->name, ".location") || text_ends(c->name, ".certificates"));
    }
    return lacks;
}

void migrate_mixed_settings(const RESULT *result, const char *ignored, struct buf *idle,
                            struct migrate_findings *findings)
{
    for (const CONFIG *c = result->configs; c < result->configs + result->configs_count; c++) {
        if (c->config_source == SETTINGS_SOURCE_DEFAULT) {
            continue;
        }
        if (lacks_truststore(result, c, &findings->arena) && !migrate_is_found(findings, c->name)) {
            migrate_find(findings, MIGRATE_CHANGE, c->name,
                         "craft does not start if a listener verifies clients without a "
                         "truststore. Set ssl.truststore.location to the CAs of its clients");
        }
        check_setting(c->name, c->value, ignored, idle, findings);
        migrate_find_stricter(findings, c->name, c->value,
                              c->config_source != SETTINGS_SOURCE_STATIC);
    }
}
