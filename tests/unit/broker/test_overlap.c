/* All pairs of jobs on a log's closed segments. */
#include "broker/replica/log/damage.h"
#include "broker/replica/log/overlap.h"
#include "tests/unit/unit.h"

/* What the job of each column must do beside the job of the row: run, wait, or end as cancelled. */
static const char *const turns[SEGMENT_JOBS] = {
    /* Retention, compaction, move, repair, recall. */
    [SEGMENT_JOB_RETENTION] = "rrrrr", [SEGMENT_JOB_COMPACTION] = "wrrww",
    [SEGMENT_JOB_MOVE] = "rcrcc",      [SEGMENT_JOB_REPAIR] = "rcrrr",
    [SEGMENT_JOB_RECALL] = "rcrrr",
};

static struct replica_damage damage = {.damaged = true, .is_copying = true};

/* Of a move and a recall, only the presence counts. */
static struct replica replica_with(unsigned jobs)
{
    void *any = &damage;
    return (struct replica){.compaction.running = (jobs & 1U << SEGMENT_JOB_COMPACTION) != 0,
                            .move = (jobs & 1U << SEGMENT_JOB_MOVE) != 0 ? any : NULL,
                            .damage = (jobs & 1U << SEGMENT_JOB_REPAIR) != 0 ? any : NULL,
                            .recall.state = (jobs & 1U << SEGMENT_JOB_RECALL) != 0 ? any : NULL};
}

static enum segment_turn expected(unsigned jobs, int job)
{
    enum segment_turn turn = SEGMENT_TURN_RUN;
    for (int other = 0; other < SEGMENT_JOBS; other++) {
        int cell = (jobs & 1U << other) != 0 ? turns[other][job] : 'r';
        if (cell == 'c') {
            return SEGMENT_TURN_CANCELLED;
        }
        turn = cell == 'w' ? SEGMENT_TURN_WAIT : turn;
    }
    return turn;
}

START_TEST(each_job_meets_every_set_of_others)
{
    for (unsigned jobs = 0; jobs < 1U << SEGMENT_JOBS; jobs++) {
        struct replica r = replica_with(jobs);
        for (int job = 0; job < SEGMENT_JOBS; job++) {
            ck_assert_msg(replica_segment_turn(&r, (enum segment_job)job) == expected(jobs, job),
                          "job %d beside the set %#x", job, jobs);
        }
    }
}
END_TEST

static void verify(enum segment_job a, enum segment_job b)
{
    struct replica r = replica_with(1U << a | 1U << b);
    replica_overlap_verify(&r);
}

START_TEST(a_job_that_a_move_has_cancelled_may_write_until_its_next_step)
{
    verify(SEGMENT_JOB_MOVE, SEGMENT_JOB_COMPACTION);
    verify(SEGMENT_JOB_MOVE, SEGMENT_JOB_REPAIR);
}
END_TEST

START_TEST(a_repair_that_writes_beside_a_compaction_is_a_bug)
{
    verify(SEGMENT_JOB_COMPACTION, SEGMENT_JOB_REPAIR);
}
END_TEST

UNIT_MAIN_ABORTS("overlap", (a_repair_that_writes_beside_a_compaction_is_a_bug),
                 each_job_meets_every_set_of_others,
                 a_job_that_a_move_has_cancelled_may_write_until_its_next_step)
