/* Eligible leader replicas (KIP-966): who may lead when an ISR is gone. */
#include "tests/unit/controller/elr_fixture.h"

#include "controller/decide/dirs.h"
#include "controller/decide/elr.h"
#include "controller/decide/leaders.h"
#include "controller/decide/reassign.h"
#include "metadata/defaults.h"

/* 1 is the last one, and has died. */
static struct uuid lose_all(struct world *w)
{
    set_up(w);
    struct uuid t = topic_of_three(w);
    world_fence(w, 3);
    ck_assert_str_eq(world_show(w, t, 0), "1/0/1 isr=1,2");
    world_fence(w, 2);
    ck_assert_str_eq(world_show(w, t, 0), "1/0/2 isr=1 elr=2 last=");
    world_fence(w, 1);
    ck_assert_str_eq(world_show(w, t, 0), "-1/1/3 isr= elr=2,1 last=1");
    come_back(w, 1, false);
    ck_assert_str_eq(world_show(w, t, 0), "-1/1/4 isr= elr=2 last=1");
    unfence(w, 1);
    ck_assert_str_eq(world_show(w, t, 0), "-1/1/4 isr= elr=2 last=1");
    return t;
}

/* An election from the eligible ones is a clean one (KAFKA-18940). */
START_TEST(who_has_everything_is_waited_for)
{
    struct world w;
    struct uuid t = lose_all(&w);
    come_back(&w, 2, true);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/4 isr= elr=2 last=1");
    unfence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "2/2/5 isr=2");
    world_fini(&w);
}
END_TEST

/* It lost what it had not synced: the controller says so when it registers (KAFKA-18106). */
START_TEST(with_nobody_eligible_the_last_leader_leads)
{
    struct world w;
    struct uuid t = lose_all(&w);
    come_back(&w, 2, false);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/5 isr=1 recovering");
    world_fini(&w);
}
END_TEST

static void expect_former(struct world *w, struct uuid t, const char *ids)
{
    struct buf text = {0};
    world_put_ids(&text, metadata_former_elr(partition_of(w->image, t, 0)));
    ck_assert_str_eq(arena_str(&w->arena, buf_slice(&text)), ids);
    buf_fini(&text);
}

/* 1 leads alone. 3 has crashed while the ISR was large enough, 2 afterwards. */
static struct uuid crash_followers(struct world *w)
{
    set_up(w);
    struct uuid t = topic_of_three(w);
    for (int32_t id = 3; id >= 2; id--) {
        world_fence(w, id);
        come_back(w, id, false);
        unfence(w, id);
    }
    ck_assert_str_eq(world_show(w, t, 0), "1/0/3 isr=1");
    expect_former(w, t, "2");
    return t;
}

START_TEST(the_former_elr_lasts_until_records_can_be_committed)
{
    struct world w;
    struct uuid t = crash_followers(&w);
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1,3"), 0);
    expect_former(&w, t, "");
    world_fini(&w);

    t = crash_followers(&w);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_TOPIC, "t", SET, "1"), 0);
    world_fence(&w, 1);
    expect_former(&w, t, "");
    world_fini(&w);

    t = crash_followers(&w);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_TOPIC, "t", SET, "1"), 0);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_TOPIC, "t", SET, "2"), 0);
    expect_former(&w, t, "");
    world_fini(&w);

    t = crash_followers(&w);
    world_fence(&w, 1);
    come_back(&w, 1, false);
    expect_former(&w, t, "1,2");
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "3"), 0);
    expect_former(&w, t, "1,2");
    unfence(&w, 1);
    ck_assert_int_eq(partition_of(w.image, t, 0)->leader, 1);
    expect_former(&w, t, "2");
    world_fini(&w);
}
END_TEST

/* KAFKA-19522 */
START_TEST(a_fenced_last_leader_does_not_lead)
{
    struct world w;
    struct uuid t = lose_all(&w);
    world_fence(&w, 1);
    come_back(&w, 2, false);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/5 isr= elr= last=1");
    unfence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/5 isr= elr= last=1");
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/6 isr=1 recovering");
    world_fini(&w);
}
END_TEST

