/* How often something took how long: times in microseconds, four buckets to a power of two.
 *
 * Counts only grow. Who wants to know of the last minutes alone keeps a copy from before. */
#ifndef BASE_HISTOGRAM_H
#define BASE_HISTOGRAM_H

#include "base/base.h"

enum { HISTOGRAM_BUCKETS = 104 /* up to 2^27 µs, 134 s; the last one has what took longer */ };

struct histogram {
    int64_t counts[HISTOGRAM_BUCKETS];
    int64_t sum_us;
};

static inline int histogram_bucket(int64_t us)
{
    if (us < 4) {
        return us < 0 ? 0 : (int)us;
    }
    int power = 63 - __builtin_clzll((uint64_t)us);
    int bucket = 4 * (power - 1) + (int)(us >> (power - 2) & 3);
    return bucket < HISTOGRAM_BUCKETS ? bucket : HISTOGRAM_BUCKETS - 1;
}

static inline void histogram_add(struct histogram *h, int64_t us)
{
    h->counts[histogram_bucket(us)]++;
    h->sum_us += us;
}

/* Times in the bucket are below this. */
int64_t histogram_bound_us(int bucket);

int64_t histogram_count(const struct histogram *h);

/* A time that the share `quantile` (0 to 1) of what came since `before` did not pass; `before` may
 * be NULL: of everything. −1: nothing came. */
int64_t histogram_quantile_us(const struct histogram *h, const struct histogram *before,
                              double quantile);

#endif
