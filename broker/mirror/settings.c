/* See settings.h. */
#include "broker/mirror/settings.h"

#include "metadata/defaults.h"
#include "metadata/remote.h"
#include "metadata/settings/rows.h"

#include <inttypes.h>
#include <stdlib.h>

/* Their effective values are copied, since this cluster has other defaults. */
static const char *const copied[] = {
    "cleanup.policy",
    "compression.type",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
    "segment.bytes",
    "segment.ms",
};

enum { MIN_ISR, TIERED };

static const struct {
    const char *name;
    bool higher_is_stricter;
} durability[MIRROR_DURABILITY_SETTINGS] = {
    [MIN_ISR] = {"min.insync.replicas", true},
    [TIERED] = {"remote.storage.enable", true},
    {"flush.messages", false},
    {"flush.ms", false},
    {"unclean.leader.election.enable", false},
};

static const struct {
    const char *local;
    const char *total;
} tier_limits[] = {{"local.retention.ms", "retention.ms"},
                   {"local.retention.bytes", "retention.bytes"}};

/* ---- values ---- */

/* A boolean is 0 or 1, and no value is no limit. */
static int64_t number_of(const char *value)
{
    if (value == NULL) {
        return INT64_MAX;
    }
    return settings_list_has(slice_str(value), "true") ? 1 : strtoll(value, NULL, 10);
}

static const char *text_of(const char *name, int64_t number, struct arena *arena)
{
    if (settings_find(SETTINGS_TOPIC, slice_str(name))->type == SETTINGS_BOOLEAN) {
        return number != 0 ? "true" : "false";
    }
    return arena_printf(arena, "%" PRId64, number);
}

/* What is no number stays as it is, for the controller to refuse. */
static const char *within_range(const char *name, const char *value, struct arena *arena)
{
    const struct setting *row = settings_find(SETTINGS_TOPIC, slice_str(name));
    double number = 0;
    if (value == NULL || !settings_parse_double(slice_str(value), &number)) {
        return value;
    }
    if (row->type == SETTINGS_DOUBLE) {
        return settings_value_allowed(row, slice_str(value)) ? value : row->default_text;
    }
    int64_t least = row->range == NULL ? -1 : number_of(row->range);
    int64_t most = row->type == SETTINGS_INT ? INT32_MAX : INT64_MAX;
    int64_t whole = number_of(value);
    if (whole < 0 && whole < least) {
        whole = least < 0 ? -1 : most;
    }
    return text_of(name, min_i64(max_i64(whole, least), most), arena);
}

/* NULL: the source lacks it. */
static const char *reported(const struct mirror_settings *plan, const char *name)
{
    for (int32_t i = 0; i < plan->theirs->configs_count; i++) {
        if (slice_eq_str(plan->theirs->configs[i].name, name)) {
            return arena_str(plan->arena, plan->theirs->configs[i].value);
        }
    }
    return NULL;
}

/* Before Kafka 4.0 one setting limits timestamps in both directions. */
static const char *their_value(const struct mirror_settings *plan, const char *name)
{
    const char *value = reported(plan, name);
    if (strstr(name, "message.timestamp.") == name && number_of(value) == INT64_MAX) {
        const char *both = reported(plan, "message.timestamp.difference.max.ms");
        value = both != NULL ? both : value;
    }
    return within_range(name, value, plan->arena);
}

static int64_t our_number(const struct mirror_settings *plan, const char *name, int64_t otherwise)
{
    struct slice stored = metadata_config_get(plan->image, METADATA_CONFIG_TOPIC,
                                              plan->theirs->resource_name, slice_str(name));
    return slice_is_null(stored) ? otherwise
                                 : number_of(arena_str(plan->arena, settings_trim(stored)));
}

