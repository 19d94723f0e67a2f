/* What znodes become, in each version that Apache Kafka has written them in, and what is refused.
 */
#include "tests/lib/znodes.h"
#include "tests/unit/unit.h"

#include "metadata/metadata.h"

/* The records of the image must have these lines, of those of their kind in this order. */
static void check_lines(const struct znode_row *rows, const char *const *lines)
{
    struct znodes z = znodes_read(rows);
    struct arena arena = {0};
    ck_assert_msg(z.findings.stops == 0, "%.*s: %.*s", SLICE_ARG(z.findings.items[0].about),
                  SLICE_ARG(z.findings.items[0].text));
    const char *text = znodes_text(z.image, &arena);
    for (; *lines != NULL; lines++) {
        const char *found = strstr(text, *lines);
        ck_assert_msg(found != NULL, "no \"%s\" in:\n%s", *lines, text);
    }
    arena_fini(&arena);
    znodes_fini(&z);
}

START_TEST(topics_of_each_version)
{
    static const struct znode_row rows[] = {
        {"/brokers/topics/old", "{\"version\":1,\"partitions\":{\"1\":[2,1],\"0\":[1,2]}}", 0},
        {"/brokers/topics/old/partitions/0/state",
         "{\"controller_epoch\":4,\"leader\":1,\"version\":1,\"leader_epoch\":7,\"isr\":[1]}", 9},
        {"/brokers/topics/new",
         "{\"version\":3,\"topic_id\":\"Qs7EXfAMRZ-7V9JqZzPHOA\",\"partitions\":{\"0\":[1,2,3]},"
         "\"adding_replicas\":{\"0\":[3]},\"removing_replicas\":{\"0\":[1]}}",
         0},
        {"/brokers/topics/new/partitions/0/state",
         "{\"controller_epoch\":4,\"leader\":-1,\"version\":1,\"leader_epoch\":2,\"isr\":[2],"
         "\"leader_recovery_state\":1}",
         3},
        {0}};
    static const char *const lines[] = {
        "TOPIC_RECORD name=new topicId=Qs7EXfAMRZ-7V9JqZzPHOA",
        "topicId=Qs7EXfAMRZ-7V9JqZzPHOA partitionId=0 replicas=[1,2,3] isr=[2] "
        "removingReplicas=[1] addingReplicas=[3] leader=-1 leaderRecoveryState=1 leaderEpoch=2 "
        "partitionEpoch=3",
        "replicas=[1,2] isr=[1] leader=-1 leaderEpoch=7 partitionEpoch=9",
        "replicas=[2,1] isr=[2,1] leader=-1", NULL};
    check_lines(rows, lines);
}
END_TEST

START_TEST(settings_users_and_quotas)
{
    static const struct znode_row rows[] = {
        {"/config/brokers/<default>", "{\"version\":1,\"config\":{\"log.cleaner.threads\":\"3\"}}",
         0},
        {"/config/brokers/2", "{\"version\":1,\"config\":{\"log.cleaner.threads\":\"2\"}}", 0},
        {"/config/users/a%40b",
         "{\"version\":1,\"config\":{\"SCRAM-SHA-256\":\"salt=c2FsdA==,stored_key=a2V5,"
         "server_key=a2V5Mg==,iterations=4096\",\"producer_byte_rate\":\"1024\"}}",
         0},
        {"/config/users/bob/clients/%3Cx%3E",
         "{\"version\":1,\"config\":{\"request_percentage\":\"12.5\"}}", 0},
        {"/config/users/<default>/clients/<default>",
         "{\"version\":1,\"config\":{\"consumer_byte_rate\":\"7\"}}", 0},
        {"/config/clients/batch%20job%2A",
         "{\"version\":1,\"config\":{\"producer_byte_rate\":\"5\"}}", 0},
        {"/config/ips/10.0.0.1", "{\"version\":1,\"config\":{\"connection_creation_rate\":\"10\"}}",
         0},
        {"/latest_producer_id_block",
         "{\"version\":1,\"broker\":2,\"block_start\":\"1000\",\"block_end\":\"1999\"}", 5},
        {0}};
    static const char *const lines[] = {
        "resourceType=4 resourceName=\"\" name=log.cleaner.threads value=3",
        "resourceName=2 name=log.cleaner.threads value=2",
        "nextProducerId=2000",
        "name=a@b mechanism=1 salt=\"c2FsdA==\"",
        "iterations=4096",
        NULL};
    check_lines(rows, lines);
    struct znodes z = znodes_read(rows);
    ck_assert_uint_eq(metadata_quota_count(z.image), 5);
    struct metadata_quota_entity entity = {.client_id = {true, slice_str("batch job*")}};
    ck_assert(metadata_quotas_of(z.image, &entity)->values[METADATA_QUOTA_PRODUCE] == 5);
    entity = (struct metadata_quota_entity){.user = {true, slice_str("bob")},
                                            .client_id = {true, slice_str("<x>")}};
    ck_assert(metadata_quotas_of(z.image, &entity)->values[METADATA_QUOTA_REQUEST] == 12.5);
    entity =
        (struct metadata_quota_entity){.user = {true, SLICE_NULL}, .client_id = {true, SLICE_NULL}};
    ck_assert(metadata_quotas_of(z.image, &entity)->values[METADATA_QUOTA_FETCH] == 7);
    znodes_fini(&z);
}
END_TEST

