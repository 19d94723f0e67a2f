/* The balancer: when it waits, what it leaves alone, what it moves, and that it comes to rest. */
#include "tests/unit/controller/balance_model.h"

#include "controller/decide/configs.h"
#include "controller/decide/drained.h"
#include "metadata/record/format.h"
#include "metadata/way_back.h"

/* ---- when it waits ---- */

START_TEST(it_is_off_by_default)
{
    struct model m;
    init_stalled(&m);
    set(&m, "craft.balancer.enable", NULL);
    expect_no_move(&m, BALANCE_OFF);
    fini(&m);
}
END_TEST

START_TEST(it_waits_while_the_cluster_is_unwell)
{
    struct model m;
    init_stalled(&m);
    m.silent = 2;
    expect_no_move(&m, BALANCE_NO_SIZES);
    m.silent = 0;
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "1"), 0);
    expect_no_move(&m, BALANCE_UNDER_REPLICATED);
    ck_assert_str_eq(m.status.detail, "t-0 is not in sync on broker 2");
    m.is_stalled = false;
    for (int i = 0; i < 9; i++) { /* a rolling restart, with pauses shorter than the interval */
        world_fence(&m.w, 1 + i % 3);
        run_round(&m);
        add_broker(&m, 1 + i % 3);
        run(&m, INTERVAL - 1);
        expect(&m, BALANCE_RESTART);
    }
    *decision_add(world_begin(&m.w), METADATA_RECORD_CONFIG) =
        metadata_stage_record(METADATA_STAGE_COPIED);
    world_apply(&m.w);
    expect_no_move(&m, BALANCE_MIGRATION);
    *decision_add(world_begin(&m.w), METADATA_RECORD_CONFIG) =
        metadata_stage_record(METADATA_STAGE_FINALIZED);
    world_apply(&m.w);
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 3), 4);
    fini(&m);
}
END_TEST

START_TEST(it_waits_while_a_partition_is_offline)
{
    struct model m;
    init_stalled(&m);
    struct metadata_partition_change *change =
        &decision_add(world_begin(&m.w), METADATA_RECORD_PARTITION_CHANGE)->partition_change;
    *change = (struct metadata_partition_change){.topic_id = m.topic,
                                                 .leader = METADATA_NO_LEADER,
                                                 .leader_recovery = METADATA_RECOVERY_UNCHANGED,
                                                 .has_isr = true,
                                                 .isr = {(const int32_t[]){1}, 1}};
    world_apply(&m.w);
    expect_no_move(&m, BALANCE_OFFLINE);
    fini(&m);
}
END_TEST

START_TEST(it_waits_while_there_may_be_nodes_of_kafka)
{
    struct model m;
    init_stalled(&m);
    int16_t level = decide_level(m.w.image);
    struct metadata_record record = {.type = METADATA_RECORD_FEATURE_LEVEL,
                                     .feature_level = {slice_str(METADATA_VERSION_FEATURE), level}};
    int64_t offset = metadata_image_offset(m.w.image) + 1;
    struct metadata_delta *delta = metadata_delta_begin(m.w.image);
    metadata_delta_format(delta, &(struct metadata_format){.is_kafka = true, .level = level});
    ck_assert_int_eq(metadata_delta_replay(delta, offset, &record), ERR_NONE);
    metadata_delta_advance(delta, offset, 1, offset);
    struct metadata_image *next = metadata_delta_finish(delta);
    metadata_image_unref(m.w.image);
    m.w.image = next;
    expect_no_move(&m, BALANCE_KAFKA);
    fini(&m);
}
END_TEST

/* ---- operators ---- */

START_TEST(an_operators_reassignment_is_left_alone)
{
    struct model m;
    init_stalled(&m);
    reassign(&m, 0, "1,3");
    expect_no_move(&m, BALANCE_REASSIGNMENT);
    ck_assert(!metadata_move_adds(m.w.image, m.topic, 0, 3));
    world_fence(&m.w, 3);
    expect_no_move(&m, BALANCE_REASSIGNMENT);
    set(&m, "craft.balancer.enable", "false");
    expect_no_move(&m, BALANCE_OFF);
    ck_assert_str_eq(replicas(&m, 0), "1,3,2");
    fini(&m);
}
END_TEST

