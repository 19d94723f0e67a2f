/* The throughput and latency that kafka-producer-perf-test reports. Pure. */
#ifndef CLI_KAFKA_PERF_STATS_H
#define CLI_KAFKA_PERF_STATS_H

#include "base/arena.h"
#include "base/buf.h"

struct perf_sums {
    int64_t start_ms;
    int64_t records;
    int64_t bytes;
    int64_t latency_ms; /* the sum */
    int64_t latency_ms_max;
};

struct perf_stats {
    struct perf_sums total;
    struct perf_sums window; /* since the last report */
    int64_t sampling;        /* every so many records are kept for the percentiles */
    int64_t *samples;
    size_t sample_count;
};

/* For at most `records` records, which must be positive. */
void perf_stats_init(struct perf_stats *stats, int64_t records, int64_t now_ms,
                     struct arena *arena);

void perf_stats_add(struct perf_stats *stats, int64_t latency_ms, int64_t bytes);

/* Appends the line of the window, and begins the next window. */
void perf_stats_put_window(struct perf_stats *stats, int64_t now_ms, struct buf *out);

/* Appends the summary line. `kind` is inserted after the number of records. */
void perf_stats_put_total(struct perf_stats *stats, const char *kind, int64_t now_ms,
                          struct buf *out);

/* The latency below which `permille` of the samples are. Sorts the samples. */
int64_t perf_stats_percentile(struct perf_stats *stats, size_t permille);

/* An amount per second. A span below 1 ms counts as 1 ms. */
double perf_rate(double amount, int64_t span_ms);

static inline double perf_mb(int64_t bytes)
{
    return (double)bytes / (1 << 20);
}

#endif
