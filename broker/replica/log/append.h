/* What replica_append() does before the write and after it. Private to the room. */
#ifndef BROKER_REPLICA_LOG_APPEND_H
#define BROKER_REPLICA_LOG_APPEND_H

#include "broker/replica/replica.h"

struct replica_stamped {
    struct slice batches; /* to be written next; empty: they are in the log already */
    struct buf recompressed;
    int64_t now_ms;
};

/* Checks them, and gives them the next offsets. No write is under way. After an error there is
 * nothing to write or to free. */
enum err replica_append_stamp(struct replica *r, struct replica_append *append,
                              struct replica_stamped *out) MUST_USE;

/* Their write has ended with `e`. Frees `stamped`; returns what replica_append() does. */
enum err replica_append_note(struct replica *r, const struct replica_append *append,
                             struct replica_stamped *stamped, enum err e) MUST_USE;

#endif