START_TEST(an_operator_takes_a_move_over_and_switching_off_cancels_the_others)
{
    struct model m;
    init_stalled(&m);
    run_until(&m, BALANCE_MOVING);
    int32_t taken = first_moving(&m);
    ck_assert_int_eq(count_moving(&m), 4);
    ck_assert(metadata_move_adds(m.w.image, m.topic, taken, 3));
    ck_assert(!metadata_move_adds(m.w.image, m.topic, taken, 1));
    struct metadata_ids target = {metadata_replicas(partition(&m, taken)).items, 2};
    char same[20];
    (void)snprintf(same, sizeof same, "%s", metadata_ids_text(target, &m.w.arena));
    reassign(&m, taken, same);
    ck_assert(!metadata_move_adds(m.w.image, m.topic, taken, 3));
    fail_over(&m);
    set(&m, "craft.balancer.enable", "false");
    run_round(&m);
    ck_assert_int_eq(m.cancelled, 3);
    ck_assert_int_eq(count_moving(&m), 1);
    ck_assert_int_eq(first_moving(&m), taken);
    ck_assert_ptr_null(metadata_move_marks(m.w.image));
    fini(&m);
}
END_TEST

/* A controller of an older release changes a reassignment and knows nothing of its mark. */
START_TEST(a_mark_that_does_not_fit_has_no_effect_and_is_removed)
{
    static const char *const values[] = {"1,2>3,2", "1,2", "x>y", "2,3>1,3", ">"};
    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        struct model m;
        init_stalled(&m);
        reassign(&m, 0, "1,3");
        struct decision *out = world_begin(&m.w);
        struct slice names[] = {metadata_move_name(m.topic, 0, &m.w.arena),
                                metadata_move_name(m.topic, 99, &m.w.arena), slice_str("nonsense")};
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
            struct metadata_config_record mark = metadata_move_unmark(names[k]);
            mark.value = slice_str(values[i]);
            decision_add(out, METADATA_RECORD_CONFIG)->config = mark;
        }
        world_apply(&m.w);
        ck_assert(!metadata_move_adds(m.w.image, m.topic, 0, 3));
        set(&m, "craft.balancer.enable", "false");
        run_round(&m);
        ck_assert_ptr_null(metadata_move_marks(m.w.image));
        ck_assert_str_eq(replicas(&m, 0), "1,3,2");
        fini(&m);
    }
}
END_TEST

START_TEST(a_step_that_the_image_has_overtaken_writes_nothing)
{
    for (int change = 0; change < 5; change++) {
        struct model m;
        init_stalled(&m);
        if (change == 1) {
            reassign(&m, 0, "3,2");
        } else if (change == 2) {
            world_fence(&m.w, 3);
        } else if (change == 3) {
            set(&m, DECIDE_DRAINED, "3");
        } else if (change == 4) {
            set(&m, "craft.balancer.enable", "false");
        }
        take_step(&m, &(struct balance_step){.kind = BALANCE_BEGIN,
                                             .mark = slice_str("mark"),
                                             .reason = slice_str("why"),
                                             .topic_id = m.topic,
                                             .origin = {(const int32_t[]){1, 2}, 2},
                                             .target = {(const int32_t[]){1, 3}, 2}});
        ck_assert_int_eq(m.begun, change == 0);
        fini(&m);
    }
}
END_TEST

