/* A follower whose leader lacks some of its records: applies what broker/partition/divergence.h
 * decides, and reports the replicas that hold their records.
 *
 * A conflict is not stored: the follower goes on fetching, and each response decides anew. */
#ifndef BROKER_REPLICA_LOG_CONFLICT_H
#define BROKER_REPLICA_LOG_CONFLICT_H

#include "broker/partition/divergence.h"
#include "broker/replica/replica.h"
#include "proto/kafka/messages.h"

/* ---- a follower ---- */

/* divergence_of_epochs() and divergence_of_end() for this replica; they change nothing.
 * `sent_partition_epoch` is the partition epoch that the replica knew when it sent the request. */
struct divergence replica_compare_epochs(const struct replica *r,
                                         const struct divergence_leader *leader,
                                         int32_t sent_partition_epoch);
struct divergence replica_compare_end(const struct replica *r, int64_t leader_end);

/* Takes an action other than DIVERGENCE_NONE. True: the log is being truncated, as by
 * replica_cut(). False: the follower holds. */
bool replica_diverge(struct replica *r, const struct divergence *d);

static inline bool replica_is_holding(const struct replica *r)
{
    return r->conflict != NULL;
}

/* The leader has accepted a fetch, or the replica no longer follows it in that epoch. */
void replica_end_conflict(struct replica *r);

/* ---- all of a broker ---- */

void broker_conflicts_note_controller(struct broker *broker, bool resolves_conflicts);

void broker_conflicts_report(const struct broker *broker, struct arena *arena,
                             struct wire_broker_heartbeat_request *request);

void broker_conflicts_describe(const struct broker *broker, struct arena *arena,
                               struct wire_describe_broker_stats_response *response);

#endif
