/* A follower whose leader lacks some of its records. */
#include "broker/replica/log/conflict.h"

#include "broker/replica/log/cut.h"
#include "broker/replica/log/job.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { COMMON = 10, END = 20 };

#define ASIDE "/data/t-0/00000000000000000010.log"

/* The follower has END records of epoch 0, and a leader of epoch 5 has the first COMMON. */
struct divergence_case {
    enum metadata_loss loss;
    bool by_crash; /* of an unclean election: by an operator */
    bool is_committed;
    bool has_moved_on;
    bool can_commit;
    bool must_follow;
    bool is_replaced; /* in the remote part */
};

static enum divergence_action action_of(struct divergence_case c)
{
    struct partition part;
    partition_init(&part, 1, &(struct partition_config){.min_insync_replicas = 2});
    partition_set_log(&part, 0, END, c.is_committed ? END : COMMON);
    part.state.replicas_count = 3;
    part.state.isr_count = c.can_commit ? 2 : 1;
    struct metadata_partition_record metadata = {.loss = (int8_t)c.loss,
                                                 .loss_epoch = 5,
                                                 .crash_epoch = !c.by_crash ? 3
                                                                : c.loss == METADATA_LOSS_UNCLEAN
                                                                    ? -5
                                                                    : 5};
    struct divergence_follower follower = {.part = &part,
                                           .metadata = &metadata,
                                           .loss_start = END,
                                           .own_end = END,
                                           .remote_end = COMMON + c.is_replaced,
                                           .must_follow = c.must_follow};
    int64_t end = COMMON + c.has_moved_on;
    return divergence_of_epochs(&follower, &(struct divergence_leader){0, COMMON, end, COMMON, end})
        .action;
}

static void check_case(struct divergence_case c)
{
    enum divergence_action action = action_of(c);
    if (c.loss == METADATA_LOSS_UNCLEAN && c.by_crash) {
        ck_assert_int_eq(action, DIVERGENCE_SET_ASIDE);
        return;
    }
    c.must_follow |= c.is_replaced;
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
        for (int bits = 0; bits < 64; bits++) {
            check_case((struct divergence_case){loss, bits & 1, bits & 2, bits & 4, bits & 8,
                                                bits & 16, bits & 32});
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
    struct divergence d = replica_compare_epochs(f->r, &leader, f->r->part.state.partition_epoch);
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

/* Applies the next partition epoch, with these fields changed. */
static void change_partition(struct replica_fixture *f, int32_t leader, int32_t leader_epoch,
                             int32_t loss_epoch)
{
    const struct metadata_image *before = f->broker.image;
    struct metadata_record record = {.type = METADATA_RECORD_PARTITION,
                                     .partition =
                                         metadata_partition_unpack(replica_in_image(f->r))};
    const struct uuid dirs[] = {fixture_dir, {9, 9000}};
    record.partition.directories = (struct metadata_dirs){dirs, 2};
    record.partition.topic_id = fixture_topic;
    record.partition.partition_epoch++;
    record.partition.leader = leader;
    record.partition.leader_epoch = leader_epoch;
    record.partition.loss = loss_epoch > 0 ? METADATA_LOSS_POSSIBLE : METADATA_LOSS_NONE;
    record.partition.loss_epoch = loss_epoch;
    struct metadata_delta *delta = metadata_delta_begin(before);
    ck_assert_int_eq(metadata_delta_replay(delta, metadata_image_offset(before) + 1, &record),
                     ERR_NONE);
    f->broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f->broker, before, f->broker.image);
    metadata_image_unref(before);
    fixture_settle(f);
}

/* Returns the partition epoch in the next heartbeat's request to take over, or -1. */
static int32_t takeover_epoch(const struct replica_fixture *f)
{
    struct arena arena = {0};
    struct wire_broker_heartbeat_request request = {0};
    broker_conflicts_report(&f->broker, &arena, &request);
    int32_t epoch = request.takeovers_count == 0 ? -1 : request.takeovers[0].partition_epoch;
    arena_fini(&arena);
    return epoch;
}

static void respond_as_idle_leader(struct replica_fixture *f)
{
    struct wire_fetch_response_responses_partitions response;
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.high_watermark = COMMON;
    response.diverging_epoch.epoch = FIXTURE_EPOCH;
    response.diverging_epoch.end_offset = COMMON;
    response.diverging_epoch.elected_end_offset = COMMON;
    response.diverging_epoch.log_end_offset = COMMON;
    fixture_respond(f, &response);
    fixture_settle(f);
}

START_TEST(a_takeover_belongs_to_the_partition_epoch_of_its_fetch)
{
    struct replica_fixture f;
    follow(&f);
    fixture_send_fetch(&f);
    change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH, 0);
    respond_as_idle_leader(&f);
    ck_assert_int_eq(takeover_epoch(&f), -1);
    ck_assert_int_eq(store_log_end_offset(f.r->log), END);
    ck_assert(!list_empty(&((struct fetch_partition *)f.r->fetcher_state)->changed));
    fixture_send_fetch(&f);
    respond_as_idle_leader(&f);
    ck_assert_int_eq(takeover_epoch(&f), 1);
    change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH, 0);
    ck_assert_int_eq(takeover_epoch(&f), 1);
    fixture_stop(&f);
}
END_TEST

