/* The age of a segment for retention and compaction when its timestamps are missing or wrong. */
#include "store/cleaning/cleaning.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

enum { RETENTION_MS = 10000, WRITTEN_MS = 50000, NO_TIMESTAMP = -1 };

/* A log whose first segment was created at time 0 and gets one record at WRITTEN_MS. */
static void write_late(struct log_bench *b, int64_t timestamp)
{
    struct buf bytes = {0};
    ck_assert_int_eq(log_bench_open(b, true), ERR_NONE);
    sim_disk_set_time(b->disk, WRITTEN_MS);
    batch_put(&bytes, &(struct batch_spec){0, 1, 0, timestamp, 40});
    struct slice part = buf_slice(&bytes);
    ck_assert_int_eq(store_log_append(b->log, &part, 1, WRITTEN_MS), ERR_NONE);
    buf_fini(&bytes);
}

static int64_t start_after_retention(struct log_bench *b, int64_t now_ms)
{
    struct store_retention retention = {
        .bytes = -1, .ms = RETENTION_MS, .high_watermark = 1, .now_ms = now_ms};
    ck_assert_int_eq(store_log_retain(b->log, &retention, NULL), ERR_NONE);
    return store_log_start_offset(b->log);
}

START_TEST(records_without_timestamp_expire_by_the_last_write)
{
    for (int reopen = 0; reopen < 2; reopen++) {
        struct log_bench b;
        log_bench_init(&b, 1);
        write_late(&b, NO_TIMESTAMP);
        if (reopen) {
            log_bench_close(&b);
            ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
        }
        ck_assert_int_eq(start_after_retention(&b, WRITTEN_MS + RETENTION_MS), 0);
        ck_assert_int_eq(start_after_retention(&b, WRITTEN_MS + RETENTION_MS + 1), 1);
        log_bench_fini(&b);
    }
}
END_TEST

START_TEST(records_without_timestamp_wait_for_the_compaction_lag)
{
    struct log_bench b;
    struct clean_range range;
    log_bench_init(&b, 1);
    write_late(&b, NO_TIMESTAMP);
    ck_assert_int_eq(store_log_roll(b.log, WRITTEN_MS), ERR_NONE);
    struct clean_wishes wishes = {.last_stable_offset = 1,
                                  .now_ms = WRITTEN_MS + RETENTION_MS - 1,
                                  .min_lag_ms = RETENTION_MS,
                                  .max_lag_ms = INT64_MAX};
    ck_assert_int_eq(store_log_clean_range(b.log, &wishes, &range), ERR_NONE);
    ck_assert_int_eq(range.to, 0);
    wishes.now_ms++;
    ck_assert_int_eq(store_log_clean_range(b.log, &wishes, &range), ERR_NONE);
    ck_assert_int_eq(range.to, 1);
    log_bench_fini(&b);
}
END_TEST

static void keep_line(void *arg, enum log_level level, const char *line)
{
    (void)level;
    buf_put_str(arg, line);
}

START_TEST(a_timestamp_in_the_future_is_logged_once)
{
    struct log_bench b;
    struct buf warnings = {0};
    const struct log sink = {.level = LOG_WARN, .write = keep_line, .arg = &warnings};
    log_bench_init(&b, 1);
    b.options.log = &sink;
    write_late(&b, INT64_MAX);
    ck_assert_int_eq(start_after_retention(&b, WRITTEN_MS + RETENTION_MS + 1), 0);
    unit_says(&warnings, "future");
    unit_says(&warnings, LOG_BENCH_DIR " segment=0 offset=0 timestamp=9223372036854775807");
    buf_reset(&warnings);
    ck_assert_int_eq(start_after_retention(&b, WRITTEN_MS + RETENTION_MS + 2), 0);
    ck_assert_uint_eq(warnings.len, 0);
    log_bench_fini(&b);
    buf_fini(&warnings);
}
END_TEST

UNIT_MAIN("segment age", records_without_timestamp_expire_by_the_last_write,
          records_without_timestamp_wait_for_the_compaction_lag,
          a_timestamp_in_the_future_is_logged_once)
