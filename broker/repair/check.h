/* Verifies one segment of a replica on a thread, and reports what is damaged. */
#ifndef BROKER_REPAIR_CHECK_H
#define BROKER_REPAIR_CHECK_H

#include "broker/repair/private.h"

struct repair_checked {
    struct replica *replica; /* NULL: the result is void, as the log has changed or is gone */
    const struct store_verify *verify;
    struct store_damaged_segment damage; /* of this segment */
    uint64_t bytes;
};

/* Never called from within the start. The check is freed afterwards. */
typedef void repair_checked_fn(void *arg, const struct repair_checked *result);

/* Of the segment of `offset`. The replica is online. `throttle` may be NULL. */
struct repair_check *repair_check_start(struct replica *r, int64_t offset,
                                        struct broker_throttle *throttle, repair_checked_fn *done,
                                        void *arg);

/* `done` is not called. NULL is allowed. */
void repair_check_cancel(struct repair_check *check);

/* Logs a damaged segment, and has the replica hand over its leadership and be repaired. */
void repair_report(struct replica *r, const struct store_damaged_segment *damage);

#endif
