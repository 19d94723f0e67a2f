/* Where a segment has batches without records.
 *
 * A consumer gets only bytes that this process has appended or verified (trust.h). Both read each
 * header, and note the empty batches here, so no read has to look for them. Private to store/. */
#ifndef STORE_EMPTIES_H
#define STORE_EMPTIES_H

#include "base/buf.h"
#include "store/segment/batch_header.h"

struct empty_batch {
    uint32_t position : 31;
    uint32_t is_marker : 1;
};

/* A zeroed structure has none. */
struct empties {
    struct buf sorted; /* struct empty_batch */
};

static inline size_t empties_count(const struct empties *e)
{
    return e->sorted.len / sizeof(struct empty_batch);
}

static inline struct empty_batch empties_at(const struct empties *e, size_t i)
{
    return ((const struct empty_batch *)(const void *)e->sorted.data)[i];
}

/* The index of the first one behind `position`, or their count. */
size_t empties_behind(const struct empties *e, int64_t position);

/* Does nothing if the batch has records, or is known. */
void empties_note(struct empties *e, const struct store_batch *batch, uint32_t position);

/* `found` has all of one range of the segment. */
void empties_merge(struct empties *e, const struct empties *found);

void empties_clear(struct empties *e);

#endif
