/* What ZooKeeper or an old release cannot take back, and what was changed there since the copy. */
#include "tests/lib/znodes.h"
#include "tests/unit/unit.h"

#include "metadata/metadata.h"
#include "migrate/migrate.h"
#include "migrate/rolling/registration.h"

#define CONFIG "/config/topics/t"
#define SET "CONFIG_RECORD resourceType=2 resourceName=t name=message.timestamp."

static const struct znode_row cluster[] = {
    {"/brokers/topics/t", "{\"version\":1,\"partitions\":{\"0\":[1]}}", 0},
    {CONFIG, "{\"version\":1,\"config\":{\"message.timestamp.difference.max.ms\":\"9\"}}", 0},
    {0}};

struct gone_back {
    struct migrate_changes changes;
    struct migrate_findings findings;
};

/* After that record with craft. The tree must then say what the quorum says. */
static struct gone_back go_back_after(const struct metadata_record *record)
{
    struct gone_back back = {.changes.items = NULL};
    struct znodes z = znodes_read(cluster);
    struct znodes after = {.image = NULL};
    struct metadata_delta *delta = metadata_delta_begin(z.image);
    ck_assert_int_eq(metadata_delta_replay(delta, 1, record), ERR_NONE);
    struct metadata_image *quorum = metadata_delta_finish(delta);
    migrate_back(&z.tree, z.image, quorum, &back.changes, &back.findings);
    migrate_tree_change(&z.tree, &back.changes, &after.tree);
    after.image = migrate_image(&after.tree, &(struct migrate_image_options){0}, &after.findings);
    migrate_compare_back(after.image, quorum, &after.findings);
    ck_assert_uint_eq(after.findings.stops, 0);
    metadata_image_unref(quorum);
    znodes_fini(&after);
    znodes_fini(&z);
    return back;
}

static struct gone_back go_back_after_text(const char *text)
{
    struct arena arena = {0};
    struct buf why = {0};
    struct metadata_record record;
    ck_assert_int_eq(metadata_record_parse(slice_str(text), &arena, &record, &why), ERR_NONE);
    struct gone_back back = go_back_after(&record);
    arena_fini(&arena);
    buf_fini(&why);
    return back;
}

static void gone_back_fini(struct gone_back *back)
{
    migrate_changes_fini(&back->changes);
    migrate_findings_fini(&back->findings);
}

START_TEST(names_that_zookeeper_refuses_are_found)
{
    static const char *const paths[] = {"/a/",
                                        "/a/.",
                                        "/a/..",
                                        "/a/b\tc",
                                        "/a/\x7f",
                                        "/a/\xc2\x9f",
                                        "/a/\ue000",
                                        "/a/\U0001f600",
                                        "/a/\xc3",
                                        "/a/...",
                                        "/a/gr\u00f6\u00dfe *~",
                                        "/a/\u4e2d"};
    enum { INVALID = 9 };
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        struct gone_back back = {.changes.items = NULL};
        migrate_changes_add(&back.changes, MIGRATE_PUT, slice_str(paths[i]), SLICE_NULL);
        migrate_check_limits(&back.changes, MIGRATE_JUTE_MAXBUFFER, &back.findings);
        ck_assert_msg(back.findings.stops == (i < INVALID), "path %zu", i);
        gone_back_fini(&back);
    }
}
END_TEST

START_TEST(an_acl_that_is_announced_as_lost_is_no_difference)
{
    struct metadata_acl acl = {.resource_type = METADATA_RESOURCE_TRANSACTIONAL_ID,
                               .pattern_type = METADATA_PATTERN_LITERAL,
                               .operation = METADATA_OPERATION_TWO_PHASE_COMMIT,
                               .permission = METADATA_PERMISSION_ALLOW,
                               .resource_name = slice_str("pay"),
                               .principal = slice_str("User:a"),
                               .host = slice_str("*")};
    struct gone_back back = go_back_after(&(struct metadata_record){
        .type = METADATA_RECORD_ACCESS_CONTROL_ENTRY, .access_control_entry = {{7, 700}, acl}});
    ck_assert_ptr_nonnull(znodes_find(&back.findings, "/kafka-acl/TransactionalId/pay"));
    gone_back_fini(&back);
}
END_TEST

START_TEST(an_acl_that_is_no_text_stops_the_way_back)
{
    const struct slice principals[] = {slice_str("User:m\xfcller"), slice_of("User:a\0b", 8)};
    for (size_t i = 0; i < ARRAY_LEN(principals); i++) {
        struct metadata_acl acl = {METADATA_RESOURCE_TOPIC, METADATA_PATTERN_LITERAL,
                                   METADATA_OPERATION_READ, METADATA_PERMISSION_DENY,
                                   slice_str("t"),          principals[i],
                                   slice_str("*")};
        struct gone_back back = go_back_after(&(struct metadata_record){
            .type = METADATA_RECORD_ACCESS_CONTROL_ENTRY, .access_control_entry = {{7, 7}, acl}});
        ck_assert_int_eq(znodes_find(&back.findings, "/kafka-acl/Topic/t")->severity, MIGRATE_STOP);
        ck_assert_uint_eq(back.changes.count, 0);
        gone_back_fini(&back);
    }
}
END_TEST

