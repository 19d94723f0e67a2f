/* Whichever bit of a batch header or of the offset index is flipped, a read begins no later than
 * the batch with its offset. Only a damaged header may fail it. */
#include <check.h>
#include <stdlib.h>

#include "tests/lib/log_bench.h"

#define SEGMENT LOG_BENCH_DIR "/00000000000000000000"

enum {
    BATCHES = 8, /* in the first segment */
    RECORDS = 4,
    INDEX_BYTES = 3 * 8,
    LENGTH_AT = 8,
    EPOCH_AT = 12,
    MAGIC_AT = 16,
    LAST_OFFSET_DELTA_AT = 23,
    TIMESTAMPS_AT = 27, /* no later field helps to find an offset */
    BIG = 1 << 30,
};

static void check_reads(struct log_bench *b, const char *path, size_t byte)
{
    for (int64_t offset = 0; offset < (int64_t)BATCHES * RECORDS; offset++) {
        struct store_read read;
        struct store_read_query query = {offset, store_log_end_offset(b->log), BIG, true};
        enum err e = store_log_read(b->log, &query, &read);
        bool is_right = e == ERR_NONE ? read.length > 0 && read.base_offset <= offset
                                      : e == ERR_CORRUPT && strstr(path, ".log") != NULL;
        ck_assert_msg(is_right, "%s, byte %zu: offset %" PRId64 " gives %s, %u bytes from %" PRId64,
                      path, byte, offset, err_name(e), read.length, read.base_offset);
        store_read_done(&read);
    }
}

static void flip_each_bit(struct log_bench *b, const char *path, size_t from, size_t to)
{
    struct buf bytes = {0};
    ck_assert_int_eq(store_fs_read_file(b->fs, path, BIG, &bytes), ERR_NONE);
    ck_assert_uint_le(to, bytes.len);
    for (size_t bit = from * 8; bit < to * 8; bit++) {
        bytes.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        ck_assert_int_eq(store_fs_write_file(b->fs, path, buf_slice(&bytes), false), ERR_NONE);
        ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
        check_reads(b, path, bit / 8);
        log_bench_close(b);
        bytes.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    ck_assert_int_eq(store_fs_write_file(b->fs, path, buf_slice(&bytes), false), ERR_NONE);
    buf_fini(&bytes);
}

/* Returns the size of a batch. Every second one has an entry in the index. */
static size_t write_two_segments(struct log_bench *b)
{
    log_bench_init(b, 1);
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    ck_assert_int_eq(log_bench_append(b, RECORDS, 1, 1000), ERR_NONE);
    size_t size = store_log_size(b->log);
    log_bench_close(b);
    b->options.config.segment_bytes = (int32_t)(BATCHES * size);
    b->options.config.index_interval_bytes = (int32_t)size;
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(log_bench_append(b, RECORDS, 1, 1000), ERR_NONE);
    }
    ck_assert_uint_eq(store_log_segment_count(b->log), 2);
    log_bench_close(b);
    return size;
}

/* Base offset and leader epoch are under no checksum (X-DAMAGE). */
START_TEST(a_damaged_header_hides_no_records)
{
    struct log_bench b;
    size_t at = write_two_segments(&b) * (size_t)_i;
    flip_each_bit(&b, SEGMENT ".log", at + LENGTH_AT, at + EPOCH_AT);
    flip_each_bit(&b, SEGMENT ".log", at + MAGIC_AT, at + TIMESTAMPS_AT);
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_damaged_index_hides_no_records)
{
    struct log_bench b;
    write_two_segments(&b);
    flip_each_bit(&b, SEGMENT ".index", 0, INDEX_BYTES);
    log_bench_fini(&b);
}
END_TEST

/* A follower would skip the offsets between the two ends, and a leader would assign them twice. */
START_TEST(a_damaged_last_offset_is_not_taken_for_the_log_end)
{
    struct log_bench b;
    struct buf bytes = {0};
    log_bench_init(&b, 1);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000), ERR_NONE);
    }
    log_bench_close(&b);
    ck_assert_int_eq(store_fs_read_file(b.fs, SEGMENT ".log", BIG, &bytes), ERR_NONE);
    size_t last_at = bytes.len / BATCHES * (BATCHES - 1);
    bytes.data[last_at + LAST_OFFSET_DELTA_AT + (size_t)_i / 8] ^= (uint8_t)(1u << _i % 8);
    ck_assert_int_eq(store_fs_write_file(b.fs, SEGMENT ".log", buf_slice(&bytes), false), ERR_NONE);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(b.log), (int64_t)(BATCHES - 1) * RECORDS);
    ck_assert_int_eq(store_log_recovery(b.log)->cut_offset, store_log_end_offset(b.log));
    buf_fini(&bytes);
    log_bench_fini(&b);
}
END_TEST

/* The failure would take the whole log directory offline. */
START_TEST(a_truncation_behind_a_damaged_batch_succeeds)
{
    struct log_bench b;
    struct buf bytes = {0};
    size_t size = write_two_segments(&b);
    ck_assert_int_eq(store_fs_read_file(b.fs, SEGMENT ".log", BIG, &bytes), ERR_NONE);
    bytes.data[size + MAGIC_AT] ^= 2; /* in format 0 the second batch has only one offset */
    ck_assert_int_eq(store_fs_write_file(b.fs, SEGMENT ".log", buf_slice(&bytes), false), ERR_NONE);
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    ck_assert_int_eq(store_log_truncate_to(b.log, 2 * RECORDS - 1), ERR_NONE);
    buf_fini(&bytes);
    log_bench_fini(&b);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("damage");
    TCase *tc = tcase_create("damage");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, a_damaged_header_hides_no_records, BATCHES - 3, BATCHES);
    tcase_add_test(tc, a_damaged_index_hides_no_records);
    tcase_add_loop_test(tc, a_damaged_last_offset_is_not_taken_for_the_log_end, 0, 32);
    tcase_add_test(tc, a_truncation_behind_a_damaged_batch_succeeds);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
