/* What must always be so in a simulated cluster, whoever fails.
 *
 * After every event the machine it happened on is looked at; what is dear waits for the next sweep,
 * ten times a second; all logs are read whole at the end. Names are those of the published
 * specifications where there is one (KIP-595 and KIP-966 in TLA+, Kafka's Raft simulation, Jepsen).
 *
 * raft.c: MonotonicEpoch, NeverTwoLeadersInSameEpoch (an epoch is led by one process, once),
 * VoteOnce (by quorum-state, across restarts), ElectedByMajority, StatesMatchRoles,
 * LeaderCompleteness, LeaderHasAllAckedValues (what is committed is on the disks of a majority),
 * AckedValueNotLost (what was synced outlives a power cut), MonotonicHighWatermark,
 * HighWatermarkWithinLog, EpochsWithinLog, SnapshotAtLogStart, SnapshotIsCommitted, LogMatching
 * (what is committed is the same on all, byte for byte).
 *
 * metadata.c: ImageIsReplay, EncodingIsOfItsLevel, MonotonicPartitionEpoch,
 * OneLeaderPerLeaderEpoch, IsrWithinReplicas, LeaderInIsr, FencedNeverLeads, FencedNeverInIsr.
 *
 * partition.c: LogMatching below the high watermark, HighWatermarkWithinLog,
 * MonotonicHighWatermark, CommittedNotTruncated, LeadersAreElected, LeaderCompleteness,
 * LeaderCandidateCompleteness (whoever is in the ISR has what is below the high watermark, and what
 * was acknowledged), ReplicationQuorumSuperset (a leader counts on all whom the controller lets
 * lead after it), EpochsWithinLog, EpochsAreTrue (below the high watermark all replicas know the
 * same leader epochs, those of the batches), DirectoryIsOfItsTopic.
 *
 * unclean.c: UncleanLeaderHasMost (of all that are alive). The run ends there.
 *
 * retention.c: LogStartWithinHighWatermark, RetentionKeeps (only what is too old or too much
 * is deleted, but for what clients ask for).
 *
 * check.c: LoopNeverWaits (no turn of the loop of a broker or controller takes the time of a sync,
 * but for one that stops and serves nobody any more).
 *
 * machine.c: SoundDisksServe (no process gives up before a disk has failed: power cuts are no
 * reason).
 *
 * ledger.c: what clients were told.
 *
 * Looking changes nothing: reads bypass the faults of disks. Private to tests/sim/cluster/. */
#ifndef TESTS_SIM_CLUSTER_CHECK_CHECK_H
#define TESTS_SIM_CLUSTER_CHECK_CHECK_H

#include "raft/node/node.h"
#include "tests/sim/cluster/world.h"

struct sim_checks *sim_checks_new(struct sim_world *world);
void sim_checks_free(struct sim_checks *checks);

/* A new process on the machine. */
void sim_checks_begin(struct sim_checks *checks, struct sim_machine *m);

/* After an event on the machine. */
void sim_check_event(struct sim_checks *checks, struct sim_machine *m);

/* Within a turn of the machine's loop a sync of its disk takes so long. */
void sim_check_loop_syncs(const struct sim_machine *m, int64_t us);

void sim_check_sweep(struct sim_checks *checks);

/* When all is well: reads everything. */
void sim_check_end(struct sim_checks *checks);

/* A client was told that its record is at this offset of the partition. */
void sim_check_acked(struct sim_checks *checks, struct uuid topic_id, int32_t index,
                     int64_t offset);

/* A client asks to delete what lies below the offset. */
void sim_check_asked(struct sim_checks *checks, struct uuid topic_id, int32_t index,
                     int64_t offset);

/* Below it records of the partition were deleted, by whomever: nobody has to keep them. */
int64_t sim_check_deleted_to(struct sim_checks *checks, struct uuid topic_id, int32_t index);

/* NULL: all replicas of all topics but internal ones have the same log, all of it committed. */
const char *sim_check_logs_equal(struct sim_checks *checks);

/* The metadata as of what is known to be committed; borrowed until the next event. */
const struct metadata_image *sim_checks_image(const struct sim_checks *checks);

#endif
