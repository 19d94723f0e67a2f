/* Appends in three steps: what is true of the log between them, and when they fail. */
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { RECORDS = 3, NOW_MS = 1000 };

static struct log_bench b;
static struct buf bytes;
static struct store_write step;

static void start(void)
{
    log_bench_init(&b, 1);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, NOW_MS), ERR_NONE);
}

static void stop(void)
{
    buf_fini(&bytes);
    log_bench_fini(&b);
}

static enum err begin_at(int64_t offset)
{
    buf_reset(&bytes);
    batch_put(&bytes, &(struct batch_spec){offset, RECORDS, 1, NOW_MS, 20});
    return store_log_write_begin(b.log, buf_slice(&bytes), NOW_MS, &step);
}

static void write_next(void)
{
    ck_assert_int_eq(begin_at(store_log_end_offset(b.log)), ERR_NONE);
    store_write_run(&step);
}

static bool log_ends_with_the_write(int64_t from)
{
    struct buf read = {0};
    log_bench_read_all(&b, from, &read);
    bool same = slice_eq(buf_slice(&read), buf_slice(&bytes));
    buf_fini(&read);
    return same;
}

START_TEST(what_is_no_plain_write_is_refused)
{
    start();
    ck_assert_int_eq(begin_at(RECORDS - 1), ERR_OFFSET_OUT_OF_RANGE);
    ck_assert_int_eq(begin_at((int64_t)1 << 32), ERR_UNSUPPORTED);
    struct store_log_config config = b.options.config;
    config.segment_bytes = (int32_t)bytes.len - 1;
    store_log_configure(b.log, &config);
    ck_assert_int_eq(begin_at(RECORDS), ERR_UNSUPPORTED);
    ck_assert_uint_eq(store_log_segment_count(b.log), 1);
    ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, NOW_MS), ERR_NONE);
    stop();
}
END_TEST

START_TEST(a_write_that_fails_is_taken_back)
{
    start();
    uint64_t size = store_log_size(b.log);
    struct store_stat stat;
    ck_assert_int_eq(begin_at(RECORDS), ERR_NONE);
    fault_fs_fail(b.disk, FAULT_WRITE, 0, ERR_NO_SPACE, 1);
    store_write_run(&step);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_end_offset(b.log), RECORDS);
    ck_assert_int_eq(store_fs_stat(b.fs, LOG_BENCH_DIR "/00000000000000000000.log", &stat),
                     ERR_NONE);
    ck_assert_uint_eq(stat.size, size);
    write_next();
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NONE);
    ck_assert(log_ends_with_the_write(RECORDS));
    stop();
}
END_TEST

START_TEST(a_log_that_went_offline_meanwhile_does_not_take_it)
{
    start();
    write_next();
    fault_fs_fail(b.disk, FAULT_SYNC, 0, ERR_IO, 1);
    ck_assert_int_eq(store_log_flush(b.log), ERR_IO);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_IO);
    ck_assert_int_eq(store_log_end_offset(b.log), RECORDS);
    stop();
}
END_TEST

START_TEST(it_is_neither_read_nor_promised_before_it_is_done)
{
    start();
    struct store_read read;
    struct store_read_query query = {.end_offset = RECORDS, .max_bytes = 1 << 20};
    uint64_t size = store_log_size(b.log);
    write_next();
    ck_assert_int_eq(store_log_read(b.log, &query, &read), ERR_NONE);
    ck_assert_uint_eq(read.length, size);
    store_read_done(&read);
    ck_assert_int_eq(store_log_flush(b.log), ERR_NONE);
    ck_assert_int_eq(store_log_recovery_point(b.log), RECORDS);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), 2 * RECORDS);
    ck_assert(log_ends_with_the_write(RECORDS));
    stop();
}
END_TEST

START_TEST(retention_spares_the_segment_that_is_written)
{
    start();
    struct store_retention all = {.bytes = 0, .high_watermark = 2 * RECORDS, .now_ms = 2 * NOW_MS};
    uint32_t removed;
    ck_assert_int_eq(store_log_roll(b.log, NOW_MS), ERR_NONE);
    ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, NOW_MS), ERR_NONE);
    write_next();
    ck_assert_int_eq(store_log_retain(b.log, &all, &removed), ERR_NONE);
    ck_assert_uint_eq(removed, 1);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NONE);
    ck_assert(log_ends_with_the_write(2 * RECORDS));
    stop();
}
END_TEST

START_TEST(segments_roll_and_outlive_the_process)
{
    start();
    while (store_log_segment_count(b.log) < 3) {
        write_next();
        ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NONE);
    }
    int64_t end = store_log_end_offset(b.log);
    log_bench_crash(&b, FAULT_CRASH_PROCESS, 0);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), end);
    ck_assert(log_ends_with_the_write(end - RECORDS));
    stop();
}
END_TEST

UNIT_MAIN("write", what_is_no_plain_write_is_refused, a_write_that_fails_is_taken_back,
          a_log_that_went_offline_meanwhile_does_not_take_it,
          it_is_neither_read_nor_promised_before_it_is_done,
          retention_spares_the_segment_that_is_written, segments_roll_and_outlive_the_process)
