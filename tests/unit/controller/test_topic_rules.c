/* The topic rules, on every way to create, change or delete a topic. */
#include "tests/unit/controller/world.h"

#include "controller/decide/configs.h"
#include "controller/decide/partitions.h"
#include "controller/decide/reassign.h"
#include "metadata/record/format.h"
#include "metadata/settings/topic_rules.h"

#define RULE "craft.topic.rule."

static struct world w;
static struct decide_input in;
static struct uuid old_id;

/* The topic "old" is older than the rules, and breaks all of them. */
static void set_up(void)
{
    world_init(&w, 1);
    for (int32_t id = 1; id <= 4; id++) {
        world_broker(&w, id, NULL);
    }
    old_id = world_topic(&w, "old", "1,2;2,3;3,4");
    world_topic(&w, "app.t", "1,2,3,4");
    world_config(&w, "old", "retention.ms", "-1");
    world_set(&w, RULE "name.pattern=app\\..+|tmp");
    world_set(&w, RULE "protected.pattern=ol|old|__.*");
    world_set(&w, RULE "max.partitions=2");
    world_set(&w, RULE "min.replication.factor=3");
    world_set(&w, RULE "config.ranges=retention.ms=5|1000..2000, cleanup.policy = delete,"
                       "min.cleanable.dirty.ratio=0.25..,preallocate=false");
}

static struct decision *begin(void)
{
    struct decision *out = world_begin(&w);
    in = world_input(&w);
    return out;
}

/* `rule` is the one that refuses; NULL: none does. Nothing is applied. */
static void expect(int16_t code, struct slice message, const char *rule)
{
    const char *text = arena_str(&w.arena, message.len == 0 ? slice_str("") : message);
    ck_assert_msg(code == (rule == NULL ? ERR_NONE : ERR_POLICY_VIOLATION), "%d %s", code, text);
    ck_assert_msg(rule == NULL || (strstr(text, rule) != NULL && w.decision.count == 0), "%s",
                  text);
}

static void create(struct wire_create_topics_request_topics topic, const char *rule)
{
    for (int validates = 0; validates < 2; validates++) {
        struct wire_create_topics_request request = {
            .topics = &topic, .topics_count = 1, .validate_only = validates};
        decide_create_topics(&in, &request, begin());
        const struct wire_create_topics_response *response = w.decision.response;
        expect(response->topics[0].error_code, response->topics[0].error_message, rule);
    }
}

static struct wire_create_topics_request_topics placed(const char *name, int32_t partitions,
                                                       int16_t factor)
{
    return (struct wire_create_topics_request_topics){
        .name = slice_str(name), .num_partitions = partitions, .replication_factor = factor};
}

START_TEST(a_new_topic_obeys_them)
{
    set_up();
    create(placed("my.app.x", 2, 3), RULE "name.pattern");
    create(placed("tmp2", 2, 3), RULE "name.pattern");
    create(placed("__mine", 2, 3), RULE "name.pattern");
    create(placed("app.x", 3, 3), RULE "max.partitions=2");
    create(placed("app.x", 2, 2), RULE "min.replication.factor=3");
    create(placed("app.x", -1, -1), NULL); /* as by auto-creation */
    world_set(&w, "default.replication.factor=1");
    create(placed("app.x", -1, -1), RULE "min.replication.factor");
    create(placed("app.x", 2, 3), NULL);
    create(placed("__consumer_offsets", 50, 1), NULL);
    int32_t ids[] = {1, 2, 3};
    for (int32_t i = 0; i < 4; i++) {
        struct wire_create_topics_request_topics_assignments assignments[3];
        struct wire_create_topics_request_topics topic = placed("tmp", -1, -1);
        for (int32_t k = 0; k < 3; k++) {
            assignments[k] = (struct wire_create_topics_request_topics_assignments){
                .partition_index = k, .broker_ids = ids, .broker_ids_count = 3 - i % 2};
        }
        topic.assignments = assignments;
        topic.assignments_count = 2 + i / 2;
        create(topic, i >= 2 ? "max.partitions" : i == 1 ? "min.replication.factor" : NULL);
    }
    world_fini(&w);
}
END_TEST

