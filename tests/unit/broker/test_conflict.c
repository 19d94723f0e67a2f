/* A follower whose leader lacks some of its records. */
#include "broker/replica/log/conflict.h"

#include "broker/replica/log/job.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { COMMON = 10, END = 20 };

#define ASIDE "/data/t-0/00000000000000000010.log"

static void check_case(struct conflict_case c)
{
    enum conflict_action action = conflict_decide(c);
    bool may_be_committed =
        c.records != CONFLICT_ABOVE_HIGH_WATERMARK || c.loss != METADATA_LOSS_NONE;
    bool is_given_up = c.loss == METADATA_LOSS_ACCEPTED || c.loss == METADATA_LOSS_UNCLEAN;
    bool waits = action == CONFLICT_HOLD || action == CONFLICT_TAKE_OVER;
    bool fails_verdict = waits || action == CONFLICT_SET_ASIDE_LOST;
    ck_assert((action == CONFLICT_TRUNCATE) ==
              (!may_be_committed || c.loss == METADATA_LOSS_UNCLEAN));
    ck_assert(!(waits && c.must_follow));
    ck_assert(!is_given_up || (action != CONFLICT_HOLD && action != CONFLICT_SET_ASIDE_LOST));
    ck_assert(fails_verdict || is_given_up || c.records != CONFLICT_COMMITTED);
    bool may_take_over =
        c.leader == CONFLICT_LEADER_CANNOT_COMMIT ||
        (c.leader == CONFLICT_LEADER_IDLE && !is_given_up && c.records == CONFLICT_COMMITTED);
    ck_assert((action == CONFLICT_TAKE_OVER) ==
              (may_take_over && !c.must_follow && action != CONFLICT_TRUNCATE));
    ck_assert(action != CONFLICT_HOLD ||
              (c.records == CONFLICT_COMMITTED && c.leader == CONFLICT_LEADER_MOVED_ON));
}

START_TEST(no_case_destroys_committed_records_or_waits_without_a_way_out)
{
    for (enum metadata_loss loss = 0; loss <= METADATA_LOSS_UNCLEAN; loss++) {
        for (enum conflict_records records = 0; records <= CONFLICT_COMMITTED; records++) {
            for (enum conflict_leader leader = 0; leader <= CONFLICT_LEADER_CANNOT_COMMIT;
                 leader++) {
                check_case((struct conflict_case){loss, records, leader, false});
                check_case((struct conflict_case){loss, records, leader, true});
            }
        }
    }
}
END_TEST

/* All its records are committed. */
static void follow(struct replica_fixture *f)
{
    fixture_start(f, FIXTURE_OTHER, NULL);
    fixture_replicate(f, 0, COMMON, 0);
    fixture_replicate(f, COMMON, END - COMMON, 0);
}

static bool leader_ends_at_common(struct replica_fixture *f)
{
    return replica_diverge(f->r, COMMON, &(struct replica_leader_log){COMMON, -1, -1, -1});
}

START_TEST(a_holder_asks_to_lead_only_if_nothing_is_committed_without_it)
{
    static const struct {
        struct replica_leader_log leader;
        int isr_count;
        int32_t takeovers;
    } cases[] = {
        {{COMMON, COMMON, COMMON, COMMON}, 1, 1},
        {{COMMON, COMMON, COMMON, COMMON + 1}, 1, 1}, /* written with acks=1 */
        {{COMMON, COMMON, COMMON, COMMON}, 2, 1},
        {{COMMON, COMMON, COMMON, COMMON + 1}, 2, 0}, /* about to be committed */
        {{COMMON, COMMON + 1, COMMON, COMMON + 1}, 1, 0},
        {{COMMON, 0, COMMON + 1, COMMON + 1}, 1, 0}, /* its high watermark may be stale */
        {{COMMON, COMMON, -1, -1}, 1, 0},            /* Apache Kafka leads */
    };
    struct replica_fixture f;
    struct arena arena = {0};
    follow(&f);
    f.r->part.config.min_insync_replicas = 2;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wire_broker_heartbeat_request request = {0};
        f.r->part.state.isr_count = cases[i].isr_count;
        ck_assert(!replica_diverge(f.r, COMMON, &cases[i].leader));
        broker_conflicts_report(&f.broker, &arena, &request);
        ck_assert_msg(request.takeovers_count == cases[i].takeovers, "case %zu", i);
        ck_assert_int_eq(store_log_end_offset(f.r->log), END);
    }
    f.r->part.state.isr_count = 2;
    arena_fini(&arena);
    fixture_stop(&f);
}
END_TEST

START_TEST(under_kafkas_controller_a_holder_sets_its_records_aside_as_lost)
{
    struct replica_fixture f;
    follow(&f);
    ck_assert(!leader_ends_at_common(&f));
    broker_conflicts_note_controller(&f.broker, false);
    ck_assert(leader_ends_at_common(&f));
    fixture_settle(&f);
    ck_assert(!replica_is_holding(f.r));
    ck_assert_int_eq(store_log_end_offset(f.r->log), COMMON);
    ck_assert(store_fs_exists(f.broker.fs, ASIDE ".lost.truncated"));
    fixture_stop(&f);
}
END_TEST

START_TEST(an_epoch_that_compaction_may_have_emptied_needs_no_operator)
{
    struct replica_fixture f;
    follow(&f);
    ck_assert(replica_diverge(f.r, COMMON, &(struct replica_leader_log){END, END, END, END}));
    fixture_settle(&f);
    ck_assert(store_fs_exists(f.broker.fs, ASIDE ".truncated"));
    fixture_stop(&f);
}
END_TEST

START_TEST(without_space_to_set_records_aside_the_truncation_waits)
{
    enum { STEPS_MAX = 6000 };
    struct replica_fixture f;
    follow(&f);
    broker_conflicts_note_controller(&f.broker, false);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, SIM_FOR_EVER);
    ck_assert(leader_ends_at_common(&f));
    for (int steps = 0; sim_disk_struck(f.disk) == 0 || f.r->job->running; steps++) {
        ck_assert_int_lt(steps, STEPS_MAX);
        net_loop_step(f.broker.loop, 10);
    }
    ck_assert(f.r->dir->online);
    ck_assert_int_eq(store_log_end_offset(f.r->job->log), END);
    sim_disk_heal(f.disk);
    replica_job_again(f.r->job);
    fixture_settle(&f);
    ck_assert_int_eq(store_log_end_offset(f.r->log), COMMON);
    ck_assert(store_fs_exists(f.broker.fs, ASIDE ".lost.truncated"));
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("conflict", no_case_destroys_committed_records_or_waits_without_a_way_out,
          a_holder_asks_to_lead_only_if_nothing_is_committed_without_it,
          under_kafkas_controller_a_holder_sets_its_records_aside_as_lost,
          an_epoch_that_compaction_may_have_emptied_needs_no_operator,
          without_space_to_set_records_aside_the_truncation_waits)
