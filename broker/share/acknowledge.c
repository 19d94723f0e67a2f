/* How locks end: by acknowledgement, by expiry, or with their session. And how records that nobody
 * will get are archived. */
#include "broker/share/private.h"

static void give_up(struct share_window *w, struct share_run *run)
{
    share_runs_change(w, run, w->rules.dead_letters ? SHARE_ARCHIVING : SHARE_ARCHIVED);
}

/* What is AVAILABLE below the start of the log is archived by share_window_retain(). */
static void release(struct share_window *w, struct share_run *run)
{
    if (run->delivery_count >= w->rules.delivery_limit && !w->rules.retries) {
        give_up(w, run);
    } else {
        share_runs_change(w, run, SHARE_AVAILABLE);
    }
}

/* ---- acknowledgements ---- */

#define REFUSE(e, text) (*why = (text), (e))

static enum err check_form(const struct share_acks *acks, size_t i, const char **why)
{
    const struct share_ack *ack = &acks->items[i];
    if (ack->first < 0 || ack->first > ack->last || (i > 0 && ack->first < ack[-1].last)) {
        return REFUSE(ERR_INVALID_REQUEST, "The offsets of the acknowledgements do not ascend.");
    }
    if (ack->types_count != 1 && ack->types_count - 1 != ack->last - ack->first) {
        return REFUSE(ERR_INVALID_REQUEST, "A range needs one type, or one for each offset.");
    }
    for (int32_t k = 0; k < ack->types_count; k++) {
        if (ack->types[k] < 0 || ack->types[k] >= SHARE_ACK_TYPES) {
            return REFUSE(ERR_INVALID_REQUEST, "The type of an acknowledgement is unknown.");
        }
        if (ack->types[k] == SHARE_ACK_RENEW && !acks->with_renew) {
            return REFUSE(ERR_INVALID_REQUEST, "A request that renews must set IsRenewAck.");
        }
    }
    return ERR_NONE;
}

static enum err check_locks(const struct share_window *w, const struct share_acks *acks, size_t i,
                            const char **why)
{
    const struct share_ack *ack = &acks->items[i];
    if (ack->last < w->start) {
        return ERR_NONE;
    }
    if (ack->last >= w->end) {
        return REFUSE(w->count == 0 ? ERR_INVALID_RECORD_STATE : ERR_INVALID_REQUEST,
                      "The leader of the partition has not delivered the record.");
    }
    if (i > 0 && ack->first == ack[-1].last && ack->first >= w->start) {
        return REFUSE(ERR_INVALID_RECORD_STATE, "The record is acknowledged twice.");
    }
    if (!w->rules.may_renew && memchr(ack->types, SHARE_ACK_RENEW, (size_t)ack->types_count)) {
        return REFUSE(ERR_INVALID_RECORD_STATE,
                      "The group has share.renew.acknowledge.enable=false.");
    }
    for (size_t k = share_runs_find(w, ack->first); k < w->count && w->runs[k].first <= ack->last;
         k++) {
        const struct share_run *run = &w->runs[k];
        if (!share_run_is(run, SHARE_ACQUIRED) || run->owner != acks->owner ||
            run->due_ms <= acks->now_ms) {
            return REFUSE(ERR_INVALID_RECORD_STATE,
                          "The member has no lock on the record. It may have expired.");
        }
    }
    return ERR_NONE;
}

static void apply(struct share_window *w, struct share_run *run, enum share_ack_type type,
                  int64_t now_ms)
{
    run->acked = type != SHARE_ACK_RENEW;
    run->rejected = type == SHARE_ACK_REJECT;
    if (type == SHARE_ACK_RENEW) {
        run->due_ms = now_ms + w->rules.lock_ms;
    } else if (type == SHARE_ACK_RELEASE) {
        release(w, run);
    } else if (type == SHARE_ACK_REJECT) {
        give_up(w, run);
    } else {
        share_runs_change(w, run, type == SHARE_ACK_GAP ? SHARE_ARCHIVED : SHARE_ACKNOWLEDGED);
    }
}

