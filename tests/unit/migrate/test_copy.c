/* A copy that is interrupted anywhere, by a power cut, is whole after the next one, and no
 * controller can start with less. */
#include "tests/sim/fs/sim_fs.h"
#include "tests/lib/znodes.h"
#include "tests/unit/unit.h"

#include "metadata/metadata.h"
#include "migrate/copy.h"
#include "migrate/state.h"
#include "raft/node/snapshot.h"
#include "store/store.h"

#define DIR "/data/controller"
#define SNAPSHOT DIR "/__cluster_metadata-0/00000000000000000001-0000000001.checkpoint"
#define CLUSTER_ID "-Q5dovxRSKKneSW-mWyJbw" /* Apache Kafka has made such ids, too */

static const struct znode_row cluster[] = {
    {"/cluster/id", "{\"version\":\"1\",\"id\":\"" CLUSTER_ID "\"}", 0},
    {"/brokers/topics/t", "{\"version\":1,\"partitions\":{\"0\":[1,2],\"1\":[2,1]}}", 0},
    {0}};

static const char *const lines[] = {"process.roles=controller",
                                    "node.id=3001",
                                    ("log.dirs=" DIR),
                                    "controller.listener.names=CONTROLLER",
                                    "listeners=CONTROLLER://127.0.0.1:9093",
                                    "controller.quorum.bootstrap.servers=127.0.0.1:9093"};

static enum err copy(const struct store_fs *fs, const struct metadata_image *image, struct buf *why)
{
    struct settings *settings = settings_new();
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        ck_assert_int_eq(settings_set_pair(settings, lines[i], why), ERR_NONE);
    }
    struct daemon_format_options options = {.fs = fs,
                                            .settings = settings,
                                            .cluster_id = slice_str(CLUSTER_ID),
                                            .quorum = DAEMON_FORMAT_STANDALONE};
    enum err e = migrate_copy(options, image, why);
    settings_free(settings);
    return e;
}

/* What a controller would begin with. */
static struct metadata_image *load(const struct store_fs *fs)
{
    struct node_snapshot_reader *reader;
    struct buf why = {0};
    ck_assert_int_eq(node_snapshot_open(fs, SNAPSHOT, &reader, NULL), ERR_NONE);
    struct metadata_load *load = metadata_load_begin(slice_str(CLUSTER_ID), MIGRATE_END_OFFSET);
    for (bool got = true; got;) {
        struct node_batch batch;
        ck_assert_msg(node_snapshot_next(reader, &batch, &got) == ERR_NONE, "%s",
                      node_snapshot_problem(reader));
        if (got) {
            ck_assert_int_eq(metadata_load_values(load, batch.record_values, batch.count, &why),
                             ERR_NONE);
        }
    }
    ck_assert_ptr_nonnull(node_snapshot_voters(reader));
    node_snapshot_close(reader);
    return metadata_load_end(load, MIGRATE_EPOCH, 0);
}

static void check_whole(const struct store_fs *fs, const struct metadata_image *image)
{
    struct arena arena = {0};
    struct metadata_image *found = load(fs);
    ck_assert_str_eq(znodes_text(found, &arena), znodes_text(image, &arena));
    metadata_image_unref(found);
    arena_fini(&arena);
}

/* Fails from the n-th call on; false: there were not that many. */
static bool interrupt(const struct metadata_image *image, uint32_t n)
{
    struct sim_disk *disk = sim_disk_new_standalone(n);
    const struct store_fs *fs = sim_disk_store(disk);
    struct buf why = {0};
    sim_disk_set_rule(disk, SIM_OP_ALL, n, ERR_IO, SIM_FOR_EVER);
    enum err e = copy(fs, image, &why);
    bool struck = sim_disk_struck(disk);
    ck_assert_msg(struck || e == ERR_NONE, "%.*s", SLICE_ARG(buf_slice(&why)));
    sim_disk_crash(disk, SIM_DISK_POWER);
    if (store_fs_exists(fs, DIR "/" STORE_META_FILE)) {
        check_whole(fs, image); /* a controller can start there */
    }
    buf_reset(&why);
    e = copy(fs, image, &why);
    ck_assert_msg(e == ERR_NONE, "call %u: %.*s", n, SLICE_ARG(buf_slice(&why)));
    check_whole(fs, image);
    buf_fini(&why);
    sim_disk_free(disk);
    return struck;
}

START_TEST(interrupted_copies_are_made_whole)
{
    struct znodes z = znodes_read(cluster);
    uint32_t n = 0;
    while (interrupt(z.image, n)) {
        n++;
    }
    ck_assert_uint_gt(n, 20);
    znodes_fini(&z);
}
END_TEST

START_TEST(the_state_is_the_old_or_the_new_one)
{
    struct slice files[] = {slice_str("/a"), slice_str("/b")};
    struct migrate_state before = {.stage = MIGRATE_COPYING,
                                   .attempt = slice_str("one"),
                                   .cluster_id = slice_str("c"),
                                   .brokers = files,
                                   .broker_count = 2};
    struct migrate_state after = before;
    bool struck = true;
    after.stage = MIGRATE_COPIED;
    for (uint32_t n = 0; struck; n++) {
        struct sim_disk *disk = sim_disk_new_standalone(n);
        const struct store_fs *fs = sim_disk_store(disk);
        struct migrate_state found;
        struct arena arena = {0};
        struct buf why = {0};
        ck_assert_int_eq(migrate_state_write(fs, "/s", &before, &why), ERR_NONE);
        sim_disk_set_rule(disk, SIM_OP_ALL, n, ERR_IO, SIM_FOR_EVER);
        enum err e = migrate_state_write(fs, "/s", &after, &why);
        struck = sim_disk_struck(disk);
        sim_disk_crash(disk, SIM_DISK_POWER);
        ck_assert_int_eq(migrate_state_read(fs, "/s", &arena, &found, &why), ERR_NONE);
        ck_assert(found.stage == MIGRATE_COPIED || (e != ERR_NONE && found.stage == before.stage));
        ck_assert(found.broker_count == 2 && slice_eq_str(found.brokers[1], "/b"));
        buf_fini(&why);
        arena_fini(&arena);
        sim_disk_free(disk);
    }
}
END_TEST

UNIT_MAIN("copy", interrupted_copies_are_made_whole, the_state_is_the_old_or_the_new_one)