static int alter(struct model *m, const char *broker, const char *name, const char *value)
{
    struct wire_incremental_alter_configs_request_resources_configs config = {
        .name = slice_str(name), .value = slice_str(value)};
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = METADATA_CONFIG_BROKER,
        .resource_name = slice_str(broker),
        .configs = &config,
        .configs_count = 1};
    struct decision *out = world_begin(&m->w);
    struct decide_input in = world_input(&m->w);
    decide_incremental_alter_configs(&in,
                                     &(struct wire_incremental_alter_configs_request){
                                         .resources = &resource, .resources_count = 1},
                                     out);
    world_apply(&m->w);
    const struct wire_incremental_alter_configs_response *response = out->response;
    return response->responses[0].error_code;
}

START_TEST(settings_that_would_have_no_effect_are_refused)
{
    struct model m;
    init(&m, 3, 0, 1);
    ck_assert_int_eq(alter(&m, "1", "craft.balancer.enable", "true"), ERR_INVALID_REQUEST);
    ck_assert_int_eq(alter(&m, "1", DECIDE_DRAINED, "1"), ERR_INVALID_REQUEST);
    ck_assert_int_eq(alter(&m, "", DECIDE_DRAINED, "one"), ERR_INVALID_CONFIG);
    ck_assert_int_eq(alter(&m, "balancer", "craft.balancer.rate.bytes", "1"), ERR_INVALID_REQUEST);
    ck_assert_int_eq(alter(&m, "1", "craft.balancer.rate.bytes", "1"), ERR_NONE);
    ck_assert_int_eq(alter(&m, "", "craft.balancer.enable", " TRUE "), ERR_NONE);
    ck_assert(balance_is_enabled(m.w.settings, m.w.image));
    fini(&m);
}
END_TEST

/* ---- drained brokers ---- */

START_TEST(a_drained_broker_gets_nothing_until_it_is_unregistered)
{
    struct model m;
    init(&m, 4, 0, 1);
    ck_assert_int_eq(alter(&m, "", DECIDE_DRAINED, "3, 4"), ERR_NONE);
    world_fence(&m.w, 3);
    ck_assert_int_eq(create(&m, "wide", 8, 3), ERR_INVALID_REPLICATION_FACTOR);
    ck_assert_int_eq(create(&m, "t", 8, 2), ERR_NONE);
    add_broker(&m, 3); /* a restart */
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 3) + count_on(&m, 4), 0);
    unregister(&m, 3);
    add_broker(&m, 3);
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 3), 5);
    ck_assert_int_eq(count_on(&m, 4), 0);
    fini(&m);
}
END_TEST

START_TEST(moves_to_a_broker_that_takes_no_more_are_cancelled)
{
    static const char *const reasons[] = {"takes no new", "takes no new", "short of space",
                                          "is down"};
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
        struct model m;
        init_stalled(&m);
        run_until(&m, BALANCE_MOVING);
        if (i == 0) {
            set(&m, DECIDE_DRAINED, "3");
        } else if (i == 1) {
            world_beat(&m.w, 3, (struct beat){.cordoned = true});
        } else if (i == 2) {
            m.foreign_bytes[3] = 900 * GB;
        } else {
            world_fence(&m.w, 3);
            run(&m, INTERVAL - 1);
            ck_assert_msg(m.cancelled == 0, "it may only be restarting");
        }
        run_round(&m);
        expect_reason(&m, reasons[i]);
        ck_assert_int_eq(count_on(&m, 3), 0);
        m.is_stalled = false;
        add_broker(&m, 4);
        settle(&m, i == 2 ? BALANCE_NO_SPACE : BALANCE_BALANCED);
        ck_assert_int_eq(count_on(&m, 3), 0);
        ck_assert_int_eq(count_on(&m, 4), 4);
        fini(&m);
    }
}
END_TEST

/* ---- dead brokers ---- */

