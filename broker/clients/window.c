/* See window.h. */
#include "broker/clients/window.h"

enum {
    FULL_ROUNDS = 8,
    SYNCS_BEHIND_OPEN = 4,
    HOLD_MS_MAX = 50,
    BACKOFF_SYNCS = 16,
    HITS_PER_MISS = 16, /* so many make up for one */
    DOUBLINGS_MAX = 10,
};

void producer_window_note_response(struct producer_window *w, int open, int64_t sync_ms,
                                   int64_t now_ms)
{
    if (sync_ms <= 0 || open > PRODUCER_WINDOW_MAX || now_ms < w->not_before_ms) {
        w->full_rounds = 0;
    } else if (w->has_news && w->full_rounds < FULL_ROUNDS) {
        w->full_rounds = open == w->size && open > 1 ? w->full_rounds + 1 : 0;
        w->size = open;
    }
    w->has_news = false;
    w->sync_ms = sync_ms;
}

void producer_window_note_miss(struct producer_window *w, int64_t now_ms)
{
    w->full_rounds = 0;
    w->not_before_ms = now_ms + ((BACKOFF_SYNCS * w->sync_ms) << (w->penalty / HITS_PER_MISS));
    w->penalty = (int)min_i64(w->penalty + HITS_PER_MISS, DOUBLINGS_MAX * HITS_PER_MISS);
}

bool producer_window_holds(struct producer_window *w, int open, int held, int64_t now_ms)
{
    w->has_news = true;
    if (w->full_rounds < FULL_ROUNDS) {
        return false;
    }
    if (open > w->size) {
        producer_window_note_miss(w, now_ms);
        return false;
    }
    w->penalty -= held == w->size && w->penalty > 0;
    return held < w->size;
}

/* The sync's time is rounded down. */
int64_t producer_window_hold_ms(const struct producer_window *w, int open, int held)
{
    return min_i64((open > held ? SYNCS_BEHIND_OPEN : 1) * (w->sync_ms + 1), HOLD_MS_MAX);
}
