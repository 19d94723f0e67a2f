/* Rules for creating, changing and deleting topics; see topic_rules.h. */
#include "metadata/settings/topic_rules.h"

#include "base/text.h"
#include "metadata/pattern_list.h"
#include "metadata/record/format.h"
#include "metadata/settings/rows.h"
#include "metadata/topic_name.h"
#include "metadata/way_back.h"

/* Of a rule in a message, which a response may have for each of its topics. */
enum { QUOTED_BYTES_MAX = 500 };

/* ---- the rules: each returns what is wrong, or NULL ---- */

/* `fault` if the result is not `allowed`. A name that cannot be matched breaks the rule too. */
static const char *check_pattern(struct slice rule, struct slice name, enum metadata_match allowed,
                                 const char *fault)
{
    struct metadata_pattern *pattern = metadata_pattern_list_new(rule);
    if (pattern == NULL) {
        return fault;
    }
    enum metadata_match match = metadata_pattern_match(pattern, name);
    metadata_pattern_free(pattern);
    if (match == METADATA_MATCH_TOO_COSTLY) {
        return "its name is too costly to match";
    }
    return match == allowed ? NULL : fault;
}

static const char *check_name(struct slice rule, const struct topic_change *change,
                              struct arena *arena)
{
    (void)arena;
    return check_pattern(rule, change->name, METADATA_MATCH_YES, "its name does not match");
}

/* A mistyped rule in a file, or one that an older release has stored, protects every topic. */
static const char *check_deletion(struct slice rule, const struct topic_change *change,
                                  struct arena *arena)
{
    const char *fault = metadata_pattern_list_fault(rule, METADATA_TOPIC_NAMES);
    if (fault != NULL) {
        return arena_printf(arena, "the rule is invalid: %s", fault);
    }
    return check_pattern(rule, change->name, METADATA_MATCH_NO, "it is protected from deletion");
}

static const char *check_partitions(struct slice rule, const struct topic_change *change,
                                    struct arena *arena)
{
    int64_t most;
    return text_signed(rule, &most) && change->partitions <= most
               ? NULL
               : arena_printf(arena, "it would have %" PRId32 " partitions", change->partitions);
}

static const char *check_replicas(struct slice rule, const struct topic_change *change,
                                  struct arena *arena)
{
    int64_t least;
    return text_signed(rule, &least) && change->replication_factor >= least
               ? NULL
               : arena_printf(arena, "its replication factor would be %" PRId32,
                              change->replication_factor);
}

/* A setting that is deleted gets the brokers' default, which the operator has chosen. */
static const char *check_configs(struct slice rule, const struct topic_change *change,
                                 struct arena *arena)
{
    struct slice item;
    while (settings_next_item(&rule, &item)) {
        struct slice name;
        struct slice range;
        (void)text_split(item, '=', &name, &range);
        name = settings_trim(name);
        for (size_t i = 0; i < change->config_count; i++) {
            const struct metadata_config_record *config = &change->configs[i].config;
            if (slice_eq(config->name, name) && !slice_is_null(config->value) &&
                !settings_value_within(settings_find(SETTINGS_TOPIC, name), range, config->value)) {
                return arena_printf(arena, "%.*s is outside of its range", SLICE_ARG(name));
            }
        }
    }
    return NULL;
}

enum { RULE_NAME, RULE_DELETION, RULE_PARTITIONS, RULE_REPLICAS, RULE_CONFIGS, RULES };

static const struct {
    const char *setting;
    const char *(*check)(struct slice rule, const struct topic_change *change, struct arena *arena);
} rules[RULES] = {
    [RULE_NAME] = {"craft.topic.rule.name.pattern", check_name},
    [RULE_DELETION] = {"craft.topic.rule.protected.pattern", check_deletion},
    [RULE_PARTITIONS] = {"craft.topic.rule.max.partitions", check_partitions},
    [RULE_REPLICAS] = {"craft.topic.rule.min.replication.factor", check_replicas},
    [RULE_CONFIGS] = {"craft.topic.rule.config.ranges", check_configs},
};

/* ---- applying them ---- */

/* Empty: there is no such rule. Unlike other settings, a stored value counts even if it is invalid,
 * as one that Apache Kafka has stored may be. */
static struct slice text_of(const struct settings *given, const struct metadata_image *image,
                            const char *setting)
{
    struct slice stored =
        metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(""), slice_str(setting));
    return settings_trim(slice_is_null(stored) ? slice_str(settings_str(given, setting)) : stored);
}

enum err topic_rules_check(const struct settings_view *view, const struct topic_change *change,
                           struct arena *arena, struct slice *why)
{
    const bool applies[RULES] = {[RULE_NAME] = change->creates,
                                 [RULE_DELETION] = change->deletes,
                                 [RULE_PARTITIONS] = change->partitions > 0,
                                 [RULE_REPLICAS] = change->replication_factor > 0,
                                 [RULE_CONFIGS] = change->config_count > 0};
    if (metadata_topic_is_internal(change->name)) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < RULES; i++) {
        const char *setting = rules[i].setting;
        struct slice rule = applies[i] ? text_of(view->settings, view->image, setting) : SLICE_NULL;
        if (rule.len == 0) {
            continue;
        }
        const char *breach =
            settings_value_counts(settings_find(SETTINGS_SERVER, slice_str(setting)), rule)
                ? rules[i].check(rule, change, arena)
                : "the rule is invalid";
        if (breach != NULL) {
            *why = slice_str(arena_printf(
                arena, "Topic '%.*s': %s (%s=%.*s).", SLICE_ARG(change->name), breach, setting,
                SLICE_ARG(slice_of(rule.data, min_size(rule.len, QUOTED_BYTES_MAX)))));
            return ERR_POLICY_VIOLATION;
        }
    }
    return ERR_NONE;
}

bool topic_rules_has_setting(struct slice name)
{
    for (size_t i = 0; i < RULES; i++) {
        if (slice_eq_str(name, rules[i].setting)) {
            return true;
        }
    }
    return false;
}

bool topic_rules_are_bypassed(const struct settings *given, const struct metadata_image *image)
{
    if (!metadata_follows_zookeeper(image) && !metadata_image_format(image).is_kafka) {
        return false;
    }
    for (size_t i = 0; i < RULES; i++) {
        if (text_of(given, image, rules[i].setting).len > 0) {
            return true;
        }
    }
    return false;
}
