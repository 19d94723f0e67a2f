/* See delays.h. */
#include "broker/delays.h"

#include "base/map.h"
#include "base/mem.h"

enum { KEPT = 3, LASTS_MS = 5000 };

struct history {
    struct broker_delay_cause cause;
    struct {
        int64_t ended_ms;
        int64_t took_ms; /* 0: there was none */
    } delays[KEPT];      /* the newest first */
};

struct broker_delays {
    struct map by_cause; /* struct history */
};

struct broker_delays *broker_delays_new(void)
{
    return MEM_NEW(struct broker_delays);
}

void broker_delays_free(struct broker_delays *delays)
{
    map_free_values(&delays->by_cause);
    mem_free(delays);
}

void broker_delays_note(struct broker_delays *delays, struct broker_delay_cause cause,
                        int64_t now_ms, int64_t took_ms)
{
    if (delays == NULL || took_ms < BROKER_DELAY_MIN_MS) {
        return;
    }
    struct history *history = map_get(&delays->by_cause, MAP_KEY(cause));
    if (history == NULL) {
        history = MEM_NEW(struct history);
        history->cause = cause;
        map_put(&delays->by_cause, MAP_KEY(history->cause), history);
    } else if (now_ms - took_ms < history->delays[0].ended_ms) {
        return; /* one pause delays many writes */
    }
    memmove(&history->delays[1], &history->delays[0], (KEPT - 1) * sizeof history->delays[0]);
    history->delays[0].ended_ms = now_ms;
    history->delays[0].took_ms = took_ms;
}

int64_t broker_delays_typical_ms(const struct broker_delays *delays,
                                 struct broker_delay_cause cause, int64_t now_ms)
{
    const struct history *history = map_get(&delays->by_cause, MAP_KEY(cause));
    if (history == NULL || history->delays[KEPT - 1].took_ms == 0) {
        return 0;
    }
    int64_t sum_ms = 0;
    for (size_t i = 0; i < KEPT; i++) {
        sum_ms += history->delays[i].took_ms;
    }
    int64_t began_ms = history->delays[KEPT - 1].ended_ms - history->delays[KEPT - 1].took_ms;
    int64_t ended_ms = history->delays[0].ended_ms;
    int64_t mean_ms = sum_ms / KEPT;
    bool is_frequent = sum_ms * 3 >= ended_ms - began_ms;
    /* The next delay is not recorded before it has ended. */
    return is_frequent && now_ms - ended_ms < LASTS_MS + mean_ms ? mean_ms : 0;
}
