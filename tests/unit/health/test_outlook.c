/* What is announced before a cluster gets craft's defaults. */
#include "health/outlook.h"
#include "metadata/settings/settings.h"
#include "proto/kafka/diagnosis.h"
#include "tests/unit/health/site.h"

static struct site s;
static struct wire_describe_configs_response_results_configs entry;
static struct wire_describe_configs_response_results settings = {.configs = &entry,
                                                                 .configs_count = 1};

static void begin(const char *name, const char *value, enum settings_source source)
{
    site_init(&s, SEPARATE);
    entry = (struct wire_describe_configs_response_results_configs){
        .name = slice_str(name), .value = slice_str(value), .config_source = (int8_t)source};
    for (size_t i = 0; i < ARRAY_LEN(s.brokers); i++) {
        s.brokers[i].settings = &settings;
    }
}

static bool says(bool removes_leftover, const char *words)
{
    struct arena arena = {0};
    struct health_report report = {.arena = &arena};
    struct buf out = {0};
    health_outlook(&(struct health_site){.facts = &s.facts, .removes_leftover = removes_leftover},
                   &report);
    health_outlook_print(&report, &out);
    bool is_said = strstr(arena_str(&arena, buf_slice(&out)), words) != NULL;
    buf_fini(&out);
    arena_fini(&arena);
    return is_said;
}

START_TEST(only_a_minimum_that_no_file_has_is_a_leftover)
{
    begin(HEALTH_MIN_ISR, "2", SETTINGS_SOURCE_CLUSTER);
    s.partition.values[HEALTH_ONE_DISK].source = SETTINGS_SOURCE_CLUSTER;
    ck_assert(!says(true, "cluster-wide") && !says(true, "orders"));
    entry.value = slice_str("1");
    ck_assert(says(true, "is removed") && says(true, "orders"));
    ck_assert(says(false, "config unset defaults") && !says(false, "orders"));
    s.partition.values[HEALTH_ONE_DISK].source = SETTINGS_SOURCE_TOPIC;
    ck_assert(!says(true, "orders"));
    struct wire_describe_configs_response_results_configs_synonyms file = {
        .name = entry.name, .value = entry.value, .source = SETTINGS_SOURCE_STATIC};
    entry.synonyms = &file;
    entry.synonyms_count = 1;
    ck_assert(!health_minimum_is_leftover(&s.facts));
}
END_TEST

START_TEST(opting_out_takes_slow_syncs_and_many_logs)
{
    static struct health_partition many[1000];
    struct wire_condition sync = {WIRE_CONDITION_SYNC_TIME, 25, slice_str("/data")};
    const char *line = "config set defaults log.flush.interval.messages=9223372036854775807";
    begin("log.flush.interval.messages", "5", SETTINGS_SOURCE_DEFAULT);
    ck_assert(says(false, "was not measured"));
    s.stats[1].conditions = &sync;
    s.stats[1].conditions_count = 1;
    ck_assert(says(false, "takes 25 ms") && !says(false, line));
    for (size_t i = 0; i < ARRAY_LEN(many); i++) {
        many[i] = s.partition;
    }
    s.facts.partitions = many;
    s.facts.partition_count = ARRAY_LEN(many);
    ck_assert(says(false, line));
    sync.value = 4;
    ck_assert(!says(false, line));
    entry.config_source = SETTINGS_SOURCE_STATIC;
    ck_assert(!says(false, "a sync") && !says(false, "twice"));
}
END_TEST

START_TEST(the_delivery_limit_concerns_only_a_site_with_queues)
{
    begin("group.share.delivery.count.limit", "5", SETTINGS_SOURCE_DEFAULT);
    ck_assert(!says(false, "five deliveries"));
    s.partition.topic = slice_str("__share_group_state");
    ck_assert(says(false, "five deliveries"));
    entry.config_source = SETTINGS_SOURCE_STATIC;
    ck_assert(!says(false, "five deliveries"));
}
END_TEST

START_TEST(a_refusal_of_new_topics_is_foreseen)
{
    begin("craft.drained.brokers", "", SETTINGS_SOURCE_DEFAULT);
    ck_assert(!says(false, "refused"));
    entry.value = slice_str("3");
    ck_assert(says(false, "only 2 broker(s)") && says(false, "an existing topic has"));
    begin("offsets.topic.replication.factor", "3", SETTINGS_SOURCE_DEFAULT);
    s.facts.broker_count = s.partition.replicas.count = 1;
    s.facts.source = &s.brokers[0];
    ck_assert(says(false, "the quorum has that many voters"));
    s.partition.topic = slice_str("__consumer_offsets");
    ck_assert(!says(false, "refused"));
    s.partition.topic = slice_str("orders");
    entry.value = slice_str("1");
    entry.config_source = SETTINGS_SOURCE_STATIC;
    ck_assert(!says(false, "refused"));
    s.voters[0].id = 1;
    ck_assert(says(false, "is one of that many voters"));
}
END_TEST

UNIT_MAIN("outlook", a_refusal_of_new_topics_is_foreseen,
          the_delivery_limit_concerns_only_a_site_with_queues,
          only_a_minimum_that_no_file_has_is_a_leftover, opting_out_takes_slow_syncs_and_many_logs)
