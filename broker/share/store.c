/* Loading a window from its stored state, and storing its transitions. */
#include "broker/share/private.h"

enum { RETRY_MS = 1000 }; /* the first back-off of a retried record */

static int64_t doubled(int64_t ms, int times)
{
    return times < 0 ? 0 : ms << min_i64(times, 31);
}

/* When records may be delivered again after so many deliveries. A retry is brought forward to a
 * multiple of half its delay, so that records which have failed one after the other are due
 * together. */
static int64_t backoff_end_ms(const struct share_rules *rules, int16_t deliveries, int64_t now_ms)
{
    int64_t delay_ms = doubled(rules->backoff_ms, deliveries - 1);
    if (rules->retries) {
        int64_t retry_ms =
            min_i64(doubled(RETRY_MS, deliveries - rules->delivery_limit), rules->backoff_max_ms);
        delay_ms = max_i64(delay_ms, retry_ms - now_ms % max_i64(retry_ms / 2, 1));
    }
    return delay_ms == 0 ? 0 : now_ms + min_i64(delay_ms, rules->backoff_max_ms);
}

/* ---- loading ---- */

/* The store joins neighbours whose back-offs end at different times. */
static void resume_backoff(struct share_window *w, const struct share_run *old)
{
    size_t from = share_runs_split(w, old->first);
    size_t to = share_runs_split(w, old->last + 1);
    for (size_t i = from; i < to; i++) {
        struct share_run *run = &w->runs[i];
        if (run->state == SHARE_AVAILABLE && run->delivery_count == old->delivery_count) {
            run->due_ms = old->due_ms;
            run->released = old->released;
        }
    }
}

static void load_range(struct share_window *w, const struct share_range *range, int64_t now_ms)
{
    if (range->last < max_i64(w->end, range->first) || range->last == INT64_MAX) {
        return;
    }
    if (range->first > w->end) {
        share_runs_extend(w, range->first - 1);
    }
    struct share_run *run = share_runs_extend(w, range->last);
    run->delivery_count = (int16_t)max_i64(range->delivery_count, 0);
    if (share_is_final(range->state)) {
        run->state = range->state;
    } else if (range->state == SHARE_ARCHIVING) {
        run->state = range->state;
        run->rejected = run->delivery_count < w->rules.delivery_limit; /* the cause is not stored */
    } else {
        run->size = (int32_t)min_i64(share_run_length(run), INT32_MAX);
        run->due_ms = backoff_end_ms(&w->rules, run->delivery_count, now_ms);
    }
}

void share_window_load(struct share_window *w, const struct share_state *stored, bool is_saved,
                       int64_t now_ms)
{
    ASSERT(!w->queued);
    ASSERT(!w->writing);
    ASSERT(stored->start_offset >= 0);
    struct share_window old = *w;
    *w = (struct share_window){.rules = old.rules,
                               .start = stored->start_offset,
                               .end = stored->start_offset,
                               .saved_min = is_saved ? stored->start_offset : -1,
                               .saved_max = stored->start_offset,
                               .start_unsaved = !is_saved,
                               .queued = !is_saved};
    for (size_t i = 0; i < stored->ranges_count; i++) {
        load_range(w, &stored->ranges[i], now_ms);
    }
    for (size_t i = 0; i < old.count; i++) {
        if (old.runs[i].state == SHARE_AVAILABLE) {
            resume_backoff(w, &old.runs[i]);
        }
    }
    share_runs_tidy(w);
    share_window_fini(&old);
}

bool share_window_matches(const struct share_window *w, const struct share_state *stored)
{
    if (stored->start_offset < w->saved_min || stored->start_offset > w->saved_max) {
        return false;
    }
    for (size_t i = share_runs_find(w, stored->start_offset); i < w->count; i++) {
        if (w->runs[i].state != SHARE_AVAILABLE && w->runs[i].state != SHARE_ACQUIRED) {
            return stored->ranges_count > 0;
        }
    }
    return true;
}

/* ---- writing ---- */

/* What the write makes of a run. Behind a retried record, finished ones pile up for as long as the
 * log has it. They get the state and the count that override all others, and so form one range. */
static struct share_range outcome_of(const struct share_window *w, const struct share_run *run)
{
    return w->joins_finished && share_is_final(run->next)
               ? (struct share_range){run->first, run->last, SHARE_ARCHIVED, INT16_MAX}
               : (struct share_range){run->first, run->last, run->next, run->delivery_count};
}

static void add_range(struct buf *ranges, struct share_range range)
{
    if (ranges->len > 0) {
        struct share_range *before = (void *)(ranges->data + ranges->len - sizeof range);
        if (before->last + 1 == range.first && before->state == range.state &&
            before->delivery_count == range.delivery_count) {
            before->last = range.last;
            return;
        }
    }
    buf_put(ranges, &range, sizeof range);
}

void share_window_write_begin(struct share_window *w, struct buf *ranges, struct share_state *out)
{
    ASSERT(w->queued);
    ASSERT(!w->writing);
    w->queued = false;
    w->writing = true;
    w->joins_finished = w->retried > 0;
    buf_reset(ranges);
    int64_t start = w->start;
    int64_t complete = 0;
    for (size_t i = 0; i < w->count; i++) {
        struct share_run *run = &w->runs[i];
        bool changes = run->write == SHARE_WRITE_QUEUED;
        bool is_final = share_is_final(changes ? run->next : run->state);
        run->write = changes ? SHARE_WRITE_SENT : SHARE_WRITE_NONE;
        if (is_final && run->first == start) {
            start = run->last + 1;
            continue;
        }
        complete += is_final ? share_run_length(run) : 0;
        if (changes) {
            add_range(ranges, outcome_of(w, run));
        }
    }
    w->saved_max = max_i64(w->saved_max, start);
    out->start_offset = start;
    out->complete_count = (int32_t)min_i64(complete, INT32_MAX);
    out->ranges = (const void *)ranges->data;
    out->ranges_count = ranges->len / sizeof *out->ranges;
}

static void commit(const struct share_window *w, struct share_run *run, int64_t now_ms)
{
    bool comes_again = run->next == SHARE_AVAILABLE;
    struct share_range outcome = outcome_of(w, run);
    *run = (struct share_run){
        .first = run->first,
        .last = run->last,
        .due_ms = comes_again ? backoff_end_ms(&w->rules, run->delivery_count, now_ms) : 0,
        .size = comes_again ? run->size : 0,
        .delivery_count = outcome.delivery_count,
        .state = outcome.state,
        .rejected = run->next == SHARE_ARCHIVING && run->rejected,
        .released = comes_again && run->acked};
}

/* A lock that is restored keeps its deadline, which may have passed. */
static void roll_back(struct share_window *w, struct share_run *run)
{
    if (run->acked) {
        run->write = SHARE_WRITE_NONE;
        run->next = 0;
        run->acked = false;
        run->rejected = false;
    } else {
        run->write = SHARE_WRITE_QUEUED;
        w->queued = true;
    }
}

void share_window_write_end(struct share_window *w, bool stored, int64_t now_ms)
{
    ASSERT(w->writing);
    w->writing = false;
    w->start_unsaved = w->start_unsaved && !stored;
    w->queued = w->queued || w->start_unsaved;
    for (size_t i = 0; i < w->count; i++) {
        if (w->runs[i].write == SHARE_WRITE_SENT && stored) {
            commit(w, &w->runs[i], now_ms);
        } else if (w->runs[i].write == SHARE_WRITE_SENT) {
            roll_back(w, &w->runs[i]);
        }
    }
    share_runs_tidy(w);
    w->saved_min = stored ? w->start : w->saved_min;
}