START_TEST(a_dead_broker_is_replaced_after_its_time_across_failovers_and_returns)
{
    struct model m;
    init(&m, 4, 0, 1);
    ck_assert_int_eq(create(&m, "t", 8, 3), ERR_NONE);
    settle(&m, BALANCE_BALANCED);
    m.begun = 0;
    m.copied = 0;
    world_fence(&m.w, 4);
    run(&m, DEAD / 2);
    fail_over(&m);
    run(&m, DEAD / 2 - 1);
    expect(&m, BALANCE_BROKER_DOWN);
    ck_assert_int_eq(m.begun, 0);
    run_round(&m);
    expect_reason(&m, "broker 4 has been down for 30 s: replicas ");
    fail_over(&m);
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 4), 0);
    ck_assert_int_eq(m.copied, 6);
    add_broker(&m, 4);
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 4), 6);
    fini(&m);
}
END_TEST

START_TEST(a_broker_that_recovers_its_logs_is_not_dead_nor_any_if_the_time_is_never)
{
    struct model m;
    init(&m, 4, 0, 1);
    ck_assert_int_eq(create(&m, "t", 8, 3), ERR_NONE);
    world_fence(&m.w, 4);
    m.starting = 4;
    expect_no_move(&m, BALANCE_BROKER_DOWN);
    m.starting = 0;
    set(&m, "craft.balancer.dead.broker.ms", "-1");
    expect_no_move(&m, BALANCE_BROKER_DOWN);
    fini(&m);
}
END_TEST

START_TEST(the_last_copy_stays_and_does_not_hold_up_the_others)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "3,1;3,2;3,1");
    world_config(&m.w, "t", "unclean.leader.election.enable", "false");
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "3"), 0);
    world_fence(&m.w, 3);
    settle(&m, BALANCE_BROKER_DOWN);
    run(&m, DEAD);
    settle(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_str_eq(replicas(&m, 0), "3,1");
    ck_assert_int_eq(count_on(&m, 3), 1);
    ck_assert_ptr_nonnull(strstr(m.status.detail, "no leader"));
    fini(&m);
}
END_TEST

START_TEST(without_a_spare_broker_nothing_moves_until_one_comes)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2,3;2,3,1");
    world_fence(&m.w, 3);
    expect_no_move(&m, BALANCE_CANNOT_REPAIR);
    add_broker(&m, 4);
    m.foreign_bytes[4] = 800 * GB;
    expect_no_move(&m, BALANCE_CANNOT_REPAIR);
    m.foreign_bytes[4] = 0;
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 4), 2);
    fini(&m);
}
END_TEST

START_TEST(many_brokers_are_an_outage_until_they_are_unregistered)
{
    struct model m;
    init(&m, 5, 0, 1);
    ck_assert_int_eq(create(&m, "t", 10, 3), ERR_NONE);
    world_fence(&m.w, 4);
    world_fence(&m.w, 5);
    expect_no_move(&m, BALANCE_MANY_DOWN);
    unregister(&m, 5);
    settle(&m, BALANCE_BALANCED);
    ck_assert_int_eq(count_on(&m, 4) + count_on(&m, 5), 0);
    fini(&m);
}
END_TEST

START_TEST(a_lost_rack_is_replaced_only_by_another_rack)
{
    for (int32_t racks = 3; racks <= 4; racks++) {
        struct model m;
        init(&m, 2 * racks, racks, 1);
        ck_assert_int_eq(create(&m, "t", 12, 3), ERR_NONE);
        world_fence(&m.w, 1);
        world_fence(&m.w, 1 + racks);
        if (racks == 3) {
            expect_no_move(&m, BALANCE_CANNOT_REPAIR);
        } else {
            settle(&m, BALANCE_BALANCED);
            ck_assert_int_eq(count_on(&m, 1) + count_on(&m, 1 + racks), 0);
        }
        fini(&m);
    }
}
END_TEST

START_TEST(moves_that_never_end_give_way_to_a_repair)
{
    struct model m;
    init(&m, 4, 0, 1);
    assign(&m, "1,2;2,1;1,2;2,1;1,2;2,1;4,1;2,4;4,2");
    set(&m, "craft.balancer.max.moves", "1");
    m.moves_max = 1;
    m.is_stalled = true;
    run_until(&m, BALANCE_MOVING);
    ck_assert_int_lt(first_moving(&m), 6);
    world_fence(&m.w, 4);
    run(&m, DEAD + 2);
    ck_assert_int_eq(m.cancelled, 1);
    expect_reason(&m, "broker 4 has been down");
    fini(&m);
}
END_TEST

