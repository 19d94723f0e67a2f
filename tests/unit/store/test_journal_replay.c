/* The start after a crash: what makes the segments durable, and how many syncs it takes. */
#include <stdio.h>

#include "store/journal/journal.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

#define OK(call) ck_assert_int_eq((call), ERR_NONE)
#define ROOT "/data"
#define TOPIC_ID ((struct uuid){7, 7})

/* A replay syncs FEW logs one by one, and MANY with their file system. */
enum { FEW = 2, MANY = 20, RECORDS = 4, SYNCS = SIM_OP_SYNC | SIM_OP_SYNC_DIR };

static struct sim_disk *disk;
static struct store_fs_ops ops;
static struct store_fs fs;
static struct store_files *files;
static struct store_journal *journal;
static struct store_log *logs[MANY];
static struct store_log_options options[MANY];
static char dirs[MANY][32];
static int count;

static void open_logs(void)
{
    for (int i = 0; i < count; i++) {
        OK(store_log_open(&options[i], &logs[i], NULL));
        options[i].restored.bytes = 0;
    }
}

static void append(struct store_log *log)
{
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){store_log_end_offset(log), 1, 0, 1000, 5000});
    struct slice part = buf_slice(&bytes);
    OK(store_log_append(log, &part, 1, 1000));
    buf_fini(&bytes);
}

static void commit(void)
{
    ck_assert(store_journal_commit_begin(journal));
    store_journal_commit_run(journal);
    OK(store_journal_commit_done(journal));
}

static void create_journal(void)
{
    journal = store_journal_new(&fs, ROOT, 2 << 20, NULL);
    store_journal_request_file(journal);
    commit();
}

static void append_to_journal(void)
{
    for (int i = 0; i < count; i++) {
        append(logs[i]);
        OK(store_journal_stage(journal, logs[i], TOPIC_ID));
    }
    commit();
}

/* Each log has one flushed record. */
static void start(int log_count)
{
    count = log_count;
    disk = sim_disk_new_standalone(1);
    fs = *sim_disk_store(disk);
    ops = *fs.ops;
    fs.ops = &ops;
    files = store_files_new(&fs, 4);
    OK(store_fs_mkdir(&fs, ROOT));
    OK(store_fs_sync_dir(&fs, "/"));
    OK(store_meta_write(&fs, ROOT, &(struct store_meta){.version = 1, .cluster_id = "c"}, NULL));
    for (int i = 0; i < count; i++) {
        snprintf(dirs[i], sizeof dirs[i], ROOT "/t-%d", i);
        options[i] = (struct store_log_options){
            .files = files, .dir = dirs[i], .config = STORE_LOG_CONFIG_DEFAULT};
        options[i].config.flush_messages = 1;
    }
    open_logs();
    for (int i = 0; i < count; i++) {
        append(logs[i]);
        OK(store_log_flush(logs[i]));
        options[i].recovery_point = 1;
    }
}

/* The other records are durable only in the journal. */
static void start_journaled(int log_count)
{
    start(log_count);
    create_journal();
    for (int i = 1; i < RECORDS; i++) {
        append_to_journal();
    }
}

static void crash(enum sim_disk_crash how)
{
    store_journal_free(journal);
    journal = NULL;
    for (int i = 0; i < count; i++) {
        store_log_abandon(logs[i]);
        logs[i] = NULL;
    }
    sim_disk_crash(disk, how);
}

static void note_restored(void *arg, const char *name, struct store_restored end)
{
    (void)arg;
    for (int i = 0; i < count; i++) {
        if (strcmp(dirs[i] + sizeof ROOT, name) == 0) {
            options[i].restored = end;
        }
    }
}

static enum err replay(struct store_error *why)
{
    return store_journal_replay(&fs, ROOT, &(struct store_replay){.restored = note_restored}, why);
}

static void stop(void)
{
    crash(SIM_DISK_KILL);
    store_files_free(files);
    sim_disk_free(disk);
}

/* Ends the test with a power cut. */
static void check_disk_has(int64_t records)
{
    crash(SIM_DISK_LOSE);
    OK(replay(NULL));
    open_logs();
    for (int i = 0; i < count; i++) {
        ck_assert_int_eq(store_log_end_offset(logs[i]), records);
    }
    stop();
}

/* ---- failed writeback ---- */

START_TEST(one_replay_repairs_a_failed_writeback)
{
    for (int i = 0; i < 4; i++) {
        start_journaled(i % 2 == 0 ? FEW : MANY);
        crash(SIM_DISK_KILL);
        sim_disk_fail_write_back(disk, ".log", i / 2 == 0);
        OK(replay(NULL));
        ck_assert(!store_journal_is_left(&fs, ROOT));
        check_disk_has(RECORDS);
    }
}
END_TEST

START_TEST(the_journal_stays_while_the_kernel_keeps_the_failed_pages)
{
    for (int i = 0; i < 2; i++) {
        struct store_error why;
        start_journaled(i == 0 ? FEW : MANY);
        crash(SIM_DISK_KILL);
        sim_disk_fail_write_back(disk, "t-1/", true);
        sim_disk_keep_pages(disk, true);
        ck_assert_int_eq(replay(&why), ERR_IO);
        ck_assert_msg(strstr(why.text, "t-1/") && strstr(why.text, "stop the programs"), "%s",
                      why.text);
        check_disk_has(RECORDS);
    }
}
END_TEST

