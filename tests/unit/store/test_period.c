/* The period within which segments are joined. */
#include "store/clean/period.h"
#include "tests/unit/unit.h"

enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE, DAY = 24 * HOUR, WEEK = 7 * DAY };

static int64_t period_of(bool compacts, int64_t segment_ms, int64_t retention_ms)
{
    return clean_period_ms((struct clean_policy){compacts, true, segment_ms, retention_ms});
}

START_TEST(compaction_keeps_few_segments_however_short_they_are)
{
    ck_assert_int_eq(period_of(true, MINUTE, WEEK), WEEK / 100);
    ck_assert_int_eq(period_of(true, HOUR, -1), DAY);
}
END_TEST

START_TEST(merges_of_other_topics_have_no_lower_bound)
{
    ck_assert_int_eq(period_of(false, MINUTE, WEEK), MINUTE);
    ck_assert_int_eq(period_of(false, HOUR, -1), HOUR);
}
END_TEST

START_TEST(longer_periods_do_not_depend_on_compaction)
{
    for (int compacts = 0; compacts < 2; compacts++) {
        ck_assert_int_eq(period_of(compacts, 2LL * HOUR, WEEK), 2LL * HOUR);
        ck_assert_int_eq(period_of(compacts, WEEK, WEEK), WEEK / 10);
        ck_assert_int_eq(period_of(compacts, WEEK, -1), WEEK);
        ck_assert_int_eq(period_of(compacts, WEEK, 0), 1);
    }
    ck_assert_int_eq(clean_period_ms((struct clean_policy){true, false, HOUR, WEEK}),
                     CLEAN_PERIOD_ANY);
}
END_TEST

UNIT_MAIN("period", compaction_keeps_few_segments_however_short_they_are,
          merges_of_other_topics_have_no_lower_bound, longer_periods_do_not_depend_on_compaction)