/* As measured with Apache Kafka 4.1.0. */
START_TEST(a_single_replica_survives_its_crash)
{
    struct world w;
    set_up(&w);
    struct uuid t = world_topic(&w, "t", "1");
    world_fence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/1 isr= elr=1 last=1");
    come_back(&w, 1, false);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/2 isr= elr= last=1");
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/3 isr=1 recovering");
    /* After a shutdown in order it has everything. */
    world_alter_isr(&w, t, 0, "1");
    world_beat(&w, 1, (struct beat){.want_shut_down = true});
    world_fence(&w, 1);
    come_back(&w, 1, true);
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/4/6 isr=1");
    world_fini(&w);
}
END_TEST

/* KAFKA-18635: restarts of both kinds are told apart, also for a broker that nobody has missed. */
START_TEST(a_restart_is_clean_or_not)
{
    struct world w;
    set_up(&w);
    struct uuid t = topic_of_three(&w);
    world_fence(&w, 3);
    come_back(&w, 2, true);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/2 isr=1 elr=2 last=");
    come_back(&w, 2, false);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/3 isr=1");
    /* The retry of a registration changes nothing. */
    unfence(&w, 2);
    world_alter_isr(&w, t, 0, "1,2");
    const struct uuid same = metadata_broker(w.image, 2)->incarnation_id;
    ck_assert_int_eq(world_register(&w, 2, NULL, same, false), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/4 isr=1,2");
    world_fini(&w);
}
END_TEST

START_TEST(enough_members_need_nobody_else)
{
    struct world w;
    set_up(&w);
    struct uuid t = topic_of_three(&w);
    world_fence(&w, 3);
    world_fence(&w, 2);
    unfence(&w, 3);
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1,3"), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/3 isr=1,3");
    world_fini(&w);
}
END_TEST

START_TEST(who_is_unregistered_is_not_eligible)
{
    struct world w;
    struct uuid t = lose_all(&w);
    struct wire_unregister_broker_request request = {.broker_id = 2};
    struct decision *out = world_begin(&w);
    struct decide_input in = world_input(&w);
    decide_unregister_broker(&in, &request, out);
    world_apply(&w);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/5 isr=1 recovering");
    world_fini(&w);
}
END_TEST

/* KAFKA-16540: whoever was eligible may have missed what one replica alone acknowledges now. */
START_TEST(another_number_ends_eligibility)
{
    struct world w;
    set_up(&w);
    struct uuid t = topic_of_three(&w);
    struct uuid u = world_topic(&w, "u", "1,2,3");
    world_fence(&w, 3);
    world_fence(&w, 2);
    ck_assert_str_eq(world_show(&w, u, 0), "1/0/2 isr=1 elr=2 last=");
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_TOPIC, "t", SET, "1"), 0);
    ck_assert_uint_eq(w.decision.count, 2);
    ck_assert(w.decision.joined[1]);
    ck_assert_int_eq(w.decision.records[1].type, METADATA_RECORD_CLEAR_ELR);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/3 isr=1");
    ck_assert_str_eq(world_show(&w, u, 0), "1/0/2 isr=1 elr=2 last=");
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_TOPIC, "t", SET, "1"), 0);
    ck_assert_uint_eq(w.decision.count, 0);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "1"), 0);
    ck_assert_str_eq(world_show(&w, u, 0), "1/0/3 isr=1");
    world_fini(&w);
}
END_TEST

/* Nothing can have been acknowledged since: they are the only ones that can ever lead. */
START_TEST(without_an_isr_they_stay_eligible)
{
    struct world w;
    struct uuid t = lose_all(&w);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "1"), 0);
    for (size_t i = 1; i < w.decision.count; i++) {
        ck_assert(w.decision.joined[i]);
    }
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/6 isr= elr=2 last=1");
    come_back(&w, 2, true);
    unfence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "2/2/7 isr=2");
    world_fini(&w);
}
END_TEST