static uint64_t find_and_evict(void *state, int fd, uint64_t from, uint64_t to)
{
    const struct store_fs_ops *real = sim_disk_store(disk)->ops;
    uint64_t found = real->unwritten(state, fd, from, to);
    real->evict(state, fd, 0, to);
    return found;
}

START_TEST(pages_may_leave_the_cache_before_the_repair_reads_them)
{
    start_journaled(MANY);
    crash(SIM_DISK_KILL);
    sim_disk_fail_write_back(disk, ".log", true);
    ops.unwritten = find_and_evict;
    OK(replay(NULL));
    check_disk_has(RECORDS);
}
END_TEST

START_TEST(a_failed_sync_of_the_file_system_keeps_the_journal)
{
    start_journaled(MANY);
    crash(SIM_DISK_KILL);
    sim_disk_set_rule(disk, SIM_OP_SYNC, 0, ERR_IO, 1);
    ck_assert_int_eq(replay(NULL), ERR_IO);
    crash(SIM_DISK_KILL);
    OK(replay(NULL));
    check_disk_has(RECORDS);
}
END_TEST

START_TEST(recovery_repairs_a_failed_writeback_or_refuses_the_log)
{
    start(1);
    append(logs[0]);
    crash(SIM_DISK_KILL);
    sim_disk_fail_write_back(disk, NULL, false);
    sim_disk_keep_pages(disk, true);
    ck_assert_int_eq(store_log_open(&options[0], &logs[0], NULL), ERR_IO);
    sim_disk_keep_pages(disk, false);
    open_logs();
    check_disk_has(2);
}
END_TEST

START_TEST(the_first_flush_notices_a_writeback_that_has_failed_since_recovery)
{
    start(1);
    append(logs[0]);
    crash(SIM_DISK_KILL);
    options[0].config.flush_messages = INT64_MAX;
    open_logs();
    ck_assert(!store_files_close_idle(files, MANY));
    ck_assert(!store_files_close_idle(files, MANY));
    sim_disk_fail_write_back(disk, ".log", true);
    ck_assert_int_eq(store_log_flush(logs[0]), ERR_IO);
    stop();
}
END_TEST

/* ---- an ordinary crash ---- */

START_TEST(a_start_syncs_no_single_log_and_keeps_the_cache)
{
    for (int i = 0; i < 2; i++) {
        start_journaled(MANY);
        crash(i == 0 ? SIM_DISK_KILL : SIM_DISK_LOSE);
        ops.evict = NULL;
        uint64_t before = sim_disk_calls(disk, SYNCS);
        OK(replay(NULL));
        open_logs();
        ck_assert_uint_lt(sim_disk_calls(disk, SYNCS) - before, MANY / 2);
        ck_assert_int_eq(store_log_durable_offset(logs[0]), RECORDS);
        create_journal();
        append_to_journal();
        check_disk_has(RECORDS + 1);
    }
}
END_TEST

START_TEST(without_a_sync_of_the_file_system_each_segment_is_synced)
{
    start_journaled(MANY);
    crash(SIM_DISK_KILL);
    ops.sync_all = NULL;
    OK(replay(NULL));
    check_disk_has(RECORDS);
}
END_TEST

START_TEST(records_behind_the_last_entry_are_written_again)
{
    for (int rolls = 0; rolls < 2; rolls++) {
        start_journaled(1);
        OK(rolls ? store_log_roll(logs[0], 1000) : ERR_NONE);
        append(logs[0]);
        crash(SIM_DISK_KILL);
        sim_disk_fail_write_back(disk, NULL, true);
        OK(replay(NULL));
        open_logs();
        ck_assert_int_eq(store_log_recovery_point(logs[0]), RECORDS + 1);
        check_disk_has(RECORDS + 1);
    }
}
END_TEST

START_TEST(a_log_that_ends_at_its_recovery_point_opens_without_a_sync)
{
    start(FEW);
    crash(SIM_DISK_KILL);
    create_journal();
    uint64_t before = sim_disk_calls(disk, SYNCS);
    open_logs();
    ck_assert_uint_eq(sim_disk_calls(disk, SYNCS), before);
    ck_assert(!store_journal_accepts(journal, logs[0])); /* a truncation may not be synced */
    check_disk_has(1);
}
END_TEST

UNIT_MAIN("store/journal_replay", one_replay_repairs_a_failed_writeback,
          the_journal_stays_while_the_kernel_keeps_the_failed_pages,
          pages_may_leave_the_cache_before_the_repair_reads_them,
          a_failed_sync_of_the_file_system_keeps_the_journal,
          recovery_repairs_a_failed_writeback_or_refuses_the_log,
          the_first_flush_notices_a_writeback_that_has_failed_since_recovery,
          a_start_syncs_no_single_log_and_keeps_the_cache,
          without_a_sync_of_the_file_system_each_segment_is_synced,
          records_behind_the_last_entry_are_written_again,
          a_log_that_ends_at_its_recovery_point_opens_without_a_sync)