START_TEST(acls_and_tokens)
{
    static const struct znode_row rows[] = {
        {"/kafka-acl/Topic/*",
         "{\"version\":1,\"acls\":[{\"principal\":\"User:m\",\"permissionType\":\"Deny\","
         "\"operation\":\"All\",\"host\":\"127.0.0.66\"}]}",
         0},
        {"/kafka-acl/TransactionalId/t",
         "{\"version\":1,\"acls\":[{\"principal\":\"User:CN=a,O=b\",\"permissionType\":\"Allow\","
         "\"operation\":\"DescribeConfigs\",\"host\":\"*\"},{\"principal\":\"User:CN=a,O=b\","
         "\"permissionType\":\"Allow\",\"operation\":\"DescribeConfigs\",\"host\":\"*\"}]}",
         0},
        {"/kafka-acl-extended/prefixed/Group/g",
         "{\"version\":1,\"acls\":[{\"principal\":\"User:a\",\"permissionType\":\"Allow\","
         "\"operation\":\"Read\",\"host\":\"*\"}]}",
         0},
        {"/delegation_token/tokens/T1",
         "{\"version\":1,\"owner\":\"User%3Aalice\",\"renewers\":[\"User%3Abob\"],"
         "\"issueTimestamp\":1,\"maxTimestamp\":30,\"expiryTimestamp\":20,\"tokenId\":\"T1\"}",
         0},
        {"/delegation_token/tokens/T3",
         "{\"version\":3,\"owner\":\"User%3Aalice\",\"tokenRequester\":\"User%3Acarl\","
         "\"renewers\":[],\"issueTimestamp\":1,\"maxTimestamp\":30,\"expiryTimestamp\":20,"
         "\"tokenId\":\"T3\"}",
         0},
        {0}};
    struct znodes z = znodes_read(rows);
    ck_assert_uint_eq(z.findings.stops, 0);
    ck_assert_uint_eq(metadata_acl_count(z.image), 3);
    struct metadata_acl acl = {.resource_type = METADATA_RESOURCE_GROUP,
                               .pattern_type = METADATA_PATTERN_PREFIXED,
                               .operation = METADATA_OPERATION_READ,
                               .permission = METADATA_PERMISSION_ALLOW,
                               .resource_name = slice_str("g"),
                               .principal = slice_str("User:a"),
                               .host = slice_str("*")};
    ck_assert_ptr_nonnull(metadata_acl_find(z.image, &acl));
    const struct metadata_token *old = metadata_token(z.image, slice_str("T1"));
    ck_assert(slice_eq_str(old->record.owner, "User:alice") &&
              slice_eq_str(old->record.requester, "User:alice"));
    ck_assert(slice_eq_str(old->record.renewers.items[0], "User:bob"));
    ck_assert(
        slice_eq_str(metadata_token(z.image, slice_str("T3"))->record.requester, "User:carl"));
    znodes_fini(&z);
}
END_TEST

START_TEST(equal_trees_give_equal_images)
{
    static const struct znode_row rows[] = {
        {"/brokers/topics/without-id", "{\"version\":2,\"partitions\":{\"0\":[1]}}", 0},
        {"/kafka-acl/Topic/t",
         "{\"version\":1,\"acls\":[{\"principal\":\"User:a\",\"permissionType\":\"Allow\","
         "\"operation\":\"Read\",\"host\":\"*\"}]}",
         0},
        {0}};
    struct arena arena = {0};
    struct znodes a = znodes_read(rows);
    struct znodes b = znodes_read(rows);
    ck_assert_str_eq(znodes_text(a.image, &arena), znodes_text(b.image, &arena));
    znodes_fini(&a);
    znodes_fini(&b);
    arena_fini(&arena);
}
END_TEST

/* ---- what is refused: by its path, with a sentence, and nothing else is touched ---- */