/* As if the balancer had planned it. */
static void begin_move(struct model *m, int32_t index, const char *target)
{
    struct metadata_replica_list from = {.count = partition(m, index)->replica_count};
    struct metadata_replica_list to;
    memcpy(from.items, metadata_replicas(partition(m, index)).items, from.count * sizeof(int32_t));
    to.count = world_ids(target, to.items);
    struct arena arena = {0};
    take_step(m, &(struct balance_step){.kind = BALANCE_BEGIN,
                                        .mark = metadata_move_name(m->topic, index, &arena),
                                        .reason = slice_str("why"),
                                        .topic_id = m->topic,
                                        .index = index,
                                        .origin = metadata_list_ids(&from),
                                        .target = metadata_list_ids(&to)});
    arena_fini(&arena);
    ck_assert_uint_gt(partition(m, index)->adding_count, 0);
}

START_TEST(a_cancelled_move_keeps_a_new_replica_in_place_of_one_that_is_out_of_sync)
{
    for (int lost = 0; lost <= 1; lost++) {
        struct model m;
        init(&m, 6, 3, 1);
        assign(&m, "1,2,3");
        m.is_stalled = true;
        begin_move(&m, 0, "1,5,6");
        ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "1,2,3,6"), 0);
        if (lost == 1) {
            world_fence(&m.w, 2);
            world_fence(&m.w, 3);
        }
        set(&m, DECIDE_DRAINED, "5");
        run_round(&m);
        ck_assert_int_eq(m.cancelled, 1);
        ck_assert_str_eq(replicas(&m, 0), lost == 1 ? "1,2,6" : "1,2,3"); /* 3 and 6 share a rack */
        ck_assert_uint_eq(partition(&m, 0)->isr_count, lost == 1 ? 2 : 3);
        ck_assert_int_eq(count_moving(&m), 0);
        fini(&m);
    }
}
END_TEST

START_TEST(a_move_that_cannot_go_back_does_not_hold_up_repairs)
{
    struct model m;
    init(&m, 7, 0, 1);
    assign(&m, "1,2;5,1");
    m.is_stalled = true;
    begin_move(&m, 0, "3,4");
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "1,2,3"), 0);
    world_fence(&m.w, 1);
    world_fence(&m.w, 2);
    set(&m, DECIDE_DRAINED, "4");
    run(&m, 2 * DEAD);
    ck_assert_int_eq(m.cancelled, 0);
    ck_assert_int_eq(m.moved[1], 1);
    fini(&m);
}
END_TEST

START_TEST(a_move_whose_only_source_has_died_does_not_hold_up_repairs)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "3,1;1,3");
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "3"), 0);
    set(&m, "craft.balancer.max.moves", "1");
    m.moves_max = 1;
    begin_move(&m, 0, "2,1");
    world_fence(&m.w, 3);
    run(&m, DEAD);
    run_until(&m, BALANCE_CANNOT_REPAIR);
    ck_assert_str_eq(replicas(&m, 0), "2,1,3");
    ck_assert_str_eq(replicas(&m, 1), "1,2");
    fini(&m);
}
END_TEST

/* ---- disks ---- */

START_TEST(a_disk_that_fills_is_relieved_with_few_moves_and_nothing_returns)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1;1;1;1;2;2;2;2;3;3;3;3");
    static const int64_t sizes[] = {0, 2, 7, 40, 10, 10, 10, 10, 10, 10, 10, 10};
    for (int32_t i = 0; i < m.partition_count; i++) {
        m.bytes[i] = sizes[i] * GB;
    }
    m.disk_bytes[1] = 100 * GB;
    m.foreign_bytes[1] = 35 * GB;
    expect_no_move(&m, BALANCE_NO_SPACE);
    m.foreign_bytes[1] = 37 * GB;
    run_until(&m, BALANCE_MOVING);
    expect_reason(&m, "a disk of broker 1 is 86 % full");
    settle(&m, BALANCE_NO_SPACE);
    ck_assert_int_eq(m.begun, 1);
    ck_assert_int_eq(percent(&m, 1), 79);
    fini(&m);
}
END_TEST

