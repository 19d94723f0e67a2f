/* See weak_lines.h. */
#include "metadata/settings/weak_lines.h"

#include "base/text.h"
#include "metadata/defaults.h"
#include "metadata/settings/lines.h"
#include "metadata/settings/rows.h"

/* Nodes read these settings anew at each use. `true` counts as 1. */
static const struct {
    const char *name;
    int64_t low;
    int64_t high;
} weak[] = {
    {"min.insync.replicas", 1, 1},
    {"log.flush.interval.messages", 2, INT64_MAX},
    {"unclean.leader.election.enable", 1, 1},
    {"default.replication.factor", 1, 2},
    {"offsets.topic.replication.factor", 1, 2},
    {"transaction.state.log.replication.factor", 1, 2},
    {"transaction.state.log.min.isr", 1, 1},
    {"share.coordinator.state.topic.replication.factor", 1, 2},
    {"share.coordinator.state.topic.min.isr", 1, 1},
};

/* Returns the value as a number, or 0 if it is not weak. */
static int64_t weak_value(struct slice name, struct slice value)
{
    for (size_t i = 0; i < ARRAY_LEN(weak); i++) {
        int64_t number = 1;
        if (slice_eq_str(name, weak[i].name) &&
            (text_eq_any_case(value, slice_str("true")) || text_signed(value, &number))) {
            return number >= weak[i].low && number <= weak[i].high ? number : 0;
        }
    }
    return 0;
}

bool settings_may_ignore(const struct metadata_image *image, struct slice list)
{
    bool may = true;
    for (struct slice line, name; may && settings_next_item(&list, &line);) {
        may = metadata_has_safe_defaults(image) && text_item(&line, '=', &name) &&
              weak_value(name, line) > 0;
    }
    return may;
}

bool settings_line_is_ignored(const struct metadata_image *image, const char *name,
                              const char *value)
{
    int64_t number = value == NULL ? 0 : weak_value(slice_str(name), slice_str(value));
    if (number == 0 || !metadata_has_safe_defaults(image)) {
        return false;
    }
    struct slice rest = metadata_config_get(image, METADATA_CONFIG_BROKER, slice_str(""),
                                            slice_str(SETTINGS_IGNORED_LINES));
    for (struct slice line, key; settings_next_item(&rest, &line);) {
        if (text_item(&line, '=', &key) && slice_eq_str(key, name) &&
            weak_value(key, line) == number) {
            return true;
        }
    }
    return false;
}

const char *settings_in_file(const struct settings_view *view, const char *name)
{
    const struct setting *row = settings_find(SETTINGS_SERVER, slice_str(name));
    ASSERT(row != NULL);
    const char *value = view->settings == NULL ? NULL : settings_given(view->settings, row);
    return settings_line_is_ignored(view->image, name, value) ? NULL : value;
}

struct slice settings_describe_weak_lines(const struct settings_view *view, struct arena *arena)
{
    struct settings_lines lines = settings_lines_of(view->settings, arena);
    const char *lists[2] = {"", ""};
    const char *file = "its options";
    for (size_t i = 0; i < lines.count; i++) {
        const struct settings_line *l = &lines.items[i];
        if (weak_value(slice_str(l->name), slice_str(l->value)) > 0) {
            const char **list = &lists[settings_line_is_ignored(view->image, l->name, l->value)];
            *list = arena_printf(arena, "%s%s%s=%s", *list, **list == '\0' ? "" : ",", l->name,
                                 l->value);
            file = l->origin != NULL ? l->origin : file;
        }
    }
    return slice_str(arena_printf(arena, "%s %s %s", lists[0], lists[1], file));
}
