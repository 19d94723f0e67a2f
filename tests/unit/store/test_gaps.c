/* Recovery tells a gap that a power cut left between two segments from one of compaction. */
#include <check.h>
#include <stdlib.h>

#include "tests/lib/log_bench.h"

#define FIRST LOG_BENCH_DIR "/00000000000000000000"
#define FAR_OFFSET (INT64_C(1) << 32)

/* One record at `offset`. */
static void append_at(struct log_bench *b, int64_t offset)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){offset, 1, 1, 1000 + offset % 100, 40});
    struct slice part = buf_slice(&bytes);
    struct store_write write = {.parts = &part, .count = 1};
    ck_assert_int_eq(store_log_write_begin(b->log, &write), ERR_NONE);
    store_write_run(&write);
    ck_assert_int_eq(store_log_write_done(b->log, &write), ERR_NONE);
    buf_fini(&bytes);
}

static void roll(struct log_bench *b)
{
    sim_disk_set_time(b->disk, 5000);
    ck_assert_int_eq(store_log_roll(b->log, 1000), ERR_NONE);
}

/* Three records, `step` offsets apart, as a follower of a compacted log may get them. */
static void open_filled(struct log_bench *b, int64_t step)
{
    log_bench_init(b, 1);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    for (int i = 0; i < 3; i++) {
        append_at(b, i * step);
    }
}

static int64_t recovered_end(struct log_bench *b, enum sim_disk_crash how)
{
    log_bench_crash(b, how, 0);
    ck_assert_msg(log_bench_open(b, false) == ERR_NONE, "%s", b->why.text);
    return store_log_end_offset(b->log);
}

/* The bits of _i: gaps inside the segment, the last copy, a far roll, a stale cleaner offset. */
START_TEST(the_log_ends_where_an_unsynced_segment_lost_its_end)
{
    struct log_bench b;
    open_filled(&b, _i & 1 ? 5 : 1);
    int64_t synced = store_log_end_offset(b.log);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    append_at(&b, synced);
    if (_i & 4) {
        append_at(&b, FAR_OFFSET);
    } else {
        roll(&b);
    }
    ck_assert_int_eq(store_fs_sync_dir(b.fs, LOG_BENCH_DIR), ERR_NONE);
    b.options.last_copy = (_i & 2) != 0;
    b.options.cleaned_to = _i & 8 ? FAR_OFFSET : 0;
    ck_assert_int_eq(recovered_end(&b, SIM_DISK_LOSE), synced);
    ck_assert_uint_eq(store_log_segment_count(b.log), 1);
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_segment_that_was_never_written_back_ends_the_log_also_without_a_marker)
{
    struct log_bench b;
    open_filled(&b, 1);
    roll(&b);
    ck_assert_int_eq(store_fs_unlink(b.fs, FIRST ".unsynced"), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(b.fs, LOG_BENCH_DIR), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(b.fs, "/data"), ERR_NONE);
    ck_assert_int_eq(recovered_end(&b, SIM_DISK_LOSE), 0);
    ck_assert_uint_eq(store_log_recovery(b.log)->segments_deleted, 1);
    log_bench_fini(&b);
}
END_TEST

/* The bits of _i: a far roll instead of a truncation into a gap, a flush before the kill. */
START_TEST(a_gap_that_the_roll_left_survives_a_kill)
{
    struct log_bench b;
    int64_t last = _i & 1 ? FAR_OFFSET : 20;
    open_filled(&b, _i & 1 ? 1 : 5);
    if (last < FAR_OFFSET) {
        ck_assert_int_eq(store_log_truncate_to(b.log, 8), ERR_NONE);
        ck_assert_int_eq(store_log_sync_truncation(b.log), ERR_NONE);
        roll(&b);
    }
    append_at(&b, last);
    if (_i & 2) {
        ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    }
    ck_assert(store_fs_exists(b.fs, FIRST ".unsynced") == !(_i & 2));
    b.options.gapless = true;
    ck_assert_int_eq(recovered_end(&b, SIM_DISK_KILL), last + 1);
    log_bench_fini(&b);
}
END_TEST

