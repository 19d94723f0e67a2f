/* See running.h. */
#include "migrate/running.h"

#include <fnmatch.h>

#include "base/system.h"
#include "base/text.h"
#include "metadata/metadata.h"
#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "migrate/convert.h"
#include "migrate/tree/doc.h"
#include "migrate/tree/image.h"
#include "migrate/tree/support.h"

bool migrate_registered_address(const struct migrate_znode *registration, const char *listener,
                                struct arena *arena, struct metadata_address *out)
{
    json_t *root = doc_parse(registration);
    const json_t *endpoints = json_object_get(root, "endpoints");
    const char *prefix = arena_printf(arena, "%s://", listener);
    bool is_found = false;
    for (size_t i = 0; i < json_array_size(endpoints) && !is_found; i++) {
        const char *text = json_string_value(json_array_get(endpoints, i));
        is_found = text != NULL && strncasecmp(text, prefix, strlen(prefix)) == 0 &&
                   metadata_address_parse(arena, slice_str(text + strlen(prefix)), out) &&
                   out->host[0] != '\0' && out->port > 0;
    }
    json_decref(root);
    return is_found;
}

static const struct setting *row_of(const char *name)
{
    return settings_find_prefixed(SETTINGS_SERVER, slice_str(name));
}

static const char *shown(const char *value)
{
    return value == NULL ? "no value" : value;
}

/* ---- from the running broker ---- */

/* The entry itself has the value in effect, which may be a dynamic one or that of a synonym. */
static bool find_value(const struct wire_describe_configs_response_results_configs *entry,
                       enum settings_source source, struct slice *value)
{
    for (int32_t i = 0; i < entry->synonyms_count; i++) {
        if (entry->synonyms[i].source == (int8_t)source &&
            slice_cmp(entry->synonyms[i].name, entry->name) == 0) {
            *value = entry->synonyms[i].value;
            return true;
        }
    }
    return false;
}

static bool file_has(const struct migrate_broker *broker, const char *name, const char *value)
{
    const struct setting *row = settings_find(SETTINGS_SERVER, slice_str(name));
    return text_is_same(settings_lines_get(&broker->lines, name), value) ||
           (row != NULL && value != NULL &&
            text_is_same(settings_given(broker->settings, row), value));
}

static void adopt_hidden(struct migrate_broker *broker, const char *name, const char *of_craft,
                         const char *ignored, struct migrate_findings *findings)
{
    const struct setting *row = row_of(name);
    if ((row != NULL && !row->has_effect) || settings_lines_get(&broker->lines, name) != NULL) {
        return;
    }
    if (row == NULL) {
        (void)migrate_find_unknown_access(findings, migrate_broker_about(broker, name, findings),
                                          name, ignored);
    } else if (of_craft != NULL) {
        migrate_broker_set(broker, name, of_craft, findings);
    } else {
        migrate_find(findings, MIGRATE_STOP, migrate_broker_about(broker, name, findings),
                     "the running broker has it, but does not show its value. Add it to this file "
                     "or to craft's, and run `craft migrate plan --write` again");
    }
}

static void adopt(struct migrate_broker *broker,
                  const struct wire_describe_configs_response_results_configs *entry,
                  const struct settings_lines *of_craft, const char *ignored,
                  struct migrate_findings *findings)
{
    const char *name = arena_str(&broker->arena, entry->name);
    struct slice text = SLICE_NULL;
    if (find_value(entry, SETTINGS_SOURCE_STATIC, &text) && slice_is_null(text)) {
        adopt_hidden(broker, name, settings_lines_get(of_craft, name), ignored, findings);
        return;
    }
    const char *value = slice_is_null(text) ? NULL : arena_str(&broker->arena, settings_trim(text));
    if (file_has(broker, name, value)) {
        return;
    }
    if (strcmp(name, "log.dirs") == 0 || strcmp(name, "log.dir") == 0) {
        migrate_find(findings, MIGRATE_STOP, migrate_broker_about(broker, name, findings),
                     "the running broker has %s. Give that with --override, to each command",
                     shown(value));
        return;
    }
    migrate_find(findings, MIGRATE_CHANGE, migrate_broker_about(broker, name, findings),
                 "the running broker has %s, unlike the file, and craft must have the same",
                 shown(value));
    migrate_broker_set(broker, name, value, findings);
}

