/* The replicas of a topic that is created without a replication factor. */
#include "tests/unit/controller/world.h"

#include "metadata/defaults.h"

static const struct wire_create_topics_response_topics *create(struct world *w, size_t voters)
{
    struct wire_create_topics_request_topics topic = {
        .name = slice_str("t"), .num_partitions = 1, .replication_factor = -1};
    struct wire_create_topics_request request = {
        .topics = &topic, .topics_count = 1, .validate_only = true};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    in.voter_count = voters;
    decide_create_topics(&in, &request, out);
    return &((const struct wire_create_topics_response *)out->response)->topics[0];
}

static void set_up(struct world *w, int32_t brokers)
{
    world_init(w, 1);
    for (int32_t id = 1; id <= brokers; id++) {
        world_broker(w, id, NULL);
    }
}

static struct slice minimum_of(const struct wire_create_topics_response_topics *result)
{
    for (int32_t i = 0; i < result->configs_count; i++) {
        if (slice_eq_str(result->configs[i].name, "min.insync.replicas")) {
            ck_assert_int_eq(result->configs[i].config_source, SETTINGS_SOURCE_DEFAULT);
            return result->configs[i].value;
        }
    }
    return SLICE_NULL;
}

START_TEST(the_first_broker_of_three_voters_gets_no_topic_for_itself)
{
    struct world w;
    set_up(&w, 1);
    const struct wire_create_topics_response_topics *refused = create(&w, 3);
    ck_assert_int_eq(refused->error_code, err_wire(ERR_INVALID_REPLICATION_FACTOR));
    ck_assert_ptr_nonnull(strstr(arena_str(&w.arena, refused->error_message),
                                 "default.replication.factor is 3 by default"));
    world_topic(&w, "__consumer_offsets", "1");
    ck_assert_int_eq(create(&w, 3)->replication_factor, 1);
    world_fini(&w);
}
END_TEST

START_TEST(each_broker_gets_a_replica_up_to_three)
{
    for (int32_t brokers = 1; brokers <= 5; brokers++) {
        struct world w;
        set_up(&w, brokers);
        const struct wire_create_topics_response_topics *made = create(&w, 1);
        ck_assert_int_eq(made->replication_factor, min_i64(brokers, 3));
        ck_assert(slice_eq_str(minimum_of(made), brokers < 3 ? "1" : "2"));
        world_fini(&w);
    }
}
END_TEST

START_TEST(brokers_that_restart_count_and_those_that_get_no_replicas_do_not)
{
    struct world w;
    set_up(&w, 3);
    world_topic(&w, "led", "2,1");
    world_fence(&w, 3);
    ck_assert_int_eq(
        world_beat(&w, 2, (struct beat){.want_shut_down = true, .shutdown_offset = -1}),
        DECIDE_BROKER_CONTROLLED_SHUTDOWN);
    ck_assert_int_eq(create(&w, 1)->replication_factor, 3);
    world_set(&w, "craft.drained.brokers=3");
    ck_assert_int_eq(create(&w, 1)->replication_factor, 2);
    world_fini(&w);
}
END_TEST

START_TEST(a_setting_and_level_0_mean_what_they_do_in_kafka)
{
    struct world w;
    set_up(&w, 3);
    decision_add(world_begin(&w), METADATA_RECORD_FEATURE_LEVEL)->feature_level =
        (struct metadata_feature_level){slice_str(METADATA_DEFAULTS_FEATURE), 0};
    world_apply(&w);
    ck_assert_int_eq(create(&w, 3)->replication_factor, 1);
    world_fini(&w);
    set_up(&w, 3);
    world_set(&w, "default.replication.factor=1");
    ck_assert_int_eq(create(&w, 3)->replication_factor, 1);
    ck_assert(slice_eq_str(minimum_of(create(&w, 3)), "1"));
    world_fini(&w);
}
END_TEST

UNIT_MAIN("default_factor", the_first_broker_of_three_voters_gets_no_topic_for_itself,
          each_broker_gets_a_replica_up_to_three,
          brokers_that_restart_count_and_those_that_get_no_replicas_do_not,
          a_setting_and_level_0_mean_what_they_do_in_kafka)
