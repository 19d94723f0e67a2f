/* How a log begins; see begin.h. */
#include "controller/decide/begin.h"

#include "controller/decide/elr.h"
#include "metadata/defaults.h"

static void add_level(struct decision *out, struct slice name, int16_t level)
{
    decision_add(out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
        (struct metadata_feature_level){name, level};
}

/* Apache Kafka's nodes would stop at a feature that they do not know. */
static void add_for(bool is_kafka, const struct metadata_record *record, struct decision *out)
{
    if (!is_kafka || record->type != METADATA_RECORD_FEATURE_LEVEL ||
        !slice_eq_str(record->feature_level.name, METADATA_DEFAULTS_FEATURE)) {
        *decision_add(out, record->type) = *record;
    }
}

/* Returns whether there is a level among them. */
static bool read_bootstrap(const struct decide_input *in, const struct decide_beginning *from,
                           struct metadata_record *records)
{
    bool has_level = false;
    for (int i = 0; i < from->count; i++) {
        enum err e = metadata_record_decode(from->records[i], in->arena, &records[i], NULL);
        ASSERT(e == ERR_NONE);
        has_level = has_level || records[i].type == METADATA_RECORD_FEATURE_LEVEL;
    }
    return has_level;
}

/* Whoever wrote them knew the others. Features that we do not have are left out. */
static bool repeat_levels(const struct decide_input *in, const struct metadata_image *cut_off,
                          struct decision *out)
{
    bool has_level = metadata_feature_level(cut_off, slice_str(METADATA_VERSION_FEATURE)) > 0;
    struct metadata_iter it = metadata_features(cut_off);
    const struct metadata_feature *feature;
    while (has_level && (feature = metadata_feature_next(&it)) != NULL) {
        if (metadata_supported_find(in->supported, feature->name) != NULL) {
            add_level(out, feature->name, feature->level);
        }
    }
    return has_level;
}

static bool add_levels_of_kafka(const struct decide_input *in, struct decision *out)
{
    struct metadata_first_levels levels;
    struct metadata_record records[METADATA_SUPPORTED_MAX];
    struct buf why = {0};
    metadata_first_levels_init(&levels, in->supported);
    enum err e = metadata_first_levels_release(&levels, slice_str("3.9"), &why);
    size_t count = e == ERR_NONE ? metadata_first_levels_records(&levels, records) : 0;
    for (size_t i = 0; i < count; i++) {
        add_for(true, &records[i], out);
    }
    buf_fini(&why);
    return e == ERR_NONE;
}

static void add_highest(const struct decide_input *in, struct decision *out)
{
    for (size_t i = 0; i < in->supported->count; i++) {
        const struct metadata_supported_feature *row = &in->supported->rows[i];
        int16_t level = metadata_supported_initial(in->supported, row);
        if (level > 0) {
            add_level(out, slice_str(row->name), level);
        }
    }
}

/* The level of metadata.version comes first. */
void decide_begin(const struct decide_input *in, const struct decide_beginning *from,
                  struct decision *out)
{
    struct metadata_record *records =
        ARENA_ARRAY(in->arena, (size_t)from->count, struct metadata_record);
    decision_atomic_begin(out);
    bool has_level = read_bootstrap(in, from, records) || repeat_levels(in, from->cut_off, out) ||
                     (from->is_kafka && add_levels_of_kafka(in, out));
    if (!has_level) {
        add_highest(in, out);
    }
    for (int i = 0; i < from->count; i++) {
        add_for(from->is_kafka, &records[i], out);
    }
    decide_elr_begin(in, out);
    decision_atomic_end(out);
}
