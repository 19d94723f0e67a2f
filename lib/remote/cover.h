/* Chooses segments for a range whose list is lost.
 *
 * A partition's prefix also has failed attempts, and the inputs of compactions and merges, so the
 * segments overlap. The size that the lost list had tells whether the right ones were chosen. */
#ifndef REMOTE_COVER_H
#define REMOTE_COVER_H

#include "remote/segment.h"

/* Offsets; `to` is exclusive. */
struct remote_range {
    int64_t from;
    int64_t to;
};

struct remote_hole {
    struct remote_range range;
    int64_t bytes;     /* of the segments that were listed for it */
    bool is_log_start; /* they may have begun below the range */
    bool is_compacted; /* if no choice has that size, the smallest is taken, else the largest */
};

struct remote_cover {
    const struct remote_segment *segments; /* in order, without overlaps */
    size_t count;
    bool has_gaps;
    bool is_exact; /* no gaps, and the size is right */
};

/* Covers as many offsets as possible. */
struct remote_cover remote_cover(const struct remote_hole *hole, const struct remote_segment *found,
                                 size_t count, struct arena *arena);

/* A list entry for offsets that no object has. Readers wait at it as at a missing object, and
 * retention counts from `now_ms`. */
struct remote_segment remote_placeholder(struct remote_range range, int64_t now_ms);

static inline bool remote_is_placeholder(const struct remote_segment *segment)
{
    return segment->footer_bytes == 0;
}

#endif
