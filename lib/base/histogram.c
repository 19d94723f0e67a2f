/* Counts of times by their size; see histogram.h. */
#include "base/histogram.h"

int64_t histogram_bound_us(int bucket)
{
    return bucket < 4 ? bucket + 1 : (int64_t)(4 + bucket % 4 + 1) << (bucket / 4 - 1);
}

int64_t histogram_count(const struct histogram *h)
{
    int64_t count = 0;
    for (int i = 0; i < HISTOGRAM_BUCKETS; i++) {
        count += h->counts[i];
    }
    return count;
}

int64_t histogram_quantile_us(const struct histogram *h, const struct histogram *before,
                              double quantile)
{
    static const struct histogram nothing;
    before = before == NULL ? &nothing : before;
    int64_t count = histogram_count(h) - histogram_count(before);
    int64_t seen = 0;
    for (int i = 0; i < HISTOGRAM_BUCKETS && count > 0; i++) {
        seen += h->counts[i] - before->counts[i];
        if ((double)seen >= quantile * (double)count && seen > 0) {
            return histogram_bound_us(i);
        }
    }
    return -1;
}
