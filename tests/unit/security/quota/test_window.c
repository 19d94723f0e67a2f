/* Rates and delays, by the numbers of Kafka's own formulas. */
#include "security/quota/window.h"
#include "tests/unit/unit.h"

static const struct quota_window_form kafka = {11, 1000};

START_TEST(ten_seconds_may_come_at_once)
{
    struct quota_window w = {0};
    quota_window_add(&w, &kafka, 5000, 10000);
    ck_assert_double_eq_tol(quota_window_rate(&w, &kafka, 5000), 1000, 0.01);
    ck_assert_int_eq(quota_window_delay_ms(&w, &kafka, 5000, 1000), 0);
    quota_window_add(&w, &kafka, 5000, 5000);
    /* (1500 − 1000) / 1000 × 10 s */
    ck_assert_int_eq(quota_window_delay_ms(&w, &kafka, 5000, 1000), 5000);
    ck_assert_int_eq(quota_window_delay_ms(&w, &kafka, 5000, 1500), 0);
}
END_TEST

START_TEST(what_is_old_is_forgotten)
{
    struct quota_window w = {0};
    quota_window_add(&w, &kafka, 1000, 20000);
    for (int64_t now = 2000; now < 12000; now += 1000) {
        quota_window_add(&w, &kafka, now, 100);
    }
    ck_assert_double_gt(quota_window_rate(&w, &kafka, 11999), 1500);
    ck_assert_double_lt(quota_window_rate(&w, &kafka, 12000), 110);
    ck_assert_double_eq_tol(quota_window_rate(&w, &kafka, 999999), 0, 0.01);
}
END_TEST

/* Whoever waits as long as it is told has its quota, neither more nor much less. */
START_TEST(who_waits_gets_the_quota)
{
    static const double sizes[] = {100, 1000, 9000};
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        struct quota_window w = {0};
        double sent = 0;
        int64_t now = 1000;
        while (now < 201000) {
            quota_window_add(&w, &kafka, now, sizes[i]);
            sent += sizes[i];
            now += 1 + quota_window_delay_ms(&w, &kafka, now, 1000);
        }
        ck_assert_msg(sent > 150000 && sent < 250000, "%g: %g", sizes[i], sent);
    }
}
END_TEST

START_TEST(a_bucket_pays_its_debt_at_its_rate)
{
    struct quota_bucket b = {0};
    quota_bucket_owe(&b, &kafka, 1000, 2, 22); /* it starts full: 2 × 11 */
    ck_assert_int_eq(quota_bucket_delay_ms(&b, 2), 0);
    quota_bucket_owe(&b, &kafka, 1000, 2, 10);
    ck_assert_int_eq(quota_bucket_delay_ms(&b, 2), 5000);
    quota_bucket_owe(&b, &kafka, 2000, 2, 0);
    ck_assert_int_eq(quota_bucket_delay_ms(&b, 2), 4000);
    quota_bucket_owe(&b, &kafka, 6000, 2, 0);
    ck_assert_int_eq(quota_bucket_delay_ms(&b, 2), 0);
    quota_bucket_owe(&b, &kafka, 999000, 2, 23); /* it holds no more than at the start */
    ck_assert_int_eq(quota_bucket_delay_ms(&b, 2), 500);
}
END_TEST

UNIT_MAIN("window", ten_seconds_may_come_at_once, what_is_old_is_forgotten,
          who_waits_gets_the_quota, a_bucket_pays_its_debt_at_its_rate)