static int set_level(struct world *w, const char *feature, int16_t level)
{
    bool is_lower = level < metadata_feature_level(w->image, slice_str(feature));
    struct wire_update_features_request_feature_updates one = {.feature = slice_str(feature),
                                                               .max_version_level = level,
                                                               .upgrade_type =
                                                                   level > 0 && !is_lower ? 1 : 2};
    struct wire_update_features_request request = {.feature_updates = &one,
                                                   .feature_updates_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    in.api_version = 2;
    decide_update_features(&in, &w->quorum, &request, out);
    world_apply(w);
    return ((struct wire_update_features_response *)out->response)->error_code;
}

/* KAFKA-18062: all nodes mean the same number. */
START_TEST(the_number_is_that_of_the_cluster)
{
    struct world w;
    set_up(&w);
    ck_assert_int_eq(set_level(&w, METADATA_DEFAULTS_FEATURE, 0), 0);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "1", SET, "2"), ERR_INVALID_CONFIG);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "1", DELETE, NULL), 0);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "2"), 0);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", DELETE, NULL), ERR_INVALID_CONFIG);
    /* The old form keeps it, too. */
    struct wire_alter_configs_request_resources one = {.resource_type = METADATA_CONFIG_BROKER,
                                                       .resource_name = slice_str("")};
    struct wire_alter_configs_request request = {.resources = &one, .resources_count = 1};
    struct decision *out = world_begin(&w);
    struct decide_input in = world_input(&w);
    decide_alter_configs(&in, &request, out);
    ck_assert_int_eq(((struct wire_alter_configs_response *)out->response)->responses[0].error_code,
                     0);
    ck_assert_uint_eq(out->count, 0);
    /* This controller's own file does not count. */
    world_set(&w, "min.insync.replicas=7");
    in = world_input(&w);
    ck_assert_int_eq(decide_min_isr(&in, slice_str("t")), 2);
    world_fini(&w);
}
END_TEST

static struct slice cluster_number(const struct world *w)
{
    return metadata_config_get(w->image, METADATA_CONFIG_BROKER, slice_str(""),
                               slice_str("min.insync.replicas"));
}

static int switch_to(struct world *w, int16_t level)
{
    return set_level(w, METADATA_ELR_FEATURE, level);
}

START_TEST(switching_on_makes_one_number_of_many)
{
    struct world w;
    world_init(&w, 1);
    world_set(&w, "min.insync.replicas=2");
    world_broker(&w, 1, NULL);
    world_broker(&w, 2, NULL);
    struct uuid t = world_topic(&w, "t", "1,2");
    struct uuid u = world_topic(&w, "u", "1");
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "1", SET, "3"), 0);
    world_fence(&w, 2);
    world_fence(&w, 1);
    ck_assert_str_eq(world_show(&w, u, 0), "-1/1/1 isr=1");
    ck_assert_int_eq(switch_to(&w, 1), 0);
    for (size_t i = 1; i < w.decision.count; i++) {
        ck_assert(w.decision.joined[i]);
    }
    ck_assert(slice_eq_str(cluster_number(&w), "2"));
    ck_assert_ptr_null(metadata_config_resource(w.image, METADATA_CONFIG_BROKER, slice_str("1")));
    /* What was there before goes on: the last one of an ISR leads when it comes back, clean… */
    w.clean = true;
    come_back(&w, 1, true);
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/4 isr=1");
    world_fini(&w);
}
END_TEST

/* Returns whether a log that begins with this setting, on a controller whose file has a minimum of
 * 2, gets `expected` as the cluster's minimum. */
static bool begins_with(struct metadata_config_record config, const char *expected)
{
    struct world w;
    struct buf value = {0};
    world_init_with(&w, 1, true);
    world_set(&w, "min.insync.replicas=2");
    metadata_record_encode(
        &(struct metadata_record){.type = METADATA_RECORD_CONFIG, .config = config}, &value);
    struct slice record = buf_slice(&value);
    const struct metadata_image *empty = metadata_image_new(slice_str(CLUSTER_ID));
    struct decision *out = world_begin(&w);
    struct decide_input in = world_input(&w);
    in.image = empty;
    decide_begin(&in, &(struct decide_beginning){.records = &record, .count = 1, .cut_off = empty},
                 out);
    struct slice last = SLICE_NULL;
    for (size_t i = 0; i < out->count; i++) {
        const struct metadata_record *r = &out->records[i];
        if (r->type == METADATA_RECORD_CONFIG && r->config.resource_name.len == 0 &&
            slice_eq_str(r->config.name, DECIDE_MIN_ISR)) {
            last = r->config.value;
        }
    }
    bool is_expected = slice_eq_str(last, expected);
    metadata_image_unref(empty);
    buf_fini(&value);
    world_fini(&w);
    return is_expected;
}