/* A first segment as a cleaner leaves it, and an empty one at offset 50. */
static void open_compacted(struct log_bench *b, int64_t step, int64_t keep_below)
{
    open_filled(b, step);
    ck_assert_int_eq(store_log_truncate_to(b->log, keep_below), ERR_NONE);
    log_bench_close(b);
    ck_assert_int_eq(
        store_fs_write_file(b->fs, LOG_BENCH_DIR "/00000000000000000050.log", slice_str(""), true),
        ERR_NONE);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
}

static const struct {
    int64_t step;
    int64_t keep_below;
    int64_t cleaned_to;
    bool gapless;
    bool last_copy;
    int64_t end;
} compacted[] = {
    {1, 3, 0, false, false, 3},   /* no evidence: it is fetched again */
    {1, 3, 0, false, true, 50},   /* unless it is the last copy */
    {1, 3, 50, false, false, 50}, /* the cleaner's checkpoint */
    {5, 11, 0, true, false, 50},  /* gaps inside, although the policy is delete by now */
    {1, 0, 0, true, false, 50},   /* nothing was left of it */
};

START_TEST(a_gap_of_compaction_survives_kills_without_a_recovery_point)
{
    struct log_bench b;
    open_compacted(&b, compacted[_i].step, compacted[_i].keep_below);
    b.options.cleaned_to = compacted[_i].cleaned_to;
    b.options.gapless = compacted[_i].gapless;
    b.options.last_copy = compacted[_i].last_copy;
    for (int i = 0; i < 2; i++) {
        sim_disk_set_time(b.disk, 9000 + i);
        ck_assert_int_eq(recovered_end(&b, SIM_DISK_KILL), compacted[_i].end);
    }
    log_bench_fini(&b);
}
END_TEST

START_TEST(the_metadata_log_ends_at_any_gap)
{
    struct log_bench b;
    open_compacted(&b, _i == 0 ? 5 : 1, _i == 0 ? 11 : 0);
    b.options.contiguous = true;
    ck_assert_int_eq(recovered_end(&b, SIM_DISK_KILL), _i == 0 ? 1 : 0);
    log_bench_fini(&b);
}
END_TEST

/* The process is killed before the truncation is synced. The bits of _i: the stored recovery point
 * is beyond the new end, the next segment is flushed. */
START_TEST(truncated_records_do_not_return_below_the_next_segment)
{
    struct log_bench b;
    struct store_stat before;
    struct store_stat after;
    open_filled(&b, 1);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 2), ERR_NONE);
    log_bench_crash(&b, SIM_DISK_KILL, _i & 1 ? 3 : 2);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    roll(&b);
    append_at(&b, 2);
    ck_assert_int_eq(store_fs_stat(b.fs, FIRST ".log", &before), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(b.fs, LOG_BENCH_DIR), ERR_NONE);
    ck_assert((_i & 2) == 0 || store_log_flush(b.log) == ERR_NONE);
    log_bench_crash(&b, SIM_DISK_LOSE, store_log_recovery_point(b.log));
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_fs_stat(b.fs, FIRST ".log", &after), ERR_NONE);
    ck_assert_uint_eq(after.size, before.size);
    ck_assert_int_eq(store_log_end_offset(b.log), _i & 2 ? 3 : 2);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("gaps");
    TCase *tc = tcase_create("gaps");
    tcase_add_loop_test(tc, the_log_ends_where_an_unsynced_segment_lost_its_end, 0, 16);
    tcase_add_test(tc, a_segment_that_was_never_written_back_ends_the_log_also_without_a_marker);
    tcase_add_loop_test(tc, a_gap_that_the_roll_left_survives_a_kill, 0, 4);
    tcase_add_loop_test(tc, a_gap_of_compaction_survives_kills_without_a_recovery_point, 0,
                        ARRAY_LEN(compacted));
    tcase_add_loop_test(tc, the_metadata_log_ends_at_any_gap, 0, 2);
    tcase_add_loop_test(tc, truncated_records_do_not_return_below_the_next_segment, 0, 4);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
