/* Records that are set aside survive the truncation and a power cut. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/log/aside.h"
#include "tests/lib/log_bench.h"

/* Three segments. */
enum { RECORDS = 30, BATCHES = 5, SPAN = RECORDS * BATCHES, END = 3 * SPAN, BIG = 1 << 20 };

static struct log_bench b;
static struct buf expected;

static void setup(void)
{
    log_bench_init(&b, 1);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(b.fs, "/data"), ERR_NONE);
    for (int i = 0; i < 3 * BATCHES; i++) {
        ck_assert(i % BATCHES != 0 || store_log_roll(b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000 + i), ERR_NONE);
    }
}

static void teardown(void)
{
    buf_fini(&expected);
    log_bench_fini(&b);
}

/* The files of `dir` whose names contain `word` hold `expected`, in the order of their names. */
static void assert_saved(const char *dir, const char *word)
{
    struct store_names names;
    struct buf saved = {0};
    ck_assert_int_eq(store_fs_names(b.fs, dir, &names), ERR_NONE);
    for (size_t i = 0; i < names.count; i++) {
        char path[256];
        snprintf(path, sizeof path, "%s/%s", dir, names.at[i]);
        if (strstr(path, word) != NULL) {
            ck_assert_uint_gt(expected.len, 0);
            ck_assert_int_eq(store_fs_read_file(b.fs, path, BIG, &saved), ERR_NONE);
        }
    }
    ck_assert_int_eq(slice_cmp(buf_slice(&saved), buf_slice(&expected)), 0);
    store_names_fini(&names);
    buf_fini(&saved);
}

START_TEST(a_failure_leaves_no_file_and_can_be_retried)
{
    enum err fault = _i == 0 ? ERR_NO_SPACE : ERR_BUSY;
    uint32_t ops = SIM_OP_OPEN | SIM_OP_WRITE | SIM_OP_RENAME | SIM_OP_SYNC_DIR;
    enum err e = fault;
    uint32_t after = 0;
    for (; e == fault; after++) {
        assert_saved(LOG_BENCH_DIR, ".truncated");
        sim_disk_set_rule(b.disk, ops, after, fault, SIM_FOR_EVER);
        e = store_log_set_aside(b.log, RECORDS, false);
        sim_disk_heal(b.disk);
    }
    ck_assert_int_eq(e, ERR_NONE);
    ck_assert_uint_gt(after, 5);
    log_bench_read_all(&b, RECORDS, &expected);
    assert_saved(LOG_BENCH_DIR, ".log.truncated");
}
END_TEST

static const int64_t offsets[] = {0, RECORDS + 1, SPAN - 1, SPAN, END - 1, END};

/* With and without hard links. */
START_TEST(saved_batches_survive_the_truncation_and_a_power_cut)
{
    int64_t from = offsets[_i / 2];
    log_bench_read_all(&b, from, &expected);
    if (_i % 2 == 1) {
        sim_disk_set_rule(b.disk, SIM_OP_RENAME, 0, ERR_UNSUPPORTED, SIM_FOR_EVER);
    }
    ck_assert_int_eq(store_log_set_aside(b.log, from, true), ERR_NONE);
    sim_disk_heal(b.disk);
    ck_assert_int_eq(store_log_end_offset(b.log), END);
    ck_assert_int_eq(store_log_truncate_to(b.log, from), ERR_NONE);
    ck_assert_int_eq(store_log_sync_truncation(b.log), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, RECORDS, 2, 2000), ERR_NONE);
    assert_saved(LOG_BENCH_DIR, ".log.lost.truncated");
    log_bench_crash(&b, SIM_DISK_LOSE, 0);
    assert_saved(LOG_BENCH_DIR, ".log.lost.truncated");
}
END_TEST

START_TEST(a_whole_log_is_saved_without_space)
{
    log_bench_read_all(&b, 0, &expected);
    sim_disk_set_free(b.disk, 0);
    ck_assert_int_eq(store_log_set_aside(b.log, -1, false), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_fully(b.log, 0), ERR_NONE);
    assert_saved(LOG_BENCH_DIR, ".truncated");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("aside");
    TCase *tc = tcase_create("aside");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, a_failure_leaves_no_file_and_can_be_retried, 0, 2);
    tcase_add_loop_test(tc, saved_batches_survive_the_truncation_and_a_power_cut, 0,
                        2 * ARRAY_LEN(offsets));
    tcase_add_test(tc, a_whole_log_is_saved_without_space);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
