/* Aimed faults, and the rule that a long search must have had them all. */
#include <check.h>
#include <stdlib.h>

#include "tests/sim/cluster/cluster.h"

enum { CELLS = SIM_STATES * SIM_LOG_KINDS * SIM_AIMED_FAULTS };

struct cell {
    enum sim_state state;
    enum sim_log_kind kind;
    enum sim_aimed_fault fault;
};

static struct cell cell_at(unsigned i)
{
    return (struct cell){i % SIM_STATES, i / SIM_STATES % SIM_LOG_KINDS,
                         i / SIM_STATES / SIM_LOG_KINDS};
}

static uint64_t *count_at(struct sim_coverage *coverage, unsigned i)
{
    struct cell c = cell_at(i);
    return &coverage->struck[c.state][c.kind][c.fault];
}

static bool is_possible(unsigned i)
{
    return sim_state_is_possible(cell_at(i).state, cell_at(i).kind);
}

START_TEST(a_long_search_needs_every_pair)
{
    for (unsigned missing = 0; missing < CELLS; missing++) {
        struct sim_coverage sum = {0};
        struct sim_coverage other_job = {0};
        struct buf why = {0};
        for (unsigned i = 0; i < CELLS; i++) {
            *count_at(i == missing ? &other_job : &sum, i) = is_possible(i);
        }
        ck_assert(sim_coverage_suffices(&sum, SIM_LONG_SEARCH_RUNS - 1, &why));
        ck_assert(sim_coverage_suffices(&sum, SIM_LONG_SEARCH_RUNS, &why) != is_possible(missing));
        ck_assert(missing > 0 ||
                  slice_eq_str(buf_slice(&why), "an aimed fault never struck: roll plain kill\n"));
        sim_coverage_add(&sum, &other_job);
        ck_assert(sim_coverage_suffices(&sum, SIM_LONG_SEARCH_RUNS, &why));
        buf_fini(&why);
    }
}
END_TEST

static void count_aim(const struct sim_order *order, struct sim_coverage *aimed)
{
    for (unsigned i = 0; i < CELLS && strcmp(order->argv[0], "aim") == 0; i++) {
        struct cell c = cell_at(i);
        *count_at(aimed, i) += strcmp(order->argv[2], sim_state_names[c.state]) == 0 &&
                               strcmp(order->argv[3], sim_log_kind_names[c.kind]) == 0 &&
                               strcmp(order->argv[4], sim_aimed_fault_names[c.fault]) == 0;
    }
}

/* By the seeds that are drawn for one state alone. Every 20th seed counts as two runs. */
START_TEST(a_long_search_aims_at_every_pair)
{
    struct sim_coverage aimed = {0};
    for (uint64_t seed = 4; seed < SIM_LONG_SEARCH_RUNS * 20 / 21; seed += 5) {
        struct sim_scenario s;
        sim_draw(&s, seed);
        for (int i = 0; i < s.order_count; i++) {
            count_aim(&s.orders[i], &aimed);
        }
        sim_scenario_fini(&s);
    }
    for (unsigned i = 0; i < CELLS; i++) {
        ck_assert(is_possible(i) ? *count_at(&aimed, i) >= 14 : *count_at(&aimed, i) == 0);
    }
}
END_TEST

/* A plain topic rolls. */
static enum err run(const char *aim, struct sim_cluster_report *report)
{
    struct sim_scenario s;
    struct buf why = {0};
    sim_scenario_init(&s, 1);
    sim_scenario_at(&s, 500000, "load client-1 topic topic=a segment.ms=200");
    sim_scenario_at(&s, 1000000, "load client-1 produce topic=a");
    sim_scenario_at(&s, 1000000, "aim brokers %s", aim);
    sim_scenario_at(&s, 6000000, "heal");
    enum err e = sim_cluster_run(&(struct sim_cluster_options){.scenario = &s}, report, &why);
    sim_scenario_fini(&s);
    buf_fini(&why);
    return e;
}

START_TEST(refuses_what_cannot_be_aimed_at)
{
    static const char *const wrong[] = {"rol plain kill", "roll plane kill", "roll plain stop",
                                        "swap metadata kill", "roll plain kill within"};
    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        struct sim_cluster_report report = {0};
        ck_assert_int_eq(run(wrong[i], &report), ERR_CONFIG);
    }
}
END_TEST

static const struct {
    const char *aim;
    const char *tally;
    uint64_t count;
} strikes[] = {
    {"roll compacted power", "disk power cut", 0}, {"trim plain power", "disk power cut", 0},
    {"roll plain power", "disk power cut", 1},     {"roll plain kill", "point sync died in", 1},
    {"roll plain error", "point sync failed", 1},
};

START_TEST(counts_only_what_strikes)
{
    struct sim_cluster_report report = {0};
    uint64_t counted = 0;
    ck_assert_int_eq(run(strikes[_i].aim, &report), ERR_NONE);
    ck_assert_msg(!report.failed, "%s", report.failure);
    for (unsigned i = 0; i < CELLS; i++) {
        counted += *count_at(&report.coverage, i);
    }
    ck_assert_uint_eq(counted, strikes[_i].count);
    ck_assert_uint_eq(sim_tallied(&report, strikes[_i].tally), strikes[_i].count);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("aim");
    TCase *tc = tcase_create("aim");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, refuses_what_cannot_be_aimed_at);
    tcase_add_test(tc, a_long_search_needs_every_pair);
    tcase_add_test(tc, a_long_search_aims_at_every_pair);
    tcase_add_loop_test(tc, counts_only_what_strikes, 0, ARRAY_LEN(strikes));
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
