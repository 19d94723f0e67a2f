/* The replicas of a topic that is created without a replication factor. */
#include "tests/unit/controller/world.h"

#include "metadata/defaults.h"

/* What the forwarding broker says. */
static struct metadata_size expected;

static const struct wire_create_topics_response_topics *create(struct world *w, size_t voters)
{
    struct wire_create_topics_request_topics topic = {
        .name = slice_str("t"), .num_partitions = 1, .replication_factor = -1};
    struct wire_create_topics_request request = {
        .topics = &topic, .topics_count = 1, .validate_only = true};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    in.voter_count = voters;
    in.expected = expected;
    decide_create_topics(&in, &request, out);
    return &((const struct wire_create_topics_response *)out->response)->topics[0];
}

static void set_up(struct world *w, int32_t brokers)
{
    world_init(w, 1);
    expected = (struct metadata_size){0};
    for (int32_t id = 1; id <= brokers; id++) {
        world_broker(w, id, NULL);
    }
}

static bool is_refused(struct world *w, size_t voters, const char *words)
{
    const struct wire_create_topics_response_topics *result = create(w, voters);
    return result->error_code == err_wire(ERR_INVALID_REPLICATION_FACTOR) &&
           strstr(arena_str(&w->arena, result->error_message), words) != NULL;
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
    ck_assert(is_refused(&w, 3, "is 3 by default, because the quorum has that many voters"));
    ck_assert(is_refused(&w, 3, "KAFKA_CFG_OFFSETS_TOPIC_REPLICATION_FACTOR"));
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
    world_set(&w, "default.replication.factor=3");
    ck_assert_int_eq(create(&w, 1)->replication_factor, 3);
    world_set(&w, "craft.drained.brokers=3");
    ck_assert(is_refused(&w, 1, "The controller's file sets default.replication.factor"));
    world_fini(&w);
    set_up(&w, 3);
    world_set(&w, "craft.drained.brokers=3");
    ck_assert_int_eq(create(&w, 1)->replication_factor, 2);
    world_fini(&w);
}
END_TEST

START_TEST(the_forwarding_broker_says_what_to_expect_until_the_offsets_topic_exists)
{
    static const struct {
        struct metadata_size_facts facts;
        int16_t factor; /* with one broker; 0: refused */
        const char *cause;
    } rows[] = {
        {{.voters = 1, .is_voter = true}, 1, NULL},
        {{.offsets_factor = 1, .voters = 3}, 1, NULL},
        {{.offsets_factor = 1, .default_factor = 3, .voters = 3}, 1, NULL},
        {{.offsets_factor = -1, .default_factor = 1, .voters = 3}, 1, NULL},
        {{.offsets_factor = -1, .voters = 3}, 0, "is 3 by default, because the quorum"},
        {{.offsets_factor = 5, .voters = 1}, 0, "is 3 by default, because the broker's offsets"},
        {{.offsets_factor = 2, .voters = 1, .is_voter = true}, 0, "is 2 by default"},
        {{.default_factor = 3, .voters = 1}, 0, "because the broker sets it"},
        {{.offsets_factor = 1, .voters = 3, .is_voter = true}, 0, "is one of that many voters"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;
        set_up(&w, 1);
        size_t voters = rows[i].facts.voters;
        expected = metadata_size_expected_by(rows[i].facts);
        ck_assert_msg(rows[i].cause == NULL
                          ? create(&w, voters)->replication_factor == rows[i].factor
                          : is_refused(&w, voters, rows[i].cause),
                      "row %zu", i);
        world_topic(&w, "__consumer_offsets", "1");
        ck_assert_int_eq(create(&w, voters)->replication_factor, 1);
        world_fini(&w);
    }
}
END_TEST

START_TEST(values_that_no_broker_sends_do_no_harm)
{
    struct world w;
    set_up(&w, 1);
    expected = (struct metadata_size){INT16_MAX, -7};
    ck_assert(is_refused(&w, 1, "is 3 by default"));
    expected = (struct metadata_size){INT16_MIN, INT8_MAX};
    ck_assert_int_eq(create(&w, 1)->replication_factor, 1);
    world_fini(&w);
}
END_TEST

/* Begins to move the only partition of a topic, whose replicas and ISR are 1, 2 and 3. */
static void begin_move(struct world *w, struct uuid topic, const char *replicas, const char *adding,
                       const char *removing)
{
    static int32_t ids[3][8];
    struct metadata_partition_change change = METADATA_PARTITION_CHANGE(topic, 0);
    change.has_replicas = change.has_adding_replicas = change.has_removing_replicas = true;
    change.replicas = (struct metadata_ids){ids[0], world_ids(replicas, ids[0])};
    change.adding_replicas = (struct metadata_ids){ids[1], world_ids(adding, ids[1])};
    change.removing_replicas = (struct metadata_ids){ids[2], world_ids(removing, ids[2])};
    decision_add(world_begin(w), METADATA_RECORD_PARTITION_CHANGE)->partition_change = change;
    world_apply(w);
}

START_TEST(a_cordon_lowers_no_factor_but_a_deliberate_shrink_does)
{
    struct world w;
    set_up(&w, 3);
    world_topic(&w, "__consumer_offsets", "1");
    struct uuid wide = world_topic(&w, "wide", "1,2,3");
    world_beat(&w, 3, (struct beat){.cordoned = true});
    ck_assert(is_refused(&w, 1, "is 3 by default, because an existing topic has"));
    world_broker(&w, 4, NULL);
    begin_move(&w, wide, "1,2,4,3", "4", "3");
    ck_assert_uint_eq(metadata_widest_factor(w.image), 3);
    begin_move(&w, wide, "1,4,2,3", "4", "2,3");
    world_beat(&w, 2, (struct beat){.cordoned = true});
    ck_assert_int_eq(create(&w, 1)->replication_factor, 2);
    decision_add(world_begin(&w), METADATA_RECORD_REMOVE_TOPIC)->remove_topic.topic_id = wide;
    world_apply(&w);
    ck_assert_uint_eq(metadata_widest_factor(w.image), 1);
    world_fini(&w);
}
END_TEST

START_TEST(a_mirror_gets_at_least_the_default)
{
    struct world w;
    set_up(&w, 1);
    struct settings_view view = {w.settings, w.image, -1, 1};
    ck_assert_int_eq(metadata_mirror_factor(&view), 1);
    view.expected_brokers = 3;
    ck_assert_int_eq(metadata_mirror_factor(&view), 3);
    world_broker(&w, 2, NULL);
    world_set(&w, "default.replication.factor=1");
    ck_assert_int_eq(metadata_mirror_factor(&(struct settings_view){w.settings, w.image, -1, 3}),
                     2);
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
          the_forwarding_broker_says_what_to_expect_until_the_offsets_topic_exists,
          values_that_no_broker_sends_do_no_harm,
          a_cordon_lowers_no_factor_but_a_deliberate_shrink_does,
          a_mirror_gets_at_least_the_default,
          brokers_that_restart_count_and_those_that_get_no_replicas_do_not,
          a_setting_and_level_0_mean_what_they_do_in_kafka)
