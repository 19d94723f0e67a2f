/* The levels that a new cluster begins with. */
#include "tests/unit/unit.h"

#include "metadata/metadata.h"

static void init(struct metadata_first_levels *levels)
{
    struct metadata_supported supported;
    metadata_supported_init(&supported);
    metadata_first_levels_init(levels, &supported);
}

/* The level that is written of the feature; 0: none. */
static int16_t written(const struct metadata_first_levels *levels, const char *feature)
{
    struct metadata_record records[METADATA_SUPPORTED_MAX];
    size_t count = metadata_first_levels_records(levels, records);
    for (size_t i = 0; i < count; i++) {
        ck_assert_int_eq(records[i].type, METADATA_RECORD_FEATURE_LEVEL);
        if (slice_eq_str(records[i].feature_level.name, feature)) {
            return records[i].feature_level.level;
        }
    }
    return 0;
}

START_TEST(nothing_said_is_nothing_written)
{
    struct metadata_first_levels levels;
    struct metadata_record records[METADATA_SUPPORTED_MAX];
    struct buf why = {0};
    init(&levels);
    ck_assert_uint_eq(metadata_first_levels_records(&levels, records), 0);
    ck_assert_int_eq(metadata_first_levels_version(&levels), 33);
    /* Neither of them is a record. */
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str("kraft.version=1"), &why),
                     ERR_NONE);
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str("future.version=0"), &why),
                     ERR_NONE);
    ck_assert_uint_eq(metadata_first_levels_records(&levels, records), 0);
    ck_assert_int_eq(levels.kraft_version, 1);
    ck_assert_uint_eq(why.len, 0);
}
END_TEST

START_TEST(releases_have_their_levels)
{
    static const struct {
        const char *release;
        int16_t version;
        int16_t group;
        int16_t transaction;
    } cases[] = {{"3.3", 7, 0, 0},      {"3.9", 21, 0, 0},     {"3.9-IV0", 21, 0, 0},
                 {"4.0-IV0", 22, 1, 0}, {"4.0-IV2", 24, 1, 2}, {"4.0-IV3", 25, 1, 2},
                 {"4.0", 25, 1, 2},     {"4.0.1", 25, 1, 2},   {"4.1", 27, 1, 2},
                 {"4.2", 29, 1, 2},     {"4.3", 30, 1, 2},     {"4.4", 33, 1, 2}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct metadata_first_levels levels;
        struct buf why = {0};
        init(&levels);
        ck_assert_int_eq(metadata_first_levels_release(&levels, slice_str(cases[i].release), &why),
                         ERR_NONE);
        ck_assert_int_eq(written(&levels, "metadata.version"), cases[i].version);
        ck_assert_int_eq(written(&levels, "group.version"), cases[i].group);
        ck_assert_int_eq(written(&levels, "transaction.version"), cases[i].transaction);
        ck_assert_int_eq(written(&levels, "kraft.version"), 0);
        ck_assert_int_eq(levels.kraft_version, -1);
    }
}
END_TEST

/* A cluster that is formatted for older nodes must not begin with what they lack. */
START_TEST(share_and_streams_groups_follow_the_metadata_version)
{
    static const struct {
        const char *feature;
        int16_t share;
        int16_t streams;
    } cases[] = {{"group.version=1", 2, 1},     {"metadata.version=31", 2, 1},
                 {"metadata.version=29", 1, 1}, {"metadata.version=28", 1, 0},
                 {"metadata.version=27", 0, 0}, {"share.version=1", 1, 1}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct metadata_first_levels levels;
        struct buf why = {0};
        init(&levels);
        ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str(cases[i].feature), &why),
                         ERR_NONE);
        ck_assert_int_eq(written(&levels, "share.version"), cases[i].share);
        ck_assert_int_eq(written(&levels, "streams.version"), cases[i].streams);
    }
}
END_TEST

