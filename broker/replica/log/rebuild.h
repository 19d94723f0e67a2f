/* Making the local log agree with the remote part of its partition.
 *
 * The remote part is the partition's one lineage. A replica whose log cannot continue it is
 * suspended: it neither leads nor follows, and requests get NOT_LEADER_OR_FOLLOWER. broker/tiered
 * then downloads the last footer, and calls replica_rebuild(). The log restarts at the pointer's
 * end if it
 *
 * - reaches that end in another leader epoch;
 * - ends below it, and the replica is to lead, or its leader no longer has what it lacks;
 * - has lost its producer state, and is empty or ends below that end, as after a crash in the
 * middle of a rebuild.
 *
 * First its records that the remote part lacks are set aside, as broker/partition/divergence.h
 * decides. So is the whole log, if the store has lost objects with its records.
 *
 * Any other log without a producer snapshot stays, and gets the producers of the footer. A crash or
 * a full disk may have kept the snapshot from being written when a segment was rolled.
 *
 * A new leader also ends the transactions that are open below the pointer's end: they were decided
 * before they were copied, so their markers were lost. All of this follows from the log and the
 * pointer alone, so whoever leads next finishes what a crash has interrupted. */
#ifndef BROKER_REPLICA_LOG_REBUILD_H
#define BROKER_REPLICA_LOG_REBUILD_H

#include "broker/replica/replica.h"

struct remote_state;

/* At a leader: is this follower's fetch to get OFFSET_MOVED_TO_TIERED_STORAGE? Call it after the
 * check for divergence. */
bool replica_follower_must_rebuild(const struct replica *r, int64_t fetch_offset,
                                   int32_t last_epoch);

/* At the follower that got that error. Does nothing while its image is too far behind the leader's:
 * the next fetch brings the error again. */
void replica_rebuild_request(struct replica *r);

/* For replicas.c. Must the replica be suspended if the partition is in this
 * state? And, if not, what follows from the pointer before it takes its role. */
bool replica_rebuild_is_due(const struct replica *r, int32_t leader, int32_t leader_epoch);
void replica_rebuild_not_due(struct replica *r);

/* The pointer has changed: suspends or resumes the replica if need be. */
void replica_rebuild_check(struct replica *r);

/* Returns where a leader's log ended before it wrote in its epoch. The markers of a rebuild precede
 * `part.epoch_start_offset`, but no earlier leader can have committed them. */
int64_t replica_elected_end(const struct replica *r);

/* Is it suspended, and waits for replica_rebuild()? */
bool replica_rebuild_is_wanted(const struct replica *r);

/* Rebuilds it with the state at the end of its pointer, which is copied.
 * False: the log is busy, try again shortly. */
bool replica_rebuild(struct replica *r, const struct remote_state *state);

#endif
