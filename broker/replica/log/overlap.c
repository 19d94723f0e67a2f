/* See overlap.h. */
#include "broker/replica/log/overlap.h"

#include "broker/replica/log/damage.h"

/* What a job that wants to start does about one that is running. With both, it waits until the
 * cancelled job has removed its files. */
enum { RUN = 0, WAIT = 1, CANCEL = 2 };

#define CELL(running, wanting) [SEGMENT_JOB_##running][SEGMENT_JOB_##wanting]

/* Retention has no row: it ends within one turn of the main loop. */
static const uint8_t table[SEGMENT_JOBS][SEGMENT_JOBS] = {
    CELL(COMPACTION, RETENTION) = WAIT,       /* the round reads and replaces those segments */
    CELL(COMPACTION, MOVE) = CANCEL,          /* the copy would keep what the log has dropped */
    CELL(COMPACTION, REPAIR) = CANCEL | WAIT, /* both replace segments */
    CELL(COMPACTION, RECALL) = CANCEL | WAIT, /* older values return below its tombstones */

    CELL(MOVE, RETENTION) = RUN,   /* the copy follows a start that rises */
    CELL(MOVE, COMPACTION) = WAIT, /* the copy would keep what the log has dropped */
    CELL(MOVE, REPAIR) = WAIT,     /* the log may change its directory */
    CELL(MOVE, RECALL) = WAIT,     /* the copy would lack the recalled segments */

    CELL(REPAIR, RETENTION) = RUN,   /* deleted records need no repair */
    CELL(REPAIR, COMPACTION) = WAIT, /* a damaged batch may hold the newest value of a key */
    CELL(REPAIR, MOVE) = CANCEL,     /* a move that meets the damage fails, and ends the wait */
    CELL(REPAIR, RECALL) = RUN,      /* a recall only adds segments before the first */

    CELL(RECALL, RETENTION) = RUN,   /* it spares the local copy during a recall */
    CELL(RECALL, COMPACTION) = WAIT, /* older values return below its tombstones */
    CELL(RECALL, MOVE) = CANCEL,     /* the recall goes on in the new directory */
    CELL(RECALL, REPAIR) = RUN,      /* a recall only adds segments before the first */
};

enum segment_turn replica_segment_turn(const struct replica *r, enum segment_job job)
{
    const bool has[SEGMENT_JOBS] = {[SEGMENT_JOB_COMPACTION] = r->compaction.running,
                                    [SEGMENT_JOB_MOVE] = r->move != NULL,
                                    [SEGMENT_JOB_REPAIR] = replica_is_damaged(r),
                                    [SEGMENT_JOB_RECALL] = r->recall.state != NULL};
    bool waits = false;
    for (int other = 0; other < SEGMENT_JOBS; other++) {
        if (has[other] && (table[job][other] & CANCEL) != 0) {
            return SEGMENT_TURN_CANCELLED;
        }
        waits |= has[other] && (table[other][job] & WAIT) != 0;
    }
    return waits ? SEGMENT_TURN_WAIT : SEGMENT_TURN_RUN;
}

/* Retention and a recall change the log within one turn. Of two others, one has started last. */
void replica_overlap_verify(const struct replica *r)
{
    const bool writes[SEGMENT_JOBS] = {[SEGMENT_JOB_COMPACTION] = r->compaction.running,
                                       [SEGMENT_JOB_MOVE] = r->move != NULL,
                                       [SEGMENT_JOB_REPAIR] =
                                           r->damage != NULL && r->damage->is_copying};
    for (int a = 0; a < SEGMENT_JOBS; a++) {
        for (int b = 0; writes[a] && b < a; b++) {
            ASSERT(!writes[b] || (table[a][b] & table[b][a] & WAIT) == 0);
        }
    }
}