START_TEST(a_follower_that_a_full_disk_holds_back_does_not_stop_its_relief)
{
    struct model m;
    init(&m, 3, 0, 1);
    assign(&m, "1,2;3,1;2,3");
    m.foreign_bytes[2] = 998 * GB;
    m.is_stalled = true;
    ck_assert_int_eq(world_alter_isr(&m.w, m.topic, 0, "1"), 0);
    run_until(&m, BALANCE_MOVING);
    ck_assert_str_eq(replicas(&m, 0), "1,3,2");
    fini(&m);
}
END_TEST

START_TEST(no_disk_is_relieved_into_a_full_one_or_a_shared_rack)
{
    struct model m;
    init(&m, 4, 2, 1);
    assign(&m, "1,2;2,1;3,4;4,3");
    m.foreign_bytes[1] = 900 * GB;
    m.foreign_bytes[3] = 760 * GB;
    expect_no_move(&m, BALANCE_NO_SPACE);
    set(&m, "craft.balancer.disk.percent", "100");
    expect_no_move(&m, BALANCE_BALANCED);
    fini(&m);
}
END_TEST

/* ---- random clusters ---- */

static void init_random(struct model *m, uint64_t seed, int32_t *brokers)
{
    static const int32_t racks[] = {0, 2, 3};
    *brokers = 3 + (int32_t)(seed % 4);
    init(m, *brokers, racks[seed % 3], seed);
    m->moves_max = (int32_t)prng_range(&m->prng, 1, 8);
    char text[] = {(char)('0' + m->moves_max), '\0'};
    set(m, "craft.balancer.max.moves", text);
    int32_t count = (int32_t)prng_range(&m->prng, 10, 40);
    ck_assert_int_eq(create(m, "t", count, (int32_t)prng_range(&m->prng, 1, 3)), ERR_NONE);
    for (int32_t i = 0; i < count; i++) {
        m->bytes[i] = prng_range(&m->prng, 0, prng_chance(&m->prng, 1, 5) ? 40 * GB : 4 * GB);
    }
}

static void check_even(const struct model *m, int32_t brokers)
{
    int32_t leaders[BROKERS_MAX + 1] = {0};
    for (int32_t i = 0; i < m->partition_count; i++) {
        const struct metadata_partition *p = partition(m, i);
        ck_assert_int_eq(p->leader, metadata_replicas(p).items[0]);
        leaders[p->leader]++;
    }
    for (int32_t a = 1; a <= brokers; a++) {
        ck_assert_int_gt(leaders[a], 0);
        for (int32_t b = 1; b <= brokers; b++) {
            bool may_swap = m->racks == 0 || a % m->racks == b % m->racks;
            ck_assert_int_le(may_swap ? count_on(m, a) - count_on(m, b) : 0, 1);
        }
    }
}

START_TEST(a_new_broker_takes_its_share_and_sizes_that_vary_move_nothing)
{
    uint64_t seed = (uint64_t)_i;
    struct model m;
    int32_t brokers;
    init_random(&m, seed, &brokers);
    settle(&m, BALANCE_BALANCED);
    memset(m.moved, 0, sizeof m.moved);
    add_broker(&m, ++brokers);
    settle(&m, BALANCE_BALANCED);
    check_even(&m, brokers);
    for (int32_t i = 0; i < m.partition_count; i++) {
        ck_assert_int_le(m.moved[i], 1);
    }
    int begun = m.begun;
    int64_t least[PARTITIONS_MAX];
    memcpy(least, m.bytes, sizeof least);
    for (int i = 0; i < 5; i++) { /* segments come and go */
        for (int32_t k = 0; k < m.partition_count; k++) {
            m.bytes[k] = least[k] + prng_range(&m.prng, 0, GB);
        }
        run(&m, INTERVAL);
    }
    ck_assert_int_eq(m.begun, begun);
    fini(&m);
}
END_TEST

