/* See stats.h. */
#include "cli/kafka/perf/stats.h"

#include <stdlib.h>

enum { SAMPLES_WANTED = 500000 };

void perf_stats_init(struct perf_stats *stats, int64_t records, int64_t now_ms, struct arena *arena)
{
    *stats = (struct perf_stats){.total.start_ms = now_ms,
                                 .window.start_ms = now_ms,
                                 .sampling = max_i64(records / SAMPLES_WANTED, 1)};
    stats->samples = ARENA_ARRAY(arena, (size_t)(records / stats->sampling) + 1, int64_t);
}

static void add(struct perf_sums *sums, int64_t latency_ms, int64_t bytes)
{
    sums->records++;
    sums->bytes += bytes;
    sums->latency_ms += latency_ms;
    sums->latency_ms_max = max_i64(sums->latency_ms_max, latency_ms);
}

void perf_stats_add(struct perf_stats *stats, int64_t latency_ms, int64_t bytes)
{
    if (stats->total.records % stats->sampling == 0) {
        stats->samples[stats->sample_count++] = latency_ms;
    }
    add(&stats->total, latency_ms, bytes);
    add(&stats->window, latency_ms, bytes);
}

double perf_rate(double amount, int64_t span_ms)
{
    return amount * 1000 / (double)max_i64(span_ms, 1);
}

static double mean_latency(const struct perf_sums *sums)
{
    return (double)sums->latency_ms / (double)max_i64(sums->records, 1);
}

void perf_stats_put_window(struct perf_stats *stats, int64_t now_ms, struct buf *out)
{
    const struct perf_sums *sums = &stats->window;
    int64_t span_ms = now_ms - sums->start_ms;
    buf_printf(out,
               "%" PRId64 " records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, "
               "%.1f ms max latency.\n",
               sums->records, perf_rate((double)sums->records, span_ms),
               perf_rate(perf_mb(sums->bytes), span_ms), mean_latency(sums),
               (double)sums->latency_ms_max);
    stats->window = (struct perf_sums){.start_ms = now_ms};
}

int64_t perf_stats_percentile(struct perf_stats *stats, size_t permille)
{
    qsort(stats->samples, stats->sample_count, sizeof *stats->samples, order_i64);
    return stats->samples[stats->sample_count * permille / 1000];
}

void perf_stats_put_total(struct perf_stats *stats, const char *kind, int64_t now_ms,
                          struct buf *out)
{
    const struct perf_sums *sums = &stats->total;
    int64_t span_ms = now_ms - sums->start_ms;
    buf_printf(out,
               "%" PRId64 "%s records sent, %f records/sec (%.2f MB/sec), %.2f ms avg latency, "
               "%.2f ms max latency, %" PRId64 " ms 50th, %" PRId64 " ms 95th, %" PRId64
               " ms 99th, %" PRId64 " ms 99.9th.\n",
               sums->records, kind, perf_rate((double)sums->records, span_ms),
               perf_rate(perf_mb(sums->bytes), span_ms), mean_latency(sums),
               (double)sums->latency_ms_max, perf_stats_percentile(stats, 500),
               perf_stats_percentile(stats, 950), perf_stats_percentile(stats, 990),
               perf_stats_percentile(stats, 999));
}
