/* The search for an order of operations on a register, beside one that tries every order; and the
 * checker of whole histories. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/prng.h"
#include "jepsen/check/check.h"
#include "jepsen/check/linear.h"
#include "tests/unit/jepsen/check/judge.h"

enum { NIL = -1, OPS_MAX = 7 };

/* Whether the operations that had no turn yet can come in some order. */
static bool can_go_on(const struct linear_op *ops, uint32_t count, uint32_t had_turn, int64_t value)
{
    bool done = true;
    for (uint32_t i = 0; i < count; i++) {
        done = done && ((had_turn >> i & 1) != 0 || ops[i].end == LINEAR_OPEN);
    }
    for (uint32_t i = 0; i < count && !done; i++) {
        bool is_free = (had_turn >> i & 1) == 0;
        for (uint32_t j = 0; j < count; j++) {
            is_free = is_free && ((had_turn >> j & 1) != 0 || ops[j].end > ops[i].begin);
        }
        bool fits = ops[i].kind == LINEAR_WRITE ||
                    value == (ops[i].kind == LINEAR_READ ? ops[i].value : ops[i].expected);
        done = is_free && fits && can_go_on(ops, count, had_turn | 1u << i, ops[i].value);
    }
    return done;
}

/* Few values and long operations, so that half of the histories have an order. */
static uint32_t draw(struct prng *prng, struct linear_op *ops)
{
    uint32_t count = 1 + (uint32_t)prng_below(prng, OPS_MAX);
    uint32_t place = 0;
    uint32_t begun = 0;
    uint32_t open[OPS_MAX];
    uint32_t open_count = 0;
    while (begun < count || open_count > 0) {
        if (begun < count && (open_count == 0 || prng_chance(prng, 1, 2))) {
            ops[begun] = (struct linear_op){.kind = (enum linear_kind)prng_below(prng, 3),
                                            .value = prng_range(prng, NIL, 2),
                                            .expected = prng_range(prng, NIL, 1),
                                            .begin = place++,
                                            .end = LINEAR_OPEN};
            open[open_count++] = begun++;
        } else {
            uint32_t at = (uint32_t)prng_below(prng, open_count);
            if (prng_chance(prng, 4, 5)) {
                ops[open[at]].end = place++;
            }
            open[at] = open[--open_count];
        }
    }
    return count;
}

START_TEST(finds_what_trying_all_orders_finds)
{
    struct prng prng;
    prng_init(&prng, 7);
    int valid = 0;
    for (int i = 0; i < 20000; i++) {
        struct linear_op ops[OPS_MAX];
        uint32_t count = draw(&prng, ops);
        uint64_t steps = 1000000;
        enum linear_result result = linear_check(ops, count, NIL, &steps);
        bool expected = can_go_on(ops, count, 0, NIL);
        ck_assert_msg((result == LINEAR_YES) == expected, "history %d", i);
        valid += expected;
    }
    ck_assert_int_gt(valid, 4000);
    ck_assert_int_lt(valid, 16000);
}
END_TEST

START_TEST(a_search_that_takes_too_long_ends)
{
    struct linear_op ops[] = {{.kind = LINEAR_WRITE, .value = 1, .begin = 0, .end = 1},
                              {.kind = LINEAR_READ, .value = 1, .begin = 2, .end = 3}};
    uint64_t steps = 1;
    ck_assert_int_eq(linear_check(ops, 2, NIL, &steps), LINEAR_UNKNOWN);
}
END_TEST

static enum verdict judge(const char *history, char *said, size_t size)
{
    struct buf report = {0};
    enum verdict verdict = judge_text(check_registers, (struct check_options){0}, history, &report);
    snprintf(said, size, "%.*s", SLICE_ARG(buf_slice(&report)));
    buf_fini(&report);
    return verdict;
}

START_TEST(topics_come_and_go)
{
    char said[4000];
    ck_assert_int_eq(judge("{:process 0 :type :invoke :f :read :value [1 nil]}"
                           "{:process 0 :type :ok :f :read :value [1 nil]}"
                           "{:process 0 :type :invoke :f :cas :value [1 [nil 5]]}"
                           "{:process 1 :type :invoke :f :cas :value [1 [nil 6]]}"
                           "{:process 0 :type :ok :f :cas :value [1 [nil 5]]}"
                           "{:process 1 :type :fail :f :cas :value [1 [nil 6]]}"
                           "{:process 0 :type :invoke :f :write :value [1 nil]}"
                           "{:process 0 :type :info :f :write :value [1 nil]}"
                           "{:process 1 :type :invoke :f :read :value [1 nil]}"
                           "{:process 1 :type :ok :f :read :value [1 5]}"
                           "{:process 1 :type :invoke :f :read :value [1 nil]}"
                           "{:process 1 :type :ok :f :read :value [1 nil]}",
                           said, sizeof said),
                     VERDICT_VALID);
}
END_TEST

/* Of a long history only the operations that prove it are told. */
START_TEST(a_stale_read_is_proved_by_few_operations)
{
    char *history = mem_alloc(1 << 20);
    size_t len = 0;
    for (int i = 1; i <= 300; i++) {
        int read = i == 200 ? 198 : i;
        len += (size_t)snprintf(history + len, (1 << 20) - len,
                                "{:process 0 :type :invoke :f :write :value [7 %d]}\n"
                                "{:process 0 :type :ok :f :write :value [7 %d]}\n"
                                "{:process 1 :type :invoke :f :read :value [7 nil]}\n"
                                "{:process 1 :type :ok :f :read :value [7 %d]}\n",
                                i, i, read);
    }
    char said[4000];
    ck_assert_int_eq(judge(history, said, sizeof said), VERDICT_ANOMALIES);
    mem_free(history);
    ck_assert_ptr_nonnull(strstr(said, "not-linearizable"));
    ck_assert_ptr_nonnull(strstr(said, "789 wrote 198"));
    ck_assert_ptr_nonnull(strstr(said, "799 read 198"));
    ck_assert_ptr_null(strstr(said, "wrote 150"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("jepsen-check registers");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, finds_what_trying_all_orders_finds);
    tcase_add_test(tc, a_search_that_takes_too_long_ends);
    tcase_add_test(tc, topics_come_and_go);
    tcase_add_test(tc, a_stale_read_is_proved_by_few_operations);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
