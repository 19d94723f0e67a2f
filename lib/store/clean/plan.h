/* What of a log is compacted, when, and into which segments. Only arithmetic; pure.
 *
 *     … log start   cleaned before   from       to      active segment
 *       |───────────────────────────|──────────|───────|──────────────▶
 *                 clean                 dirty    not yet
 */
#ifndef STORE_CLEAN_PLAN_H
#define STORE_CLEAN_PLAN_H

#include "base/base.h"

/* A segment as the plan knows it. */
struct clean_segment {
    int64_t base;
    uint64_t bytes;
    uint64_t index_bytes;      /* of the offset index; 0: not looked at */
    uint64_t time_index_bytes; /* the same of the time index */
    int64_t first_ms;          /* timestamp of its first batch, −1: none */
    int64_t newest_ms;         /* largest timestamp */
};

/* What the owner of a log knows and wants. */
struct clean_wishes {
    int64_t cleaned_to; /* where the last round ended, −1: there was none */
    int64_t last_stable_offset;
    int64_t now_ms;
    int64_t min_lag_ms; /* min.compaction.lag.ms */
    int64_t max_lag_ms; /* max.compaction.lag.ms */
    double min_ratio;   /* min.cleanable.dirty.ratio */
};

struct clean_range {
    int64_t from; /* the first dirty offset; may lie inside a segment */
    int64_t to;   /* the base of a segment; nothing is dirty if it is not above `from` */
    uint64_t clean_bytes;
    uint64_t dirty_bytes;
    double ratio; /* of dirty bytes */
    bool is_due;  /* dirty enough, or overdue */
};

/* `segments` are all of the log, the last one is active. */
struct clean_range clean_range_of(const struct clean_wishes *wishes, int64_t log_start,
                                  const struct clean_segment *segments, size_t count);

/* How many segments from the first of `segments` on become one, at least 1. `end` lies behind the
 * last of them. */
struct clean_limits {
    uint64_t segment_bytes;
    uint64_t index_bytes;
};
size_t clean_group(const struct clean_limits *limits, const struct clean_segment *segments,
                   size_t count, int64_t end);

#endif
