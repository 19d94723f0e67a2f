/* Which sequences of syncs make a disk slow. */
#include "broker/replica/logdir/slowness.h"
#include "tests/unit/unit.h"

enum { LIMIT_MS = 10000, LONG_MS = 600000 };

static struct disk_slowness s = {.limit_ms = LIMIT_MS};
static int64_t now_ms = 1000000;

static enum wire_disk_speed speed(void)
{
    return disk_slowness_speed(&s, now_ms);
}

static void sync_for(int64_t ms, bool is_awaited)
{
    now_ms += ms;
    disk_slowness_note(&s, (struct disk_sync){now_ms, ms, is_awaited ? ms : 0});
}

/* Returns the time until the disk is slow, or -1. */
static int64_t repeat(int64_t sync_ms, int64_t pause_ms, bool is_awaited)
{
    for (int64_t began_ms = now_ms; now_ms < began_ms + LONG_MS; now_ms += pause_ms) {
        sync_for(sync_ms, is_awaited);
        if (speed() == WIRE_DISK_SLOW) {
            return now_ms - began_ms;
        }
    }
    return -1;
}

START_TEST(long_waits_add_up)
{
    static const int64_t rows[][3] = {
        {499, 0, -1},     {500, 0, 10000},  {1000, 0, 10000},    {3000, 0, 12000},
        {5000, 0, 15000}, {9900, 0, 29700}, {1000, 1000, 37000}, {1000, 2000, -1},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        s = (struct disk_slowness){.limit_ms = LIMIT_MS};
        ck_assert_int_eq(repeat(rows[i][0], rows[i][1], true), rows[i][2]);
    }
}
END_TEST

START_TEST(one_pause_is_not_enough_with_its_backlog_or_for_many_flushes)
{
    sync_for(9900, true);
    for (int i = 0; i < 32; i++) {
        disk_slowness_note(&s, (struct disk_sync){++now_ms, 9900, 9900});
    }
    sync_for(2000, true);
    sync_for(1000, true);
    ck_assert_int_eq(speed(), WIRE_DISK_DOUBTFUL);
}
END_TEST

START_TEST(nothing_adds_up_in_the_background_or_while_saturated)
{
    ck_assert_int_eq(repeat(3000, 0, false), -1);
    s.saturated_until_ms = INT64_MAX;
    ck_assert_int_eq(repeat(3000, 0, true), -1);
    ck_assert_int_eq(speed(), WIRE_DISK_DOUBTFUL);
}
END_TEST

START_TEST(a_burst_at_the_start_of_each_sync_explains_it)
{
    for (int i = 0; i < 20; i++) {
        s.saturated_until_ms = now_ms + 1000;
        sync_for(3000, true);
        ck_assert_int_eq(speed(), WIRE_DISK_DOUBTFUL);
    }
    ck_assert_int_eq(repeat(3000, 0, true), 12000);
}
END_TEST

START_TEST(a_disk_that_alternates_stays_out_although_nobody_waits)
{
    repeat(1000, 0, true);
    for (int i = 0; i < 10; i++) {
        now_ms += 2 * LIMIT_MS - 1001;
        ck_assert_int_eq(speed(), WIRE_DISK_RECOVERING);
        sync_for(1000, false);
        ck_assert_int_eq(speed(), WIRE_DISK_SLOW);
    }
    ck_assert(!disk_slowness_needs_probe(&s, now_ms + LIMIT_MS - 1));
    ck_assert(disk_slowness_needs_probe(&s, now_ms + LIMIT_MS));
    now_ms += 2 * LIMIT_MS;
    ck_assert_int_eq(speed(), WIRE_DISK_QUICK);
    ck_assert(!disk_slowness_needs_probe(&s, now_ms));
    sync_for(1000, true);
    ck_assert_int_eq(speed(), WIRE_DISK_DOUBTFUL);
}
END_TEST

/* The other disk is idle, and its last probe ended a whole sync and a heartbeat earlier. */
START_TEST(after_a_shared_fault_no_disk_is_quick_beside_a_slow_one)
{
    for (int64_t sync_ms = 500; sync_ms < LIMIT_MS; sync_ms += 500) {
        struct disk_slowness other = {.limit_ms = LIMIT_MS};
        ck_assert_int_gt(repeat(sync_ms, 0, true), 0);
        disk_slowness_note_probe(&other, now_ms - sync_ms - 2000, sync_ms);
        for (; speed() == WIRE_DISK_SLOW; now_ms += 100) {
            ck_assert_int_eq(disk_slowness_speed(&other, now_ms), WIRE_DISK_DOUBTFUL);
        }
    }
}
END_TEST

UNIT_MAIN("disk_slowness", long_waits_add_up,
          one_pause_is_not_enough_with_its_backlog_or_for_many_flushes,
          nothing_adds_up_in_the_background_or_while_saturated,
          a_burst_at_the_start_of_each_sync_explains_it,
          a_disk_that_alternates_stays_out_although_nobody_waits,
          after_a_shared_fault_no_disk_is_quick_beside_a_slow_one)