START_TEST(the_minimum_of_the_bootstrap_snapshot_wins_over_the_file)
{
    struct metadata_config_record config = {METADATA_CONFIG_BROKER, slice_str(""),
                                            slice_str(DECIDE_MIN_ISR), slice_str("3")};
    ck_assert(begins_with(config, "3"));
    config.resource_name = slice_str("1");
    ck_assert(begins_with(config, "2"));
    config.resource_name = slice_str("");
    config.name = slice_str("num.io.threads");
    ck_assert(begins_with(config, "2"));
}
END_TEST

START_TEST(a_partition_of_before_survives_a_crash)
{
    struct world w;
    world_init(&w, 1);
    world_broker(&w, 1, NULL);
    struct uuid t = world_topic(&w, "t", "1");
    world_fence(&w, 1);
    ck_assert_int_eq(switch_to(&w, 1), 0);
    come_back(&w, 1, false);
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/3 isr=1 recovering");
    world_fini(&w);
}
END_TEST

/* Each partition cleans itself with its next change; those without an ISR still need the field. */
START_TEST(switching_off)
{
    struct world w;
    struct uuid t = lose_all(&w);
    struct uuid u = world_topic(&w, "u", "1");
    ck_assert_int_eq(switch_to(&w, 0), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/4 isr= elr=2 last=1");
    come_back(&w, 2, true);
    unfence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "2/2/5 isr=2");
    world_fence(&w, 1);
    ck_assert_str_eq(world_show(&w, u, 0), "-1/1/1 isr=1");
    world_fini(&w);
}
END_TEST

/* Files of brokers alone have said so until now, and still do (the first one that registers). */
START_TEST(the_first_broker_says_which_number)
{
    struct world w;
    world_init_with(&w, 1, true);
    world_broker(&w, 1, NULL);
    ck_assert(slice_is_null(cluster_number(&w)));
    w.min_isr = 2;
    world_broker(&w, 2, NULL);
    ck_assert(slice_eq_str(cluster_number(&w), "2"));
    w.min_isr = 3;
    world_broker(&w, 3, NULL);
    ck_assert(slice_eq_str(cluster_number(&w), "2"));
    world_fini(&w);
}
END_TEST

/* It comes back with the number in its file, and others wait for it. */
START_TEST(a_number_that_comes_with_a_broker_leaves_who_is_eligible)
{
    struct world w;
    set_up(&w);
    struct uuid t = world_topic(&w, "t", "1,2");
    struct uuid u = world_topic(&w, "u", "3");
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1"), 0);
    world_fence(&w, 1);
    world_fence(&w, 3);
    w.min_isr = 2;
    come_back(&w, 1, true);
    ck_assert(slice_eq_str(cluster_number(&w), "2"));
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/4 isr= elr=1 last=1");
    ck_assert_str_eq(world_show(&w, u, 0), "-1/1/3 isr= elr=3 last=3");
    come_back(&w, 1, false);
    unfence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/6 isr=1 recovering");
    world_fini(&w);
}
END_TEST

/* ---- other disks ---- */

static const struct uuid new_dir = {77, 1};

/* Broker 1 tells that its replica is in there. */
static void settle(struct world *w, struct uuid topic)
{
    struct wire_assign_replicas_to_dirs_request_directories_topics_partitions partition = {0};
    struct wire_assign_replicas_to_dirs_request_directories_topics one = {
        .topic_id = topic, .partitions = &partition, .partitions_count = 1};
    struct wire_assign_replicas_to_dirs_request_directories in_dir = {
        .id = new_dir, .topics = &one, .topics_count = 1};
    struct wire_assign_replicas_to_dirs_request assign = {.broker_id = 1,
                                                          .broker_epoch =
                                                              metadata_broker(w->image, 1)->epoch,
                                                          .directories = &in_dir,
                                                          .directories_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_assign_replicas_to_dirs(&in, &assign, out);
    world_apply(w);
}

/* Broker 1 comes back with an empty disk, and makes its replica there. */
static void come_back_empty(struct world *w, struct uuid topic)
{
    struct uuid dir = new_dir;
    struct wire_broker_registration_request_features features[] = WORLD_FEATURES;
    struct wire_broker_registration_request request;
    struct slice why;
    wire_init(&wire_msg_broker_registration_request, &request);
    request.broker_id = 1;
    request.cluster_id = slice_str(CLUSTER_ID);
    request.incarnation_id = (struct uuid){1, prng_next(&w->prng)};
    request.features = features;
    request.features_count = ARRAY_LEN(features);
    request.log_dirs = &dir;
    request.log_dirs_count = 1;
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    in.api_version = 4;
    decide_register_broker(&in, &request, false, out, &why);
    world_apply(w);
    unfence(w, 1);
    settle(w, topic);
}

/* The last leader has the longest log, but not on a disk that is new: the others have more. */
START_TEST(a_last_leader_without_its_disk_does_not_lead)
{
    struct world w;
    set_up(&w);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "1"), 0);
    struct uuid t = world_topic(&w, "t", "1,2,3");
    struct uuid u = world_topic(&w, "u", "1");
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1"), 0);
    world_fence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/2 isr= elr=1 last=1");
    come_back_empty(&w, t);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/4 isr=");
    /* Nobody has more of this one. */
    settle(&w, u);
    ck_assert_str_eq(world_show(&w, u, 0), "1/2/3 isr=1 recovering");
    world_fini(&w);
}
END_TEST

