/* Delays backup_offset by craft.remote.delete.delay.ms.
 *
 * Only time on the monotonic clock of an active controller counts, so no wall clock can shorten the
 * delay. The log records how long the oldest offset has waited; the others start again after a
 * failover, which at most doubles the delay. */
#ifndef CONTROLLER_ARCHIVE_DELAY_H
#define CONTROLLER_ARCHIVE_DELAY_H

#include "metadata/remote.h"

enum { ARCHIVE_DELAY_STEPS = 64 };

struct archive_delay {
    int64_t delay_ms;
    int64_t due_offset; /* the highest that has waited long enough; 0: none */
    struct archive_waiting {
        int64_t offset;
        int64_t since_ms;
    } waiting[ARCHIVE_DELAY_STEPS + 2];
    size_t count;
};

void archive_delay_init(struct archive_delay *delay, int64_t delay_ms,
                        struct metadata_aging recorded, int64_t now_ms);

/* `offset` begins to wait, unless it is 0. Returns what the log is to record. */
struct metadata_aging archive_delay_advance(struct archive_delay *delay, int64_t offset,
                                            int64_t now_ms);

#endif
