/* Findings about settings that differ between brokers, have no effect, or limit throughput. */
#include <stdlib.h>

#include "base/grow.h"
#include "base/map.h"
#include "base/text.h"
#include "health/outlook.h"
#include "health/private.h"
#include "metadata/settings/roles.h"
#include "metadata/settings/unsupported.h"
#include "base/search.h"
#include "proto/kafka/wire.h"

/* What each node has its own value of. */
static const char *const own[] = {"advertised.listeners",
                                  "broker.id",
                                  "broker.rack",
                                  "controller.quorum.bootstrap.servers",
                                  "cordoned.log.dirs",
                                  "craft.http.listener",
                                  "listeners",
                                  "log.dir",
                                  "log.dirs",
                                  "metadata.log.dir",
                                  "node.id",
                                  "process.roles"};

static bool is_own(struct slice name)
{
    return strings_contain(own, ARRAY_LEN(own), name) || text_begins(name, "listener.name.") ||
           text_begins(name, "ssl.");
}

#define ENTRY struct wire_describe_configs_response_results_configs

struct health_setting health_setting_of(const struct wire_describe_configs_response_results *all,
                                        const char *name)
{
    struct health_setting found = {.source = SETTINGS_SOURCE_DEFAULT};
    for (int32_t i = 0; all != NULL && i < all->configs_count; i++) {
        const ENTRY *entry = &all->configs[i];
        if (slice_eq_str(entry->name, name)) {
            found = (struct health_setting){.value = entry->value, .source = entry->config_source};
            for (int32_t k = entry->synonyms_count - 1; k >= 0; k--) {
                if (entry->synonyms[k].source == SETTINGS_SOURCE_STATIC) {
                    found.in_file = entry->synonyms[k].value;
                    found.name_in_file = entry->synonyms[k].name;
                }
            }
        }
    }
    return found;
}

void health_request_settings(int32_t id, struct arena *arena,
                             struct wire_describe_configs_request *request)
{
    WIRE_ALLOC(request->resources, describe_configs_request_resources, arena, 1);
    request->resources->resource_type = METADATA_CONFIG_BROKER;
    request->resources->resource_name = slice_str(arena_printf(arena, "%" PRId32, id));
    request->resources->configuration_keys_count = -1;
}

struct metadata_ids health_dedicated_controllers(const struct health_facts *facts,
                                                 struct arena *arena)
{
    int32_t *ids = NULL;
    size_t count = 0;
    for (size_t i = 0; i < facts->broker_count; i++) {
        const struct wire_describe_broker_stats_response *stats = facts->brokers[i].stats;
        for (int32_t k = 0; stats != NULL && k < stats->links_count; k++) {
            const struct wire_probed_link *link = &stats->links[k];
            struct health_conditions said = {link->conditions, link->conditions_count};
            if (health_find_condition(said, WIRE_CONDITION_SETTING, NULL) != NULL &&
                health_find_broker(facts, link->node_id) == NULL &&
                !ids_contain(ids, (int32_t)count, link->node_id)) {
                ids = GROW(arena, ids, count);
                ids[count++] = link->node_id;
                qsort(ids, count, sizeof *ids, order_i32);
            }
        }
    }
    return (struct metadata_ids){ids, count};
}

struct health_setting health_controller_setting(const struct health_facts *facts, int32_t id,
                                                const char *name)
{
    struct health_conditions said = health_probed_conditions(facts, id, true);
    struct health_setting found = {.source = SETTINGS_SOURCE_DEFAULT};
    for (int32_t i = 0; i < said.count; i++) {
        struct slice key;
        struct slice value = said.items[i].detail;
        if (said.items[i].kind == WIRE_CONDITION_SETTING && text_item(&value, '=', &key) &&
            slice_eq_str(key, name)) {
            found.source = (int8_t)said.items[i].value;
            found.value = value;
            found.in_file = found.source == SETTINGS_SOURCE_STATIC ? value : SLICE_NULL;
        }
    }
    bool is_hidden = !slice_is_null(found.value) && found.source != SETTINGS_SOURCE_BROKER;
    for (size_t i = 0; is_hidden && i < facts->broker_count; i++) {
        struct health_setting stored = health_setting_of(facts->brokers[i].settings, name);
        if (stored.source == SETTINGS_SOURCE_CLUSTER) {
            stored.in_file = found.in_file;
            return stored;
        }
    }
    return found;
}

/* Clients are shown the broker's value, and get the controller's. A setting that only controllers
 * read belongs into their files alone, unless topics describe it. */
