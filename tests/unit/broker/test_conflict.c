/* A follower whose leader lacks some of its records. */
#include "broker/replica/log/conflict.h"

#include "broker/replica/log/job.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { COMMON = 10, END = 20 };

#define ASIDE "/data/t-0/00000000000000000010.log"

/* The follower has END records of epoch 0, and a leader of epoch 5 has the first COMMON. */
struct divergence_case {
    enum metadata_loss loss;
    bool by_crash;
    bool is_committed;
    bool has_moved_on;
    bool can_commit;
    bool must_follow;
};

static enum divergence_action action_of(struct divergence_case c)
{
    struct partition part;
    partition_init(&part, 1, &(struct partition_config){.min_insync_replicas = 2});
    partition_set_log(&part, 0, END, c.is_committed ? END : COMMON);
    part.state.replicas_count = 3;
    part.state.isr_count = c.can_commit ? 2 : 1;
    struct metadata_partition_record metadata = {
        .loss = (int8_t)c.loss, .loss_epoch = 5, .crash_epoch = c.by_crash ? 5 : 3};
    struct divergence_follower follower = {.part = &part,
                                           .metadata = &metadata,
                                           .loss_start = END,
                                           .own_end = END,
                                           .must_follow = c.must_follow};
    int64_t end = COMMON + c.has_moved_on;
    return divergence_of_epochs(&follower, &(struct divergence_leader){0, COMMON, end, COMMON, end})
        .action;
}

static void check_case(struct divergence_case c)
{
    enum divergence_action action = action_of(c);
    bool truncates =
        c.loss == METADATA_LOSS_UNCLEAN || (c.loss == METADATA_LOSS_NONE && !c.is_committed);
    bool could_lead = !c.has_moved_on && !c.must_follow && (c.is_committed || !c.can_commit);
    bool is_accepted = c.loss == METADATA_LOSS_ACCEPTED && !c.by_crash;
    ck_assert((action == DIVERGENCE_TRUNCATE) == truncates);
    ck_assert((action == DIVERGENCE_TAKE_OVER) == (could_lead && !truncates));
    ck_assert((action == DIVERGENCE_SET_ASIDE) ==
              (!truncates && !could_lead && (is_accepted || !c.is_committed)));
    ck_assert((action == DIVERGENCE_HOLD) == (c.is_committed && c.has_moved_on && !c.must_follow &&
                                              c.loss <= METADATA_LOSS_POSSIBLE));
}

START_TEST(no_case_destroys_committed_records_or_waits_without_a_way_out)
{
    for (enum metadata_loss loss = 0; loss <= METADATA_LOSS_UNCLEAN; loss++) {
        for (int bits = 0; bits < 32; bits++) {
            check_case(
                (struct divergence_case){loss, bits & 1, bits & 2, bits & 4, bits & 8, bits & 16});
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

static bool diverge(struct replica_fixture *f, struct divergence_leader leader)
{
    struct divergence d = replica_compare_epochs(f->r, &leader);
    return replica_diverge(f->r, &d);
}

static bool leader_ends_at_common(struct replica_fixture *f)
{
    struct divergence d = replica_compare_end(f->r, COMMON);
    return replica_diverge(f->r, &d);
}

START_TEST(a_holder_asks_to_lead_only_if_nothing_is_committed_without_it)
{
    static const struct {
        struct divergence_leader leader;
        int isr_count;
        int32_t takeovers;
    } cases[] = {
        {{FIXTURE_EPOCH, COMMON, COMMON, COMMON, COMMON}, 1, 1},
        {{FIXTURE_EPOCH, COMMON, COMMON, COMMON, COMMON + 1}, 1, 1}, /* written with acks=1 */
        {{FIXTURE_EPOCH, COMMON, COMMON, COMMON, COMMON}, 2, 1},
        {{FIXTURE_EPOCH, COMMON, COMMON, COMMON, COMMON + 1}, 2, 0}, /* about to be committed */
        {{FIXTURE_EPOCH, COMMON, COMMON + 1, COMMON, COMMON + 1}, 1, 0},
        {{FIXTURE_EPOCH, COMMON, 0, COMMON + 1, COMMON + 1},
         1,
         0},                                             /* its high watermark may be stale */
        {{FIXTURE_EPOCH, COMMON, COMMON, -1, -1}, 1, 0}, /* Apache Kafka leads */
    };
    struct replica_fixture f;
    struct arena arena = {0};
    follow(&f);
    f.r->part.config.min_insync_replicas = 2;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct wire_broker_heartbeat_request request = {0};
        f.r->part.state.isr_count = cases[i].isr_count;
        ck_assert(!diverge(&f, cases[i].leader));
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
    struct metadata_partition_record metadata = {0};
    /* Its epoch 1 begins at COMMON, and the leader has no record of that epoch. */
    struct divergence_follower follower = {
        .part = &f.r->part, .metadata = &metadata, .loss_start = END, .own_end = COMMON};
    struct divergence_leader leader = {0, END, END, END, END};
    struct divergence d = divergence_of_epochs(&follower, &leader);
    metadata = (struct metadata_partition_record){.loss = METADATA_LOSS_POSSIBLE, .loss_epoch = 2};
    ck_assert_int_eq(divergence_of_epochs(&follower, &leader).action, DIVERGENCE_HOLD);
    follower.is_compacted = true;
    ck_assert_int_eq(divergence_of_epochs(&follower, &leader).action, DIVERGENCE_SET_ASIDE);
    ck_assert(replica_diverge(f.r, &d));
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
