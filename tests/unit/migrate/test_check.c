/* What other migrations and tools leave in a ZooKeeper stops a move, with the way out of it. */
#include "tests/lib/znodes.h"
#include "tests/unit/unit.h"

#include "migrate/tree/check.h"

#define GUARD "{\"version\":1,\"brokerid\":3001,\"craftMigration\":\"ours\"}"

static const struct {
    const char *path;
    const char *data;
    const char *says; /* NULL: it is fine */
} left[] = {
    /* Who took this for the end of an import has deleted every topic (KAFKA-17146). */
    {"/migration", "{\"version\":0,\"kraft_controller_id\":3000,\"kraft_metadata_offset\":7}",
     "begun (controller 3000)"},
    {"/migration", NULL, "empty or unreadable"}, /* KAFKA-19480 */
    {"/migration", "?", "empty or unreadable"},
    {"/controller", "{\"version\":2,\"brokerid\":3000,\"kraftControllerEpoch\":9}",
     "belongs to no broker"},
    {"/controller", "{\"version\":1,\"brokerid\":3001,\"craftMigration\":\"theirs\"}",
     "another migration to craft (theirs)"},
    {"/controller", GUARD, NULL},
    {"/admin/reassign_partitions", "{}", "kafka-reassign-partitions"},
    {"/admin/preferred_replica_election", "{}", "kafka-preferred-replica-election"},
    {"/consumers/g/offsets/t/0", "5", NULL},
};

START_TEST(leftovers)
{
    struct migrate_tree tree = {.znodes = {0}};
    struct migrate_findings findings = {.items = NULL};
    struct znode_row rows[] = {{left[_i].path, left[_i].data, 0}, {0}};
    znodes_put(&tree, rows);
    migrate_check(&tree, slice_str("ours"), &findings);
    ck_assert_uint_eq(findings.stops, left[_i].says == NULL ? 0 : 1);
    if (left[_i].says != NULL) {
        struct slice text = findings.items[0].text;
        ck_assert_msg(memmem(text.data, text.len, left[_i].says, strlen(left[_i].says)) != NULL,
                      "%s: %.*s", left[_i].path, SLICE_ARG(text));
    }
    migrate_findings_fini(&findings);
    migrate_tree_fini(&tree);
}
END_TEST

#define MIGRATION(offset) "{\"version\":0,\"kraft_metadata_offset\":" #offset "}"
#define HELD "{\"version\":2,\"brokerid\":3000,\"kraftControllerEpoch\":9}"

static const struct {
    const char *migration;
    const char *controller; /* NULL: there is none */
    int64_t owner;          /* of that */
    enum migrate_kraft is;
} kraft[] = {
    {MIGRATION(-1), "{\"version\":2,\"brokerid\":1,\"kraftControllerEpoch\":-1}", 5,
     MIGRATE_KRAFT_WAITS},
    {MIGRATION(-1), NULL, 0, MIGRATE_KRAFT_WAITS},
    {MIGRATION(-1), GUARD, 0, MIGRATE_KRAFT_NONE},
    {MIGRATION(-1), HELD, 0, MIGRATE_KRAFT_LEADS},
    {MIGRATION(7), HELD, 0, MIGRATE_KRAFT_LEADS},
    {MIGRATION(7), NULL, 0, MIGRATE_KRAFT_NONE}, /* rolled back, but for this znode */
    {"", HELD, 0, MIGRATE_KRAFT_NONE},
};

START_TEST(how_far_apache_kafka_is)
{
    struct migrate_tree tree = {.znodes = {0}};
    struct znode_row rows[] = {
        {"/migration", kraft[_i].migration, 0},
        {kraft[_i].controller == NULL ? "/x" : "/controller", kraft[_i].controller, 0},
        {0}};
    znodes_put(&tree, rows);
    if (kraft[_i].owner != 0) {
        migrate_tree_put(&tree, slice_str("/controller"))->owner = kraft[_i].owner;
    }
    ck_assert_int_eq(migrate_kraft(&tree), kraft[_i].is);
    migrate_tree_fini(&tree);
}
END_TEST

START_TEST(who_runs_and_who_guards)
{
    static const struct znode_row rows[] = {
        {"/brokers/ids/3", "{}", 0}, {"/brokers/ids/12", "{}", 0}, {"/controller", GUARD, 0}, {0}};
    struct migrate_tree tree = {.znodes = {0}};
    struct arena arena = {0};
    znodes_put(&tree, rows);
    struct metadata_ids running = migrate_running(&tree, &arena);
    ck_assert_uint_eq(running.count, 2);
    ck_assert_int_eq(running.items[1], 12);
    ck_assert(slice_eq_str(migrate_guard(&tree, &arena), "ours"));
    arena_fini(&arena);
    migrate_tree_fini(&tree);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("check");
    tcase_add_loop_test(tc, leftovers, 0, ARRAY_LEN(left));
    tcase_add_loop_test(tc, how_far_apache_kafka_is, 0, ARRAY_LEN(kraft));
    tcase_add_test(tc, who_runs_and_who_guards);
    return unit_run(suite_create("check"), tc);
}
