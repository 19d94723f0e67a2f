/* The settings in effect for one consumer, share or streams group: the group's own value, else the
 * broker's (dynamic, static, default). A group's own number is refused outside the broker's bounds
 * (group.share.min.… and the like), and capped if the bounds move later.
 *
 *     settings_group_int(&view, group_id, "share.record.lock.duration.ms")
 *
 * `name` must be a setting of groups of that type (asserted). A view without `settings` has the
 * broker's defaults. Each call makes several lookups, so a hot path keeps the values until the
 * image changes. */
#ifndef METADATA_SETTINGS_GROUP_H
#define METADATA_SETTINGS_GROUP_H

#include "metadata/settings/settings.h"

int64_t settings_group_long(const struct settings_view *view, struct slice group, const char *name);
int32_t settings_group_int(const struct settings_view *view, struct slice group, const char *name);
bool settings_group_bool(const struct settings_view *view, struct slice group, const char *name);

/* The text lives as long as `arena` and the view's settings; NULL for null. */
const char *settings_group_str(const struct settings_view *view, struct slice group,
                               const char *name, struct arena *arena);

/* share.auto.offset.reset */
struct settings_offset_reset {
    enum { SETTINGS_RESET_LATEST, SETTINGS_RESET_EARLIEST, SETTINGS_RESET_BY_DURATION } kind;
    int64_t duration_ms; /* how far back from now */
};

struct settings_offset_reset settings_group_offset_reset(const struct settings_view *view,
                                                         struct slice group);

/* Whether a group may set `value`, which has passed settings_validate(). Errors: ERR_INVALID_CONFIG
 * with a sentence in `message`. */
enum err MUST_USE settings_group_check_bounds(const struct settings *s, struct slice name,
                                              struct slice value, struct buf *message);

#endif
