/* Tiered storage in the controller: its feature, CommitRemote, and the settings of tiered topics.
 */
#include "tests/unit/controller/world.h"

#include "controller/decide/configs.h"
#include "controller/decide/remote.h"
#include "metadata/defaults.h"
#include "metadata/way_back.h"

#define POINTER struct wire_commit_remote_request_partitions
#define ENABLE "remote.storage.enable"
#define DELETE "remote.log.delete.on.disable"
#define RECALL "craft.remote.recall"

static void set_level(struct world *w, const char *feature, int16_t level)
{
    decision_add(world_begin(w), METADATA_RECORD_FEATURE_LEVEL)->feature_level =
        (struct metadata_feature_level){slice_str(feature), level};
    world_apply(w);
}

static void set_archive(struct world *w, int32_t generation, bool superseded)
{
    set_level(w, METADATA_REMOTE_FEATURE, 1);
    decision_add(world_begin(w), METADATA_RECORD_ARCHIVE)->archive =
        (struct metadata_archive){{7, 7}, generation, -1, .superseded = superseded};
    world_apply(w);
}

/* ---- the feature ---- */

/* NULL, or why it was refused. */
static const char *enable(struct world *w)
{
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    struct slice why = SLICE_NULL;
    enum err e = decide_remote_enable(&in, &w->quorum, out, &why);
    ck_assert(e == ERR_NONE || out->count == 0);
    world_apply(w);
    return e == ERR_NONE ? NULL : arena_str(&w->arena, why);
}