/* Apache Kafka 3 does not know these names, and hides the values of unknown ones. */
static void drop_unknown_addresses(struct migrate_broker *broker,
                                   const struct wire_describe_configs_response_results *described,
                                   struct migrate_findings *findings)
{
    static const char *const names[] = {"host.name", "port", "advertised.host.name",
                                        "advertised.port"};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        bool is_known = false;
        for (int32_t k = 0; k < described->configs_count; k++) {
            is_known |= slice_eq_str(described->configs[k].name, names[i]) &&
                        !described->configs[k].is_sensitive;
        }
        if (!is_known && settings_lines_get(&broker->lines, names[i]) != NULL) {
            migrate_broker_set(broker, names[i], NULL, findings);
            migrate_find(findings, MIGRATE_NOTE, migrate_broker_about(broker, names[i], findings),
                         "the running broker ignores it, and so does craft");
        }
    }
}

void migrate_adopt_running(struct migrate_broker *broker,
                           const struct wire_describe_configs_response_results *described,
                           const struct settings_lines *of_craft, const char *ignored,
                           struct migrate_findings *findings)
{
    for (int32_t i = 0; i < described->configs_count; i++) {
        struct slice name = described->configs[i].name;
        bool is_id = slice_eq_str(name, "broker.id") || slice_eq_str(name, "node.id");
        bool is_waived = described->configs[i].is_sensitive && settings_is_ignored(ignored, name);
        if (slice_eq_str(name, "inter.broker.protocol.version")) {
            broker->protocol_version = arena_str(&broker->arena, described->configs[i].value);
        }
        if (slice_eq_str(name, "log.message.format.version")) {
            broker->message_format = arena_str(&broker->arena, described->configs[i].value);
        }
        if (!is_id && !is_waived && !migrate_setting_has_ended(arena_str(&broker->arena, name))) {
            adopt(broker, &described->configs[i], of_craft, ignored, findings);
        }
    }
    drop_unknown_addresses(broker, described, findings);
}

/* ---- from ZooKeeper ---- */

/* The image has both bounds where ZooKeeper may have only their predecessor. */
static bool may_be_derived(struct slice name)
{
    const struct migrate_time_limits *limits = migrate_time_limits(false);
    return slice_eq_str(name, limits->bounds[0]) || slice_eq_str(name, limits->bounds[1]);
}

/* A password is hidden, and a placeholder may be shown resolved. */
static bool uses(const struct wire_describe_configs_response_results_configs *entry,
                 enum settings_source source, struct slice stored)
{
    struct slice used;
    return find_value(entry, source, &used) &&
           (slice_is_null(used) || slice_eq(settings_trim(used), settings_trim(stored)) ||
            text_has(stored, "${"));
}

