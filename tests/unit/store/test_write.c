/* Appends in three steps: what is true of the log between them, and when they fail. */
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { RECORDS = 3, NOW_MS = 1000 };

static struct log_bench b;
static struct buf bytes;
static struct slice part;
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
    part = buf_slice(&bytes);
    step = (struct store_write){.parts = &part, .count = 1, .now_ms = NOW_MS};
    return store_log_write_begin(b.log, &step);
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

START_TEST(offsets_below_the_log_end_are_refused)
{
    start();
    ck_assert_int_eq(begin_at(RECORDS - 1), ERR_OFFSET_OUT_OF_RANGE);
    ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, NOW_MS), ERR_NONE);
    stop();
}
END_TEST

/* Its offsets do not fit into a segment that begins at the log end. */
START_TEST(a_segment_behind_a_large_gap_does_not_stay_empty)
{
    const int64_t far = (int64_t)1 << 32;
    start();
    ck_assert_int_eq(store_log_roll(b.log, NOW_MS), ERR_NONE);
    ck_assert_int_eq(begin_at(far), ERR_NONE);
    sim_disk_set_rule(b.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    store_write_run(&step);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NO_SPACE);
    ck_assert_int_eq(store_log_active_base(b.log), RECORDS);
    ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR "/00000000004294967296.log"));
    ck_assert_int_eq(begin_at(far), ERR_NONE);
    store_write_run(&step);
    ck_assert_int_eq(store_log_write_done(b.log, &step), ERR_NONE);
    ck_assert_int_eq(store_log_active_base(b.log), far);
    ck_assert(log_ends_with_the_write(far));
    stop();
}
END_TEST

enum { CHANGES = SIM_OP_OPEN | SIM_OP_READ | SIM_OP_WRITE | SIM_OP_TRUNCATE };

/* Writes the next batch as an abort marker. Any file call of the owner's steps would fail. */
static enum err write_abort(uint32_t calls_before_failure)
{
    int64_t end = store_log_end_offset(b.log);
    struct store_aborted_txn txn = {.producer_id = 7, .first_offset = end, .last_offset = end};
    buf_reset(&bytes);
    batch_put(&bytes, &(struct batch_spec){end, RECORDS, 1, NOW_MS, 20});
    part = buf_slice(&bytes);
    step = (struct store_write){.parts = &part, .count = 1, .aborted = &txn, .now_ms = NOW_MS};
    sim_disk_set_rule(b.disk, CHANGES, 0, ERR_IO, SIM_FOR_EVER);
    ck_assert_int_eq(store_log_write_begin(b.log, &step), ERR_NONE);
    sim_disk_set_rule(b.disk, SIM_OP_OPEN | SIM_OP_WRITE, calls_before_failure, ERR_NO_SPACE, 1);
    store_write_run(&step);
    sim_disk_set_rule(b.disk, CHANGES, 0, ERR_IO, SIM_FOR_EVER);
    enum err e = store_log_write_done(b.log, &step);
    ck_assert(!sim_disk_struck(b.disk));
    sim_disk_heal(b.disk);
    return e;
}

static void count_aborted(void *count, const struct store_aborted_txn *txn)
{
    (void)txn;
    (*(int64_t *)count)++;
}

/* Each write fails at its first file call, then at its second, and so on until it succeeds. */
START_TEST(rolls_and_indexes_are_written_by_the_thread_whichever_call_fails)
{
    int64_t written = 0;
    int64_t listed = 0;
    start();
    for (; store_log_segment_count(b.log) < 4; written++) {
        for (uint32_t calls = 0; write_abort(calls) != ERR_NONE; calls++) {
            ck_assert_int_lt(calls, 20);
            ck_assert_int_eq(store_log_end_offset(b.log), (written + 1) * RECORDS);
        }
    }
    ck_assert_int_eq(store_log_close(b.log), ERR_NONE);
    b.log = NULL;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), (written + 1) * RECORDS);
    ck_assert_int_eq(store_log_aborted(b.log, 0, INT64_MAX, count_aborted, &listed), ERR_NONE);
    ck_assert_int_eq(listed, written);
    ck_assert(log_ends_with_the_write(written * RECORDS));
    stop();
}
END_TEST

START_TEST(a_write_that_fails_is_taken_back)
{
    start();
    uint64_t size = store_log_size(b.log);
    struct store_stat stat;
    ck_assert_int_eq(begin_at(RECORDS), ERR_NONE);
    sim_disk_set_rule(b.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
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
    sim_disk_set_rule(b.disk, SIM_OP_SYNC, 0, ERR_IO, 1);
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
    log_bench_crash(&b, SIM_DISK_KILL, 0);
    ck_assert_int_eq(log_bench_open(&b, false), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), end);
    ck_assert(log_ends_with_the_write(end - RECORDS));
    stop();
}
END_TEST

static enum err append_at(int64_t offset, bool in_steps)
{
    if (in_steps) {
        ck_assert_int_eq(begin_at(offset), ERR_NONE);
        store_write_run(&step);
        return store_log_write_done(b.log, &step);
    }
    buf_reset(&bytes);
    batch_put(&bytes, &(struct batch_spec){offset, RECORDS, 1, NOW_MS, 20});
    part = buf_slice(&bytes);
    return store_log_append(b.log, &part, 1, NOW_MS);
}

/* The last write of such an append is that of its records, into the new segment. */
START_TEST(a_segment_behind_a_large_gap_is_removed_whichever_write_fails)
{
    const int64_t far = (int64_t)1 << 32;
    for (int in_steps = 0; in_steps < 2; in_steps++) {
        bool struck = true;
        for (uint32_t after = 0; struck; after++) {
            start();
            sim_disk_set_rule(b.disk, SIM_OP_WRITE, after, ERR_NO_SPACE, 1);
            enum err e = append_at(far, in_steps);
            struck = sim_disk_struck(b.disk) > 0;
            sim_disk_heal(b.disk);
            if (e != ERR_NONE) {
                ck_assert_int_eq(e, ERR_NO_SPACE);
                ck_assert_int_eq(store_log_end_offset(b.log), RECORDS);
                ck_assert_int_le(store_log_active_base(b.log), RECORDS);
                ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR "/00000000004294967296.log"));
                ck_assert_int_eq(append_at(far, in_steps), ERR_NONE);
            }
            ck_assert(log_ends_with_the_write(far));
            stop();
        }
    }
}
END_TEST

START_TEST(a_truncation_below_the_first_segment_empties_the_log)
{
    start();
    ck_assert_int_eq(store_log_truncate_fully(b.log, 100), ERR_NONE);
    ck_assert_int_eq(append_at(100, true), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 40), ERR_NONE);
    ck_assert_int_eq(store_log_start_offset(b.log), 40);
    ck_assert_int_eq(store_log_end_offset(b.log), 40);
    ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR "/00000000000000000100.log"));
    ck_assert_int_eq(append_at(40, true), ERR_NONE);
    ck_assert(log_ends_with_the_write(40));
    stop();
}
END_TEST

UNIT_MAIN("write", a_segment_behind_a_large_gap_is_removed_whichever_write_fails,
          a_truncation_below_the_first_segment_empties_the_log,
          offsets_below_the_log_end_are_refused, a_segment_behind_a_large_gap_does_not_stay_empty,
          rolls_and_indexes_are_written_by_the_thread_whichever_call_fails,
          a_write_that_fails_is_taken_back, a_log_that_went_offline_meanwhile_does_not_take_it,
          it_is_neither_read_nor_promised_before_it_is_done,
          retention_spares_the_segment_that_is_written, segments_roll_and_outlive_the_process)
