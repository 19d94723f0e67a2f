/* What the files of the window share: its array of runs. */
#ifndef BROKER_SHARE_PRIVATE_H
#define BROKER_SHARE_PRIVATE_H

#include "broker/share/window.h"

static inline int64_t share_run_length(const struct share_run *run)
{
    return run->last - run->first + 1;
}

static inline bool share_is_final(int8_t state)
{
    return state == SHARE_ACKNOWLEDGED || state == SHARE_ARCHIVED;
}

/* In that state, and not on its way to another. */
static inline bool share_run_is(const struct share_run *run, enum share_delivery_state state)
{
    return run->state == (int8_t)state && run->write == SHARE_WRITE_NONE;
}

/* It has failed as often as the limit says. */
static inline bool share_run_is_retried(const struct share_window *w, const struct share_run *run)
{
    return w->rules.retries && (run->state == SHARE_AVAILABLE || run->state == SHARE_ACQUIRED) &&
           run->delivery_count - (run->state == SHARE_ACQUIRED) >= w->rules.delivery_limit;
}

/* The index of the run that has the offset; 0 below the start, `count` from the end on. */
size_t share_runs_find(const struct share_window *w, int64_t offset);

/* Makes a run begin at `offset` if that is inside the window, and returns share_runs_find().
 * Pointers to runs become invalid. */
size_t share_runs_split(struct share_window *w, int64_t offset);

/* Extends the window to `last` with a run that is AVAILABLE and was never delivered. */
struct share_run *share_runs_extend(struct share_window *w, int64_t last);

/* Queues the run's transition. */
void share_runs_change(struct share_window *w, struct share_run *run,
                       enum share_delivery_state next);

/* Archives what is AVAILABLE from `first` to `last`, which may lie behind the end. */
void share_runs_discard(struct share_window *w, int64_t first, int64_t last);

/* After every change: joins equal neighbours, moves the start, and counts. */
void share_runs_tidy(struct share_window *w);

#endif
