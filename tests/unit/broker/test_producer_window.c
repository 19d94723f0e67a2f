/* When the requests of a connection are held. */
#include "broker/clients/window.h"

#include "tests/unit/unit.h"

static struct producer_window w;
static int64_t now_ms;

/* So many requests arrive, and then have their responses. Returns how many were held. */
static int round_of(int requests, int64_t sync_ms)
{
    int held = 0;
    int total = 0;
    for (int open = 1; open <= requests; open++) {
        held = producer_window_holds(&w, open, held + 1, now_ms) ? held + 1 : 0;
        total += held > 0;
    }
    if (held > 0) {
        producer_window_note_miss(&w, now_ms);
    }
    now_ms++;
    for (int open = requests; open > 0; open--) {
        producer_window_note_response(&w, open, sync_ms, now_ms);
    }
    return total;
}

static int rounds_until_held(int requests, int64_t sync_ms)
{
    for (int rounds = 0; rounds < 100000; rounds++) {
        if (round_of(requests, sync_ms) > 0) {
            return rounds;
        }
    }
    return -1;
}

START_TEST(a_window_of_any_small_size_is_held_until_it_is_full)
{
    for (int size = 2; size <= PRODUCER_WINDOW_MAX; size++) {
        w = (struct producer_window){0};
        ck_assert_int_eq(rounds_until_held(size, 1), 9);
        ck_assert_int_eq(round_of(size, 1), size - 1);
    }
}
END_TEST

START_TEST(lone_writes_deep_pipelines_and_fast_disks_are_never_held)
{
    w = (struct producer_window){0};
    ck_assert_int_eq(rounds_until_held(1, 1), -1);
    ck_assert_int_eq(rounds_until_held(PRODUCER_WINDOW_MAX + 1, 1), -1);
    ck_assert_int_eq(rounds_until_held(5, 0), -1);
    for (int i = 0; i < 1000; i++) {
        ck_assert_int_eq(round_of(3 + i / 4 % 2, 1), 0);
    }
}
END_TEST

START_TEST(each_miss_lengthens_the_pause_and_hits_make_up_for_it)
{
    w = (struct producer_window){0};
    rounds_until_held(5, 1);
    int rounds = 0;
    for (int misses = 0; misses < 14; misses++) {
        round_of(4, 1);
        int before = rounds;
        rounds = rounds_until_held(5, 1);
        ck_assert_int_ge(rounds, before);
    }
    ck_assert_int_gt(rounds, 8000);
    ck_assert_int_lt(rounds, 17000);
    for (int i = 0; i < 160; i++) {
        round_of(5, 1);
    }
    round_of(4, 1);
    ck_assert_int_le(rounds_until_held(5, 1), 16 + 9);
}
END_TEST

START_TEST(a_hold_is_bounded_by_the_sync_time)
{
    w = (struct producer_window){.sync_ms = 1};
    ck_assert_int_eq(producer_window_hold_ms(&w, 2, 2), 2);
    ck_assert_int_eq(producer_window_hold_ms(&w, 3, 2), 8);
    w.sync_ms = 5000;
    ck_assert_int_eq(producer_window_hold_ms(&w, 3, 2), 50);
}
END_TEST

UNIT_MAIN("producer window", a_window_of_any_small_size_is_held_until_it_is_full,
          lone_writes_deep_pipelines_and_fast_disks_are_never_held,
          each_miss_lengthens_the_pause_and_hits_make_up_for_it, a_hold_is_bounded_by_the_sync_time)
