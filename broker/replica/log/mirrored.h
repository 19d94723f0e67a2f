/* What mirrors (metadata/mirror.h) mean for a replica.
 *
 * A mirrored partition has an ordinary leader whose only writer is broker/mirroring. A frozen one
 * has no writer, since its copy in another cluster is being promoted. Both refuse clients in
 * replica_append(), and take a marker only if it ends a transaction that has written here. */
#ifndef BROKER_REPLICA_LOG_MIRRORED_H
#define BROKER_REPLICA_LOG_MIRRORED_H

#include "broker/replica/replica.h"
#include "proto/kafka/mirror.h"

/* Sets `r->mirror` by the newest image. */
void replica_mirror_configure(struct replica *r);

static inline bool replica_is_read_only(const struct replica *r)
{
    return r->mirror.is_mirrored || r->mirror.is_frozen;
}

/* Does retention delete records? Otherwise a mirrored log follows its source's start. */
static inline bool replica_applies_retention(const struct replica *r)
{
    return r->config.delete &&(!r->mirror.is_mirrored || r->mirror.has_own_retention);
}

/* Of a leader: has a full disk, its own or a follower's, stopped its mirror? The copied retention
 * then applies, and the source's deletions wait for no checkpoint. */
bool replica_mirror_is_full(const struct replica *r);

/* Copied settings delete nothing from this offset on, where a reverse has kept a tail. */
int64_t replica_mirror_start_limit(const struct replica *r);

/* Compaction may have been switched off at the source before any later record was written. */
static inline int64_t replica_compactable_end(const struct replica *r)
{
    return r->mirror.is_mirrored ? r->mirror.compact_below : INT64_MAX;
}

/* Of a leader: is nothing being written, and has the whole ISR all of the log? */
bool replica_is_settled(const struct replica *r);

/* Of a leader. WIRE_WRITERS_NONE: the log end is final while the partition stays frozen. */
enum wire_writers replica_writers(const struct replica *r);

/* At the leader of a partition that is no longer mirrored: aborts the source's open transactions,
 * which no coordinator here knows. Otherwise it does nothing. */
void replica_abort_mirrored_txns(struct replica *r);

#endif