START_TEST(a_replica_in_an_offline_directory_does_not_join_the_isr)
{
    struct world w;
    set_up(&w);
    struct uuid t = world_topic(&w, "t", "2,1,3");
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "2,3"), 0);
    settle(&w, t); /* in a directory that broker 1 has not registered */
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "2,3,1"), ERR_INELIGIBLE_REPLICA);
    come_back_empty(&w, t);
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "2,3,1"), 0);
    world_fini(&w);
}
END_TEST

/* ---- moves ---- */

static int move(struct world *w, const char *topic, const char *to)
{
    int32_t ids[METADATA_REPLICAS_MAX];
    struct wire_alter_partition_reassignments_request_topics_partitions partition = {
        .replicas = ids, .replicas_count = (int32_t)world_ids(to, ids)};
    struct wire_alter_partition_reassignments_request_topics one = {
        .name = slice_str(topic), .partitions = &partition, .partitions_count = 1};
    struct wire_alter_partition_reassignments_request request = {
        .allow_replication_factor_change = true, .topics = &one, .topics_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_alter_reassignments(&in, &request, out);
    world_apply(w);
    const struct wire_alter_partition_reassignments_response *response = out->response;
    return response->responses[0].partitions[0].error_code;
}

START_TEST(the_default_minimum_follows_the_replicas_and_the_level)
{
    struct world w;
    set_up(&w);
    struct uuid t = world_topic(&w, "t", "1,2,3");
    struct uuid two = world_topic(&w, "two", "1,2");
    world_fence(&w, 3);
    world_fence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "1/0/2 isr=1 elr=2 last=");
    ck_assert_str_eq(world_show(&w, two, 0), "1/0/1 isr=1");
    for (int16_t level = 1; level <= 2; level++) { /* these have the same minimum */
        ck_assert_int_eq(set_level(&w, METADATA_DEFAULTS_FEATURE, level), 0);
        ck_assert_uint_eq(partition_of(w.image, t, 0)->elr_count, 1);
    }
    ck_assert_int_eq(set_level(&w, METADATA_DEFAULTS_FEATURE, 0), 0);
    ck_assert_uint_eq(partition_of(w.image, t, 0)->elr_count, 0); /* broker 1 commits alone */
    ck_assert(slice_is_null(metadata_config_get(w.image, METADATA_CONFIG_BROKER, slice_str(""),
                                                slice_str("min.insync.replicas"))));
    world_fini(&w);
}
END_TEST

/* Broker 1 commits alone until the move ends, so 2 is not eligible when it leaves the ISR. */
START_TEST(adding_replicas_do_not_raise_the_minimum)
{
    for (int16_t level = 0; level <= 1; level++) {
        struct world w;
        set_up(&w);
        ck_assert_int_eq(set_level(&w, METADATA_DEFAULTS_FEATURE, level), 0);
        ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "2"), 0);
        struct uuid t = world_topic(&w, "t", "1");
        ck_assert_int_eq(move(&w, "t", "1,2,3"), 0);
        ck_assert_int_eq(world_alter_isr(&w, t, 0, "1,2"), 0);
        world_fence(&w, 2);
        ck_assert_uint_eq(partition_of(w.image, t, 0)->elr_count, level == 0 ? 1 : 0);
        world_fini(&w);
    }
}
END_TEST

