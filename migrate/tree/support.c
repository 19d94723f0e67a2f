/* See support.h. */
#include "migrate/tree/support.h"

#include <ctype.h>

#include "metadata/settings/rows.h"
#include "metadata/settings/unsupported.h"
#include "migrate/tree/doc.h"
#include "migrate/tree/reading.h"

enum { NAMES_SHOWN = 10 };

/* Many znodes of which the same is to be said. */
struct tally {
    struct tally *next;
    const char *subject;
    size_t count;
    const char *names; /* of the first ones */
};

struct survey {
    const struct migrate_tree *tree;
    const char *ignored;
    struct migrate_findings *findings;
    struct arena arena;
    struct tally *idle;         /* by setting */
    struct tally *out_of_range; /* the same */
};

struct dynamic_setting {
    enum settings_scope scope;
    const struct migrate_znode *znode;
    const char *name;
    const char *value;
};

static bool is_true(const char *value)
{
    return settings_list_has(slice_str(value), "true");
}

bool migrate_is_tiered(const char *name, const char *value)
{
    static const char switches[] = "remote.storage.enable,remote.log.storage.system.enable,"
                                   "confluent.tier.enable,confluent.tier.feature";
    return settings_list_has(slice_str(switches), name) && is_true(value);
}

void migrate_find_unsupported(struct migrate_findings *findings, struct slice about,
                              const char *name, const char *reason, const char *ignored)
{
    if (settings_is_ignored(ignored, slice_str(name))) {
        migrate_find(findings, MIGRATE_LOSS, about, "%s is ignored: %s", name, reason);
    } else {
        migrate_find(findings, MIGRATE_STOP, about,
                     "%s: %s. To continue without it, give --ignore %s", name, reason, name);
    }
}

/* A star stands for any text. Case does not count. */
static bool matches(struct slice pattern, const char *name)
{
    if (pattern.len == 0) {
        return *name == '\0';
    }
    struct slice rest = slice_of(pattern.data + 1, pattern.len - 1);
    if (pattern.data[0] != '*') {
        return *name != '\0' && tolower(pattern.data[0]) == tolower((unsigned char)*name) &&
               matches(rest, name + 1);
    }
    while (!matches(rest, name)) {
        if (*name++ == '\0') {
            return false;
        }
    }
    return true;
}

static bool matches_any(const char *patterns, const char *name)
{
    for (struct slice item, rest = slice_str(patterns); settings_next_item(&rest, &item);) {
        if (matches(item, name)) {
            return true;
        }
    }
    return false;
}

/* A needless stop costs one --ignore, so the words are chosen widely. */
static bool may_concern_access(const char *name)
{
    static const char words[] =
        "confluent.*,*auth*,*acl*,*secur*,*sasl*,*ssl*,*tls*,*principal*,*super*user*,*users*,"
        "*rbac*,*role*,*ldap*,*kerberos*,*jaas*,*jwt*,*oidc*,*login*,*token*,*credential*,*cert*,"
        "*trust*,*keystore*,*encrypt*,*permi*,*access*,*allow*,*deny*,*whitelist*,*blacklist*,"
        "*tenant*,*audit*,*interceptor*,*policy.class*,*ranger*,*sentry*";
    /* Reporters, licensing and balancing, and what Confluent's image reads itself. */
    static const char harmless[] =
        "*metrics.reporter.*,confluent.metrics.*,confluent.telemetry.*,confluent.support.*,"
        "confluent.license*,confluent.balancer.*,ssl.*.filename,ssl.*.credentials";
    return matches_any(words, name) && !matches_any(harmless, name);
}

bool migrate_find_unknown_access(struct migrate_findings *findings, struct slice about,
                                 const char *name, const char *ignored)
{
    if (!may_concern_access(name)) {
        return false;
    }
    const char *reason =
        strcmp(name, "authorizer.zookeeper.url") == 0
            ? "only the ACLs at zookeeper.connect are migrated, so those at this address would be "
              "lost. Copy them there with kafka-acls"
            : "craft does not know this setting, and would not enforce what it may restrict";
    migrate_find_unsupported(findings, about, name, reason,
                             matches_any(ignored, name) ? name : ignored);
    return true;
}

