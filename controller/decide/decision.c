/* The growing list of records of one decision, and small things that all decisions need. */
#include "controller/decide/decision.h"

#include <stdarg.h>
#include <stdio.h>

#include "metadata/record/format.h"
#include "metadata/settings/topic_rules.h"

void decision_init(struct decision *out, struct arena *arena)
{
    *out = (struct decision){.arena = arena};
}

struct metadata_record *decision_add(struct decision *out, enum metadata_record_type type)
{
    if (out->count == out->cap) {
        size_t cap = out->cap == 0 ? 8 : 2 * out->cap;
        struct metadata_record *records = ARENA_ARRAY(out->arena, cap, struct metadata_record);
        bool *joined = ARENA_ARRAY(out->arena, cap, bool);
        if (out->count > 0) {
            memcpy(records, out->records, out->count * sizeof records[0]);
            memcpy(joined, out->joined, out->count * sizeof joined[0]);
        }
        out->records = records;
        out->joined = joined;
        out->cap = cap;
    }
    struct metadata_record *record = &out->records[out->count];
    memset(record, 0, sizeof *record);
    record->type = type;
    out->joined[out->count] = out->joining;
    out->joining = out->joining || out->atomic_open;
    out->count++;
    return record;
}

void decision_atomic_begin(struct decision *out)
{
    ASSERT(!out->atomic_open);
    out->atomic_open = true;
    out->joining = false;
}

void decision_atomic_end(struct decision *out)
{
    ASSERT(out->atomic_open);
    out->atomic_open = false;
    out->joining = false;
}

void decision_cut(struct decision *out, size_t count)
{
    ASSERT(count <= out->count);
    out->count = count;
}

int16_t decide_level(const struct metadata_image *image)
{
    int16_t level = metadata_feature_level(image, slice_str(METADATA_VERSION_FEATURE));
    return level == 0 ? METADATA_LEVEL_NEWEST : level;
}

int16_t decide_level_of(const struct metadata_image *image, const struct metadata_record *record)
{
    struct metadata_format format = metadata_image_format(image);
    return metadata_format_level(&format, record);
}

bool decide_has(const struct metadata_image *image, enum metadata_record_type type)
{
    return decide_level_of(image, &(struct metadata_record){.type = type}) <= decide_level(image);
}

struct slice decide_text(struct arena *arena, const char *fmt, ...)
{
    char small[256];
    va_list args;
    va_start(args, fmt);
    int len = vsnprintf(small, sizeof small, fmt, args);
    va_end(args);
    ASSERT(len >= 0);
    size_t need = (size_t)len;
    if (need < sizeof small) {
        return arena_dup(arena, slice_of(small, need));
    }
    char *text = arena_alloc(arena, need + 1);
    va_start(args, fmt);
    (void)vsnprintf(text, need + 1, fmt, args);
    va_end(args);
    return slice_of(text, need);
}

bool decide_unclean_enabled(const struct decide_input *in, struct slice topic)
{
    struct settings_view view = {in->settings, in->image, in->node_id, 0};
    return settings_topic_bool(&view, topic, "unclean.leader.election.enable");
}

struct metadata_size decide_expected_size(const struct decide_input *in)
{
    return in->expected.brokers > 0 ? in->expected
                                    : metadata_expected_size(in->settings, in->voter_count, true);
}

struct uuid decide_new_id(struct prng *prng)
{
    struct uuid id;
    while (!uuid_from_random(prng_next(prng), prng_next(prng), &id)) {
    }
    return id;
}

enum err decide_mutate(const struct decide_input *in, int64_t partitions, struct decision *out,
                       struct slice *why)
{
    if (in->mutations_left != NULL && out->mutations > *in->mutations_left) {
        out->is_throttled = true;
        *why = slice_str("The throttling quota has been exceeded.");
        return ERR_THROTTLING_QUOTA_EXCEEDED;
    }
    out->mutations += partitions;
    return ERR_NONE;
}

enum err decide_check_rules(const struct decide_input *in, const struct topic_change *change,
                            struct slice *why)
{
    struct settings_view view = {in->settings, in->image, in->node_id, 0};
    return topic_rules_check(&view, change, in->arena, why);
}
