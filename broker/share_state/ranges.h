/* The merge of delivery states. Where ranges overlap, the higher delivery count wins, then the
 * higher state. So the result does not depend on the order of writes, nor on repeated ones. */
#ifndef BROKER_SHARE_STATE_RANGES_H
#define BROKER_SHARE_STATE_RANGES_H

#include "base/arena.h"
#include "proto/kafka/share_state.h"

struct wire_state_batch;

/* Ascending, without overlaps, equal neighbours joined. `= {0}` is empty. */
struct share_ranges {
    struct share_range *items;
    size_t count;
};

void share_ranges_fini(struct share_ranges *ranges);

/* Whether all are ranges of offsets with one of Kafka's states. */
bool share_ranges_are_valid(const struct share_range *items, size_t count);

/* Merges valid ranges, in any order, into `ranges`, and drops what is below `start_offset`. Linear
 * for ranges that ascend. */
void share_ranges_merge(struct share_ranges *ranges, const struct share_range *items, size_t count,
                        int64_t start_offset);

/* Applies the start offset and the complete count of `write` to `state`: the higher start offset
 * wins with its count, and of equal ones the larger count. */
void share_state_advance(struct share_state *state, const struct share_state *write);

struct share_range *share_ranges_copy(const struct share_range *items, size_t count,
                                      struct arena *arena);

/* Copies from and to the form of messages and records. */
struct wire_state_batch *share_ranges_to_wire(const struct share_range *items, size_t count,
                                              struct arena *arena);
struct share_range *share_ranges_from_wire(const struct wire_state_batch *batches, size_t count,
                                           struct arena *arena);

#endif
