/* The rule of time for everything that joins segments or remote objects. Pure.
 *
 * Retention deletes a segment whole, when its newest record has expired, and nothing splits one
 * again. So time is divided into periods, and segments are joined only if their newest records are
 * from the same one. A record then stays less than one period longer than it would have in the
 * segment that it was written to, however often it is joined.
 *
 * Local compaction, remote compaction and the merge of small objects apply this rule. The copy to
 * the object store joins nothing, and a recall turns each object into one segment. */
#ifndef STORE_CLEAN_PERIOD_H
#define STORE_CLEAN_PERIOD_H

#include "base/base.h"

enum {
    CLEAN_PERIOD_ANY = 0,
    /* A join keeps records beyond a limit of retention by at most this part of it. */
    CLEAN_RETENTION_PARTS = 10,
    /* Each round of compaction rewrites a segment for each period, so these limit their number. */
    CLEAN_RETENTION_PERIODS_MAX = 100,
    CLEAN_ENDLESS_PERIOD_MS_MIN = 24 * 60 * 60 * 1000
};

struct clean_policy {
    bool compacts; /* these two are the words of cleanup.policy */
    bool deletes;
    int64_t segment_ms;
    int64_t retention_ms; /* −1: none */
};

/* segment.ms applies even without a retention, because one may be set later. */
static inline int64_t clean_period_ms(struct clean_policy policy)
{
    if (policy.compacts && !policy.deletes) {
        return CLEAN_PERIOD_ANY;
    }
    bool expires = policy.deletes && policy.retention_ms >= 0;
    int64_t most_ms = expires ? policy.retention_ms / CLEAN_RETENTION_PARTS : INT64_MAX;
    int64_t least_ms =
        expires ? policy.retention_ms / CLEAN_RETENTION_PERIODS_MAX : CLEAN_ENDLESS_PERIOD_MS_MIN;
    int64_t wanted_ms = max_i64(policy.segment_ms, policy.compacts ? least_ms : 0);
    return max_i64(min_i64(wanted_ms, most_ms), 1);
}

static inline bool clean_same_period(int64_t period_ms, int64_t a_ms, int64_t b_ms)
{
    return period_ms == CLEAN_PERIOD_ANY || a_ms / period_ms == b_ms / period_ms;
}

#endif
