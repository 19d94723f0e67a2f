/* Background writeback that fails: the simulated kernel, and store/ on top of it. */
#include <stdio.h>

#include "base/mem.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

#define OK(call) ck_assert_int_eq((call), ERR_NONE)
#define TOPIC_ID ((struct uuid){7, 7})

enum { LOGS = 12, OPEN_MAX = 4 };

static struct sim_fs *world;
static struct sim_disk *disk;
static struct store_fs_ops ops;
static struct store_fs fs;
static struct store_files *files;
static struct store_log *logs[LOGS];
static int syncs;

static enum err count_sync(void *state, int fd)
{
    syncs++;
    return sim_disk_store(disk)->ops->sync(state, fd);
}

static void start(void)
{
    world = sim_fs_new(&(struct sim_fs_options){0});
    disk = sim_disk_new(world, 1);
    fs = *sim_disk_store(disk);
    ops = *fs.ops;
    ops.sync = count_sync;
    fs.ops = &ops;
    files = store_files_new(&fs, OPEN_MAX);
    OK(store_fs_mkdir(&fs, "/d"));
    OK(store_meta_write(&fs, "/d", &(struct store_meta){.version = 1, .cluster_id = "c"}, NULL));
    for (int i = 0; i < LOGS; i++) {
        char dir[32];
        snprintf(dir, sizeof dir, "/d/t-%d", i);
        struct store_log_options options = {
            .files = files, .dir = dir, .config = STORE_LOG_CONFIG_DEFAULT};
        OK(store_log_open(&options, &logs[i], NULL));
    }
    syncs = 0;
}

static void stop(void)
{
    for (int i = 0; i < LOGS; i++) {
        store_log_abandon(logs[i]);
    }
    ck_assert_uint_eq(store_files_unsynced_count(files), 0);
    store_files_free(files);
    sim_disk_free(disk);
    sim_fs_free(world);
}

static void append(struct store_log *log)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){store_log_end_offset(log), 1, 0, 1000, 5000});
    struct slice part = buf_slice(&bytes);
    OK(store_log_append(log, &part, 1, 1000));
    buf_fini(&bytes);
}

static int open_file(void)
{
    int fd = -1;
    OK(store_fs_open(&fs, "/f", STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd));
    return fd;
}

static uint8_t first_byte(int fd)
{
    uint8_t byte = 1;
    size_t got = 0;
    OK(store_fs_pread(&fs, fd, store_room(&byte, 1), 0, &got));
    return byte;
}

START_TEST(an_error_reaches_open_descriptors_once_and_new_ones_until_it_is_collected)
{
    start();
    int early = open_file();
    OK(store_fs_pwrite(&fs, early, slice_str("x"), 0));
    sim_disk_fail_write_back(disk, NULL, false);
    ck_assert_int_eq(store_fs_sync(&fs, open_file()), ERR_IO);
    OK(store_fs_sync(&fs, open_file()));
    ck_assert_int_eq(store_fs_sync(&fs, early), ERR_IO);
    OK(store_fs_sync(&fs, early));
    ck_assert_int_eq(first_byte(early), 'x');
    stop();
}
END_TEST

START_TEST(an_evicted_inode_forgets_its_error_and_its_pages)
{
    start();
    int fd = open_file();
    OK(store_fs_pwrite(&fs, fd, slice_str("x"), 0));
    store_fs_close(&fs, fd);
    sim_disk_fail_write_back(disk, NULL, false);
    sim_disk_evict(disk, NULL, NULL);
    fd = open_file();
    OK(store_fs_sync(&fs, fd));
    ck_assert_int_eq(first_byte(fd), 0);
    stop();
}
END_TEST

START_TEST(a_flush_gets_the_error_of_any_idle_file)
{
    static const char *const suffixes[] = {".log", ".index", ".timeindex", ".txnindex"};
    for (size_t i = 0; i < ARRAY_LEN(suffixes); i++) {
        start();
        append(logs[0]);
        append(logs[0]);
        OK(store_log_add_aborted(logs[0], &(struct store_aborted_txn){.last_offset = 1}));
        OK(store_log_roll(logs[0], 1000));
        ck_assert(!store_files_close_idle(files, LOGS));
        ck_assert(!store_files_close_idle(files, LOGS));
        ck_assert_uint_eq(sim_disk_open_count(disk), 0);
        sim_disk_fail_write_back(disk, suffixes[i], true);
        ck_assert_int_eq(store_log_flush(logs[0]), ERR_IO);
        ck_assert_int_eq(store_log_recovery_point(logs[0]), 0);
        stop();
    }
}
END_TEST