static const struct {
    const char *path;
    const char *data;
    enum migrate_severity severity;
    const char *says;
} wrong[] = {
    {"/cluster/id", "{\"version\":\"1\",\"id\":\"a\\n\"}", MIGRATE_STOP, "control character"},
    {"/brokers/topics/x", NULL, MIGRATE_STOP, "the znode is empty"},
    {"/brokers/topics/x", "[1]", MIGRATE_STOP, "no JSON object"},
    {"/brokers/topics/x", "{\"partitions\":{}}", MIGRATE_STOP, "\"version\" is missing"},
    {"/brokers/topics/x", "{\"version\":4,\"partitions\":{}}", MIGRATE_STOP, "version is 4"},
    {"/brokers/topics/x", "{\"version\":1,\"partitions\":{}}", MIGRATE_STOP, "no partitions"},
    {"/brokers/topics/x", "{\"version\":1,\"partitions\":{\"0\":[1],\"2\":[1]}}", MIGRATE_STOP,
     "partition 1 of 2 is missing"},
    {"/brokers/topics/x", "{\"version\":1,\"partitions\":{\"0\":[1,1]}}", MIGRATE_STOP, "doubled"},
    {"/brokers/topics/x", "{\"version\":1,\"partitions\":{\"0\":[-5]}}", MIGRATE_STOP, "broker id"},
    {"/brokers/topics/x", "{\"version\":3,\"topic_id\":\"?\",\"partitions\":{\"0\":[1]}}",
     MIGRATE_STOP, "topic_id"},
    {"/config/topics/gone", "{\"version\":1,\"config\":{}}", MIGRATE_NOTE, "to no topic"},
    {"/config/brokers/1", "{\"version\":1,\"config\":{\"log.cleaner.threads\":\"many\"}}",
     MIGRATE_LOSS, "not moved"},
    {"/config/brokers/1", "{\"version\":1,\"config\":{\"a\":1}}", MIGRATE_STOP, "is not a string"},
    {"/config/brokers/1",
     "{\"version\":1,\"config\":{\"ssl.keystore.password\":\"encryptedPassword:eA==\"}}",
     MIGRATE_STOP, "password.encoder.secret"},
    {"/config/users/100%", "{\"version\":1,\"config\":{}}", MIGRATE_STOP, "percent sign"},
    {"/config/users/a", "{\"version\":1,\"config\":{\"SCRAM-SHA-256\":\"salt=x\"}}", MIGRATE_STOP,
     "salt=…,stored_key=…"},
    {"/config/clients/a", "{\"version\":1,\"config\":{\"producer_byte_rate\":\"x\"}}", MIGRATE_STOP,
     "not a number"},
    {"/config/clients/a", "{\"version\":1,\"config\":{\"producer_byte_rate\":\"0\"}}", MIGRATE_LOSS,
     "not a valid quota"},
    {"/kafka-acl/Planet", "{}", MIGRATE_STOP, "unknown resource type"},
    {"/kafka-acl/Topic/x", "{\"version\":1,\"acls\":[{\"principal\":\"User:a\"}]}", MIGRATE_STOP,
     "\"operation\" is missing"},
    {"/latest_producer_id_block", "{\"version\":1,\"block_end\":\"-2\"}", MIGRATE_STOP,
     "not a producer id"},
};

START_TEST(what_is_wrong_is_named)
{
    struct znode_row rows[] = {{wrong[_i].path, wrong[_i].data, 0}, {0}};
    struct znodes z = znodes_read(rows);
    const struct migrate_finding *found = znodes_find(&z.findings, wrong[_i].path);
    ck_assert_msg(found != NULL, "nothing is said of %s", wrong[_i].path);
    ck_assert_msg(found->severity == wrong[_i].severity &&
                      memmem(found->text.data, found->text.len, wrong[_i].says,
                             strlen(wrong[_i].says)) != NULL,
                  "%s: \"%.*s\" does not say \"%s\"", wrong[_i].path, SLICE_ARG(found->text),
                  wrong[_i].says);
    ck_assert(z.image == NULL || metadata_topic_count(z.image) == 0);
    znodes_fini(&z);
}
END_TEST

START_TEST(deleted_topics_stay_behind)
{
    static const struct znode_row rows[] = {
        {"/brokers/topics/gone", "{\"version\":1,\"partitions\":{\"0\":[1]}}", 0},
        {"/config/topics/gone", "{\"version\":1,\"config\":{\"retention.ms\":\"5\"}}", 0},
        {"/admin/delete_topics/gone", NULL, 0},
        {0}};
    struct znodes z = znodes_read(rows);
    ck_assert_uint_eq(metadata_topic_count(z.image), 0);
    ck_assert_uint_eq(z.findings.stops, 0);
    ck_assert_ptr_nonnull(znodes_find(&z.findings, "/brokers/topics/gone"));
    znodes_fini(&z);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("image");
    tcase_add_test(tc, topics_of_each_version);
    tcase_add_test(tc, settings_users_and_quotas);
    tcase_add_test(tc, acls_and_tokens);
    tcase_add_test(tc, equal_trees_give_equal_images);
    tcase_add_test(tc, deleted_topics_stay_behind);
    tcase_add_loop_test(tc, what_is_wrong_is_named, 0, ARRAY_LEN(wrong));
    return unit_run(suite_create("image"), tc);
}