void migrate_find_stricter(struct migrate_findings *findings, struct slice name, struct slice value,
                           bool is_stored)
{
    static const struct {
        const char *settings;
        bool only_if_stored;
        const char *about;
        const char *text;
    } rows[] = {
        {"log.dirs,log.dir", false, "file modes",
         "other users cannot read the files that craft creates in the log directories. Put one "
         "that must, such as that of a backup, into the nodes' group"},
        {"authorizer.class.name", false, "/metrics",
         "a remote caller gets the series that name topics, groups or users only with "
         "craft.http.metrics.token or a certificate"},
        {SETTINGS_PROVIDERS, true, "config providers",
         "the stored ones cannot be changed, and work only with param.allowed.paths or "
         "param.allowlist.pattern. Define new ones in the node's file"},
    };
    const char *setting = arena_str(&findings->arena, name);
    bool is_empty = value.len == 0 && !slice_is_null(value); /* null: Kafka hides it */
    for (size_t i = 0; i < ARRAY_LEN(rows) && !is_empty; i++) {
        if (matches_any(rows[i].settings, setting) && (is_stored || !rows[i].only_if_stored) &&
            !migrate_is_found(findings, slice_str(rows[i].about))) {
            migrate_find(findings, MIGRATE_NOTE, slice_str(rows[i].about), "%s", rows[i].text);
        }
    }
}

void migrate_check_vendor(enum wire_vendor vendor, struct slice about, const char *ignored,
                          struct migrate_findings *findings)
{
    if (vendor == WIRE_VENDOR_OTHER) {
        migrate_find_unsupported(
            findings, about, MIGRATE_PRIVATE_APIS,
            "the node offers APIs that Apache Kafka lacks, as Confluent Server does. A migration "
            "from it is untried, and its own features end, role bindings among them",
            ignored);
    }
}

/* ---- walking ---- */

static const struct migrate_znode *first_below(const struct survey *s, const char *path)
{
    return migrate_first(migrate_tree_at(s->tree, path));
}

static bool comes_along(const struct survey *s, struct slice topic)
{
    const struct migrate_tree *tree = s->tree;
    return migrate_tree_child(tree, migrate_tree_at(tree, "/brokers/topics"), topic) != NULL &&
           migrate_tree_child(tree, migrate_tree_at(tree, "/admin/delete_topics"), topic) == NULL;
}

static void visit_znode(struct survey *s, struct dynamic_setting setting,
                        void (*visit)(struct survey *s, const struct dynamic_setting *setting))
{
    json_t *root = doc_parse(setting.znode);
    json_t *config = json_object_get(root, "config");
    for (void *at = json_object_iter(config); at != NULL; at = json_object_iter_next(config, at)) {
        setting.name = json_object_iter_key(at);
        setting.value = json_string_value(json_object_iter_value(at));
        if (setting.value != NULL) {
            visit(s, &setting);
        }
    }
    json_decref(root);
}

static void visit_settings(struct survey *s,
                           void (*visit)(struct survey *s, const struct dynamic_setting *setting))
{
    for (const struct migrate_znode *z = first_below(s, "/config/topics"); z != NULL; z = z->next) {
        if (comes_along(s, z->name)) {
            visit_znode(s, (struct dynamic_setting){.scope = SETTINGS_TOPIC, .znode = z}, visit);
        }
    }
    for (const struct migrate_znode *z = first_below(s, "/config/brokers"); z != NULL;
         z = z->next) {
        visit_znode(s, (struct dynamic_setting){.scope = SETTINGS_SERVER, .znode = z}, visit);
    }
}

static void count(struct survey *s, struct tally *tally, struct slice name)
{
    if (tally->count == 0) {
        tally->names = arena_str(&s->arena, name);
    } else if (tally->count < NAMES_SHOWN) {
        tally->names = arena_printf(&s->arena, "%s, %.*s", tally->names, SLICE_ARG(name));
    }
    tally->count++;
}

static void report(struct survey *s, const struct tally *tally, const char *text)
{
    if (tally->count > NAMES_SHOWN) {
        migrate_find(s->findings, MIGRATE_LOSS, slice_str(tally->subject), "%s: %s and %zu more",
                     text, tally->names, tally->count - NAMES_SHOWN);
    } else if (tally->count > 0) {
        migrate_find(s->findings, MIGRATE_LOSS, slice_str(tally->subject), "%s: %s", text,
                     tally->names);
    }
}

/* ---- settings ---- */

static void check_tier(struct survey *s, const struct dynamic_setting *setting)
{
    if (migrate_is_tiered(setting->name, setting->value)) {
        migrate_find_unsupported(s->findings, setting->znode->path, setting->name,
                                 MIGRATE_TIERED_REASON, s->ignored);
    }
}

void migrate_check_tiers(const struct migrate_tree *tree, const char *ignored,
                         struct migrate_findings *findings)
{
    struct survey s = {.tree = tree, .ignored = ignored, .findings = findings};
    visit_settings(&s, check_tier);
}

/* What ends with a setting of Confluent Platform, or NULL. */
static const char *ending_of(const struct dynamic_setting *setting)
{
    if (strcmp(setting->name, "confluent.placement.constraints") == 0 &&
        setting->value[0] != '\0') {
        return "placement constraints end: replicas stay where they are, and new ones are placed "
               "by broker.rack";
    }
    bool validates = strcmp(setting->name, "confluent.key.schema.validation") == 0 ||
                     strcmp(setting->name, "confluent.value.schema.validation") == 0;
    return validates && is_true(setting->value)
               ? "schema validation ends: records without a valid schema are accepted"
               : NULL;
}