START_TEST(the_cap_loses_no_error_and_costs_syncs_only_without_watches)
{
    for (int watches = 0; watches < 2; watches++) {
        start();
        ops.watch = watches ? ops.watch : NULL;
        append(logs[0]);
        sim_disk_fail_write_back(disk, NULL, true);
        for (int i = 0; i < 3 * LOGS; i++) {
            append(logs[i % LOGS]);
            ck_assert_uint_le(sim_disk_open_count(disk), OPEN_MAX);
        }
        ck_assert_int_eq(syncs == 0, watches);
        ck_assert_int_eq(store_log_flush(logs[0]), ERR_IO);
        OK(store_log_flush(logs[1]));
        stop();
    }
}
END_TEST

START_TEST(small_files_are_written_again_when_they_are_synced)
{
    struct uuid id;
    struct store_snapshot snapshot;
    start();
    OK(store_partition_meta_write(&fs, "/d/t-0", TOPIC_ID, false));
    OK(store_snapshot_write(&fs, "/d/t-0", 0, NULL, 0));
    sim_disk_fail_write_back(disk, NULL, true);
    OK(store_log_flush(logs[0]));
    OK(store_snapshot_sync(&fs, "/d/t-0", 0));
    sim_disk_evict(disk, NULL, NULL);
    OK(store_partition_meta_read(&fs, "/d/t-0", &id, NULL));
    OK(store_snapshot_read(&fs, "/d/t-0", 0, &snapshot.entries, &snapshot.count));
    mem_free(snapshot.entries);
    stop();
}
END_TEST

START_TEST(one_restart_is_enough_after_the_writeback_of_many_files_has_failed)
{
    start();
    OK(store_partition_meta_write(&fs, "/d/t-0", TOPIC_ID, false));
    append(logs[0]);
    append(logs[0]);
    OK(store_log_roll(logs[0], 1000));
    append(logs[0]);
    store_log_abandon(logs[0]);
    sim_disk_fail_write_back(disk, NULL, false);
    struct store_log_options options = {
        .files = files, .dir = "/d/t-0", .config = STORE_LOG_CONFIG_DEFAULT};
    OK(store_log_open(&options, &logs[0], NULL));
    OK(store_log_flush(logs[0]));
    store_log_abandon(logs[0]);
    sim_disk_evict(disk, NULL, NULL);
    OK(store_log_open(&options, &logs[0], NULL));
    ck_assert_int_eq(store_log_end_offset(logs[0]), 3);
    stop();
}
END_TEST

static enum err commit(struct store_journal *journal)
{
    ck_assert(store_journal_commit_begin(journal));
    store_journal_commit_run(journal);
    return store_journal_commit_done(journal);
}

static void count_file(void *arg, const char *path)
{
    (void)path;
    ++*(int *)arg;
}

START_TEST(the_journal_commits_no_bytes_that_the_cache_has_lost)
{
    int evicted = 0;
    start();
    struct store_journal *journal = store_journal_new(&fs, "/d", 0, NULL);
    store_journal_request_file(journal);
    OK(commit(journal));
    append(logs[0]);
    OK(store_log_flush(logs[0]));
    append(logs[0]);
    sim_disk_fail_write_back(disk, NULL, true);
    sim_disk_evict(disk, count_file, &evicted);
    ck_assert_int_eq(evicted, 1);
    OK(store_journal_stage(journal, logs[0], TOPIC_ID));
    ck_assert_int_eq(commit(journal), ERR_CORRUPT);
    ck_assert_int_eq(store_log_durable_offset(logs[0]), 1);
    store_journal_free(journal);
    stop();
}
END_TEST

UNIT_MAIN("writeback", an_error_reaches_open_descriptors_once_and_new_ones_until_it_is_collected,
          an_evicted_inode_forgets_its_error_and_its_pages, a_flush_gets_the_error_of_any_idle_file,
          the_cap_loses_no_error_and_costs_syncs_only_without_watches,
          small_files_are_written_again_when_they_are_synced,
          one_restart_is_enough_after_the_writeback_of_many_files_has_failed,
          the_journal_commits_no_bytes_that_the_cache_has_lost)