/* A partition whose brokers are dead can be given others, which wait with it. */
START_TEST(a_partition_without_an_isr_moves)
{
    struct world w;
    struct uuid t = lose_all(&w);
    world_broker(&w, 4, NULL);
    ck_assert_int_eq(move(&w, "t", "2,4"), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "-1/1/5 isr= elr=2 last=1");
    come_back(&w, 2, true);
    unfence(&w, 2);
    ck_assert_str_eq(world_show(&w, t, 0), "2/2/6 isr=2");
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "2,4"), 0);
    ck_assert_uint_eq(partition_of(w.image, t, 0)->replica_count, 2);
    world_fini(&w);
}
END_TEST

/* 1 may have lost its power already, and nobody knows. */
START_TEST(who_has_everything_is_not_let_go)
{
    struct world w;
    set_up(&w);
    struct uuid t = topic_of_three(&w);
    world_fence(&w, 3);
    world_fence(&w, 2);
    unfence(&w, 2);
    ck_assert_int_eq(move(&w, "t", "1"), 0);
    ck_assert_uint_eq(partition_of(w.image, t, 0)->removing_count, 2);
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1,2"), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "1/1/4 isr=1");
    /* A dead one holds nothing up. */
    struct uuid u = world_topic(&w, "u", "1,2");
    world_fence(&w, 2);
    ck_assert_int_eq(move(&w, "u", "1"), 0);
    ck_assert_str_eq(world_show(&w, u, 0), "1/1/2 isr=1");
    world_fini(&w);
}
END_TEST

/* 3 leads alone; who is eligible besides is dead, and may come back without its end. */
START_TEST(a_leader_is_not_given_up_for_a_dead_replica)
{
    struct world w;
    set_up(&w);
    ck_assert_int_eq(alter(&w, METADATA_CONFIG_BROKER, "", SET, "2"), 0);
    world_broker(&w, 4, NULL);
    struct uuid t = world_topic(&w, "t", "1,2");
    ck_assert_int_eq(move(&w, "t", "3,4"), 0);
    ck_assert_int_eq(world_alter_isr(&w, t, 0, "1,2,3"), 0);
    world_fence(&w, 2);
    world_fence(&w, 1);
    ck_assert_str_eq(world_show(&w, t, 0), "3/1/4 isr=3 elr=1 last=");
    world_config(&w, "t", "unclean.leader.election.enable", "true"); /* one copy may be left */
    ck_assert_int_eq(move(&w, "t", "1,2"), ERR_INVALID_REPLICA_ASSIGNMENT);
    ck_assert_str_eq(world_show(&w, t, 0), "3/1/4 isr=3 elr=1 last=");
    /* It can take over at once when it is there. */
    unfence(&w, 1);
    ck_assert_int_eq(move(&w, "t", "1,2"), 0);
    ck_assert_str_eq(world_show(&w, t, 0), "1/2/5 isr=1");
    world_fini(&w);
}
END_TEST

UNIT_MAIN("elr", who_has_everything_is_waited_for, with_nobody_eligible_the_last_leader_leads,
          the_former_elr_lasts_until_records_can_be_committed, a_fenced_last_leader_does_not_lead,
          a_single_replica_survives_its_crash, a_restart_is_clean_or_not,
          enough_members_need_nobody_else, who_is_unregistered_is_not_eligible,
          another_number_ends_eligibility, without_an_isr_they_stay_eligible,
          the_number_is_that_of_the_cluster, switching_on_makes_one_number_of_many,
          the_minimum_of_the_bootstrap_snapshot_wins_over_the_file,
          a_partition_of_before_survives_a_crash, switching_off,
          the_default_minimum_follows_the_replicas_and_the_level,
          adding_replicas_do_not_raise_the_minimum, a_partition_without_an_isr_moves,
          who_has_everything_is_not_let_go, a_leader_is_not_given_up_for_a_dead_replica,
          a_last_leader_without_its_disk_does_not_lead,
          a_replica_in_an_offline_directory_does_not_join_the_isr,
          a_number_that_comes_with_a_broker_leaves_who_is_eligible,
          the_first_broker_says_which_number)