static void add_partitions(int32_t count, bool assigns, bool validates, const char *rule)
{
    int32_t ids[] = {1, 2, 3, 4};
    struct wire_create_partitions_request_topics_assignments assignments[2] = {
        {.broker_ids = ids, .broker_ids_count = 4}, {.broker_ids = ids, .broker_ids_count = 4}};
    struct wire_create_partitions_request_topics topic = {.name = slice_str("app.t"),
                                                          .count = count,
                                                          .assignments = assignments,
                                                          .assignments_count =
                                                              assigns ? count - 1 : -1};
    struct wire_create_partitions_request request = {
        .topics = &topic, .topics_count = 1, .validate_only = validates};
    decide_create_partitions(&in, &request, begin());
    const struct wire_create_partitions_response *response = w.decision.response;
    expect(response->results[0].error_code, response->results[0].error_message, rule);
}

START_TEST(partitions_are_added_up_to_the_limit)
{
    set_up();
    for (int i = 0; i < 4; i++) {
        add_partitions(3, i % 2, i / 2, RULE "max.partitions");
        add_partitions(2, i % 2, i / 2, NULL);
    }
    world_fini(&w);
}
END_TEST

static void reassign(const char *name, const char *target, const char *rule)
{
    int32_t ids[4];
    struct wire_alter_partition_reassignments_request_topics_partitions partition = {
        .replicas = ids, .replicas_count = (int32_t)world_ids(target, ids)};
    struct wire_alter_partition_reassignments_request_topics topic = {
        .name = slice_str(name), .partitions = &partition, .partitions_count = 1};
    struct wire_alter_partition_reassignments_request request = {
        .allow_replication_factor_change = true, .topics = &topic, .topics_count = 1};
    decide_alter_reassignments(&in, &request, begin());
    const struct wire_alter_partition_reassignments_response *response = w.decision.response;
    expect(response->responses[0].partitions[0].error_code,
           response->responses[0].partitions[0].error_message, rule);
}

START_TEST(a_reassignment_does_not_lower_the_replicas_below_the_limit)
{
    set_up();
    reassign("app.t", "1,2", RULE "min.replication.factor");
    reassign("old", "1", RULE "min.replication.factor");
    reassign("app.t", "1,2,3", NULL);
    reassign("old", "3,4", NULL);
    world_apply(&w);
    reassign("old", "3", RULE "min.replication.factor");
    reassign("old", "1,4", NULL);
    world_fini(&w);
}
END_TEST

static const struct wire_incremental_alter_configs_response_responses *
alter(int8_t type, const char *name, struct metadata_config_change change)
{
    static struct wire_incremental_alter_configs_request_resources_configs config;
    config = (struct wire_incremental_alter_configs_request_resources_configs){
        change.name, (int8_t)change.op, change.value};
    struct wire_incremental_alter_configs_request_resources resource = {.resource_type = type,
                                                                        .resource_name =
                                                                            slice_str(name),
                                                                        .configs = &config,
                                                                        .configs_count = 1};
    struct wire_incremental_alter_configs_request request = {.resources = &resource,
                                                             .resources_count = 1};
    decide_incremental_alter_configs(&in, &request, begin());
    return ((const struct wire_incremental_alter_configs_response *)w.decision.response)->responses;
}

static void alter_topic(const char *topic, struct metadata_config_change change, const char *rule)
{
    const struct wire_incremental_alter_configs_response_responses *result =
        alter(METADATA_CONFIG_TOPIC, topic, change);
    expect(result->error_code, result->error_message, rule);
}

static struct metadata_config_change set(const char *name, const char *value)
{
    return (struct metadata_config_change){slice_str(name), METADATA_CONFIG_SET, slice_str(value)};
}

