/* See producer_limit.h. */
#include "broker/replica/log/producer_limit.h"

static void add_entries(struct producer_counter *counter, int delta)
{
    container_of(counter, struct producer_limit, counter)->entries += delta;
}

void producer_limit_init(struct producer_limit *limit)
{
    limit->counter.add = add_entries;
    limit->now_ms_max = INT64_MAX;
}

struct producer_limit *producer_limit_of(const struct producers *ps)
{
    ASSERT(ps->counter->add == add_entries);
    return container_of(ps->counter, struct producer_limit, counter);
}

void producer_limit_enforce(struct producer_limit *limit, struct producers *const *partitions,
                            size_t count, int64_t now_ms)
{
    int64_t entries_max = limit->entries_max;
    int64_t excess = limit->entries - entries_max;
    if (excess > 0) {
        size_t wanted = (size_t)(excess + entries_max / 10);
        limit->evictions +=
            (int64_t)producers_evict(partitions, count, wanted, now_ms - limit->idle_ms);
    }
}

void producers_trim(struct producers *ps, int64_t now_ms)
{
    if (ps->counter != NULL) {
        struct producer_limit *limit = producer_limit_of(ps);
        now_ms = min_i64(now_ms, limit->now_ms_max);
        producers_drop_expired(ps, now_ms - limit->expiration_ms);
        producer_limit_enforce(limit, &ps, 1, now_ms);
    }
}