static void count_setting(struct survey *s, struct tally **at,
                          const struct dynamic_setting *setting)
{
    while (*at != NULL && strcmp((*at)->subject, setting->name) != 0) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = ARENA_NEW(&s->arena, struct tally);
        (*at)->subject = arena_str(&s->arena, slice_str(setting->name));
    }
    count(s, *at, setting->znode->path);
}

/* Unknown settings of topics are named when the image is made. */
static void check_setting(struct survey *s, const struct dynamic_setting *setting)
{
    struct slice name = slice_str(setting->name);
    struct slice value = settings_trim(slice_str(setting->value));
    const struct setting *row = settings_find_prefixed(setting->scope, name);
    const char *reason =
        settings_unsupported_reason(setting->scope, name, slice_str(setting->value));
    const char *ending = ending_of(setting);
    if (migrate_is_tiered(setting->name, setting->value)) {
        return;
    }
    migrate_find_stricter(s->findings, name, value, true);
    const struct migrate_time_limits *limits =
        migrate_time_limits(setting->scope == SETTINGS_TOPIC);
    if (slice_eq_str(name, limits->difference)) {
        migrate_find(s->findings, MIGRATE_NOTE, setting->znode->path, "%s becomes %s and %s",
                     setting->name, limits->bounds[0], limits->bounds[1]);
    } else if (reason != NULL) {
        migrate_find_unsupported(s->findings, setting->znode->path, setting->name, reason,
                                 s->ignored);
    } else if (ending != NULL) {
        migrate_find(s->findings, MIGRATE_LOSS, setting->znode->path, "%s", ending);
    } else if (row == NULL) {
        if (setting->scope == SETTINGS_SERVER &&
            !migrate_find_unknown_access(s->findings, setting->znode->path, setting->name,
                                         s->ignored)) {
            count_setting(s, &s->idle, setting);
        }
    } else if (!row->has_effect ||
               (setting->scope == SETTINGS_SERVER &&
                !settings_applies_if_stored(row,
                                            slice_eq_str(setting->znode->name, READING_DEFAULT)))) {
        count_setting(s, &s->idle, setting);
    } else if (settings_value_counts(row, value) && !settings_value_allowed(row, value)) {
        count_setting(s, &s->out_of_range, setting);
    }
}

/* ---- topics and consumers ---- */

static bool has_observers(const struct migrate_znode *topic)
{
    json_t *root = doc_parse(topic);
    json_t *observers = json_object_get(root, "observers");
    bool is_found = false;
    for (void *at = json_object_iter(observers); at != NULL;
         at = json_object_iter_next(observers, at)) {
        is_found |= json_array_size(json_object_iter_value(at)) > 0;
    }
    json_decref(root);
    return is_found;
}

static void check_topics(struct survey *s)
{
    static const char prefix[] = "_confluent";
    struct tally observed = {.subject = "observers"};
    struct tally internal = {.subject = "topics of Confluent Platform"};
    for (const struct migrate_znode *z = first_below(s, "/brokers/topics"); z != NULL;
         z = z->next) {
        if (has_observers(z)) {
            count(s, &observed, z->name);
        }
        if (z->name.len >= strlen(prefix) && memcmp(z->name.data, prefix, strlen(prefix)) == 0) {
            count(s, &internal, z->name);
        }
    }
    report(s, &observed,
           "they become plain replicas, which join the ISR and for which acks=all then waits");
    report(s, &internal, "they are migrated, but are unused by craft's brokers");
}

void migrate_check_support(const struct migrate_tree *tree, const char *ignored,
                           struct migrate_findings *findings)
{
    struct survey s = {.tree = tree, .ignored = ignored, .findings = findings};
    struct tally groups = {.subject = "/consumers"};
    visit_settings(&s, check_setting);
    for (const struct tally *tally = s.idle; tally != NULL; tally = tally->next) {
        report(&s, tally, "it has no effect in craft");
    }
    for (const struct tally *tally = s.out_of_range; tally != NULL; tally = tally->next) {
        report(&s, tally,
               "these keep their values, but craft, like Apache Kafka 4, refuses such a value when "
               "a topic is created or changed; see docs/reference/settings.md for the range");
    }
    check_topics(&s);
    for (const struct migrate_znode *z = first_below(&s, "/consumers"); z != NULL; z = z->next) {
        count(&s, &groups, z->name);
    }
    report(&s, &groups, "offsets that these groups keep in ZooKeeper stay there");
    arena_fini(&s.arena);
}