static void compare_controller(const struct evaluation *e, const struct health_broker *broker,
                               int32_t id)
{
    static const char *const names[] = {WIRE_CONTROLLER_SETTINGS};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct health_setting shown = health_setting_of(broker->settings, names[i]);
        struct health_setting used = health_controller_setting(e->facts, id, names[i]);
        bool is_shared = settings_roles_of(names[i]) != SETTINGS_CONTROLLER ||
                         settings_find(SETTINGS_TOPIC, slice_str(names[i])) != NULL;
        if (!slice_is_null(shown.value) && !slice_is_null(used.value) &&
            !text_eq_any_case(shown.value, used.value) &&
            (shown.source == SETTINGS_SOURCE_STATIC ||
             (used.source == SETTINGS_SOURCE_STATIC && is_shared))) {
            health_warn(health_add(e->report, HEALTH_SETTINGS, health_node_name(e, id),
                                   "%s is \"%.*s\" there and \"%.*s\" on broker %" PRId32, names[i],
                                   SLICE_ARG(used.value), SLICE_ARG(shown.value), broker->id),
                        "controller_differs", HEALTH_NOBODY,
                        "the controller acts on its own value, and clients are shown the broker's: "
                        "make the files agree, and restart the nodes whose file has changed");
        }
    }
}

/* A stored value hides the file's, and the controller stores the first value that it sees. */
static void check_minimum(const struct evaluation *e, const struct health_broker *broker)
{
    struct health_setting minimum = health_setting_of(broker->settings, HEALTH_MIN_ISR);
    int64_t wanted = text_digits(minimum.in_file, INT32_MAX);
    if (wanted <= text_digits(minimum.value, INT32_MAX)) {
        return;
    }
    health_warn(health_add(e->report, HEALTH_SETTINGS, health_node_name(e, broker->id),
                           "its file has " HEALTH_MIN_ISR "=%" PRId64 ", but %.*s is in effect",
                           wanted, SLICE_ARG(minimum.value)),
                "min_isr_overridden", HEALTH_NOBODY, "a value that the cluster stores comes first");
    struct slice line = slice_str(arena_printf(e->arena, HEALTH_MIN_ISR "=%" PRId64, wanted));
    health_advise(
        e->report, "store the file's value",
        minimum.source == SETTINGS_SOURCE_CLUSTER
            ? HINT("config set defaults", .names = {line})
            : HINT("config set broker", .names = {slice_str(health_number(e, broker->id)), line}));
}

/* Apache Kafka and craft have other defaults, and one may show no value where the other shows that
 * of a fallback. A migration also changes how a broker finds the controller and its ACLs. */
static bool is_comparable_across_vendors(const ENTRY *a, const ENTRY *b)
{
    static const char *const changed[] = {"controller.",
                                          "control.plane.",
                                          "zookeeper.",
                                          "craft.",
                                          "authorizer.class.name",
                                          "inter.broker.protocol.version",
                                          "log.message.format.version",
                                          "listener.security.protocol.map"};
    bool is_comparable = !slice_is_null(a->value) && !slice_is_null(b->value) &&
                         (a->config_source != SETTINGS_SOURCE_DEFAULT ||
                          b->config_source != SETTINGS_SOURCE_DEFAULT);
    for (size_t i = 0; i < ARRAY_LEN(changed) && is_comparable; i++) {
        is_comparable = memmem(a->name.data, a->name.len, changed[i], strlen(changed[i])) == NULL;
    }
    return is_comparable;
}

/* Why the value that the broker shows is not the one that it uses, or NULL. */
static const char *no_effect_reason(const struct health_broker *broker, const ENTRY *entry)
{
    bool is_dynamic = entry->config_source == SETTINGS_SOURCE_BROKER ||
                      entry->config_source == SETTINGS_SOURCE_CLUSTER;
    return is_dynamic && broker->vendor == WIRE_VENDOR_CRAFT
               ? settings_no_effect_reason(SETTINGS_SERVER, entry->name)
               : NULL;
}

/* A fixed size, as in Kafka's sample file, turns the kernel's autotuning off. */
static bool is_small_socket_buffer(const ENTRY *entry, struct arena *arena)
{
    enum { AUTOTUNED_BYTES = 4 << 20 }; /* Linux's default limit for sending */
    if (entry->config_source != SETTINGS_SOURCE_STATIC ||
        !(slice_eq_str(entry->name, "socket.send.buffer.bytes") ||
          slice_eq_str(entry->name, "socket.receive.buffer.bytes"))) {
        return false;
    }
    int64_t bytes = strtoll(arena_str(arena, entry->value), NULL, 10);
    return bytes > 0 && bytes < AUTOTUNED_BYTES;
}