/* Disks of different sizes pull against equal counts, and failovers cut plans short. */
START_TEST(small_disks_and_failovers_end_in_rest)
{
    uint64_t seed = (uint64_t)_i;
    struct model m;
    int32_t brokers;
    init_random(&m, seed, &brokers);
    add_broker(&m, ++brokers);
    int64_t limits[BROKERS_MAX + 1];
    for (int32_t id = 1; id <= brokers; id++) {
        m.disk_bytes[id] = (used_bytes(&m, id) + 10 * GB) * prng_range(&m.prng, 100, 250) / 100;
        limits[id] = max_i64(percent(&m, id), 80);
    }
    int quiet = 0;
    for (int i = 0; i < 1000 && quiet < 4 * INTERVAL; i++) {
        int begun = m.begun;
        run_round(&m);
        quiet = m.begun == begun && count_moving(&m) == 0 ? quiet + 1 : 0;
        if (m.begun > begun && prng_chance(&m.prng, 1, 3)) {
            fail_over(&m);
        }
        for (int32_t id = 1; id <= brokers; id++) {
            ck_assert_int_le(percent(&m, id), limits[id]);
        }
    }
    ck_assert_int_eq(quiet, INT64_C(4) * INTERVAL);
    ck_assert_int_eq(m.cancelled, 0);
    ck_assert_int_le(m.begun, INT64_C(3) * m.partition_count);
    ck_assert_ptr_null(metadata_move_marks(m.w.image));
    fini(&m);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        it_is_off_by_default,
        it_waits_while_the_cluster_is_unwell,
        it_waits_while_a_partition_is_offline,
        it_waits_while_there_may_be_nodes_of_kafka,
        an_operators_reassignment_is_left_alone,
        an_operator_takes_a_move_over_and_switching_off_cancels_the_others,
        a_mark_that_does_not_fit_has_no_effect_and_is_removed,
        a_step_that_the_image_has_overtaken_writes_nothing,
        settings_that_would_have_no_effect_are_refused,
        a_drained_broker_gets_nothing_until_it_is_unregistered,
        moves_to_a_broker_that_takes_no_more_are_cancelled,
        a_dead_broker_is_replaced_after_its_time_across_failovers_and_returns,
        a_broker_that_recovers_its_logs_is_not_dead_nor_any_if_the_time_is_never,
        the_last_copy_stays_and_does_not_hold_up_the_others,
        without_a_spare_broker_nothing_moves_until_one_comes,
        many_brokers_are_an_outage_until_they_are_unregistered,
        a_lost_rack_is_replaced_only_by_another_rack,
        moves_that_never_end_give_way_to_a_repair,
        a_cancelled_move_keeps_a_new_replica_in_place_of_one_that_is_out_of_sync,
        a_move_that_cannot_go_back_does_not_hold_up_repairs,
        a_move_whose_only_source_has_died_does_not_hold_up_repairs,
        a_disk_that_fills_is_relieved_with_few_moves_and_nothing_returns,
        a_follower_that_a_full_disk_holds_back_does_not_stop_its_relief,
        no_disk_is_relieved_into_a_full_one_or_a_shared_rack};
    TCase *tc = tcase_create("balance");
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    /* Check names the iteration that fails, which is the seed. */
    tcase_add_loop_test(tc, a_new_broker_takes_its_share_and_sizes_that_vary_move_nothing, 0,
                        SEEDS);
    tcase_add_loop_test(tc, small_disks_and_failovers_end_in_rest, 0, SEEDS);
    return unit_run(suite_create("balance"), tc);
}