/* Its records are of the very epoch that recorded the loss, so they cannot be among the lost. */
START_TEST(a_delayed_response_truncates_what_was_written_since_the_loss)
{
    struct replica_fixture f;
    follow(&f);
    f.r->part.high_watermark = COMMON;
    fixture_send_fetch(&f);
    change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH, FIXTURE_EPOCH);
    respond_as_idle_leader(&f);
    ck_assert_int_eq(store_log_end_offset(f.r->log), COMMON);
    ck_assert(!store_fs_exists(f.broker.fs, ASIDE ".truncated"));
    fixture_stop(&f);
}
END_TEST

START_TEST(after_a_loss_only_a_compacted_topic_explains_a_missing_epoch)
{
    struct replica_fixture f;
    struct divergence_leader leader = {FIXTURE_EPOCH - 1, END, END, END, END};
    follow(&f);
    change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH + 1, FIXTURE_EPOCH + 1);
    ck_assert_int_eq(replica_compare_epochs(f.r, &leader, 1).action, DIVERGENCE_HOLD);
    f.r->config.compact = true;
    ck_assert_int_eq(replica_compare_epochs(f.r, &leader, 1).action, DIVERGENCE_SET_ASIDE);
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

/* The operator's election was in epoch 3, and another one in epoch 5 may have lost records. */
START_TEST(a_later_loss_lets_only_replicas_take_over_that_have_followed_the_operators_leader)
{
    for (int bits = 0; bits < 4; bits++) {
        struct partition part;
        partition_init(&part, 1, &(struct partition_config){.min_insync_replicas = 2});
        partition_set_log(&part, 0, END, END);
        struct metadata_partition_record metadata = {
            .loss = METADATA_LOSS_ACCEPTED, .loss_epoch = 5, .crash_epoch = -3};
        struct divergence_follower follower = {.part = &part,
                                               .metadata = &metadata,
                                               .loss_start = END,
                                               .last_epoch = bits & 1 ? 3 : 2,
                                               .own_end = COMMON,
                                               .once_had_all = bits & 2};
        struct divergence_leader leader = {0, COMMON, COMMON, COMMON, COMMON};
        ck_assert_int_eq(divergence_of_epochs(&follower, &leader).action,
                         bits == 0 ? DIVERGENCE_SET_ASIDE : DIVERGENCE_TAKE_OVER);
    }
}
END_TEST

START_TEST(only_lost_records_that_may_have_replaced_others_make_a_log_be_copied_again)
{
    for (int bits = 0; bits < 16; bits++) {
        struct partition part;
        partition_init(&part, 1, &(struct partition_config){.min_insync_replicas = 2});
        partition_set_log(&part, 0, END, END);
        struct metadata_partition_record metadata = {.loss = bits & 1 ? METADATA_LOSS_NONE
                                                                      : METADATA_LOSS_UNCLEAN,
                                                     .loss_epoch = 5,
                                                     .crash_epoch = bits & 8 ? 0 : -5};
        struct divergence_follower follower = {.part = &part,
                                               .metadata = &metadata,
                                               .loss_start = END,
                                               .own_end = COMMON,
                                               .compacted_to = bits & 2 ? COMMON : COMMON + 1,
                                               .is_compacted = true,
                                               .is_electable = bits & 4};
        struct divergence_leader leader = {0, END, END, END, END};
        ck_assert(divergence_of_epochs(&follower, &leader).copies_again == (bits == 0));
    }
}
END_TEST