void migrate_check_stored(const struct migrate_broker *broker,
                          const struct wire_describe_configs_response_results *described,
                          const struct metadata_image *image, const char *ignored,
                          struct migrate_findings *findings)
{
    const char *id = arena_printf(&findings->arena, "%" PRId32, broker->id);
    for (int32_t i = 0; i < described->configs_count; i++) {
        struct slice name = described->configs[i].name;
        const struct setting *row = settings_find_prefixed(SETTINGS_SERVER, name);
        struct slice stored =
            metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(id), name);
        bool for_all = slice_is_null(stored);
        if (for_all) {
            stored = metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(""), name);
        }
        if (slice_is_null(stored) || row == NULL || !row->has_effect ||
            !settings_applies_if_stored(row, for_all) || may_be_derived(name) ||
            settings_is_ignored(ignored, name) ||
            uses(&described->configs[i], for_all ? SETTINGS_SOURCE_CLUSTER : SETTINGS_SOURCE_BROKER,
                 stored)) {
            continue;
        }
        migrate_find(findings, MIGRATE_STOP,
                     slice_str(arena_printf(&findings->arena, "/config/brokers/%s",
                                            for_all ? "<default>" : id)),
                     "the running broker does not use this value of %.*s, but craft would. Remove "
                     "it from the znode. If it is intended, say --ignore %.*s",
                     SLICE_ARG(name), SLICE_ARG(name));
    }
}

/* The settings by which craft would listen. The caller frees them. */
static struct settings *with_listeners(struct migrate_broker *broker,
                                       const struct metadata_image *image)
{
    static const char *const names[] = {"listeners", "advertised.listeners"};
    struct migrate_findings unused = {.items = NULL};
    struct migrate_conversion conversion = {.arena = &broker->arena, .findings = &unused};
    struct settings_lines lines = migrate_convert_broker(&conversion, broker);
    struct settings *settings = settings_in_effect(broker->settings, image, broker->id);
    struct buf why = {0};
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = settings_lines_get(&lines, names[i]);
        if (value != NULL && !settings_is_set(settings, names[i])) {
            (void)!settings_set(settings, slice_str(names[i]), slice_str(value), broker->file,
                                &why);
        }
    }
    buf_fini(&why);
    migrate_findings_fini(&unused);
    return settings;
}

/* Listeners that cannot be read are left to migrate_check_start(). */
static bool advertises_elsewhere(const struct settings *settings,
                                 const struct migrate_znode *registration, struct arena *arena)
{
    struct metadata_listener *listeners = NULL;
    struct buf why = {0};
    char own_host[SYSTEM_HOST_BYTES];
    int count = 0;
    bool differs = false;
    bool is_read = metadata_listeners_read(settings, arena, &listeners, &count, &why) == ERR_NONE;
    system_host_name(own_host);
    for (int i = 0; is_read && i < count; i++) {
        struct metadata_address ours = listeners[i].advertised;
        struct metadata_address theirs;
        differs |= migrate_registered_address(registration, listeners[i].name, arena, &theirs) &&
                   (theirs.port != ours.port ||
                    strcasecmp(theirs.host, ours.host[0] == '\0' ? own_host : ours.host) != 0);
    }
    buf_fini(&why);
    return differs;
}

void migrate_adopt_endpoints(struct migrate_broker *broker,
                             const struct migrate_znode *registration,
                             const struct metadata_image *image, struct migrate_findings *findings)
{
    static const char name[] = "advertised.listeners";
    struct settings *settings = with_listeners(broker, image);
    if (advertises_elsewhere(settings, registration, &broker->arena)) {
        json_t *root = doc_parse(registration);
        const json_t *endpoints = json_object_get(root, "endpoints");
        const char *all = "";
        for (size_t i = 0; i < json_array_size(endpoints); i++) {
            const char *text = json_string_value(json_array_get(endpoints, i));
            all = text == NULL ? all
                               : arena_printf(&broker->arena, "%s%s%s", all,
                                              all[0] == '\0' ? "" : ",", text);
        }
        json_decref(root);
        migrate_broker_set(broker, name, all, findings);
        migrate_find(findings, MIGRATE_CHANGE, migrate_broker_about(broker, name, findings),
                     "the running broker has registered %s, and craft must advertise the same",
                     all);
    }
    settings_free(settings);
}

static bool is_of_security(const struct setting *row)
{
    return row != NULL &&
           (fnmatch("ssl.*", row->name, 0) == 0 || fnmatch("sasl.*", row->name, 0) == 0);
}