/* The last offset from `first` on that has the same type. */
static int64_t same_type_until(const struct share_ack *ack, int64_t first)
{
    if (ack->types_count == 1) {
        return ack->last;
    }
    int64_t last = first;
    while (last < ack->last &&
           ack->types[last + 1 - ack->first] == ack->types[first - ack->first]) {
        last++;
    }
    return last;
}

static void apply_ack(struct share_window *w, const struct share_ack *ack, int64_t now_ms,
                      struct share_acked *out)
{
    for (int64_t first = max_i64(ack->first, w->start); first <= ack->last;) {
        int64_t last = same_type_until(ack, first);
        enum share_ack_type type =
            (enum share_ack_type)ack->types[ack->types_count == 1 ? 0 : first - ack->first];
        size_t from = share_runs_split(w, first);
        size_t to = share_runs_split(w, last + 1);
        for (size_t i = from; i < to; i++) {
            apply(w, &w->runs[i], type, now_ms);
        }
        out->records[type] += last - first + 1;
        out->needs_write = out->needs_write || type != SHARE_ACK_RENEW;
        first = last + 1;
    }
}

enum err share_window_acknowledge(struct share_window *w, const struct share_acks *acks,
                                  struct share_acked *out)
{
    *out = (struct share_acked){0};
    for (size_t i = 0; i < acks->count; i++) {
        TRY(check_form(acks, i, &out->why));
    }
    for (size_t i = 0; i < acks->count; i++) {
        TRY(check_locks(w, acks, i, &out->why));
    }
    for (size_t i = 0; i < acks->count; i++) {
        apply_ack(w, &acks->items[i], acks->now_ms, out);
    }
    share_runs_tidy(w);
    return ERR_NONE;
}

/* ---- sessions and time ---- */

bool share_window_has_locks_of(const struct share_window *w, uint64_t owner)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->runs[i].owner == owner) {
            return true;
        }
    }
    return false;
}

void share_window_release(struct share_window *w, uint64_t owner)
{
    for (size_t i = 0; i < w->count; i++) {
        struct share_run *run = &w->runs[i];
        if (run->owner != owner) {
            continue;
        }
        run->owner = 0;
        run->due_ms = 0; /* if an acknowledgement is rolled back, the lock has expired */
        if (run->write == SHARE_WRITE_NONE) {
            release(w, run);
        }
    }
    share_runs_tidy(w);
}

int64_t share_window_expire(struct share_window *w, int64_t now_ms)
{
    int64_t expired = 0;
    for (size_t i = 0; i < w->count; i++) {
        struct share_run *run = &w->runs[i];
        if (share_run_is(run, SHARE_ACQUIRED) && run->due_ms <= now_ms) {
            expired += share_run_length(run);
            release(w, run);
        }
    }
    return expired;
}

int64_t share_window_due_ms(const struct share_window *w, int64_t now_ms)
{
    int64_t due_ms = INT64_MAX;
    for (size_t i = 0; i < w->count; i++) {
        const struct share_run *run = &w->runs[i];
        if (share_run_is(run, SHARE_ACQUIRED) ||
            (share_run_is(run, SHARE_AVAILABLE) && run->due_ms > now_ms)) {
            due_ms = min_i64(due_ms, run->due_ms);
        }
    }
    return due_ms;
}

/* ---- archiving ---- */

void share_window_retain(struct share_window *w, int64_t log_start)
{
    w->log_start = log_start;
    if (log_start > w->start) {
        share_runs_discard(w, w->start, log_start - 1);
        share_runs_tidy(w);
    }
}

void share_window_archive(struct share_window *w, int64_t first, int64_t last)
{
    size_t from = share_runs_split(w, first);
    size_t to = share_runs_split(w, last + 1);
    for (size_t i = from; i < to; i++) {
        if (share_run_needs_letters(&w->runs[i])) {
            share_runs_change(w, &w->runs[i], SHARE_ARCHIVED);
        }
    }
    share_runs_tidy(w);
}