START_TEST(the_old_files_of_a_copy_go_unless_a_loss_is_recorded_meanwhile)
{
    for (int has_loss = 0; has_loss <= 1; has_loss++) {
        const char *old = "/data/t-0/00000000000000000000.log.truncated";
        struct replica_fixture f;
        follow(&f);
        replica_cut_to_copy(f.r, COMMON, REPLICA_ASIDE_LOST);
        fixture_settle(&f);
        ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
        ck_assert(store_fs_exists(f.broker.fs, old));
        change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH + 1, FIXTURE_EPOCH + has_loss);
        fixture_replicate(&f, 0, COMMON, 0);
        replica_note_copied(f.r);
        FIXTURE_UNTIL(&f, has_loss || !store_fs_exists(f.broker.fs, old));
        fixture_kill(&f); /* which ends the jobs of threads */
        fixture_make_on(&f, f.disk, FIXTURE_OTHER, NULL);
        fixture_begin(&f, 0);
        ck_assert(store_fs_exists(f.broker.fs, old) == has_loss);
        ck_assert(store_fs_exists(f.broker.fs, ASIDE ".lost.truncated"));
        fixture_stop(&f);
    }
}
END_TEST

/* ---- a leader that lacks records (broker/replica/log/lost.h) ---- */

/* The log ends at END, and the partition has no leader. */
static void restart_with_checkpoint(struct replica_fixture *f, int high_watermark)
{
    struct buf text = {0};
    follow(f);
    fixture_kill(f);
    fixture_make_on(f, f->disk, METADATA_NO_LEADER, NULL);
    buf_printf(&text, "0\n1\nt 0 %d\n", high_watermark);
    ck_assert_int_eq(store_fs_write_file(f->broker.fs, "/data/replication-offset-checkpoint",
                                         buf_slice(&text), true),
                     ERR_NONE);
    buf_fini(&text);
    fixture_begin(f, 0);
    ck_assert(!f->r->lost.is_proven);
}

START_TEST(a_loss_is_proven_by_leading_below_the_checkpoint_before_being_in_sync)
{
    for (int lost = 0; lost <= 1; lost++) {
        for (int32_t first = FIXTURE_ME; first <= FIXTURE_OTHER; first++) {
            struct replica_fixture f;
            restart_with_checkpoint(&f, END + lost);
            change_partition(&f, first, FIXTURE_EPOCH + 1, 0);
            change_partition(&f, FIXTURE_ME, FIXTURE_EPOCH + 2, 0);
            ck_assert(f.r->lost.is_proven == (lost && first == FIXTURE_ME));
            fixture_stop(&f);
        }
    }
}
END_TEST

START_TEST(a_loss_ends_if_the_records_return_but_not_if_their_offsets_are_used_again)
{
    for (int returns = 0; returns <= 1; returns++) {
        struct replica_fixture f;
        restart_with_checkpoint(&f, END + 1);
        change_partition(&f, FIXTURE_ME, FIXTURE_EPOCH + 1, 0);
        if (returns) {
            change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH + 2, 0);
            fixture_replicate(&f, END, 1, 0);
        } else {
            ck_assert_int_eq(fixture_produce(&f, END, 1, &(int64_t){0}), ERR_NONE);
        }
        change_partition(&f, FIXTURE_OTHER, FIXTURE_EPOCH + 2, 0);
        ck_assert(f.r->lost.is_proven == !returns);
        fixture_stop(&f);
    }
}
END_TEST

UNIT_MAIN("conflict", no_case_destroys_committed_records_or_waits_without_a_way_out,
          a_holder_asks_to_lead_only_if_nothing_is_committed_without_it,
          a_takeover_belongs_to_the_partition_epoch_of_its_fetch,
          a_delayed_response_truncates_what_was_written_since_the_loss,
          after_a_loss_only_a_compacted_topic_explains_a_missing_epoch,
          a_loss_is_proven_by_leading_below_the_checkpoint_before_being_in_sync,
          a_loss_ends_if_the_records_return_but_not_if_their_offsets_are_used_again,
          under_kafkas_controller_a_holder_sets_its_records_aside_as_lost,
          an_epoch_that_compaction_may_have_emptied_needs_no_operator,
          a_later_loss_lets_only_replicas_take_over_that_have_followed_the_operators_leader,
          only_lost_records_that_may_have_replaced_others_make_a_log_be_copied_again,
          the_old_files_of_a_copy_go_unless_a_loss_is_recorded_meanwhile,
          without_space_to_set_records_aside_the_truncation_waits)
