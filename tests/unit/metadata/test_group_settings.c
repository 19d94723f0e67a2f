/* The settings in effect for a group. */
#include "metadata/settings/group.h"

#include "metadata/image/delta.h"
#include "tests/unit/unit.h"

#define LOCK "share.record.lock.duration.ms"
#define RESET "share.auto.offset.reset"

static void put(struct settings_view *view, int8_t type, const char *name, const char *value)
{
    struct metadata_image *before = (struct metadata_image *)view->image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    struct metadata_record record = {.type = METADATA_RECORD_CONFIG,
                                     .config = {type,
                                                slice_str(type == METADATA_CONFIG_GROUP ? "g" : ""),
                                                slice_str(name), slice_str(value)}};
    ck_assert_int_eq(metadata_delta_replay(delta, metadata_image_offset(before) + 1, &record),
                     ERR_NONE);
    view->image = metadata_delta_finish(delta);
    metadata_image_unref(before);
}

static enum err validate(const char *name, const char *value)
{
    struct settings *s = settings_new();
    struct buf why = {0};
    enum err e = settings_validate(SETTINGS_GROUP, slice_str(name), slice_str(value), &why);
    if (e == ERR_NONE) {
        e = settings_group_check_bounds(s, slice_str(name), slice_str(value), &why);
    }
    if (e != ERR_NONE) {
        unit_says(&why, name);
    }
    buf_fini(&why);
    settings_free(s);
    return e;
}

START_TEST(values_outside_the_bounds_are_refused)
{
    static const char *const rows[][3] = {
        /* name, allowed, refused */
        {LOCK, "15000", "14999"},
        {LOCK, " 60000 ", "60001"},
        {"share.delivery.count.limit", "10", "11"},
        {"share.partition.max.record.locks", "4000", "4001"},
        {"share.session.timeout.ms", "45000", "44999"},
        {"share.heartbeat.interval.ms", "5000", "4999"},
        {"share.assignment.interval.ms", "0", "15001"},
        {"streams.session.timeout.ms", "60000", "60001"},
        {"streams.heartbeat.interval.ms", "15000", "0"},
        {"streams.assignment.interval.ms", "15000", "15001"},
        {"streams.num.standby.replicas", "2", "3"},
        {"craft.share.redelivery.backoff.ms", "0", "-1"},
        {"errors.deadletterqueue.topic.name", "_dlq", "__dlq"},
        {RESET, "earliest", "none"},
        {RESET, "by_duration:P1D", "by_duration:P"},
        {RESET, "by_duration:PT1S", "by_duration:P1DT"},
        {RESET, "by_duration:PT1H1S", "by_duration:PT1S1H"},
        {RESET, "by_duration:PT0S", "by_duration:-PT1S"},
        {RESET, "by_duration:P999999999D", "by_duration:P999999999999D"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ck_assert_msg(validate(rows[i][0], rows[i][1]) == ERR_NONE, "%s", rows[i][1]);
        ck_assert_msg(validate(rows[i][0], rows[i][2]) == ERR_INVALID_CONFIG, "%s", rows[i][2]);
    }
}
END_TEST

START_TEST(the_group_goes_before_the_broker_within_its_bounds)
{
    struct settings *s = settings_new();
    struct buf why = {0};
    struct settings_view view = {.image = metadata_image_new(slice_str("cluster"))};
    struct slice g = slice_str("g");
    ck_assert_int_eq(settings_group_int(&view, g, LOCK), 30000);
    ck_assert_int_eq(settings_set_pair(s, "group." LOCK "=20000", &why), ERR_NONE);
    ck_assert_int_eq(settings_set_pair(s, "group.share.max.record.lock.duration.ms=40000", &why),
                     ERR_NONE);
    view.settings = s;
    put(&view, METADATA_CONFIG_GROUP, LOCK, "50000");
    ck_assert_int_eq(settings_group_int(&view, g, LOCK), 40000);
    ck_assert_int_eq(settings_group_int(&view, slice_str("other"), LOCK), 20000);
    put(&view, METADATA_CONFIG_BROKER, "group.share.assignment.interval.ms", "7");
    ck_assert_int_eq(settings_group_int(&view, g, "share.assignment.interval.ms"), 7);
    ck_assert(settings_group_bool(&view, g, "share.renew.acknowledge.enable"));
    put(&view, METADATA_CONFIG_GROUP, "share.renew.acknowledge.enable", "FALSE");
    ck_assert(!settings_group_bool(&view, g, "share.renew.acknowledge.enable"));

    put(&view, METADATA_CONFIG_GROUP, RESET, "by_duration:p1dT2h3m4.5678s");
    ck_assert_int_eq(settings_group_offset_reset(&view, g).kind, SETTINGS_RESET_BY_DURATION);
    ck_assert_int_eq(settings_group_offset_reset(&view, g).duration_ms, 93784567);
    put(&view, METADATA_CONFIG_GROUP, RESET, "any text, as older releases stored it");
    ck_assert_int_eq(settings_group_offset_reset(&view, g).kind, SETTINGS_RESET_LATEST);
    metadata_image_unref((struct metadata_image *)view.image);
    buf_fini(&why);
    settings_free(s);
}
END_TEST

START_TEST(the_task_offset_interval_has_only_a_lower_bound)
{
    struct settings *s = settings_new();
    struct buf why = {0};
    struct slice name = slice_str("streams.task.offset.interval.ms");
    ck_assert_int_eq(settings_group_check_bounds(s, name, slice_str("1"), &why), ERR_NONE);
    ck_assert_int_eq(settings_set_pair(s, "group.streams.min.task.offset.interval.ms=15000", &why),
                     ERR_NONE);
    ck_assert_int_eq(settings_group_check_bounds(s, name, slice_str("14999"), &why),
                     ERR_INVALID_CONFIG);
    ck_assert_int_eq(settings_group_check_bounds(s, name, slice_str("2147483647"), &why), ERR_NONE);
    buf_fini(&why);
    settings_free(s);
}
END_TEST

UNIT_MAIN("group_settings", the_task_offset_interval_has_only_a_lower_bound,
          values_outside_the_bounds_are_refused, the_group_goes_before_the_broker_within_its_bounds)
