/* The balancer repairs and relieves also while something else in the cluster is unwell. */
#include "tests/unit/controller/balance_model.h"

/* The directory of the follower of a partition with two replicas. */
static void fail_directory(struct model *m, int32_t index)
{
    int32_t leader = partition(m, index)->leader;
    struct uuid dirs[] = {world_dir(leader), METADATA_DIR_LOST};
    decision_add(world_begin(&m->w), METADATA_RECORD_PARTITION_CHANGE)->partition_change =
        (struct metadata_partition_change){.topic_id = m->topic,
                                           .partition_id = index,
                                           .leader = METADATA_LEADER_UNCHANGED,
                                           .leader_recovery = METADATA_RECOVERY_UNCHANGED,
                                           .has_isr = true,
                                           .isr = {&leader, 1},
                                           .has_directories = true,
                                           .directories = {dirs, 2}};
    world_apply(&m->w);
}

enum trouble { LAGS, RESTARTS, STAYS_FENCED, REPORTS_NOTHING, LOSES_A_DISK, TROUBLES };

/* Broker 2 has it. It follows in partition 0, and is the emptiest broker. */
static void run_with(struct model *m, enum trouble trouble)
{
    run_round(m);
    fail_over(m); /* the first plan finds brokers that have served for an interval */
    m->silent = trouble == REPORTS_NOTHING ? 2 : 0;
    if (trouble == LAGS) {
        m->lagging = 2;
        ck_assert_int_eq(world_alter_isr(&m->w, m->topic, 0, "1"), 0);
    } else if (trouble == STAYS_FENCED) {
        m->starting = 2;
        world_fence(&m->w, 2);
    } else if (trouble == LOSES_A_DISK) {
        fail_directory(m, 0);
    }
    for (int i = 0; i < DEAD; i++) {
        if (trouble == RESTARTS) {
            world_fence(&m->w, 2);
            run_round(m);
            add_broker(m, 2);
        }
        run(m, 3);
    }
}

START_TEST(an_interrupted_plan_still_repairs_and_calls_nothing_balanced)
{
    struct model m;
    init(&m, 4, 0, 1);
    assign(&m, "1,2;1,2;1,2;1,2;1,2;1,4");
    m.interrupt = true;
    run(&m, 3 * INTERVAL);
    ck_assert_int_eq(m.begun, 0);
    ck_assert_int_eq(m.status.state, BALANCE_PENDING);
    world_fence(&m.w, 4);
    run(&m, 2 * DEAD);
    ck_assert_int_eq(count_on(&m, 4), 0);
    ck_assert_int_eq(m.copied, 1);
    m.interrupt = false;
    run_round(&m);
    ck_assert_int_eq(m.status.state, BALANCE_MOVING);
    fini(&m);
}
END_TEST

START_TEST(a_dead_broker_is_replaced_while_another_is_unwell)
{
    struct model m;
    init(&m, 5, 0, 1);
    assign(&m, "1,2;1,5;1,5;3,5;4,5;3,4;4,1;3,1");
    reassign(&m, 1, "1,2,5");
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 1, "1,2,5"), 0);
    world_fence(&m.w, 5);
    run_with(&m, (enum trouble)_i);
    ck_assert_int_eq(count_on(&m, 5), 0);
    if (_i != LOSES_A_DISK) {
        ck_assert_int_eq(m.copied, 4);
        ck_assert_int_eq(count_on(&m, 2), 2);
    }
    fini(&m);
}
END_TEST

START_TEST(a_full_disk_is_relieved_while_another_broker_is_unwell)
{
    struct model m;
    init(&m, 4, 0, 1);
    assign(&m, "1,2;1,4;3,4;3,1");
    m.foreign_bytes[4] = 900 * GB;
    run_with(&m, (enum trouble)_i);
    ck_assert_int_eq(count_on(&m, 4), 0);
    fini(&m);
}
END_TEST

START_TEST(only_the_replicas_of_a_failed_directory_leave_its_broker)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2;2,3;3,1");
    set(&m, "craft.balancer.dead.broker.ms", "-1");
    fail_directory(&m, 0);
    expect_no_move(&m, BALANCE_UNDER_REPLICATED);
    set(&m, "craft.balancer.dead.broker.ms", NULL);
    run_round(&m);
    expect_reason(&m, "a log directory of broker 2 has failed: replicas 1,2 become 1,3");
    ck_assert_int_eq(m.begun, 1);
    settle(&m, BALANCE_BALANCED);
    fini(&m);
}
END_TEST

START_TEST(a_broker_with_a_failed_directory_takes_replicas_if_no_other_can)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2;1,3");
    world_fence(&m.w, 3);
    fail_directory(&m, 0);
    run(&m, 2 * DEAD);
    expect(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_int_eq(count_on(&m, 3), 0);
    ck_assert_int_eq(m.begun, 1);
    fini(&m);
}
END_TEST