struct mirror_defaults mirror_defaults_of(const struct settings_view *view, bool has_authorizer)
{
    struct arena arena = {0};
    struct mirror_defaults defaults = {
        .replication_factor = metadata_mirror_factor(view),
        .has_authorizer = has_authorizer,
        .allows_everyone =
            !has_authorizer || settings_bool(view->settings, "allow.everyone.if.no.acl.found")};
    for (size_t i = 0; i < ARRAY_LEN(durability); i++) {
        defaults.durability[i] = number_of(
            settings_topic_effective(view, slice_str(""), durability[i].name, &arena).value);
    }
    defaults.durability[MIN_ISR] = metadata_min_isr_setting(view, slice_str(""));
    arena_fini(&arena);
    return defaults;
}

/* ---- the plan ---- */

static void set(struct mirror_settings *plan, const char *name, const char *value)
{
    if (value != NULL) {
        plan->items[plan->count++] =
            (struct wire_mirror_setting){slice_str(name), slice_str(value)};
    }
}

static bool is_stricter(size_t setting, int64_t a, int64_t b)
{
    return durability[setting].higher_is_stricter ? a > b : a < b;
}

/* A copy must go on without one of its replicas, and tiers need an object store. */
static int64_t possible(const struct mirror_settings *plan, size_t setting, int64_t wanted)
{
    if (setting == MIN_ISR) {
        return min_i64(wanted, plan->mirror->replication_factor - 1);
    }
    return setting == TIERED && metadata_archive(plan->image) == NULL ? 0 : wanted;
}

static void plan_durability(struct mirror_settings *plan, size_t setting, bool is_new)
{
    const char *name = durability[setting].name;
    const char *value = their_value(plan, name);
    if (value == NULL) {
        return;
    }
    int64_t theirs = number_of(value);
    int64_t ours = our_number(plan, name, plan->defaults->durability[setting]);
    if (setting == MIN_ISR && ours == METADATA_MIN_ISR_UNSET) {
        ours = metadata_min_isr(METADATA_MIN_ISR_UNSET, (size_t)plan->mirror->replication_factor);
    }
    if (is_new && is_stricter(setting, possible(plan, setting, theirs), ours)) {
        ours = possible(plan, setting, theirs);
        set(plan, name, text_of(name, ours, plan->arena));
        for (size_t i = 0; setting == TIERED && i < ARRAY_LEN(tier_limits); i++) {
            set(plan, tier_limits[i].local, their_value(plan, tier_limits[i].local));
        }
    }
    if (is_stricter(setting, theirs, ours)) {
        plan->differences[plan->difference_count++] =
            arena_printf(plan->arena, "%s is %s at the source, and %s here", name,
                         text_of(name, theirs, plan->arena), text_of(name, ours, plan->arena));
    }
}

/* The controller would refuse a retention that the source has lowered below our local one. */
static void lower_tier_limits(struct mirror_settings *plan)
{
    for (size_t i = 0; i < ARRAY_LEN(tier_limits); i++) {
        const char *total = their_value(plan, tier_limits[i].total);
        int64_t local = our_number(plan, tier_limits[i].local, 0);
        if (number_of(total) >= 0 && (local == -1 || local > number_of(total))) {
            set(plan, tier_limits[i].local, total);
        }
    }
}

void mirror_settings_plan(struct mirror_settings *plan)
{
    bool is_new = metadata_topic_by_name(plan->image, plan->theirs->resource_name) == NULL;
    /* With own retention, a topic only begins with the source's limits. */
    bool keeps_retention = plan->mirror->own_retention && !is_new;
    plan->items =
        arena_array(plan->arena, ARRAY_LEN(copied) + ARRAY_LEN(durability) + ARRAY_LEN(tier_limits),
                    sizeof *plan->items);
    for (size_t i = 0; i < ARRAY_LEN(copied); i++) {
        if (!keeps_retention || strstr(copied[i], "retention.") != copied[i]) {
            set(plan, copied[i], their_value(plan, copied[i]));
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(durability); i++) {
        plan_durability(plan, i, is_new);
    }
    if (!is_new && !keeps_retention) {
        lower_tier_limits(plan);
    }
}
