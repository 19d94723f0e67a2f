/* See plan.h. */
#include "store/clean/plan.h"

/* The segment that has the offset. */
static size_t floor_of(const struct clean_segment *segments, size_t count, int64_t offset)
{
    size_t i = count - 1;
    while (i > 0 && segments[i].base > offset) {
        i--;
    }
    return i;
}

/* The first of the dirty segments that must not be touched yet. */
static size_t first_untouchable(const struct clean_wishes *wishes,
                                const struct clean_segment *segments, size_t count, size_t first)
{
    size_t active = count - 1;
    /* Only whole segments are compacted: the one that the last stable offset lies in stays. */
    size_t end = floor_of(segments, count, wishes->last_stable_offset);
    end = min_size(end, active);
    for (size_t i = first; wishes->min_lag_ms > 0 && i < end; i++) {
        if (segments[i].newest_ms > wishes->now_ms - wishes->min_lag_ms) {
            return i;
        }
    }
    return end;
}

/* Has a dirty segment waited too long? */
static bool is_overdue(const struct clean_wishes *wishes, const struct clean_segment *segments,
                       size_t first, size_t end)
{
    for (size_t i = first; wishes->max_lag_ms < INT64_MAX && i < end; i++) {
        if (segments[i].first_ms >= 0 &&
            segments[i].first_ms < wishes->now_ms - wishes->max_lag_ms) {
            return true;
        }
    }
    return false;
}

struct clean_range clean_range_of(const struct clean_wishes *wishes, int64_t log_start,
                                  const struct clean_segment *segments, size_t count)
{
    ASSERT(count > 0);
    int64_t from = max_i64(wishes->cleaned_to, log_start);
    size_t first = floor_of(segments, count, from);
    size_t end = max_size(first, first_untouchable(wishes, segments, count, first));
    struct clean_range range = {.from = from, .to = max_i64(from, segments[end].base)};
    for (size_t i = 0; i < end; i++) {
        *(i < first ? &range.clean_bytes : &range.dirty_bytes) += segments[i].bytes;
    }
    if (range.to == from || range.dirty_bytes == 0) {
        range.to = from;
        return range;
    }
    range.ratio =
        (double)range.dirty_bytes / ((double)range.clean_bytes + (double)range.dirty_bytes);
    range.is_due = range.ratio > wishes->min_ratio || is_overdue(wishes, segments, first, end);
    return range;
}

size_t clean_group(const struct clean_limits *limits, const struct clean_segment *segments,
                   size_t count, int64_t end)
{
    struct clean_segment sum = segments[0];
    size_t taken = 1;
    for (; taken < count; taken++) {
        const struct clean_segment *next = &segments[taken];
        int64_t next_end = taken + 1 < count ? next[1].base : end;
        sum.bytes += next->bytes;
        sum.index_bytes += next->index_bytes;
        sum.time_index_bytes += next->time_index_bytes;
        /* An empty one adds nothing, however far away it is (KAFKA-12889). */
        if (next->bytes > 0 &&
            (sum.bytes > limits->segment_bytes || sum.index_bytes > limits->index_bytes ||
             sum.time_index_bytes > limits->index_bytes ||
             next_end - 1 - segments[0].base > INT32_MAX)) {
            break;
        }
    }
    return taken;
}
