/* Producer snapshots for other files that hold one. */
#ifndef STORE_SNAPSHOT_PRIVATE_H
#define STORE_SNAPSHOT_PRIVATE_H

#include "store/dir/snapshot.h"

/* The content of a snapshot file, into an empty buffer. */
void store_snapshot_encode(struct buf *out, const struct store_producer_entry *entries,
                           size_t count);

#endif
