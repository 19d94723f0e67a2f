/* Rates of replication. */
#include "broker/throttle.h"
#include "tests/unit/unit.h"

START_TEST(without_a_rate_nothing_is_held_up)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, INT64_MAX);
    broker_throttle_take(&t, INT64_MAX / 2, 5);
    ck_assert(!broker_throttle_exceeded(&t, 5));
    broker_throttle_take(&t, INT64_MAX / 2, 5);
    ck_assert(!broker_throttle_exceeded(&t, 6));
}
END_TEST

START_TEST(debts_are_paid_back_at_the_rate)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 1000);
    ck_assert(!broker_throttle_exceeded(&t, 10000)); /* a second's allowance to begin with */
    broker_throttle_take(&t, 4000, 10000);
    ck_assert(broker_throttle_exceeded(&t, 10000));
    int64_t ms = 10000;
    while (broker_throttle_exceeded(&t, ms)) {
        ms += 7;
    }
    ck_assert_int_ge(ms, 13000);
    ck_assert_int_le(ms, 13020);
    /* Idle time is worth one second at most. */
    broker_throttle_take(&t, 1500, 1000000);
    ck_assert(broker_throttle_exceeded(&t, 1000400));
    ck_assert(!broker_throttle_exceeded(&t, 1000600));
}
END_TEST

START_TEST(a_slow_rate_is_not_rounded_away)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 10);
    ck_assert(!broker_throttle_exceeded(&t, 1000));
    broker_throttle_take(&t, 20, 1000);
    int64_t ms = 1000;
    while (broker_throttle_exceeded(&t, ms)) {
        ms++;
    }
    ck_assert_int_ge(ms, 2000);
    ck_assert_int_le(ms, 2200);
}
END_TEST

START_TEST(any_rate_can_be_set_at_any_time)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 0);
    for (int64_t ms = 0; ms < 100000; ms += 1000) {
        ck_assert(broker_throttle_exceeded(&t, ms));
    }
    broker_throttle_set_rate(&t, INT64_MAX - 1);
    ck_assert(!broker_throttle_exceeded(&t, 200000));
    broker_throttle_take(&t, INT64_MAX - 2, 200000);
    ck_assert(!broker_throttle_exceeded(&t, 201000));
    broker_throttle_set_rate(&t, 100);
    broker_throttle_take(&t, 200, 201000);
    ck_assert(broker_throttle_exceeded(&t, 201000));
    broker_throttle_set_rate(&t, INT64_MAX);
    ck_assert(!broker_throttle_exceeded(&t, 201000));
}
END_TEST

START_TEST(a_debt_is_paid_while_nobody_checks)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 1000);
    broker_throttle_take(&t, 21000, 1000);
    ck_assert(broker_throttle_exceeded(&t, 21000));
    ck_assert(!broker_throttle_exceeded(&t, 21001));
}
END_TEST

START_TEST(a_debt_does_not_outlive_its_rate)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 1000);
    broker_throttle_take(&t, 1000000, 1000);
    broker_throttle_set_rate(&t, INT64_MAX);
    broker_throttle_set_rate(&t, 1000);
    ck_assert(!broker_throttle_exceeded(&t, 2001));
}
END_TEST

START_TEST(replicas_in_sync_leave_a_short_debt_and_cancel_none)
{
    struct broker_throttle t = {0};
    broker_throttle_set_rate(&t, 1000);
    broker_throttle_take_replicated(&t, 1000000, true, 1000);
    ck_assert(broker_throttle_exceeded(&t, 11000));
    ck_assert(!broker_throttle_exceeded(&t, 11001));
    broker_throttle_take_replicated(&t, 31000, false, 20000);
    broker_throttle_take_replicated(&t, 5000, true, 20000);
    ck_assert(broker_throttle_exceeded(&t, 50000));
    ck_assert(!broker_throttle_exceeded(&t, 50001));
}
END_TEST

UNIT_MAIN("throttle", a_debt_is_paid_while_nobody_checks, a_debt_does_not_outlive_its_rate,
          replicas_in_sync_leave_a_short_debt_and_cancel_none, without_a_rate_nothing_is_held_up,
          debts_are_paid_back_at_the_rate, a_slow_rate_is_not_rounded_away,
          any_rate_can_be_set_at_any_time)