void migrate_adopt_passwords(struct migrate_broker *broker, const struct metadata_image *image,
                             struct migrate_findings *findings)
{
    struct arena *arena = &broker->arena;
    const struct metadata_config_resource *own = metadata_config_resource(
        image, METADATA_CONFIG_BROKER, slice_str(arena_printf(arena, "%" PRId32, broker->id)));
    bool is_needed = false;
    for (size_t i = 0; own != NULL && i < own->count; i++) {
        const char *name = arena_str(arena, own->entries[i].name);
        const struct setting *row = row_of(name);
        is_needed |= is_of_security(row) && row->type == SETTINGS_PASSWORD &&
                     settings_lines_get(&broker->lines, name) == NULL &&
                     settings_lines_get(&broker->lines, row->name) == NULL;
    }
    for (size_t i = 0; is_needed && i < own->count; i++) {
        const char *name = arena_str(arena, own->entries[i].name);
        if (is_of_security(row_of(name))) {
            migrate_broker_set(broker, name, arena_str(arena, own->entries[i].value), findings);
            migrate_find(findings, MIGRATE_CHANGE, migrate_broker_about(broker, name, findings),
                         "craft needs it to start, so its file must have the value from ZooKeeper");
        }
    }
}

/* ---- beside craft's file ---- */

static bool may_differ(const struct migrate_broker *of_craft, const char *name, struct arena *arena)
{
    static const char *const patterns[] = {"craft.*",         "controller.*",
                                           "metadata.*",      "*.controller.*",
                                           "broker.*.ms",     "broker.id",
                                           "node.id",         "process.roles",
                                           "log.dir*",        "listener.security.protocol.map",
                                           "*.threads*",      "num.replica.fetchers",
                                           "socket.*",        "ssl.*store.*",
                                           "config.providers"};
    const struct setting *row = row_of(name);
    if (row == NULL || !row->has_effect || row->type == SETTINGS_PASSWORD ||
        migrate_setting_has_ended(name)) {
        return true;
    }
    bool may = false;
    for (size_t i = 0; i < ARRAY_LEN(patterns); i++) {
        may |= fnmatch(patterns[i], row->name, 0) == 0;
    }
    for (char **at = settings_list(of_craft->settings, "controller.listener.names", arena);
         *at != NULL; at++) {
        may |= fnmatch(arena_printf(arena, "listener.name.%s.*", *at), name, FNM_CASEFOLD) == 0;
    }
    return may;
}

/* A listener's setting has no default of its own. */
static const char *value_in(const struct settings_lines *lines, const char *name)
{
    const char *value = settings_lines_get(lines, name);
    const struct setting *row = settings_find(SETTINGS_SERVER, slice_str(name));
    return value != NULL || row == NULL ? value : row->default_text;
}

void migrate_compare_settings(const struct settings_lines *expected,
                              const struct migrate_broker *of_craft, const char *ignored,
                              struct migrate_findings *findings)
{
    const struct settings_lines *given = &of_craft->lines;
    struct map seen = {0};
    for (size_t i = 0; i < expected->count + given->count; i++) {
        const char *name =
            i < expected->count ? expected->items[i].name : given->items[i - expected->count].name;
        if (map_put(&seen, slice_str(name), &seen) == NULL &&
            !text_is_same(value_in(expected, name), value_in(given, name)) &&
            !settings_is_ignored(ignored, slice_str(name)) &&
            !may_differ(of_craft, name, &findings->arena)) {
            migrate_find(
                findings, MIGRATE_STOP, migrate_broker_about(of_craft, name, findings),
                "craft would have %s, but Apache Kafka's settings call for %s. If Apache Kafka is "
                "down, repeat its --override here. Otherwise run `craft migrate plan --write` "
                "again and restart the controllers. If it is intended, say --ignore %s",
                shown(value_in(given, name)), shown(value_in(expected, name)), name);
        }
    }
    map_fini(&seen);
}
