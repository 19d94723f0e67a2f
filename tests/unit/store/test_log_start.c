/* The evidence on which the start of a log is deleted, and what a crash leaves of it. */
#include <check.h>
#include <stdlib.h>

#include "store/log/view.h"
#include "tests/lib/log_bench.h"

#define TIME_INDEX LOG_BENCH_DIR "/00000000000000000000.timeindex"
#define CHECKPOINT "/data/" STORE_LOG_START_FILE

enum { BATCHES = 40, STEP_MS = 1000, TIME_ENTRY = 12, FILE_MAX = 1 << 20 };

/* Offset i has the epoch i / 10 and the timestamp (i + 1) seconds. */
static void open_filled(struct log_bench *b)
{
    log_bench_init(b, 1);
    b->options.config.segment_bytes = FILE_MAX;
    b->options.config.index_interval_bytes = 1000;
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(log_bench_append(b, 1, i / 10, (int64_t)(i + 1) * STEP_MS), ERR_NONE);
    }
    ck_assert_uint_eq(store_log_segment_count(b->log), 1);
}

START_TEST(epochs_come_back_with_a_log_start_that_was_not_durable)
{
    struct log_bench b;
    open_filled(&b);
    ck_assert_int_eq(store_log_set_start(b.log, 25), ERR_NONE);
    log_bench_close(&b);
    b.options.log_start_offset = 5;
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int offset = 5; offset < BATCHES; offset++) {
        ck_assert_int_eq(store_log_epoch_at(b.log, offset), offset / 10);
    }
    log_bench_fini(&b);
}
END_TEST

static void load_timestamps(void *until_ms, struct store_log *copy)
{
    bool whole;
    ck_assert_int_eq(store_log_load_timestamps(copy, *(int64_t *)until_ms, &whole), ERR_NONE);
}

static void load_in_view(struct store_log *log, int64_t until_ms)
{
    struct store_view *view = store_log_view(log, 0, 1);
    store_view_run(view, load_timestamps, &until_ms);
    ck_assert(store_log_view_done(log, view));
    store_view_free(view);
}

/* As a broker does, with retention.ms=0. Returns the new log start. */
static int64_t retain(struct store_log *log, int64_t now_ms)
{
    struct store_retention retention = {.bytes = -1, .now_ms = now_ms, .high_watermark = BATCHES};
    for (int attempt = 0; attempt < 2; attempt++) {
        store_log_nowait_begin(log);
        enum err e = store_log_retain(log, &retention, NULL);
        store_log_nowait_end(log);
        if (e == ERR_NONE) {
            return store_log_start_offset(log);
        }
        ck_assert_int_eq(e, ERR_WOULD_BLOCK);
        load_in_view(log, now_ms);
    }
    return -1;
}

START_TEST(a_damaged_time_index_expires_nothing_early)
{
    bool is_shortened = _i & 1;
    bool is_loaded_before = _i & 2;
    struct log_bench b;
    struct buf index = {0};
    open_filled(&b);
    ck_assert_int_eq(store_log_roll(b.log, 0), ERR_NONE);
    log_bench_close(&b);
    ck_assert_int_eq(store_fs_read_file(b.fs, TIME_INDEX, FILE_MAX, &index), ERR_NONE);
    ck_assert_uint_gt(index.len, TIME_ENTRY);
    if (is_shortened) {
        index.len = TIME_ENTRY;
    } else {
        index.data[index.len - TIME_ENTRY + 6]--;
    }
    ck_assert_int_eq(store_fs_write_file(b.fs, TIME_INDEX, buf_slice(&index), true), ERR_NONE);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    if (is_loaded_before) {
        load_in_view(b.log, INT64_MAX);
    }
    int64_t newest_ms = (int64_t)BATCHES * STEP_MS;
    ck_assert_int_eq(retain(b.log, newest_ms), 0);
    ck_assert_int_eq(retain(b.log, newest_ms + 1), BATCHES);
    buf_fini(&index);
    log_bench_fini(&b);
}
END_TEST

static void note_start(void *start, struct slice topic, int32_t partition, int64_t offset)
{
    if (slice_eq(topic, slice_str("topic")) && partition == 0) {
        *(int64_t *)start = offset;
    }
}

static int64_t start_in(struct log_bench *b, struct slice content)
{
    int64_t start = 0;
    ck_assert_int_eq(store_fs_write_file(b->fs, CHECKPOINT, content, false), ERR_NONE);
    enum err e = store_checkpoint_read(b->fs, CHECKPOINT, note_start, &start, &b->why);
    ck_assert(e == ERR_NONE || e == ERR_CORRUPT);
    return start;
}

START_TEST(no_flipped_bit_in_the_checkpoint_raises_a_log_start)
{
    struct log_bench b;
    struct buf file = {0};
    struct store_checkpoint c = {.has_crc = true};
    log_bench_init(&b, 1);
    store_checkpoint_add(&c, slice_str("topic"), 0, 120);
    store_checkpoint_add(&c, slice_str("topic"), 1, 5000);
    ck_assert_int_eq(store_checkpoint_write(b.fs, CHECKPOINT, &c, &b.why), ERR_NONE);
    ck_assert_int_eq(store_fs_read_file(b.fs, CHECKPOINT, FILE_MAX, &file), ERR_NONE);
    ck_assert_int_eq(start_in(&b, buf_slice(&file)), 120);
    for (size_t bit = 0; bit < 8 * file.len; bit++) {
        file.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
        ck_assert_int_le(start_in(&b, buf_slice(&file)), 120);
        file.data[bit / 8] ^= (uint8_t)(1U << bit % 8);
    }
    ck_assert_int_eq(start_in(&b, slice_str("0\r\n1\r\ntopic 0 7\r\n")), 7);
    buf_fini(&file);
    store_checkpoint_fini(&c);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log start");
    TCase *tc = tcase_create("log start");
    tcase_add_test(tc, epochs_come_back_with_a_log_start_that_was_not_durable);
    tcase_add_loop_test(tc, a_damaged_time_index_expires_nothing_early, 0, 4);
    tcase_add_test(tc, no_flipped_bit_in_the_checkpoint_raises_a_log_start);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
