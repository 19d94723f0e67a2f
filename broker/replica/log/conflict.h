/* What a follower does with records that its leader lacks.
 *
 * As a rule they were never committed, and it truncates them. But the leader may have lost power,
 * or come back with an old disk image, and then this may be the last copy. The first row that
 * matches decides:
 *
 *     loss in the metadata   the records are           the leader     action
 *     UNCLEAN                any                       any            truncate
 *     NONE                   above the high watermark  any            truncate
 *     any                    any                       cannot commit  take over
 *     ACCEPTED               any                       any            set aside
 *     NONE, POSSIBLE         not known to be committed any            set aside
 *     NONE, POSSIBLE         committed                 is idle        take over
 *     NONE, POSSIBLE         committed                 has moved on   hold
 *
 * A loss (enum metadata_loss) counts if its election came after the follower's last record. A power
 * cut is ACCEPTED, so only a log that has wrongly claimed to be complete needs an operator.
 *
 * To *hold* is to keep the log and stay out of the ISR, until `craft partition recover` has chosen
 * one of the two logs. To *take over* is to hold, and to ask the controller for the leadership. An
 * idle leader may commit a record before it is replaced; then it becomes the holder.
 *
 * Controllers of Apache Kafka and of releases before 0.4.0 can end neither, so their followers
 * *must follow*: they set the records aside, committed ones as lost.
 *
 * A conflict is not stored: the follower goes on fetching, and each response decides anew. */
#ifndef BROKER_REPLICA_LOG_CONFLICT_H
#define BROKER_REPLICA_LOG_CONFLICT_H

#include "broker/replica/replica.h"
#include "proto/kafka/messages.h"

/* ---- the decision; pure ---- */

enum conflict_records {
    CONFLICT_ABOVE_HIGH_WATERMARK,
    CONFLICT_MAYBE_COMPACTED, /* committed, of a leader epoch that compaction may have emptied */
    CONFLICT_COMMITTED,
};

enum conflict_leader {
    CONFLICT_LEADER_MOVED_ON,      /* it may have committed records that the follower lacks */
    CONFLICT_LEADER_IDLE,          /* the follower has its whole log, but it can commit more */
    CONFLICT_LEADER_CANNOT_COMMIT, /* its ISR is too small, and the follower has all it committed */
};

enum conflict_action {
    CONFLICT_TRUNCATE,
    CONFLICT_SET_ASIDE,
    CONFLICT_SET_ASIDE_LOST,
    CONFLICT_HOLD,
    CONFLICT_TAKE_OVER,
};

struct conflict_case {
    enum metadata_loss loss;
    enum conflict_records records;
    enum conflict_leader leader;
    bool must_follow;
};

enum conflict_action conflict_decide(struct conflict_case c);

/* ---- a follower ---- */

/* Offsets of the leader's log; -1: not reported. */
struct replica_leader_log {
    int64_t epoch_end; /* from here on it has no record of the follower's last epoch or before */
    int64_t high_watermark;
    int64_t elected_end;
    int64_t end;
};

/* The leader lacks the records from `offset` on, which is below the follower's end. True: the log
 * is being truncated, as by replica_cut(). False: the follower holds. */
bool replica_diverge(struct replica *r, int64_t offset, const struct replica_leader_log *leader);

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
