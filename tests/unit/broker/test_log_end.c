/* How long records have been waiting for a group, by what is known of the log's end. */
#include "broker/coordinator/log_ends.h"
#include "proto/kafka/list_offsets.h"
#include "tests/unit/unit.h"

START_TEST(who_has_read_everything_is_not_behind)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 1000);
    ck_assert(log_end_age_s(&end, 100, 50000) == 0);
    ck_assert(log_end_age_s(&end, 120, 50000) == 0); /* it has read what came since */
}
END_TEST

START_TEST(records_come_evenly_between_two_looks)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 10000);
    log_end_note(&end, 100, 20000); /* nothing came until then */
    log_end_note(&end, 200, 30000);
    ck_assert(log_end_age_s(&end, 199, 40000) == 10);
    ck_assert(log_end_age_s(&end, 149, 40000) == 15);
}
END_TEST

START_TEST(before_the_first_look_it_is_at_least_as_old)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 10000);
    ck_assert(log_end_age_s(&end, 5, 70000) == 60);
}
END_TEST

START_TEST(a_long_time_fits)
{
    enum { LOOKS = 2000, STEP_MS = 5000 };
    struct log_end end = {0};
    for (int64_t i = 0; i < LOOKS; i++) { /* one record a second */
        log_end_note(&end, i * STEP_MS / 1000, i * STEP_MS);
    }
    ck_assert_int_le(end.count, LOG_END_SAMPLES);
    int64_t now_ms = (LOOKS - 1) * STEP_MS;
    for (int64_t behind_s = 10; behind_s < 5000; behind_s += 10) {
        double age_s = log_end_age_s(&end, now_ms / 1000 - behind_s, now_ms);
        bool known = now_ms - behind_s * 1000 >= end.samples[0].first_ms;
        ck_assert(!known || (age_s > (double)behind_s - 2 && age_s < (double)behind_s + 2));
    }
}
END_TEST

START_TEST(a_log_that_begins_anew_has_no_past)
{
    struct log_end end = {0};
    log_end_note(&end, 1000, 10000);
    log_end_note(&end, 10, 20000);
    ck_assert_int_eq(end.count, 1);
    ck_assert(log_end_age_s(&end, 0, 30000) == 10);
}
END_TEST

enum { NOW_MS = 1000, WALL_MS = 900 * 1000 };

static void mark(struct log_end *end, int64_t offset, int64_t time)
{
    log_marks_watch(&end->marks, offset, 1);
    log_marks_note(&end->marks, offset, time, NOW_MS, WALL_MS);
}

START_TEST(timestamps_count_instead_of_samples)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 0);
    mark(&end, 99, WIRE_TIME_NO_RECORD);
    mark(&end, 10, WALL_MS - 500 * 1000);
    mark(&end, 70, INT64_MAX);
    mark(&end, 50, WIRE_TIME_UNKNOWN);
    log_marks_watch(&end.marks, 20, 2);
    ck_assert(log_end_age_s(&end, 10, NOW_MS + 2000) == 502);
    ck_assert(log_end_age_s(&end, 20, NOW_MS) == 500); /* until the next response */
    ck_assert(log_end_age_s(&end, 50, NOW_MS) == 1);
    ck_assert(log_end_age_s(&end, 70, NOW_MS + 2000) == 2); /* from when it was seen */
    ck_assert(log_end_age_s(&end, 99, NOW_MS + 2000) == 0);
    mark(&end, 10, WIRE_TIME_UNKNOWN);
    ck_assert(log_end_age_s(&end, 10, NOW_MS) == 500);
    log_marks_expire(&end.marks, 2);
    ck_assert_uint_eq(end.marks.count, 1);
    log_marks_fini(&end.marks);
}
END_TEST

START_TEST(a_timestamp_is_read_again_if_its_record_may_be_gone)
{
    struct log_end end = {0};
    mark(&end, 10, 1);
    mark(&end, 20, 2);
    log_marks_note_log(&end.marks, 0, 20);
    ck_assert_int_le(end.marks.items[0].due_ms, NOW_MS);
    ck_assert_int_gt(end.marks.items[1].due_ms, NOW_MS);
    mark(&end, 10, 2);
    log_marks_note_log(&end.marks, 0, 20);
    ck_assert_int_gt(end.marks.items[0].due_ms, NOW_MS);
    log_marks_note_log(&end.marks, 1, 20);
    ck_assert_int_le(end.marks.items[1].due_ms, NOW_MS);
    log_marks_fini(&end.marks);
}
END_TEST

START_TEST(an_offset_is_beyond_the_end_only_if_it_was_committed_before_the_look)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 0);
    mark(&end, 10, 1);
    log_marks_note_log(&end.marks, 0, 30);
    ck_assert_int_eq(log_end_lag(&end, 10), 70);
    log_marks_watch(&end.marks, 120, 1);
    ck_assert_int_eq(log_end_lag(&end, 120), 0); /* it has read what came since */
    mark(&end, 120, WIRE_TIME_NO_RECORD);
    ck_assert_int_eq(log_end_lag(&end, 120), -1);
    log_marks_fini(&end.marks);
}
END_TEST

START_TEST(an_end_is_known_from_its_first_sample_on)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 10);
    log_end_note(&end, 100, 20);
    log_end_note(&end, 200, 30);
    ck_assert_int_eq(log_end_at(&end, 9), -1);
    ck_assert_int_eq(log_end_at(&end, 10), 100);
    ck_assert_int_eq(log_end_at(&end, 29), 100);
    ck_assert_int_eq(log_end_at(&end, 30), 200);
}
END_TEST

START_TEST(a_group_that_keeps_up_does_not_get_the_age_of_a_stuck_one)
{
    struct log_end end = {0};
    log_end_note(&end, 100, 0);
    mark(&end, 10, WALL_MS - 500 * 1000);
    mark(&end, 180, WALL_MS - 400 * 1000);
    log_end_note(&end, 200, NOW_MS);
    ck_assert(log_end_age_s(&end, 99, NOW_MS) == 500); /* no sample says otherwise */
    ck_assert(log_end_age_s(&end, 149, NOW_MS) == 0.5);
    ck_assert(log_end_age_s(&end, 180, NOW_MS) == 400); /* its own timestamp */
    log_marks_fini(&end.marks);
}
END_TEST

UNIT_MAIN("log_end", an_end_is_known_from_its_first_sample_on,
          a_group_that_keeps_up_does_not_get_the_age_of_a_stuck_one,
          an_offset_is_beyond_the_end_only_if_it_was_committed_before_the_look,
          timestamps_count_instead_of_samples, a_timestamp_is_read_again_if_its_record_may_be_gone,
          who_has_read_everything_is_not_behind, records_come_evenly_between_two_looks,
          before_the_first_look_it_is_at_least_as_old, a_long_time_fits,
          a_log_that_begins_anew_has_no_past)
