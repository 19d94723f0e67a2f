/* Which syncs beside a catch-up show a disk's latency. */
#include "broker/replica/logdir/latency.h"
#include "tests/unit/unit.h"

static struct disk_latency l;
static int64_t now_ms = 1000000;

/* One round of a catch-up. Returns the estimate. */
static int64_t round_of(int64_t needs_ms, int64_t sync_ms, int64_t median_ms, bool is_slow)
{
    disk_latency_note_catch_up(&l, now_ms, needs_ms);
    now_ms += sync_ms;
    disk_latency_note_sync(&l, (struct disk_sync){.ended_ms = now_ms, .sync_ms = sync_ms},
                           median_ms, is_slow);
    return l.estimate_ms;
}

START_TEST(without_a_catch_up_it_follows_the_median)
{
    ck_assert_int_eq(round_of(0, 1000, 1000, false), 1000);
    ck_assert_int_eq(round_of(0, 2, 1000, false), 1000);
    ck_assert_int_eq(round_of(0, 2, 2, false), 2);
    ck_assert_int_eq(round_of(0, 1000, 2, false), 2);
}
END_TEST

START_TEST(neither_the_bytes_nor_one_pause_raise_it)
{
    round_of(0, 2, 2, false);
    for (int i = 0; i < 20; i++) {
        ck_assert_int_eq(round_of(500, i % 5 == 4 ? 3000 : 350, 350, false), 2);
    }
}
END_TEST

START_TEST(syncs_that_one_pause_has_stretched_count_once)
{
    round_of(0, 2, 2, false);
    round_of(500, 350, 350, false);
    round_of(500, 3000, 350, false);
    disk_latency_note_sync(&l, (struct disk_sync){.ended_ms = now_ms, .sync_ms = 2900}, 350, false);
    ck_assert_int_eq(l.estimate_ms, 2);
}
END_TEST

START_TEST(two_syncs_that_the_bytes_do_not_explain_raise_it_for_larger_rounds_too)
{
    round_of(0, 2, 2, false);
    round_of(50, 1000, 1000, false);
    ck_assert_int_eq(round_of(50, 1000, 1000, false), 950);
    ck_assert_int_eq(round_of(5000, 1000, 1000, false), 950);
}
END_TEST

START_TEST(a_slow_disk_regains_it_beside_many_partitions)
{
    round_of(0, 1000, 1000, true);
    ck_assert_int_eq(round_of(2000, 2, 2, true), 2);
    ck_assert_int_eq(round_of(2000, 1000, 1000, true), 1000);
}
END_TEST

UNIT_MAIN("disk_latency", without_a_catch_up_it_follows_the_median,
          neither_the_bytes_nor_one_pause_raise_it, syncs_that_one_pause_has_stretched_count_once,
          two_syncs_that_the_bytes_do_not_explain_raise_it_for_larger_rounds_too,
          a_slow_disk_regains_it_beside_many_partitions)