START_TEST(features_are_set_one_by_one)
{
    struct metadata_first_levels levels;
    struct buf why = {0};
    init(&levels);
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str("group.version=0"), &why),
                     ERR_NONE);
    ck_assert_int_eq(written(&levels, "metadata.version"), 33);
    ck_assert_int_eq(written(&levels, "group.version"), 0);
    ck_assert_int_eq(
        metadata_first_levels_feature(&levels, slice_str("metadata.version=3.9-IV0"), &why),
        ERR_NONE);
    ck_assert_int_eq(written(&levels, "metadata.version"), 21);
    init(&levels);
    ck_assert_int_eq(metadata_first_levels_release(&levels, slice_str("3.9"), &why), ERR_NONE);
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str("group.version=1"), &why),
                     ERR_NONE);
    ck_assert_int_eq(written(&levels, "group.version"), 1);
}
END_TEST

static void refused(const char *release, const char *feature, const char *said)
{
    struct metadata_first_levels levels;
    struct buf why = {0};
    init(&levels);
    enum err e = release == NULL ? ERR_NONE
                                 : metadata_first_levels_release(&levels, slice_str(release), &why);
    if (e == ERR_NONE) {
        e = metadata_first_levels_feature(&levels, slice_str(feature), &why);
    }
    ck_assert_int_eq(e, ERR_CONFIG);
    unit_says(&why, said);
    buf_fini(&why);
}

START_TEST(what_is_not_here_is_refused)
{
    refused("4.5-IV0", NULL,
            "\"4.5-IV0\" is not supported: metadata.version can be 7 (3.3-IV3) to 33");
    refused("25", NULL, "is not supported");
    refused("", NULL, "is not supported");
    refused("3.2", NULL, "is not supported");
    refused(NULL, "future.version=1",
            "does not have the feature future.version; it has metadata.version, group.version");
    refused(NULL, "transaction.version=3", "transaction.version can be 0 to 2");
    refused(NULL, "group.version=2", "group.version can be 0 to 1");
    refused(NULL, "metadata.version=6", "can be 7 (3.3-IV3) to 33 (4.4-IV2)");
    refused(NULL, "kraft.version=2", "kraft.version can be 0 to 1");
    refused("4.0", "metadata.version=25", "named more than once");
    refused(NULL, "group.version", "not FEATURE=LEVEL");
    refused(NULL, "=1", "not FEATURE=LEVEL");
    refused(NULL, "group.version=", "not FEATURE=LEVEL");
    refused(NULL, "", "not FEATURE=LEVEL");
}
END_TEST

static enum err check_pair(const char *feature, const char *other)
{
    struct metadata_first_levels levels;
    struct buf why = {0};
    init(&levels);
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str(feature), &why), ERR_NONE);
    ck_assert_int_eq(metadata_first_levels_feature(&levels, slice_str(other), &why), ERR_NONE);
    enum err e = metadata_first_levels_check(&levels, &why);
    if (e != ERR_NONE) {
        unit_says(&why, feature);
    }
    buf_fini(&why);
    return e;
}

START_TEST(tiers_and_mirrors_need_our_encoding_and_registered_controllers)
{
    static const char *const features[] = {"craft.remote.version=1", "craft.mirror.version=1"};
    for (size_t i = 0; i < ARRAY_LEN(features); i++) {
        ck_assert_int_eq(check_pair(features[i], "craft.metadata.encoding=0"), ERR_CONFIG);
        ck_assert_int_eq(check_pair(features[i], "metadata.version=14"), ERR_CONFIG);
        ck_assert_int_eq(check_pair(features[i], "metadata.version=15"), ERR_NONE);
    }
}
END_TEST

UNIT_MAIN("first levels", nothing_said_is_nothing_written, releases_have_their_levels,
          share_and_streams_groups_follow_the_metadata_version, features_are_set_one_by_one,
          what_is_not_here_is_refused,
          tiers_and_mirrors_need_our_encoding_and_registered_controllers)
