/* Which jobs on a log's closed segments may overlap. queue.h orders what changes the log's end.
 *
 * A job asks before it begins, and again before each change of a segment. So a job is cancelled by
 * finding out at its next step. Two jobs of one kind are a matter for their owner. */
#ifndef BROKER_REPLICA_LOG_OVERLAP_H
#define BROKER_REPLICA_LOG_OVERLAP_H

#include "broker/replica/replica.h"

enum segment_job {
    SEGMENT_JOB_RETENTION,
    SEGMENT_JOB_COMPACTION,
    SEGMENT_JOB_MOVE,
    SEGMENT_JOB_REPAIR, /* from when damage is found until none is left */
    SEGMENT_JOB_RECALL, /* whatever else lowers the local start asks as one, too */
    SEGMENT_JOBS
};

enum segment_turn { SEGMENT_TURN_RUN, SEGMENT_TURN_WAIT, SEGMENT_TURN_CANCELLED };

/* Returns what `job` must do, given the other jobs that the replica has now. */
enum segment_turn replica_segment_turn(const struct replica *r, enum segment_job job);

/* Asserts that no two jobs write files which the table keeps apart. */
void replica_overlap_verify(const struct replica *r);

#endif
