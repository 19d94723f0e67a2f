/* The start after a crash: what makes the segments durable, and how many syncs it takes. */
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>

#include "store/journal/journal.h"
#include "store/journal/journal_file.h"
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

/* ---- syncs on threads ---- */

static pthread_barrier_t all_syncing;
static atomic_int syncs_begun;

static enum err sync_together(void *state, int fd)
{
    if (syncs_begun++ < MANY) {
        pthread_barrier_wait(&all_syncing);
    }
    return sim_disk_store(disk)->ops->sync(state, fd);
}

static void crash_where_only_threads_can_sync(void)
{
    start_journaled(MANY);
    crash(SIM_DISK_KILL);
    ops.sync_all = NULL;
    ops.run_on_threads = store_fs_posix()->ops->run_on_threads;
}

START_TEST(the_syncs_of_the_segments_overlap)
{
    crash_where_only_threads_can_sync();
    pthread_barrier_init(&all_syncing, NULL, MANY);
    ops.sync = sync_together;
    OK(replay(NULL));
    pthread_barrier_destroy(&all_syncing);
    check_disk_has(RECORDS);
}
END_TEST

START_TEST(a_failed_sync_on_any_thread_keeps_the_journal)
{
    for (uint32_t passed = 0; passed < MANY; passed++) {
        struct store_error why;
        crash_where_only_threads_can_sync();
        ck_assert(sim_disk_fail(disk, &(struct sim_rule){SIM_OP_SYNC, passed, 1, ERR_IO, ".log"}));
        ck_assert_int_eq(replay(&why), ERR_IO);
        ck_assert_msg(strstr(why.text, strerror(EIO)) != NULL, "%s", why.text);
        ck_assert(store_journal_is_left(&fs, ROOT));
        check_disk_has(RECORDS);
    }
}
END_TEST

static void run_without_descriptors(void *state, size_t threads, void (*work)(void *), void *arg)
{
    (void)state;
    (void)threads;
    sim_disk_set_rule(disk, SIM_OP_SYNC_DIR, 0, ERR_BUSY, SIM_FOR_EVER);
    work(arg);
    sim_disk_heal(disk);
}

/* A segment that retention has removed needs a sync of its directory. */
START_TEST(what_lacks_a_descriptor_beside_the_others_is_synced_alone)
{
    start_journaled(FEW);
    OK(store_log_roll(logs[0], 1000));
    OK(store_log_flush(logs[0]));
    crash(SIM_DISK_KILL);
    OK(store_fs_unlink(&fs, ROOT "/t-0/00000000000000000000.log"));
    ops.run_on_threads = run_without_descriptors;
    OK(replay(NULL));
    sim_disk_crash(disk, SIM_DISK_LOSE);
    ck_assert(!store_fs_exists(&fs, ROOT "/t-0/00000000000000000000.log"));
    stop();
}
END_TEST

/* ---- holes ---- */

#define JOURNAL_PATH ROOT "/" STORE_JOURNAL_FILE

enum { JOURNAL_BLOCKS = (2 << 20) / JOURNAL_BLOCK };

/* A block of zeroes is a hole. Its reads do not count as the replay's. */
static uint64_t hole_reads;

static struct store_range find_nonzero(void *state, int fd, uint64_t from)
{
    static const uint8_t zeroes[JOURNAL_BLOCK];
    for (;; from += JOURNAL_BLOCK) {
        uint8_t block[JOURNAL_BLOCK];
        size_t got = 0;
        hole_reads++;
        OK(ops.pread(state, fd, store_room(block, sizeof block), from, &got));
        if (got < sizeof block || memcmp(block, zeroes, sizeof block) != 0) {
            return (struct store_range){from, from + JOURNAL_BLOCK};
        }
    }
}

static struct store_range find_nothing(void *state, int fd, uint64_t from)
{
    uint64_t size = 0;
    OK(ops.size(state, fd, &size));
    return (struct store_range){max_size(from, size), UINT64_MAX};
}

/* Also if the file system takes data for holes. */
START_TEST(a_replay_reads_no_holes_and_finds_all_commits)
{
    for (int i = 0; i < 2; i++) {
        start_journaled(FEW);
        store_journal_request_checkpoint(journal); /* both halves are live */
        append_to_journal();
        crash(SIM_DISK_LOSE);
        ops.find_data = i == 0 ? find_nonzero : find_nothing;
        hole_reads = 0;
        uint64_t before = sim_disk_calls(disk, SIM_OP_READ);
        OK(replay(NULL));
        ck_assert_uint_lt(sim_disk_calls(disk, SIM_OP_READ) - before - hole_reads,
                          JOURNAL_BLOCKS / 4);
        check_disk_has(RECORDS + 1);
    }
}
END_TEST

START_TEST(a_hole_hides_neither_a_gap_nor_a_missing_end)
{
    for (int is_short = 0; is_short < 2; is_short++) {
        static const uint8_t zeroes[2 * JOURNAL_BLOCK];
        struct store_error why;
        uint64_t size = 0;
        int fd = -1;
        start_journaled(FEW);
        crash(SIM_DISK_KILL);
        ops.find_data = find_nonzero;
        OK(store_fs_open(&fs, JOURNAL_PATH, STORE_OPEN_WRITE, &fd));
        OK(store_fs_size(&fs, fd, &size));
        uint64_t first_commit = find_nonzero(fs.state, fd, JOURNAL_BLOCK).from;
        OK(is_short ? store_fs_truncate(&fs, fd, size - sizeof zeroes)
                    : store_fs_pwrite(&fs, fd, slice_of(zeroes, sizeof zeroes), first_commit));
        store_fs_close(&fs, fd);
        ck_assert_int_eq(replay(&why), ERR_CORRUPT);
        ck_assert_msg(strstr(why.text, is_short ? "is too short" : "is damaged") != NULL, "%s",
                      why.text);
        stop();
    }
}
END_TEST

/* ---- what the logs do afterwards ---- */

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
          the_syncs_of_the_segments_overlap, a_failed_sync_on_any_thread_keeps_the_journal,
          what_lacks_a_descriptor_beside_the_others_is_synced_alone,
          a_replay_reads_no_holes_and_finds_all_commits,
          a_hole_hides_neither_a_gap_nor_a_missing_end,
          records_behind_the_last_entry_are_written_again,
          a_log_that_ends_at_its_recovery_point_opens_without_a_sync)
