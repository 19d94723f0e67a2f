/* The settings file and the directories of a broker, as Apache Kafka leaves them. */
#include "tests/sim/fs/sim_fs.h"
#include "tests/lib/znodes.h"
#include "tests/unit/unit.h"

#include "migrate/broker.h"
#include "store/store.h"

#define TOPIC_ID "Qs7EXfAMRZ-7V9JqZzPHOA"

static const struct znode_row cluster[] = {
    {"/brokers/topics/t",
     "{\"version\":3,\"topic_id\":\"" TOPIC_ID "\",\"partitions\":{\"0\":[1,2],\"1\":[2,1]}}", 0},
    {"/brokers/topics/t/partitions/0/state",
     "{\"controller_epoch\":1,\"leader\":1,\"version\":1,\"leader_epoch\":0,\"isr\":[1]}", 0},
    {"/brokers/topics/t/partitions/1/state",
     "{\"controller_epoch\":1,\"leader\":2,\"version\":1,\"leader_epoch\":0,\"isr\":[2]}", 0},
    {0}};

struct fixture {
    struct sim_disk *disk;
    const struct store_fs *fs;
    struct znodes z;
    struct migrate_findings findings;
    struct migrate_broker broker;
};

static void put(const struct fixture *f, const char *path, const char *text)
{
    ck_assert_int_eq(store_fs_write_file(f->fs, path, slice_str(text), false), ERR_NONE);
}

static void make(const struct fixture *f, const char *path)
{
    ck_assert_int_eq(store_fs_mkdir(f->fs, path), ERR_NONE);
}

/* Broker 1 has t-0, and t-1 is not in sync there. */
static struct fixture begin(const char *settings)
{
    struct fixture f = {.disk = sim_disk_new_standalone(1), .z = znodes_read(cluster)};
    f.fs = sim_disk_store(f.disk);
    make(&f, "/d");
    make(&f, "/d/t-0");
    put(&f, "/d/meta.properties", "#\nbroker.id=1\nversion=0\ncluster.id=1Q5dovxRSKKneSW-mWyJbw\n");
    put(&f, "/d/.kafka_cleanshutdown", "");
    put(&f, "/d/t-0/partition.metadata", "version: 0\ntopic_id: " TOPIC_ID);
    put(&f, "/server.properties", settings);
    return f;
}

static void read_broker(struct fixture *f)
{
    struct buf why = {0};
    enum err e = migrate_broker_read(f->fs, "/server.properties", &f->broker, &f->findings, &why);
    ck_assert_msg(e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
}

static void end(struct fixture *f)
{
    migrate_broker_fini(&f->broker);
    migrate_findings_fini(&f->findings);
    znodes_fini(&f->z);
    sim_disk_free(f->disk);
}

static void check_says(const struct fixture *f, const char *about, const char *says)
{
    const struct migrate_finding *found = znodes_find(&f->findings, about);
    ck_assert_msg(found != NULL, "nothing is said of %s", about);
    ck_assert_msg(memmem(found->text.data, found->text.len, says, strlen(says)) != NULL, "%s: %.*s",
                  about, SLICE_ARG(found->text));
}

START_TEST(settings_one_by_one)
{
    struct fixture f = begin("zookeeper.connect=z:2181\nbroker.id=-1\nlog.dirs=/d\n"
                             "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n"
                             "num.network.threads=many\ninter.broker.protocol.version=3.9\n");
    read_broker(&f);
    ck_assert_int_eq(f.broker.id, 1); /* of its directory: it was generated */
    check_says(&f, "/server.properties: node.id", "add node.id=1");
    check_says(&f, "/server.properties: authorizer.class.name", "StandardAuthorizer");
    check_says(&f, "/server.properties: num.network.threads", "many");
    check_says(&f, "/server.properties: controller.quorum.bootstrap.servers", "add it");
    ck_assert_uint_eq(f.findings.stops, 0);
    end(&f);
}
END_TEST

START_TEST(directories_as_they_should_be)
{
    struct fixture f = begin("broker.id=1\nlog.dirs=/d\n");
    read_broker(&f);
    ck_assert_uint_eq(migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_BEFORE, &f.findings),
                      1);
    ck_assert_uint_eq(f.findings.stops, 0);
    check_says(&f, "t-1", "will copy it");
    end(&f);
}
END_TEST

/* A change of the directories, and what is said then. */
static const struct {
    const char *file; /* gets `text`; NULL text: the directory is made */
    const char *text;
    const char *about;
    const char *says;
} broken[] = {
    {"/d/meta.properties", "broker.id=1\nversion=0\ncluster.id=AAAAAAAAAAAAAAAAAAAAAQ\n", "/d",
     "it belongs to cluster AAAAAAAAAAAAAAAAAAAAAQ"},
    {"/d/meta.properties", "broker.id=2\nversion=0\ncluster.id=1Q5dovxRSKKneSW-mWyJbw\n", "/d",
     "it belongs to broker 2"},
    {"/d/t-0/partition.metadata", "version: 0\ntopic_id: 9xp2U3b7Q4q9wP8MMazfoA", "/d/t-0",
     "write \"topic_id\":\"9xp2U3b7Q4q9wP8MMazfoA\" into the znode /brokers/topics/t"},
    {"/d/t-0/partition.metadata", "?", "/d/t-0", "write it with topic_id: " TOPIC_ID},
    {"/d/__cluster_metadata-0", NULL, "/d/__cluster_metadata-0", "remove the directory"},
};

START_TEST(directories_that_are_not)
{
    struct fixture f = begin("broker.id=1\nlog.dirs=/d\n");
    if (broken[_i].text == NULL) {
        make(&f, broken[_i].file);
    } else {
        put(&f, broken[_i].file, broken[_i].text);
    }
    read_broker(&f);
    (void)migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_BEFORE, &f.findings);
    check_says(&f, broken[_i].about, broken[_i].says);
    ck_assert_uint_gt(f.findings.stops, 0);
    end(&f);
}
END_TEST

