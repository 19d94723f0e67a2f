/* See group.h. */
#include "metadata/settings/group.h"

#include "base/text.h"
#include "metadata/settings/rows.h"

/* The server's settings that bound a group's; NULL: there is no such bound. */
struct bounds {
    const char *name;
    const char *min;
    const char *max;
};

#define BOUNDS(type, what) \
    { \
        type "." what, "group." type ".min." what, "group." type ".max." what \
    }

static const struct bounds all_bounds[] = {
    BOUNDS("consumer", "assignment.interval.ms"),
    BOUNDS("consumer", "heartbeat.interval.ms"),
    BOUNDS("consumer", "session.timeout.ms"),
    BOUNDS("share", "assignment.interval.ms"),
    BOUNDS("share", "delivery.count.limit"),
    BOUNDS("share", "heartbeat.interval.ms"),
    BOUNDS("share", "partition.max.record.locks"),
    BOUNDS("share", "record.lock.duration.ms"),
    BOUNDS("share", "session.timeout.ms"),
    BOUNDS("streams", "assignment.interval.ms"),
    BOUNDS("streams", "heartbeat.interval.ms"),
    BOUNDS("streams", "session.timeout.ms"),
    {"streams.num.standby.replicas", NULL, "group.streams.max.standby.replicas"},
    {"streams.num.warmup.replicas", NULL, "group.streams.max.warmup.replicas"},
    {"streams.task.offset.interval.ms", "group.streams.min.task.offset.interval.ms", NULL},
};

static const struct bounds *bounds_of(struct slice name)
{
    for (size_t i = 0; i < ARRAY_LEN(all_bounds); i++) {
        if (slice_eq_str(name, all_bounds[i].name)) {
            return &all_bounds[i];
        }
    }
    return NULL;
}

static int64_t number_of(struct slice text)
{
    int64_t number = 0;
    bool is_number = text_signed(settings_trim(text), &number);
    ASSERT(is_number);
    return number;
}

/* Bounds are never dynamic. */
static int64_t bound(const struct settings *s, const char *name, int64_t unbounded)
{
    if (name == NULL) {
        return unbounded;
    }
    return s != NULL ? settings_int(s, name)
                     : number_of(slice_str(
                           settings_find(SETTINGS_SERVER, slice_str(name))->default_text));
}

int64_t settings_group_long(const struct settings_view *view, struct slice group, const char *name)
{
    struct arena arena = {0};
    struct settings_effective in_effect = settings_group_effective(view, group, name, &arena);
    int64_t value = number_of(slice_str(in_effect.value));
    arena_fini(&arena);
    const struct bounds *b =
        in_effect.source == SETTINGS_SOURCE_GROUP ? bounds_of(slice_str(name)) : NULL;
    if (b == NULL) {
        return value;
    }
    return max_i64(bound(view->settings, b->min, 0),
                   min_i64(value, bound(view->settings, b->max, INT64_MAX)));
}

int32_t settings_group_int(const struct settings_view *view, struct slice group, const char *name)
{
    int64_t value = settings_group_long(view, group, name);
    ASSERT(value == (int32_t)value);
    return (int32_t)value;
}

const char *settings_group_str(const struct settings_view *view, struct slice group,
                               const char *name, struct arena *arena)
{
    return settings_group_effective(view, group, name, arena).value;
}

bool settings_group_bool(const struct settings_view *view, struct slice group, const char *name)
{
    struct arena arena = {0};
    bool value =
        settings_list_has(slice_str(settings_group_str(view, group, name, &arena)), "true");
    arena_fini(&arena);
    return value;
}

struct settings_offset_reset settings_group_offset_reset(const struct settings_view *view,
                                                         struct slice group)
{
    struct arena arena = {0};
    struct settings_offset_reset reset;
    const char *text = settings_group_str(view, group, "share.auto.offset.reset", &arena);
    bool is_valid = settings_parse_offset_reset(slice_str(text), &reset);
    ASSERT(is_valid); /* a stored value that is not valid counts as absent */
    arena_fini(&arena);
    return reset;
}

enum err settings_group_check_bounds(const struct settings *s, struct slice name,
                                     struct slice value, struct buf *message)
{
    const struct bounds *b = bounds_of(name);
    if (b == NULL) {
        return ERR_NONE;
    }
    bool is_low = number_of(value) < bound(s, b->min, 0);
    if (!is_low && number_of(value) <= bound(s, b->max, INT64_MAX)) {
        return ERR_NONE;
    }
    buf_printf(message, "%s must be %s than or equal to %s", b->name, is_low ? "greater" : "less",
               is_low ? b->min : b->max);
    return ERR_INVALID_CONFIG;
}
