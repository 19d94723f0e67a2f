/* The timer that evicts producers; see evictor.h. */
#include "broker/replica/evictor.h"

#include "base/mem.h"
#include "broker/clock.h"
#include "broker/replica/replica.h"

enum { CHECK_INTERVAL_MS = 1000, WARNING_INTERVAL_MS = 60 * 1000, SEARCH_PAUSE_MAX_MS = 60 * 1000 };

struct producer_limit *broker_evictor_limit(struct evictor *evictor)
{
    const struct settings *settings = evictor->broker->settings;
    struct producer_limit *limit = &evictor->limit;
    limit->entries_max = settings_int(settings, "craft.producer.ids.max");
    limit->idle_ms = settings_int(settings, "craft.producer.eviction.idle.ms");
    limit->expiration_ms = settings_int(settings, "producer.id.expiration.ms");
    limit->now_ms_max = broker_clock_is_confirmed(evictor->broker)
                            ? INT64_MAX
                            : broker_clock_earliest_ms(evictor->broker);
    return limit;
}

static void evict(struct evictor *evictor)
{
    struct producers **partitions =
        mem_zalloc(evictor->replicas->count + 1, sizeof(struct producers *));
    size_t count = 0;
    size_t at = 0;
    for (struct replica *r; (r = map_next(evictor->replicas, &at)) != NULL;) {
        partitions[count++] = &r->producers;
    }
    producer_limit_enforce(&evictor->limit, partitions, count,
                           broker_clock_earliest_ms(evictor->broker));
    mem_free(partitions);
}

static void maybe_warn(struct evictor *evictor, int64_t now_ms)
{
    const struct producer_limit *limit = &evictor->limit;
    int64_t evicted = limit->evictions - evictor->evictions_logged;
    int64_t refused = limit->refusals - evictor->refusals_logged;
    if ((evicted + refused == 0 && limit->entries <= limit->entries_max) ||
        !log_is_due(&evictor->next_warning_ms, now_ms, WARNING_INTERVAL_MS)) {
        return;
    }
    log_warn(evictor->broker->log, "producers", "too many producer ids",
             "count=%" PRId64 " max=%" PRId64 " evicted=%" PRId64 " refused_batches=%" PRId64
             " hint=\"find the client that keeps creating producers, or raise "
             "craft.producer.ids.max\"",
             (int64_t)limit->entries, (int64_t)limit->entries_max, evicted, refused);
    evictor->evictions_logged += evicted;
    evictor->refusals_logged += refused;
}

static void check(void *arg)
{
    struct evictor *evictor = arg;
    const struct producer_limit *limit = broker_evictor_limit(evictor);
    int64_t now_ms = net_now_ms(evictor->broker->loop);
    /* A search visits every producer, so it waits until some more can have become idle. */
    int64_t pause_ms = min_i64(limit->idle_ms / 10, SEARCH_PAUSE_MAX_MS);
    evictor->next_search_ms = min_i64(evictor->next_search_ms, now_ms + pause_ms);
    if (limit->entries > limit->entries_max && now_ms >= evictor->next_search_ms) {
        evict(evictor);
        evictor->next_search_ms = now_ms + pause_ms;
    }
    maybe_warn(evictor, now_ms);
    net_timer_set(&evictor->timer, CHECK_INTERVAL_MS);
}

void broker_evictor_start(struct evictor *evictor, const struct broker *broker,
                          const struct map *replicas)
{
    evictor->broker = broker;
    evictor->replicas = replicas;
    producer_limit_init(&evictor->limit);
    net_timer_init(&evictor->timer, broker->loop, check, evictor);
    check(evictor);
}

void broker_evictor_stop(struct evictor *evictor)
{
    net_timer_stop(&evictor->timer);
}
