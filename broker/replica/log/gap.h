/* Keeping a replica with a gap from leading a partition that has, or has had, a remote part.
 *
 * A replica has a gap if its log begins above both its leader's and the end of the remote part. It
 * may have removed a copy that was dropped from the store since, or have applied retention before
 * the topic was tiered. As a leader it would hide the records in between. So:
 *
 * - A follower with a gap does not join the ISR. It is told to copy the log again.
 * - A new remote part reaches the local start of all replicas that count: the members of the ISR,
 *   those proposed for it, and the eligible ones.
 * - Once a partition has a pointer, followers apply no retention of their own (trim.h), so no gap
 *   opens later.
 *
 * All of this is the leader's, which knows the local starts from its followers' fetches. */
#ifndef BROKER_REPLICA_LOG_GAP_H
#define BROKER_REPLICA_LOG_GAP_H

#include "broker/replica/replica.h"

/* Is this follower kept out of the ISR, by its last fetch? Also if only the commit under way would
 * leave it with a gap. */
bool replica_follower_may_have_gap(const struct replica *r, int32_t id);

/* Is a fetch with this local start to get POSITION_OUT_OF_RANGE, on which the follower truncates
 * fully? Never one that counts. */
bool replica_follower_has_gap(const struct replica *r, int32_t id, int64_t local_start);

/* The highest local start of the replicas that count. INT64_MAX: one of them has not fetched since
 * it learned of a pointer, so it may still raise its start. */
int64_t replica_highest_local_start(const struct replica *r);

#endif
