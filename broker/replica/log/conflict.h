/* What a follower does with records that its leader lacks.
 *
 * As a rule they were never committed, and it truncates them. But the leader's broker may have come
 * back with an old disk image or without some files, and then this may be the last copy. So the
 * first row that matches decides:
 *
 *     loss in the metadata   the records are           action
 *     UNCLEAN                any                       truncate
 *     ACCEPTED               any                       set aside
 *     NONE                   above the high watermark  truncate
 *     NONE, POSSIBLE         any                       take over, if that is safe and possible
 *     NONE, POSSIBLE         committed                 hold; if it must follow, set aside as lost
 *     NONE, POSSIBLE         not known to be           set aside
 *
 * A loss (enum metadata_loss) counts if its election came after the follower's last record.
 *
 * To *hold* is to keep the log and stay out of the ISR, until `craft partition recover` has chosen
 * one of the two logs. To *take over* is to hold, and to ask the controller for the leadership.
 * That is safe while the ISR is too small to commit, if the follower has all that the leader has
 * committed. Controllers of Apache Kafka and of releases before 0.4.0 can end neither, so their
 * followers *must follow*.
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
    bool must_follow;
    bool takeover_is_safe;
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

/* For a follower that ends below its leader's start, so that their logs cannot be compared: has an
 * election since its last record left it open whether the leader ever had its records? */
bool replica_may_have_lost_records(const struct replica *r);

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
