/* After a failed sync the next process finds in the page cache what the disk does not have. */
#include <check.h>
#include <stdlib.h>

#include "store/segment/damage.h"
#include "tests/lib/log_bench.h"
#include "tests/sim/fs/sim_fs.h"

#define FIRST LOG_BENCH_DIR "/00000000000000000000"

enum { BATCHES = 100, RECORDS = 100, END = BATCHES * RECORDS };

static const char *const paths[] = {FIRST ".log", FIRST ".index", FIRST ".timeindex",
                                    LOG_BENCH_DIR "/leader-epoch-checkpoint"};

static struct log_bench b;

static void restart(bool power_cut)
{
    log_bench_crash(&b, power_cut ? SIM_DISK_POWER : SIM_DISK_KILL,
                    store_log_recovery_point(b.log));
    ck_assert_msg(log_bench_open(&b, false) == ERR_NONE, "%s", b.why.text);
}

static void fail_once(enum sim_op op, const char *path, enum err e)
{
    ck_assert(
        sim_disk_fail(b.disk, &(struct sim_rule){.ops = op, .times = 1, .error = e, .path = path}));
}

static void fail_sync_and_restart(const char *path, uint64_t seed)
{
    log_bench_init(&b, seed);
    b.options.config.segment_bytes = 1 << 20;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000 + i), ERR_NONE);
    }
    ck_assert_int_eq(store_log_roll(b.log, 2000), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 1, 1, 2000), ERR_NONE);
    fail_once(SIM_OP_SYNC, path, ERR_IO);
    ck_assert_int_eq(store_log_flush(b.log), ERR_IO);
    restart(false);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);
}

static void teardown(void)
{
    log_bench_fini(&b);
}

/* Takes the first disk from `seed` on whose cache keeps all pages. */
static void restart_after_failed_sync(const char *path, uint64_t seed)
{
    fail_sync_and_restart(path, seed);
    for (uint64_t i = 1; store_log_end_offset(b.log) <= END; i++) {
        ck_assert_uint_lt(i, 20);
        teardown();
        fail_sync_and_restart(path, seed + i);
    }
}

static void assert_flush_makes_durable(const char *path)
{
    struct buf cached = {0};
    struct buf stored = {0};
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(store_fs_read_file(b.fs, path, 1 << 20, &cached), ERR_NONE);
    restart(true);
    ck_assert_int_eq(store_fs_read_file(b.fs, path, 1 << 20, &stored), ERR_NONE);
    ck_assert_msg(slice_eq(buf_slice(&cached), buf_slice(&stored)), "%s", path);
    buf_fini(&cached);
    buf_fini(&stored);
}

START_TEST(the_first_flush_writes_what_a_failed_sync_dropped)
{
    const char *path = paths[(size_t)_i % ARRAY_LEN(paths)];
    restart_after_failed_sync(path, (uint64_t)_i);
    assert_flush_makes_durable(path);
}
END_TEST

START_TEST(a_rewrite_that_lacks_space_is_continued)
{
    restart_after_failed_sync(paths[0], 1);
    fail_once(SIM_OP_WRITE, paths[0], ERR_NO_SPACE);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);
    assert_flush_makes_durable(paths[0]);
}
END_TEST

START_TEST(pages_that_left_the_cache_before_the_rewrite_fail_the_flush)
{
    static const uint8_t zeroes[512];
    int fd = -1;
    restart_after_failed_sync(paths[0], 1);
    ck_assert_int_eq(store_fs_open(b.fs, paths[0], STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(b.fs, fd, slice_of(zeroes, sizeof zeroes), 300 << 10),
                     ERR_NONE);
    store_fs_close(b.fs, fd);
    ck_assert_int_eq(store_log_flush(b.log), ERR_CORRUPT);
    ck_assert_int_eq(store_log_recovery_point(b.log), 0);
    struct store_damaged_segment damaged = store_log_damage(b.log, 0);
    ck_assert_uint_eq(damaged.count, 1);
    ck_assert_uint_le(damaged.ranges->position, 300 << 10);
    ck_assert_uint_ge(damaged.ranges->end_position, (300 << 10) + sizeof zeroes);

    /* The recovery point passes them only as a damaged range, which is not served. */
    struct store_read read;
    struct store_read_query query = {damaged.ranges->from, INT64_MAX, 1 << 20, true};
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(store_log_recovery_point(b.log), END + 1);
    ck_assert_uint_eq(store_log_damage(b.log, 0).count, 1);
    ck_assert_int_eq(store_log_read(b.log, &query, &read), ERR_CORRUPT);
}
END_TEST

START_TEST(a_truncation_ends_a_rewrite_that_is_under_way)
{
    struct store_flush flush;
    restart_after_failed_sync(paths[0], 1);
    ck_assert_int_eq(store_log_flush_begin(b.log, &flush), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, END / 2), ERR_NONE);
    ck_assert_int_eq(store_log_sync_truncation(b.log), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, 1, 2, 3000), ERR_NONE);
    store_flush_run(&flush);
    ck_assert_int_eq(store_log_flush_done(b.log, &flush), ERR_NONE);
    assert_flush_makes_durable(paths[0]);
    ck_assert_int_eq(store_log_end_offset(b.log), END / 2 + 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("again");
    TCase *tc = tcase_create("again");
    tcase_add_checked_fixture(tc, NULL, teardown);
    tcase_add_loop_test(tc, the_first_flush_writes_what_a_failed_sync_dropped, 0, 20);
    tcase_add_test(tc, a_rewrite_that_lacks_space_is_continued);
    tcase_add_test(tc, pages_that_left_the_cache_before_the_rewrite_fail_the_flush);
    tcase_add_test(tc, a_truncation_ends_a_rewrite_that_is_under_way);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