static void replace_configs(const char *topic, struct metadata_config_change change,
                            const char *rule)
{
    struct wire_alter_configs_request_resources_configs config = {change.name, change.value};
    struct wire_alter_configs_request_resources resource = {.resource_type = METADATA_CONFIG_TOPIC,
                                                            .resource_name = slice_str(topic),
                                                            .configs = &config,
                                                            .configs_count = 1};
    for (int validates = 0; validates < 2; validates++) {
        struct wire_alter_configs_request request = {
            .resources = &resource, .resources_count = 1, .validate_only = validates};
        decide_alter_configs(&in, &request, begin());
        const struct wire_alter_configs_response *response = w.decision.response;
        expect(response->responses[0].error_code, response->responses[0].error_message, rule);
    }
}

START_TEST(settings_stay_in_their_ranges)
{
    static const struct {
        const char *name;
        const char *value;
        bool is_allowed;
    } cases[] = {{"retention.ms", "999", false},     {"retention.ms", "2001", false},
                 {"retention.ms", "-1", false},      {"cleanup.policy", "delete,compact", false},
                 {"cleanup.policy", "", false},      {"min.cleanable.dirty.ratio", "0.2", false},
                 {"preallocate", "TRUE", false},     {"retention.ms", "5", true},
                 {"retention.ms", " 1000", true},    {"retention.ms", "2000", true},
                 {"cleanup.policy", "delete", true}, {"min.cleanable.dirty.ratio", "1", true},
                 {"preallocate", "False", true},     {"retention.bytes", "7", true}};
    set_up();
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const char *rule = cases[i].is_allowed ? NULL : RULE "config.ranges";
        struct metadata_config_change change = set(cases[i].name, cases[i].value);
        struct wire_create_topics_request_topics_configs config = {change.name, change.value};
        struct wire_create_topics_request_topics topic = placed("tmp", 1, 3);
        topic.configs = &config;
        topic.configs_count = 1;
        create(topic, rule);
        alter_topic("app.t", change, rule);
        replace_configs("app.t", change, rule);
    }
    struct metadata_config_change change = set("cleanup.policy", "compact");
    change.op = METADATA_CONFIG_APPEND;
    alter_topic("app.t", change, RULE "config.ranges");
    replace_configs("old", set("retention.ms", "-1"), NULL);
    replace_configs("old", set("retention.bytes", "7"), NULL);
    world_fini(&w);
}
END_TEST

static void delete (const char *name, struct uuid id, const char *rule)
{
    struct slice text = slice_str(name);
    struct wire_delete_topics_request_topics topic = {.name = text, .topic_id = id};
    struct wire_delete_topics_request request = {
        .topics = &topic, .topics_count = 1, .topic_names = &text, .topic_names_count = 1};
    for (int16_t version = name == NULL ? 6 : 5; version <= 6; version++) {
        struct decision *out = begin();
        in.api_version = version;
        decide_delete_topics(&in, &request, out);
        const struct wire_delete_topics_response *response = out->response;
        expect(response->responses[0].error_code, response->responses[0].error_message, rule);
    }
}

START_TEST(a_protected_topic_stays_until_the_rule_is_lifted)
{
    set_up();
    delete ("old", UUID_ZERO, RULE "protected.pattern");
    delete (NULL, old_id, RULE "protected.pattern");
    delete ("app.t", UUID_ZERO, NULL);
    struct metadata_config_change lift = set(RULE "protected.pattern", "ol");
    ck_assert_int_eq(alter(METADATA_CONFIG_BROKER, "1", lift)->error_code, ERR_INVALID_REQUEST);
    ck_assert_int_eq(alter(METADATA_CONFIG_BROKER, "", lift)->error_code, ERR_NONE);
    world_apply(&w);
    delete (NULL, old_id, NULL);
    world_fini(&w);
}
END_TEST

