/* See lags.h. */
#include "controller/decide/lags.h"

#include <stdlib.h>

enum { MIN, MAX, LAGS };

static const char *const names[LAGS] = {"min.compaction.lag.ms", "max.compaction.lag.ms"};

static int64_t in_effect(const struct decide_input *in, const char *name, struct slice own)
{
    struct settings_view view = {in->settings, in->image, in->node_id, 0};
    struct slice nobody = slice_str(""); /* no topic has that name, and so none its own value */
    return slice_is_null(own) ? settings_topic_long(&view, nobody, name)
                              : strtoll(arena_str(in->arena, own), NULL, 10);
}

enum err decide_check_lags(const struct decide_input *in, struct slice min, struct slice max,
                           struct slice *why)
{
    int64_t min_ms = in_effect(in, names[MIN], min);
    int64_t max_ms = in_effect(in, names[MAX], max);
    if (min_ms <= max_ms || (slice_is_null(min) && slice_is_null(max))) {
        return ERR_NONE;
    }
    *why =
        decide_text(in->arena, "conflict topic config setting %s (%" PRId64 ") > %s (%" PRId64 ")",
                    names[MIN], min_ms, names[MAX], max_ms);
    return ERR_INVALID_CONFIG;
}

enum err decide_check_changed_lags(const struct decide_input *in, struct slice topic,
                                   const struct decision *out, size_t first, struct slice *why)
{
    struct slice own[LAGS];
    bool changes = false;
    for (int lag = MIN; lag < LAGS; lag++) {
        own[lag] =
            metadata_config_get(in->image, METADATA_CONFIG_TOPIC, topic, slice_str(names[lag]));
        for (size_t i = first; i < out->count; i++) {
            if (slice_eq_str(out->records[i].config.name, names[lag])) {
                own[lag] = out->records[i].config.value;
                changes = true;
            }
        }
    }
    return changes ? decide_check_lags(in, own[MIN], own[MAX], why) : ERR_NONE;
}