/* A new, empty volume in the place of the old one. */
START_TEST(an_empty_directory)
{
    struct fixture f = begin("broker.id=1\nlog.dirs=/new\n");
    make(&f, "/new");
    read_broker(&f);
    (void)migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_BEFORE, &f.findings);
    check_says(&f, "/new", "the volume is not mounted");
    check_says(&f, "t-0", "is in sync, but has no directory");
    end(&f);
}
END_TEST

START_TEST(a_running_broker_may_lack_only_a_new_partition)
{
    struct fixture f = begin("broker.id=1\nlog.dirs=/d\n");
    ck_assert_int_eq(store_fs_remove_tree(f.fs, "/d/t-0"), ERR_NONE);
    read_broker(&f);
    (void)migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_RUNNING, &f.findings);
    ck_assert_uint_eq(f.findings.stops, 0);
    znodes_fini(&f.z);
    f.z = znodes_read((const struct znode_row[]){
        cluster[0],
        {cluster[1].path, "{\"leader\":1,\"version\":1,\"leader_epoch\":1,\"isr\":[1]}", 1},
        {0}});
    (void)migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_RUNNING, &f.findings);
    check_says(&f, "t-0", "is in sync, but has no directory");
    end(&f);
}
END_TEST

/* The starting broker refuses the same states. */
START_TEST(directories_that_a_broker_would_refuse)
{
    struct fixture f = begin("broker.id=1\nlog.dirs=/e,/f\nmetadata.log.dir=/d\n");
    make(&f, "/d/__cluster_metadata-0");
    make(&f, "/e");
    make(&f, "/f");
    make(&f, "/f/stray-0");
    put(&f, "/e/meta.properties", "broker.id=1\nversion=0\ndirectory.id=" TOPIC_ID "\n");
    put(&f, "/f/meta.properties", "broker.id=1\nversion=0\ndirectory.id=" TOPIC_ID "\n");
    put(&f, "/e/.kafka_cleanshutdown", "");
    read_broker(&f);
    (void)migrate_broker_check(f.fs, &f.broker, f.z.image, MIGRATE_BEFORE, &f.findings);
    check_says(&f, "/e", "add the line cluster.id=1Q5dovxRSKKneSW-mWyJbw");
    check_says(&f, "/f", "it has the directory.id of /e");
    check_says(&f, "/d/__cluster_metadata-0", "remove the directory");
    end(&f);
}
END_TEST

#define OTHER_ID "9xp2U3b7Q4q9wP8MMazfoA"

/* The log t-0 of broker 1 has TOPIC_ID. */
static const struct {
    const char *fields; /* of the topic's znode; NULL: there is none */
    const char *replicas;
    const char *isr;
    bool stays;
} returning[] = {
    {"\"craftTopicId\":\"" OTHER_ID "\",", "1,2", "1,2", false},
    {"\"topic_id\":\"" OTHER_ID "\",", "1,2", "2", false},
    {"", "1,2", "2", false},
    {"\"craftTopicId\":\"" TOPIC_ID "\",", "2", "2", false},
    {NULL, "", "", false},
    {"\"craftTopicId\":\"" TOPIC_ID "\",", "1,2", "2", true},
    {"\"topic_id\":\"" TOPIC_ID "\",", "1,2", "2", true},
    {"", "1,2", "1", true},
    {"unreadable", "1,2", "2", true},
};

START_TEST(only_logs_of_present_replicas_go_back)
{
    struct fixture f = begin("");
    struct arena arena = {0};
    struct buf moved = {0};
    struct znode_row rows[3] = {{0}};
    if (returning[_i].fields != NULL) {
        rows[0].path = cluster[0].path;
        rows[0].data = arena_printf(&arena, "{\"version\":1,%s\"partitions\":{\"0\":[%s]}}",
                                    returning[_i].fields, returning[_i].replicas);
        rows[1].path = cluster[1].path;
        rows[1].data = arena_printf(&arena, "{\"version\":1,\"leader_epoch\":1,\"isr\":[%s]}",
                                    returning[_i].isr);
    }
    znodes_fini(&f.z);
    f.z = znodes_read(rows);
    struct migrate_returning_dir dir = {f.fs, "/d", 1, &f.z.tree, f.z.image};
    for (int attempt = 0; attempt < 2; attempt++) {
        buf_reset(&moved);
        ck_assert_int_eq(migrate_set_aside_old_logs(&dir, &moved), ERR_NONE);
        ck_assert_int_eq(moved.len > 0, attempt == 0 && !returning[_i].stays);
        ck_assert_int_eq(store_fs_exists(f.fs, "/d/t-0"), returning[_i].stays);
        ck_assert_int_eq(store_fs_exists(f.fs, "/d/" MIGRATE_STRAYS "-0"), !returning[_i].stays);
    }
    buf_fini(&moved);
    end(&f);
    arena_fini(&arena);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("broker");
    tcase_add_test(tc, settings_one_by_one);
    tcase_add_test(tc, directories_as_they_should_be);
    tcase_add_loop_test(tc, directories_that_are_not, 0, ARRAY_LEN(broken));
    tcase_add_test(tc, an_empty_directory);
    tcase_add_test(tc, directories_that_a_broker_would_refuse);
    tcase_add_test(tc, a_running_broker_may_lack_only_a_new_partition);
    tcase_add_loop_test(tc, only_logs_of_present_replicas_go_back, 0, ARRAY_LEN(returning));
    return unit_run(suite_create("broker"), tc);
}