START_TEST(a_list_protects_each_item_and_a_mistyped_one_everything)
{
    set_up();
    world_set(&w, RULE "protected.pattern=billing.*, old");
    delete ("old", UUID_ZERO, "it is protected");
    delete ("app.t", UUID_ZERO, NULL);
    struct metadata_config_change quoted = set(RULE "protected.pattern", "\"old\"");
    ck_assert_int_eq(alter(METADATA_CONFIG_BROKER, "", quoted)->error_code, ERR_INVALID_CONFIG);
    world_set(&w, RULE "protected.pattern=\"old\"");
    delete ("old", UUID_ZERO, "quotes");
    world_fini(&w);
}
END_TEST

/* Apache Kafka would store them. */
START_TEST(an_invalid_rule_is_refused_and_never_ignored)
{
    static const char *const ranges[] = {
        "retention.ms",    "retention.ms=",     "retention.mss=1",        "retention.ms=..5",
        "retention.ms=1h", "retention.ms=9..1", "retention.ms=1||2",      "=1",
        "preallocate=|",   "retention.ms=0.5",  "log.retention.ms=1..10", "retention.ms=1..2..3"};
    set_up();
    ck_assert_int_eq(alter(METADATA_CONFIG_BROKER, "", set(RULE "name.pattern", "("))->error_code,
                     ERR_INVALID_CONFIG);
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++) {
        struct metadata_config_change change = set(RULE "config.ranges", ranges[i]);
        ck_assert_msg(alter(METADATA_CONFIG_BROKER, "", change)->error_code == ERR_INVALID_CONFIG,
                      "%s", ranges[i]);
        decision_add(begin(), METADATA_RECORD_CONFIG)->config = (struct metadata_config_record){
            METADATA_CONFIG_BROKER, slice_str(""), change.name, change.value};
        world_apply(&w);
        alter_topic("app.t", set("retention.ms", "1000"), "the rule is invalid");
    }
    world_fini(&w);
}
END_TEST

START_TEST(a_pattern_that_takes_too_long_protects)
{
    const char *name = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa.";
    world_init(&w, 1);
    world_broker(&w, 1, NULL);
    world_topic(&w, name, "1");
    world_set(&w, RULE "protected.pattern=(a|aa)+|a+\\.");
    delete (name, UUID_ZERO, "it is protected");
    world_set(&w, RULE "protected.pattern=(a|aa)+\\1");
    delete (name, UUID_ZERO, "too costly");
    delete (name, UUID_ZERO, RULE "protected.pattern");
    world_fini(&w);
}
END_TEST

START_TEST(only_a_cluster_with_kafka_bypasses_them)
{
    set_up();
    struct settings *none = settings_new();
    ck_assert(!topic_rules_are_bypassed(w.settings, w.image));
    const struct metadata_image *empty = metadata_image_new(slice_str(CLUSTER_ID));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    metadata_delta_format(delta, &(struct metadata_format){.is_kafka = true});
    struct metadata_record level = {
        .type = METADATA_RECORD_FEATURE_LEVEL,
        .feature_level = {slice_str(METADATA_VERSION_FEATURE), METADATA_LEVEL_4_3_IV0}};
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &level), ERR_NONE);
    const struct metadata_image *mixed = metadata_delta_finish(delta);
    ck_assert(topic_rules_are_bypassed(w.settings, mixed));
    ck_assert(!topic_rules_are_bypassed(none, mixed));
    metadata_image_unref(mixed);
    metadata_image_unref(empty);
    settings_free(none);
    world_fini(&w);
}
END_TEST

UNIT_MAIN("topic_rules", a_new_topic_obeys_them, partitions_are_added_up_to_the_limit,
          a_reassignment_does_not_lower_the_replicas_below_the_limit, settings_stay_in_their_ranges,
          a_protected_topic_stays_until_the_rule_is_lifted,
          a_list_protects_each_item_and_a_mistyped_one_everything,
          an_invalid_rule_is_refused_and_never_ignored, a_pattern_that_takes_too_long_protects,
          only_a_cluster_with_kafka_bypasses_them)
