/* The token bucket of all rate limits. */
#include "base/token_bucket.h"
#include "tests/unit/unit.h"

static int64_t debt_ms(struct token_bucket *b, struct token_limit limit, int64_t now_ms,
                       double amount)
{
    token_bucket_take(b, limit, now_ms, amount);
    return token_bucket_wait_ms(b, 0);
}

START_TEST(a_bucket_holds_its_burst_and_time_pays_its_debt)
{
    struct token_bucket b = {0};
    struct token_limit limit = {.rate = 2, .burst_s = 11};
    ck_assert_int_eq(debt_ms(&b, limit, 0, 22), 0);
    ck_assert_int_eq(token_bucket_wait_ms(&b, 1), 500);
    ck_assert_int_eq(debt_ms(&b, limit, 0, 10), 5000);
    ck_assert_int_eq(debt_ms(&b, limit, 1000, 0), 4000);
    ck_assert_int_eq(debt_ms(&b, limit, 5000, 0), 0);
    ck_assert_int_eq(debt_ms(&b, limit, 999000, 23), 500);
}
END_TEST

START_TEST(a_debt_may_have_a_limit)
{
    struct token_bucket b = {0};
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){1, 1, 0}, 0, 1e18), INT32_MAX);
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){1, 1, 60}, 0, 0), 60000);
}
END_TEST

START_TEST(a_new_rate_changes_the_burst_at_once)
{
    struct token_bucket b = {0};
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){1, 10, 0}, 0, 30), 20000);
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){2, 10, 0}, 0, 0), 5000);
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){100, 10, 0}, 0, 0), 0);
    ck_assert_int_eq(debt_ms(&b, (struct token_limit){1, 10, 0}, 0, 11), 1000);
}
END_TEST

UNIT_MAIN("token_bucket", a_bucket_holds_its_burst_and_time_pays_its_debt, a_debt_may_have_a_limit,
          a_new_rate_changes_the_burst_at_once)