/* These are no warnings: most migrated clusters have such values, and few are harmed by them. */
static void note_tuning(const struct evaluation *e, const struct health_broker *broker)
{
    const char *target = arena_printf(e->arena, "broker %" PRId32, broker->id);
    for (int32_t i = 0; broker->settings != NULL && i < broker->settings->configs_count; i++) {
        const ENTRY *entry = &broker->settings->configs[i];
        const char *reason = no_effect_reason(broker, entry);
        if (reason != NULL) {
            health_add(e->report, HEALTH_SETTINGS, target, "the dynamic %.*s has no effect: %s",
                       SLICE_ARG(entry->name), reason);
        } else if (is_small_socket_buffer(entry, e->arena)) {
            health_add(e->report, HEALTH_SETTINGS, target,
                       "%.*s=%.*s slows distant followers and clients; -1 lets the kernel size it",
                       SLICE_ARG(entry->name), SLICE_ARG(entry->value));
        }
    }
}

/* The first broker of a vendor. */
struct reference {
    const struct health_broker *broker;
    struct map entries; /* by name */
};

/* A setting that only one of the two knows, as during an upgrade, is no difference. */
static void compare(const struct evaluation *e, const struct reference *first,
                    const struct health_broker *other)
{
    for (int32_t i = 0; i < other->settings->configs_count; i++) {
        const ENTRY *entry = &other->settings->configs[i];
        const ENTRY *expected = map_get(&first->entries, entry->name);
        if (expected != NULL && slice_cmp(expected->value, entry->value) != 0 &&
            !is_own(entry->name) && no_effect_reason(other, entry) == NULL &&
            no_effect_reason(first->broker, expected) == NULL &&
            (first->broker->vendor == other->vendor ||
             is_comparable_across_vendors(expected, entry))) {
            health_warn(health_add(e->report, HEALTH_SETTINGS, "all brokers",
                                   "%.*s is \"%.*s\" on broker %" PRId32
                                   " and \"%.*s\" on broker %" PRId32,
                                   SLICE_ARG(entry->name), SLICE_ARG(expected->value),
                                   first->broker->id, SLICE_ARG(entry->value), other->id),
                        "settings_differ", HEALTH_NOBODY,
                        "what a client gets depends on the broker: give all of them the same "
                        "value, in their files or as a dynamic setting");
            struct slice ids[] = {slice_str(health_number(e, first->broker->id)),
                                  slice_str(health_number(e, other->id))};
            const ENTRY *entries[] = {expected, entry};
            for (size_t k = 0; k < ARRAY_LEN(entries); k++) {
                if (entries[k]->config_source == SETTINGS_SOURCE_BROKER) {
                    health_advise(e->report, "remove the value that only this broker has",
                                  HINT("config unset broker", .names = {ids[k], entry->name}));
                }
            }
        }
    }
}

void health_check_settings(const struct evaluation *e)
{
    size_t count_before = e->report->count;
    struct reference of_vendor[WIRE_VENDOR_OTHER + 1] = {{.broker = NULL}};
    const struct reference *first = NULL;
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        const struct health_broker *broker = &e->facts->brokers[i];
        struct reference *own_kind = &of_vendor[broker->vendor];
        health_note_missing(e, HEALTH_SETTINGS, broker, broker->settings_error);
        if (broker->settings == NULL || broker->is_fenced) {
            continue;
        }
        check_minimum(e, broker);
        if (own_kind->broker != NULL) {
            compare(e, own_kind, broker);
            continue;
        }
        own_kind->broker = broker;
        for (int32_t k = 0; k < broker->settings->configs_count; k++) {
            ENTRY *entry = &broker->settings->configs[k];
            map_put(&own_kind->entries, entry->name, entry);
        }
        if (first == NULL) {
            first = own_kind;
        } else {
            compare(e, first, broker);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(of_vendor); i++) {
        map_fini(&of_vendor[i].entries);
    }
    struct metadata_ids controllers = health_dedicated_controllers(e->facts, e->arena);
    for (size_t i = 0; first != NULL && i < controllers.count; i++) {
        compare_controller(e, first->broker, controllers.items[i]);
    }
    if (first != NULL && e->report->count == count_before) {
        health_add(e->report, HEALTH_SETTINGS, "all brokers", "consistent");
    }
    for (size_t i = 0; i < e->facts->broker_count; i++) {
        note_tuning(e, &e->facts->brokers[i]);
    }
}