START_TEST(a_registration_with_invalid_text_is_readable)
{
    struct metadata_endpoint endpoint = {slice_str("PLAINTEXT"), slice_str("k\xf6ln"), 1,
                                         METADATA_PLAINTEXT};
    struct metadata_register_broker broker = {.incarnation_id = {7, 7},
                                              .endpoints = {&endpoint, 1},
                                              .rack = slice_str("s\xfc"
                                                                "d")};
    struct buf data = {0};
    migrate_registration_encode(&broker, 1, &data);
    ck_assert(uuid_eq(migrate_registration_process(buf_slice(&data)), broker.incarnation_id));
    unit_says(&data, "\"PLAINTEXT://k\ufffdln:1\"");
    unit_says(&data, "\"rack\":\"s\ufffdd\"");
    buf_fini(&data);
}
END_TEST

START_TEST(a_tilde_is_escaped_as_by_kafka)
{
    struct gone_back back = go_back_after_text(
        "CLIENT_QUOTA_RECORD user=\"a~b\" key=producer_byte_rate value=7 remove=false");
    ck_assert(slice_eq_str(back.changes.items[back.changes.count - 1].path, "/config/users/a%7Eb"));
    gone_back_fini(&back);
}
END_TEST

START_TEST(the_old_time_limit_becomes_two_unless_an_older_release_has_copied)
{
    struct znodes z = znodes_read(cluster);
    struct metadata_image *old = migrate_image(
        &z.tree, &(struct migrate_image_options){.keeps_time_difference = true}, &z.findings);
    for (int i = 0; i < 2; i++) {
        struct slice name = slice_str(migrate_time_limits(true)->bounds[i]);
        ck_assert(slice_eq_str(
            metadata_config_get(z.image, METADATA_CONFIG_TOPIC, slice_str("t"), name), "9"));
        ck_assert(
            slice_is_null(metadata_config_get(old, METADATA_CONFIG_TOPIC, slice_str("t"), name)));
    }
    znodes_put(&z.tree,
               (const struct znode_row[]){{"/controller", "{\"craftMigration\":\"a\"}", 0}, {0}});
    ck_assert(migrate_guard_read(&z.tree, &z.tree.arena).keeps_time_difference);
    metadata_image_unref(old);
    znodes_fini(&z);
}
END_TEST

START_TEST(a_setting_of_a_newer_release_is_announced)
{
    static const char *const records[] = {SET "after.max.ms value=5", SET "after.max.ms value=null",
                                          SET "type value=LogAppendTime"};
    for (size_t i = 0; i < ARRAY_LEN(records); i++) {
        struct gone_back back = go_back_after_text(records[i]);
        ck_assert_int_eq(znodes_find(&back.findings, CONFIG) != NULL, i < 2);
        gone_back_fini(&back);
    }
}
END_TEST

START_TEST(drift_needs_a_new_notification_and_a_difference)
{
    static const struct znode_row rows[] = {
        {"/config/changes/0", "{\"version\":2,\"entity_path\":\"users/early\"}", 0},
        {"/config/changes/1", "{\"version\":2,\"entity_path\":\"users/repeated\"}", 0},
        {"/config/changes/2", "{\"version\":2,\"entity_path\":\"users/a%40b\"}", 0},
        {"/kafka-acl-changes/0", "TRANSACTIONAL_ID:a:b", 0},
        {"/kafka-acl-changes/1", "nonsense", 0},
        {"/kafka-acl-extended-changes/0", "{\"resourceType\":\"Topic\",\"name\":\"p\"}", 0},
        {"/kafka-acl-extended-changes/1", "[]", 0},
        {0}};
    static const char *const differing[] = {"/config/users/early", "/config/users/of-craft",
                                            "/config/users/a%40b", "/kafka-acl/TransactionalId/a:b",
                                            "/kafka-acl-extended/prefixed/Topic/p"};
    struct migrate_tree tree = {.znodes = {0}};
    struct gone_back back = {.changes.items = NULL};
    znodes_put(&tree, rows);
    for (int i = 0; rows[i].path != NULL; i++) {
        migrate_tree_put(&tree, slice_str(rows[i].path))->czxid = i;
    }
    for (size_t i = 0; i < ARRAY_LEN(differing); i++) {
        migrate_changes_add(&back.changes, MIGRATE_PUT, slice_str(differing[i]), SLICE_NULL);
    }
    struct metadata_image *quorum = metadata_image_new(slice_str("cluster"));
    struct migrate_drift drift = {&tree, 0, quorum, &back.changes, .arena = &tree.arena};
    migrate_find_drift(&drift, &back.findings);
    metadata_image_unref(quorum);
    ck_assert_uint_eq(drift.repeated_count, 1);
    ck_assert(slice_eq_str(drift.repeated[0].config.resource_name, "/config/users/repeated"));
    ck_assert_uint_eq(back.findings.count, 3);
    for (size_t i = 2; i < ARRAY_LEN(differing); i++) {
        ck_assert_ptr_nonnull(znodes_find(&back.findings, differing[i]));
    }
    gone_back_fini(&back);
    migrate_tree_fini(&tree);
}
END_TEST

UNIT_MAIN("edges", names_that_zookeeper_refuses_are_found,
          an_acl_that_is_announced_as_lost_is_no_difference, a_tilde_is_escaped_as_by_kafka,
          an_acl_that_is_no_text_stops_the_way_back, a_registration_with_invalid_text_is_readable,
          the_old_time_limit_becomes_two_unless_an_older_release_has_copied,
          a_setting_of_a_newer_release_is_announced,
          drift_needs_a_new_notification_and_a_difference)