START_TEST(one_of_two_lost_replicas_is_replaced_if_only_one_can_be)
{
    struct model m;
    init(&m, 4, 0, 1);
    assign(&m, "1,2,3");
    world_fence(&m.w, 2);
    world_fence(&m.w, 3);
    expect_no_move(&m, BALANCE_MANY_DOWN);
    unregister(&m, 2);
    settle(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_str_eq(replicas(&m, 0), "1,4,3");
    fini(&m);
}
END_TEST

START_TEST(a_broker_that_returns_keeps_what_has_not_begun_to_move)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2;1,2;1,2;3,1");
    reassign(&m, 3, "3");
    add_broker(&m, 4);
    set(&m, "craft.balancer.max.moves", "1");
    world_fence(&m.w, 2);
    unregister(&m, 3); /* something stays to be repaired */
    run_until(&m, BALANCE_MOVING);
    add_broker(&m, 2);
    settle(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_int_eq(count_on(&m, 2), 2);
    fini(&m);
}
END_TEST

START_TEST(a_rack_without_a_spare_broker_does_not_stop_the_repair_of_another)
{
    struct model m;
    init(&m, 5, 3, 1);
    add_broker(&m, 7);
    assign(&m, "1,2,3");
    world_fence(&m.w, 2);
    world_fence(&m.w, 3);
    run(&m, DEAD);
    settle(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_str_eq(replicas(&m, 0), "1,5,3");
    fini(&m);
}
END_TEST

START_TEST(a_repair_whose_target_lags_makes_way_for_those_that_can_end)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2;1,3;1,3");
    set(&m, "craft.balancer.max.moves", "1");
    world_fence(&m.w, 3);
    run_with(&m, LAGS);
    ck_assert_int_eq(count_on(&m, 2), 2);
    add_broker(&m, 4);
    run(&m, 2 * DEAD);
    ck_assert_int_eq(m.cancelled, 1);
    ck_assert_int_eq(count_on(&m, 3), 0);
    fini(&m);
}
END_TEST

static void hold(struct model *m, bool whole_archive)
{
    struct decision *out = world_begin(&m->w);
    decision_add(out, METADATA_RECORD_FEATURE_LEVEL)->feature_level =
        (struct metadata_feature_level){slice_str(METADATA_REMOTE_FEATURE), 2};
    decision_add(out, METADATA_RECORD_ARCHIVE)->archive = (struct metadata_archive){
        {7, 7}, 1, .hold = whole_archive ? METADATA_HOLD_NO_CLAIM : METADATA_HOLD_NONE};
    for (int32_t i = 0; i < metadata_topic_by_id(m->w.image, m->topic)->partition_count; i++) {
        decision_add(out, METADATA_RECORD_REMOTE_POINTER)->remote_pointer =
            (struct metadata_remote_pointer){
                m->topic,
                i,
                {1, {1, 0, 1}, 0, 10, 0, -1, 1, 1, .damage.to = whole_archive ? 0 : 5}};
    }
    world_apply(&m->w);
}

/* The hold finds one move running, and others planned. */
START_TEST(of_a_held_partition_only_lost_replicas_move)
{
    struct model m;
    init_stalled(&m);
    set(&m, "craft.balancer.max.moves", "1");
    run_until(&m, BALANCE_MOVING);
    hold(&m, _i == 1);
    run(&m, 3);
    m.is_stalled = false;
    settle(&m, BALANCE_PENDING);
    ck_assert_int_eq(m.begun, 1);
    ck_assert_int_eq(count_on(&m, 3), 0);
    fail_directory(&m, 0);
    run(&m, DEAD);
    ck_assert_int_eq(count_on(&m, 3), 1);
    fini(&m);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_rack_without_a_spare_broker_does_not_stop_the_repair_of_another,
                                  a_repair_whose_target_lags_makes_way_for_those_that_can_end,
                                  only_the_replicas_of_a_failed_directory_leave_its_broker,
                                  a_broker_with_a_failed_directory_takes_replicas_if_no_other_can,
                                  one_of_two_lost_replicas_is_replaced_if_only_one_can_be,
                                  a_broker_that_returns_keeps_what_has_not_begun_to_move,
                                  an_interrupted_plan_still_repairs_and_calls_nothing_balanced};
    TCase *tc = tcase_create("repair");
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    tcase_add_loop_test(tc, a_dead_broker_is_replaced_while_another_is_unwell, 0, TROUBLES);
    tcase_add_loop_test(tc, a_full_disk_is_relieved_while_another_broker_is_unwell, 0, TROUBLES);
    tcase_add_loop_test(tc, of_a_held_partition_only_lost_replicas_move, 0, 2);
    return unit_run(suite_create("balance_repair"), tc);
}
