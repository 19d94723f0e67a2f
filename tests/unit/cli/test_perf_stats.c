/* The figures of the performance tools. */
#include "cli/kafka/perf/stats.h"

#include "tests/unit/unit.h"

static void check_line(struct buf *out, const char *want)
{
    buf_put_u8(out, 0);
    ck_assert_str_eq((const char *)out->data, want);
    buf_reset(out);
}

START_TEST(no_record_and_no_time_divide_nothing_by_zero)
{
    struct arena arena = {0};
    struct buf out = {0};
    struct perf_stats stats;
    perf_stats_init(&stats, 1, 50, &arena);
    perf_stats_put_total(&stats, "", 50, &out);
    check_line(&out, "0 records sent, 0.000000 records/sec (0.00 MB/sec), 0.00 ms avg latency, "
                     "0.00 ms max latency, 0 ms 50th, 0 ms 95th, 0 ms 99th, 0 ms 99.9th.\n");
    buf_fini(&out);
    arena_fini(&arena);
}
END_TEST

START_TEST(windows_are_separate_and_the_total_has_all)
{
    struct arena arena = {0};
    struct buf out = {0};
    struct perf_stats stats;
    perf_stats_init(&stats, 1000, 7000, &arena);
    for (int latency_ms = 999; latency_ms >= 0; latency_ms--) {
        perf_stats_add(&stats, latency_ms, 1 << 20);
        if (latency_ms == 100) {
            perf_stats_put_window(&stats, 8000, &out);
            buf_reset(&out);
        }
    }
    perf_stats_put_window(&stats, 12000, &out);
    check_line(&out, "100 records sent, 25.0 records/sec (25.00 MB/sec), 49.5 ms avg latency, "
                     "99.0 ms max latency.\n");
    perf_stats_put_total(&stats, " steady state", 12000, &out);
    check_line(&out, "1000 steady state records sent, 200.000000 records/sec (200.00 MB/sec), "
                     "499.50 ms avg latency, 999.00 ms max latency, 500 ms 50th, 950 ms 95th, "
                     "990 ms 99th, 999 ms 99.9th.\n");
    buf_fini(&out);
    arena_fini(&arena);
}
END_TEST

START_TEST(a_long_run_keeps_a_sample)
{
    enum { RECORDS = 1500001 };
    struct arena arena = {0};
    struct perf_stats stats;
    perf_stats_init(&stats, RECORDS, 0, &arena);
    for (int i = 0; i < RECORDS; i++) {
        perf_stats_add(&stats, i, 0);
    }
    ck_assert_uint_eq(stats.sample_count, 500001);
    ck_assert_int_eq(perf_stats_percentile(&stats, 500), 750000);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("perf_stats", no_record_and_no_time_divide_nothing_by_zero,
          windows_are_separate_and_the_total_has_all, a_long_run_keeps_a_sample)