static int update_feature(struct world *w, const char *name, int16_t level, int8_t type)
{
    struct wire_update_features_request_feature_updates one = {
        .feature = slice_str(name), .max_version_level = level, .upgrade_type = type};
    struct wire_update_features_request request = {.feature_updates = &one,
                                                   .feature_updates_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_update_features(&in, &w->quorum, &request, out);
    world_apply(w);
    return ((const struct wire_update_features_response *)out->response)->error_code;
}

static int16_t remote_level(const struct world *w)
{
    return metadata_feature_level(w->image, slice_str(METADATA_REMOTE_FEATURE));
}

static void expect_not_raised(struct world *w, const char *words)
{
    const char *why = enable(w);
    ck_assert_msg(why != NULL && strstr(why, words) != NULL, "%s", why);
    ck_assert_int_eq(update_feature(w, METADATA_REMOTE_FEATURE, 1, 1), ERR_INVALID_UPDATE_VERSION);
    ck_assert_int_eq(remote_level(w), 0);
}

START_TEST(the_feature_waits_for_nodes_of_older_releases)
{
    struct world w;
    world_init(&w, 1);
    decision_add(world_begin(&w), METADATA_RECORD_REGISTER_BROKER)->register_broker =
        (struct metadata_register_broker){.broker_id = 9, .broker_epoch = 5, .fenced = true};
    world_apply(&w);
    expect_not_raised(&w, "Broker 9");
    decision_add(world_begin(&w), METADATA_RECORD_UNREGISTER_BROKER)->unregister_broker =
        (struct metadata_unregister_broker){9, 5};
    world_apply(&w);

    w.quorum = (struct decide_quorum){.voters = (const int32_t[]){3000, 3001}, .voter_count = 2};
    expect_not_raised(&w, "Controller 3001 has not registered");
    world_level(&w, METADATA_LEVEL_3_6_IV2);
    expect_not_raised(&w, "needs metadata.version 15");
    world_level(&w, METADATA_LEVEL_NEWEST);

    w.quorum.voter_count = 1;
    world_broker(&w, 1, NULL);
    ck_assert_ptr_null(enable(&w));
    ck_assert_int_eq(remote_level(&w), METADATA_REMOTE_LEVEL_HOLDS);
    ck_assert_ptr_null(enable(&w));
    ck_assert_uint_eq(w.decision.count, 0);
    world_fini(&w);
}
END_TEST

START_TEST(a_node_that_would_ignore_holds_is_refused_also_at_level_1)
{
    struct world w;
    world_init(&w, 1);
    ck_assert_int_eq(update_feature(&w, METADATA_REMOTE_FEATURE, 1, 1), ERR_NONE);
    struct wire_broker_registration_request_features known[] = WORLD_FEATURES;
    struct metadata_feature_range ranges[ARRAY_LEN(known)];
    for (int max = 1; max <= METADATA_REMOTE_LEVEL_HOLDS; max++) {
        for (size_t i = 0; i < ARRAY_LEN(known); i++) {
            bool is_remote = slice_eq_str(known[i].name, METADATA_REMOTE_FEATURE);
            ranges[i] = (struct metadata_feature_range){
                .name = known[i].name,
                .min_version = known[i].min_supported_version,
                .max_version = is_remote ? (int16_t)max : known[i].max_supported_version};
        }
        struct slice why;
        struct decide_input in = world_input(&w);
        enum err e = decide_features_check(
            &in, (struct metadata_feature_ranges){ranges, ARRAY_LEN(ranges)}, &why);
        ck_assert_int_eq(e, max == 1 ? ERR_UNSUPPORTED_VERSION : ERR_NONE);
    }
    world_fini(&w);
}
END_TEST

START_TEST(the_feature_is_not_raised_in_the_encoding_of_kafka)
{
    struct world w;
    world_init(&w, 1);
    struct metadata_delta *delta = metadata_delta_begin(w.image);
    struct metadata_record version = {
        .type = METADATA_RECORD_FEATURE_LEVEL,
        .feature_level = {slice_str(METADATA_VERSION_FEATURE), METADATA_LEVEL_NEWEST}};
    metadata_delta_format(delta, &(struct metadata_format){.is_kafka = true});
    ck_assert_int_eq(metadata_delta_replay(delta, 100, &version), ERR_NONE);
    metadata_image_unref(w.image);
    w.image = metadata_delta_finish(delta);
    expect_not_raised(&w, METADATA_ENCODING_FEATURE);
    world_fini(&w);
}
END_TEST

START_TEST(only_an_operator_ends_the_way_back_to_zookeeper)
{
    struct world w;
    world_init(&w, 1);
    set_level(&w, METADATA_GROUP_FEATURE, 0);
    set_level(&w, METADATA_TRANSACTION_FEATURE, 0);
    set_level(&w, METADATA_SHARE_FEATURE, 0);
    set_level(&w, METADATA_STREAMS_FEATURE, 0);
    set_level(&w, METADATA_DEFAULTS_FEATURE, 0);
    ck_assert(metadata_way_back_is_open(w.image));
    ck_assert_ptr_nonnull(strstr(enable(&w), "ZooKeeper"));
    ck_assert_int_eq(update_feature(&w, METADATA_REMOTE_FEATURE, 1, 1), 0);
    ck_assert(!metadata_way_back_is_open(w.image));
    ck_assert_ptr_null(enable(&w));
    world_fini(&w);
}
END_TEST

START_TEST(an_archive_prevents_downgrades)
{
    struct world w;
    world_init(&w, 1);
    ck_assert_int_eq(update_feature(&w, METADATA_REMOTE_FEATURE, 1, 1), 0);
    ck_assert_int_eq(update_feature(&w, METADATA_REMOTE_FEATURE, 0, 2), 0);
    set_archive(&w, 1, false);
    for (int8_t type = 2; type <= 3; type++) {
        ck_assert_int_eq(update_feature(&w, METADATA_REMOTE_FEATURE, 0, type),
                         ERR_INVALID_UPDATE_VERSION);
    }
    ck_assert_int_eq(update_feature(&w, METADATA_VERSION_FEATURE, METADATA_LEVEL_3_6_IV2, 2),
                     ERR_INVALID_UPDATE_VERSION);
    world_fini(&w);
}
END_TEST

/* ---- CommitRemote ---- */

static const struct wire_commit_remote_response *
commit_as(struct world *w, struct wire_commit_remote_request request)
{
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_commit_remote(&in, &request, out);
    world_apply(w);
    return out->response;
}

static struct wire_commit_remote_request request_of(struct world *w, int32_t broker, POINTER *list,
                                                    int32_t count)
{
    return (struct wire_commit_remote_request){.broker_id = broker,
                                               .broker_epoch =
                                                   metadata_broker(w->image, broker)->epoch,
                                               .partitions = list,
                                               .partitions_count = count};
}

static int commit(struct world *w, int32_t broker, POINTER p)
{
    const struct wire_commit_remote_response *response = commit_as(w, request_of(w, broker, &p, 1));
    ck_assert_int_eq(response->error_code, 0);
    ck_assert(response->partitions[0].error_code == 0 || w->decision.count == 0);
    return response->partitions[0].error_code;
}

/* Broker 1 leads both partitions of "t". Partition 0 has the returned pointer, in generation 2. */
static POINTER set_up(struct world *w)
{
    world_init(w, 1);
    world_broker(w, 1, NULL);
    world_broker(w, 2, NULL);
    POINTER p = {.topic_id = world_topic(w, "t", "1,2;1,2"),
                 .version = 1,
                 .manifest_generation = 2,
                 .manifest_random = -5,
                 .start_offset = 10,
                 .end_offset = 50,
                 .cleaned_offset = 20,
                 .bytes = 1000,
                 .segments = 2};
    world_config(w, "t", ENABLE, "true");
    ck_assert_int_eq(commit(w, 1, p), ERR_POLICY_VIOLATION);
    set_archive(w, 2, false);
    ck_assert_int_eq(commit(w, 1, p), 0);
    return p;
}

#define REFUSES(e, field, value) \
    do { \
        POINTER changed = next; \
        changed.field = (value); \
        ck_assert_int_eq(commit(&w, 1, changed), (e)); \
    } while (0)

START_TEST(a_commit_is_refused_for_each_fault)
{
    struct world w;
    POINTER next = set_up(&w);
    next.version++;
    next.manifest_random++;
    REFUSES(ERR_UNKNOWN_TOPIC_ID, topic_id.lo, 1);
    REFUSES(ERR_UNKNOWN_TOPIC_OR_PARTITION, partition_index, 2);
    REFUSES(ERR_UNKNOWN_TOPIC_OR_PARTITION, partition_index, -1);
    REFUSES(ERR_FENCED_LEADER_EPOCH, leader_epoch, 1);
    REFUSES(ERR_INVALID_UPDATE_VERSION, version, 1);
    REFUSES(ERR_INVALID_UPDATE_VERSION, version, 3);
    REFUSES(ERR_INVALID_UPDATE_VERSION, partition_index, 1);
    ck_assert_int_eq(commit(&w, 2, next), ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(commit(&w, 1, next), 0);
    world_fini(&w);
}
END_TEST

START_TEST(impossible_pointers_are_refused)
{
    struct world w;
    POINTER next = set_up(&w);
    next.version++;
    next.manifest_random++;
    REFUSES(ERR_INVALID_REQUEST, version, INT64_MIN);
    REFUSES(ERR_INVALID_REQUEST, start_offset, 9);
    REFUSES(ERR_INVALID_REQUEST, start_offset, 51);
    REFUSES(ERR_INVALID_REQUEST, end_offset, 49);
    REFUSES(ERR_INVALID_REQUEST, cleaned_offset, 19);
    REFUSES(ERR_INVALID_REQUEST, cleaned_offset, 51);
    REFUSES(ERR_INVALID_REQUEST, bytes, -1);
    REFUSES(ERR_INVALID_REQUEST, manifest_generation, 0);
    REFUSES(ERR_INVALID_REQUEST, manifest_generation, 1);
    REFUSES(ERR_INVALID_REQUEST, manifest_generation, 3);
    REFUSES(ERR_INVALID_REQUEST, manifest_leader_epoch, 1);
    world_fini(&w);
}
END_TEST

START_TEST(a_deposed_leader_and_a_superseded_cluster_commit_nothing)
{
    struct world w;
    POINTER next = set_up(&w);
    next.version++;
    struct wire_commit_remote_request stale = request_of(&w, 1, &next, 1);
    stale.broker_epoch--;
    ck_assert_int_eq(commit_as(&w, stale)->error_code, ERR_STALE_BROKER_EPOCH);
    ck_assert_uint_eq(w.decision.count, 0);

    world_fence(&w, 1);
    ck_assert_int_eq(commit(&w, 1, next), ERR_FENCED_LEADER_EPOCH);
    next.leader_epoch = partition_of(w.image, next.topic_id, 0)->leader_epoch;
    next.manifest_random++; /* one that the old leader has uploaded: it may have been swept */
    ck_assert_int_eq(commit(&w, 2, next), ERR_INVALID_REQUEST);
    next.manifest_random--;
    ck_assert_int_eq(commit(&w, 2, next), 0);

    set_archive(&w, 2, true);
    next.version++;
    ck_assert_int_eq(commit(&w, 2, next), ERR_POLICY_VIOLATION);
    world_fini(&w);
}
END_TEST

START_TEST(a_retry_succeeds_without_a_record)
{
    struct world w;
    POINTER first = set_up(&w);
    const struct metadata_partition before = *partition_of(w.image, first.topic_id, 0);
    ck_assert_int_eq(commit(&w, 1, first), 0);
    ck_assert_uint_eq(w.decision.count, 0);

    POINTER list[3] = {first, first, first};
    list[0].version = list[1].version = 2;
    list[1].end_offset++;
    list[2].partition_index = 1;
    const struct wire_commit_remote_response *response = commit_as(&w, request_of(&w, 1, list, 3));
    ck_assert_int_eq(response->partitions[0].error_code, 0);
    ck_assert_int_eq(response->partitions[1].error_code, ERR_INVALID_REQUEST);
    ck_assert_int_eq(response->partitions[2].error_code, 0);
    ck_assert_int_eq(metadata_remote(w.image, first.topic_id, 0)->end_offset, 50);
    ck_assert_int_eq(metadata_remote(w.image, first.topic_id, 1)->version, 1);
    ck_assert_int_eq(partition_of(w.image, first.topic_id, 0)->partition_epoch,
                     before.partition_epoch);
    ck_assert_int_eq(commit(&w, 1, first), ERR_INVALID_UPDATE_VERSION);
    world_fini(&w);
}
END_TEST

START_TEST(the_end_goes_back_only_when_tiering_is_off)
{
    struct world w;
    POINTER first = set_up(&w);
    POINTER next = {.topic_id = first.topic_id,
                    .version = 2,
                    .start_offset = 10,
                    .end_offset = 10,
                    .cleaned_offset = -1};
    ck_assert_int_eq(commit(&w, 1, next), ERR_INVALID_REQUEST);
    world_config(&w, "t", ENABLE, "false");
    first.version = 2;
    first.end_offset = 30;
    ck_assert_int_eq(commit(&w, 1, first), ERR_INVALID_REQUEST);
    ck_assert_int_eq(commit(&w, 1, next), 0);
    world_fini(&w);
}
END_TEST

/* ---- settings ---- */

/* "a=1 b=2", and "c" deletes c. The pairs borrow from `text`. */
static int32_t read_pairs(const char *text, struct metadata_config_entry out[8])
{
    int32_t count = 0;
    for (; *text != '\0'; text += *text == ' ') {
        size_t len = strcspn(text, " ");
        size_t name = strcspn(text, "= ");
        out[count++] = (struct metadata_config_entry){
            slice_of(text, name),
            name == len ? SLICE_NULL : slice_of(text + name + 1, len - name - 1)};
        text += len;
    }
    return count;
}

static const char *refusal(struct world *w, int16_t code, struct slice why)
{
    ck_assert(code == 0 || (code == ERR_INVALID_CONFIG && w->decision.count == 0));
    world_apply(w);
    return code == 0 ? NULL : arena_str(&w->arena, why);
}

static const char *alter(struct world *w, const char *text)
{
    struct metadata_config_entry pairs[8];
    struct wire_incremental_alter_configs_request_resources_configs configs[8];
    struct wire_incremental_alter_configs_request_resources resource = {
        .resource_type = METADATA_CONFIG_TOPIC,
        .resource_name = slice_str("t"),
        .configs = configs,
        .configs_count = read_pairs(text, pairs)};
    for (int32_t i = 0; i < resource.configs_count; i++) {
        configs[i] = (struct wire_incremental_alter_configs_request_resources_configs){
            pairs[i].name, (int8_t)slice_is_null(pairs[i].value), pairs[i].value};
    }
    struct wire_incremental_alter_configs_request request = {.resources = &resource,
                                                             .resources_count = 1};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_incremental_alter_configs(&in, &request, out);
    const struct wire_incremental_alter_configs_response *response = out->response;
    return refusal(w, response->responses[0].error_code, response->responses[0].error_message);
}

static const char *try_create(struct world *w, const char *name, const char *text)
{
    struct metadata_config_entry pairs[8];
    struct wire_create_topics_request_topics_configs configs[8];
    struct wire_create_topics_request_topics topic = {.name = slice_str(name),
                                                      .num_partitions = 1,
                                                      .replication_factor = 1,
                                                      .configs = configs,
                                                      .configs_count = read_pairs(text, pairs)};
    for (int32_t i = 0; i < topic.configs_count; i++) {
        configs[i] =
            (struct wire_create_topics_request_topics_configs){pairs[i].name, pairs[i].value};
    }
    struct wire_create_topics_request request = {
        .topics = &topic, .topics_count = 1, .validate_only = true};
    struct decision *out = world_begin(w);
    struct decide_input in = world_input(w);
    decide_create_topics(&in, &request, out);
    const struct wire_create_topics_response *response = out->response;
    return refusal(w, response->topics[0].error_code, response->topics[0].error_message);
}

static void expect(const char *why, const char *words, const char *about)
{
    ck_assert_msg(words == NULL ? why == NULL : why != NULL && strstr(why, words) != NULL, "%s: %s",
                  about, why == NULL ? "accepted" : why);
}

static const struct {
    const char *settings;
    const char *refusal; /* a part of it; NULL: accepted */
} topics[] = {
    {ENABLE "=true local.retention.ms=-1", "local.retention.ms (-1)"},
    {ENABLE "=true retention.ms=10 local.retention.ms=11", "above retention.ms"},
    {ENABLE "=true retention.bytes=10 local.retention.bytes=-1", "local.retention.bytes (-1)"},
    {ENABLE "=true retention.bytes=10 local.retention.bytes=11", "above retention.bytes"},
    {ENABLE "=true local.retention.ms=10 remote.copy.lag.ms=11", "remote.copy.lag.ms"},
    {ENABLE "=true retention.bytes=10 remote.copy.lag.bytes=11", "remote.copy.lag.bytes"},
    {ENABLE "=true remote.log.copy.disable=true local.retention.ms=10", "copy.disable"},
    {ENABLE "=true remote.log.copy.disable=true local.retention.bytes=10", "copy.disable"},
    {ENABLE "=true remote.log.copy.disable=true cleanup.policy=compact", "compacted"},
    {ENABLE "=true " RECALL "=true cleanup.policy=compact", NULL},
    {ENABLE "=true remote.log.copy.disable=true retention.ms=10 local.retention.ms=10", NULL},
    {ENABLE "=true retention.ms=-1 local.retention.ms=-1 remote.copy.lag.ms=99", NULL},
    {ENABLE "=true cleanup.policy=compact,delete local.retention.bytes=1", NULL},
    {"retention.ms=10 local.retention.ms=11", NULL},
};

static void check_topic(size_t i)
{
    struct world w;
    world_init(&w, 1);
    world_broker(&w, 1, NULL);
    world_topic(&w, "t", "1");
    expect(try_create(&w, "new", topics[i].settings), NULL, topics[i].settings);
    set_archive(&w, 1, false);
    expect(try_create(&w, "new", topics[i].settings), topics[i].refusal, topics[i].settings);
    expect(alter(&w, topics[i].settings), topics[i].refusal, topics[i].settings);
    world_fini(&w);
}

START_TEST(the_rules_hold_only_with_an_archive)
{
    for (size_t i = 0; i < ARRAY_LEN(topics); i++) {
        check_topic(i);
    }
}
END_TEST

START_TEST(what_was_set_before_the_archive_does_not_block_other_changes)
{
    struct world w;
    world_init(&w, 1);
    world_broker(&w, 1, NULL);
    world_topic(&w, "t", "1");
    expect(alter(&w, ENABLE "=true"), NULL, "on");
    expect(alter(&w, ENABLE "=false"), NULL, "off without an archive");
    expect(alter(&w, ENABLE "=true local.retention.ms=-1"), NULL, "no archive");
    set_archive(&w, 1, false);
    expect(alter(&w, "segment.ms=100000 retention.bytes=5"), NULL, "other settings");
    expect(alter(&w, "retention.ms=5"), "local.retention.ms", "one of the rule");
    expect(try_create(&w, "__consumer_offsets", ENABLE "=true"), "internal", "internal");
    world_fini(&w);
}
END_TEST

START_TEST(switching_off_says_what_becomes_of_the_remote_records)
{
    struct world w;
    POINTER first = set_up(&w);
    expect(alter(&w, ENABLE "=false"), DELETE, "neither");
    expect(alter(&w, ENABLE), RECALL, "deleted");
    expect(alter(&w, ENABLE "=false " DELETE "=true " RECALL "=true"), "exactly one", "both");
    expect(alter(&w, ENABLE "=false " RECALL "=true"), NULL, "recall");
    expect(alter(&w, RECALL), "until that is done", "in the middle of it");
    expect(alter(&w, RECALL " " DELETE "=true"), RECALL "=true instead", "was compacted");
    first.version++;
    first.start_offset = first.cleaned_offset;
    ck_assert_int_eq(commit(&w, 1, first), 0);
    expect(alter(&w, RECALL " " DELETE "=true cleanup.policy=compact"), "instead", "is compacted");
    expect(alter(&w, RECALL " " DELETE "=true"), NULL, "the other way");
    POINTER empty = {
        .topic_id = first.topic_id, .version = 3, .start_offset = 40, .end_offset = 40};
    ck_assert_int_eq(commit(&w, 1, empty), 0);
    expect(alter(&w, DELETE), NULL, "done");
    world_fini(&w);
}
END_TEST

UNIT_MAIN("remote", the_feature_waits_for_nodes_of_older_releases,
          a_node_that_would_ignore_holds_is_refused_also_at_level_1,
          the_feature_is_not_raised_in_the_encoding_of_kafka,
          only_an_operator_ends_the_way_back_to_zookeeper, an_archive_prevents_downgrades,
          a_commit_is_refused_for_each_fault, impossible_pointers_are_refused,
          a_deposed_leader_and_a_superseded_cluster_commit_nothing,
          a_retry_succeeds_without_a_record, the_end_goes_back_only_when_tiering_is_off,
          the_rules_hold_only_with_an_archive,
          what_was_set_before_the_archive_does_not_block_other_changes,
          switching_off_says_what_becomes_of_the_remote_records)
