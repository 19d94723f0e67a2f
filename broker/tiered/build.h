/* Makes consecutive remote segments of a leader's log, in memory. The log is read, and a segment is
 * checked and sealed, on threads of low priority. */
#ifndef BROKER_TIERED_BUILD_H
#define BROKER_TIERED_BUILD_H

#include "broker/tiered/private.h"

struct tiered_build;

struct tiered_built {
    struct buf object;             /* the callback may take it over */
    struct remote_segment segment; /* without an id */
    int32_t end_epoch;
};

/* After an error the build can only be freed. ERR_CORRUPT: a batch of the log is damaged, which has
 * been logged. ERR_BUSY: the log has changed meanwhile. */
typedef void tiered_built_fn(void *arg, enum err e, struct tiered_built *built);

/* The first segment begins at `base_offset`. `before` is the state there, and is copied. NULL: its
 * footer is lost, so the replica's producers and aborted transactions stand in for it. */
struct tiered_build *tiered_build_new(struct tiered_leader *leader, int64_t base_offset,
                                      const struct remote_state *before, tiered_built_fn *done,
                                      void *arg);

/* Makes the next segment, which ends at or below `limit`. The replica is online, and `limit` is
 * stable. One at a time. */
void tiered_build_next(struct tiered_build *build, int64_t limit);

/* At any time; `done` is not called afterwards. NULL is allowed. */
void tiered_build_free(struct tiered_build *build);

#endif
