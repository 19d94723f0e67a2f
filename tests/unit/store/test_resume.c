/* Resume points: what recovery skips, and when it must not. */
#include "base/mem.h"
#include "store/log/resume.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

#define SEGMENT LOG_BENCH_DIR "/00000000000000000000"
#define OK(call) ck_assert_int_eq(call, ERR_NONE)

enum {
    RECORDS = 40,
    MANY = 200 /* batches that are worth a point */,
    FEW = 5,
    PRODUCER = 42,
    SEEDS = 20,
    STEPS = 40
};

static struct log_bench b;
static struct prng prng;
static int32_t epoch;

static int64_t end(void)
{
    return store_log_end_offset(b.log);
}

/* Timestamps rise, but not steadily. Returns the bytes. */
static uint64_t append(uint64_t batches)
{
    uint64_t before = store_log_size(b.log);
    for (uint64_t i = 0; i < batches; i++) {
        ASSERT(log_bench_append(&b, RECORDS, epoch, end() + (int64_t)prng_below(&prng, 200)) ==
               ERR_NONE);
    }
    return store_log_size(b.log) - before;
}

static void abort_last_batch(void)
{
    OK(store_log_add_aborted(b.log, &(struct store_aborted_txn){.producer_id = PRODUCER,
                                                                .first_offset = end() - RECORDS,
                                                                .last_offset = end() - 1,
                                                                .last_stable_offset = end()}));
}

static struct store_resume *begin_flush(struct store_flush *flush)
{
    struct store_producer_entry entry = {.producer_id = PRODUCER, .last_offset = end() - 1};
    OK(store_log_flush_begin(b.log, flush));
    return store_log_resume_begin(b.log, flush, &(struct store_snapshot){end(), &entry, 1}, 0);
}

static enum err end_flush(struct store_flush *flush, struct store_resume *resume)
{
    store_flush_run(flush);
    store_resume_finish(resume, flush);
    return store_log_flush_done(b.log, flush);
}

static enum err flush_with_point(void)
{
    struct store_flush flush;
    return end_flush(&flush, begin_flush(&flush));
}

static void start(uint64_t seed)
{
    log_bench_init(&b, seed);
    prng_init(&prng, seed);
    b.options.config.segment_bytes = 2 << 20;
    b.options.config.index_bytes_max = 1 << 16;
    OK(log_bench_open(&b, true));
    epoch = 1;
    append(FEW);
    abort_last_batch();
    epoch++;
    append(MANY);
    OK(flush_with_point());
}

static void truncate_to(int64_t offset)
{
    OK(store_log_truncate_to(b.log, offset));
    OK(store_log_sync_truncation(b.log));
}

/* Returns the bytes that were scanned. */
static uint64_t recover_at(enum sim_disk_crash how, int64_t recovery_point)
{
    log_bench_crash(&b, how, recovery_point);
    OK(log_bench_open(&b, false));
    ck_assert_int_ge(end(), recovery_point);
    return store_log_recovery(b.log)->bytes_scanned;
}

static uint64_t recover(enum sim_disk_crash how)
{
    return recover_at(how, store_log_recovery_point(b.log));
}

static void flip(const char *path, uint64_t position)
{
    uint8_t byte = 0;
    size_t got = 0;
    int fd = -1;
    OK(store_fs_open(b.fs, path, STORE_OPEN_WRITE, &fd));
    OK(store_fs_pread(b.fs, fd, store_room(&byte, 1), position, &got));
    ck_assert_uint_eq(got, 1);
    byte ^= 1;
    OK(store_fs_pwrite(b.fs, fd, slice_of(&byte, 1), position));
    store_fs_close(b.fs, fd);
}

static int64_t snapshot_offset(void)
{
    struct store_snapshot snapshot;
    OK(store_snapshot_load(b.fs, LOG_BENCH_DIR, INT64_MAX, &snapshot));
    ck_assert(snapshot.offset < 0 ||
              (snapshot.count == 1 && snapshot.entries[0].last_offset == snapshot.offset - 1));
    mem_free(snapshot.entries);
    return snapshot.offset;
}

static void expect_whole_scan(void)
{
    uint64_t size = store_log_size(b.log);
    ck_assert_uint_eq(recover(SIM_DISK_KILL), size);
    ck_assert_int_eq(snapshot_offset(), -1);
    log_bench_fini(&b);
}

START_TEST(a_damaged_file_voids_the_point)
{
    static const struct {
        const char *path;
        uint64_t position;
    } spots[] = {{LOG_BENCH_DIR "/" STORE_RESUME_FILE, 40},
                 {SEGMENT ".index", 7},
                 {SEGMENT ".timeindex", 7},
                 {SEGMENT ".txnindex", 7},
                 {LOG_BENCH_DIR "/leader-epoch-checkpoint", 0}};
    for (size_t i = 0; i < ARRAY_LEN(spots); i++) {
        start(1);
        flip(spots[i].path, spots[i].position);
        expect_whole_scan();
    }
}
END_TEST

START_TEST(another_batch_of_the_same_size_and_epoch_voids_the_point)
{
    start(1);
    truncate_to(end() - RECORDS);
    OK(log_bench_append(&b, RECORDS, epoch, 1));
    OK(store_log_flush(b.log));
    expect_whole_scan();
}
END_TEST

START_TEST(no_point_is_written_for_a_batch_that_is_replaced_during_the_flush)
{
    struct store_flush flush;
    start(1);
    append(MANY);
    struct store_resume *resume = begin_flush(&flush);
    ck_assert_ptr_nonnull(resume);
    truncate_to(end() - RECORDS);
    epoch++;
    append(1);
    OK(end_flush(&flush, resume));
    ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR "/" STORE_RESUME_OLD_FILE));
    log_bench_fini(&b);
}
END_TEST

static void trim_to(int64_t offset)
{
    OK(store_log_roll(b.log, 0));
    OK(store_log_set_start(b.log, offset));
    OK(store_log_trim(b.log));
}

static void truncate_fully_to(int64_t offset)
{
    OK(store_log_truncate_fully(b.log, offset));
}

static void remove_during_the_flush(void (*remove_below)(int64_t offset))
{
    struct store_flush flush;
    start(1);
    append(MANY);
    struct store_resume *resume = begin_flush(&flush);
    ck_assert_ptr_nonnull(resume);
    int64_t next = end();
    remove_below(next);
    append(FEW);
    OK(end_flush(&flush, resume));
    recover(SIM_DISK_KILL);
    ck_assert_int_eq(store_log_base_offset(b.log), next);
    ck_assert_int_eq(end(), next + (int64_t)FEW * RECORDS);
    log_bench_fini(&b);
}

START_TEST(the_segment_of_a_point_may_be_removed_during_the_flush)
{
    remove_during_the_flush(trim_to);
    remove_during_the_flush(truncate_fully_to);
}
END_TEST

START_TEST(no_point_is_written_after_a_failed_sync_of_an_index)
{
    start(1);
    append(MANY);
    sim_disk_fail_write_back(b.disk, ".timeindex", false);
    ck_assert_int_eq(flush_with_point(), ERR_IO);
    ck_assert(!store_fs_exists(b.fs, LOG_BENCH_DIR "/" STORE_RESUME_OLD_FILE));
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_point_above_the_checkpoint_gives_way_to_the_previous_one)
{
    start(1);
    int64_t checkpoint = end();
    uint64_t bytes = append(MANY);
    OK(flush_with_point());
    ck_assert_uint_eq(recover_at(SIM_DISK_KILL, checkpoint), bytes);
    bytes = store_log_size(b.log);
    ck_assert_uint_eq(recover_at(SIM_DISK_KILL, checkpoint - 1), bytes);
    log_bench_fini(&b);
}
END_TEST

START_TEST(the_scrub_finds_damage_in_what_was_skipped)
{
    start(1);
    flip(SEGMENT ".log", 100);
    ck_assert_uint_eq(recover(SIM_DISK_KILL), 0);
    struct store_verify *verify = store_verify_new(b.log, 0, true);
    (void)store_verify_run(verify, UINT64_MAX);
    OK(store_log_verified(b.log, verify));
    store_verify_free(verify);
    ck_assert_uint_eq(store_log_damage(b.log, 0).count, 1);
    log_bench_fini(&b);
}
END_TEST

static void count_txn(void *count, const struct store_aborted_txn *txn)
{
    (void)txn;
    ++*(int *)count;
}

START_TEST(recovery_and_the_replay_of_producers_begin_at_the_point)
{
    start(1);
    int64_t point = end();
    uint64_t unsynced = append(FEW);
    abort_last_batch();
    OK(store_snapshot_write(b.fs, LOG_BENCH_DIR, end(), NULL, 0));
    for (int crashes = 0; crashes < 2; crashes++) {
        int txns = 0;
        ck_assert_uint_eq(recover(SIM_DISK_KILL), unsynced);
        ck_assert_int_eq(snapshot_offset(), point);
        OK(store_log_aborted(b.log, 0, end(), count_txn, &txns));
        ck_assert_int_eq(txns, 1);
    }
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_seal_with_more_aborted_transactions_voids_the_point)
{
    start(1);
    append(FEW);
    abort_last_batch();
    log_bench_close(&b);
    OK(log_bench_open(&b, true));
    expect_whole_scan();
}
END_TEST

START_TEST(a_clean_stop_replaces_the_point_that_its_seal_voids)
{
    int txns = 0;
    start(1);
    append(FEW);
    abort_last_batch();
    b.options.recovery_point = end();
    OK(store_log_close_resumable(b.log, &(struct store_snapshot){.offset = end()}));
    b.log = NULL;
    OK(log_bench_open(&b, true));
    ck_assert_uint_eq(recover(SIM_DISK_KILL), 0);
    OK(store_log_aborted(b.log, 0, end(), count_txn, &txns));
    ck_assert_int_eq(txns, 2);
    log_bench_fini(&b);
}
END_TEST

START_TEST(a_lost_txn_index_voids_the_snapshot_of_an_earlier_recovery)
{
    start(1);
    ck_assert_uint_eq(recover(SIM_DISK_KILL), 0);
    ck_assert_int_eq(snapshot_offset(), end());
    OK(store_fs_unlink(b.fs, SEGMENT ".txnindex"));
    expect_whole_scan();
}
END_TEST

START_TEST(points_are_rare_and_follow_flushes_that_made_none)
{
    enum { MINUTE_MS = 60000 };
    start(1);
    append(FEW);
    ck_assert(!store_log_resume_is_due(b.log, MINUTE_MS));
    append(MANY);
    ck_assert(!store_log_resume_is_due(b.log, MINUTE_MS / 3));
    ck_assert(store_log_resume_is_due(b.log, MINUTE_MS));
    ck_assert(!store_log_resume_is_overdue(b.log, MINUTE_MS));
    OK(store_log_flush(b.log));
    ck_assert(store_log_resume_is_overdue(b.log, MINUTE_MS));
    append(FEW); /* a log that is written all the time needs one too */
    ck_assert(store_log_resume_is_overdue(b.log, MINUTE_MS));
    log_bench_fini(&b);
}
END_TEST

/* Is every batch intact, and found by its offset, its epoch and its time? */
static bool is_consistent(void)
{
    struct buf all = {0};
    struct store_batch batch;
    int64_t next = 0;
    int64_t newest = -1;
    bool ok = true;
    log_bench_read_all(&b, 0, &all);
    for (size_t at = 0; ok && at < all.len; at += batch.size, next += RECORDS) {
        struct store_read read = {0};
        struct store_batch by_time;
        bool found = false;
        ASSERT(store_batch_parse(slice_of(all.data + at, all.len - at), &batch) == ERR_NONE);
        ok = store_batch_is_intact(&batch, all.data + at) && batch.base_offset == next &&
             store_log_epoch_at(b.log, next) == batch.leader_epoch &&
             store_log_read(b.log, &(struct store_read_query){next + 1, end(), 1, true}, &read) ==
                 ERR_NONE &&
             read.base_offset == next;
        store_read_done(&read);
        if (ok && batch.max_timestamp > newest) {
            newest = batch.max_timestamp;
            ok = store_log_find_timestamp(b.log, newest, &by_time, &read, &found) == ERR_NONE &&
                 found && by_time.base_offset == next;
            store_read_done(&read);
        }
    }
    buf_fini(&all);
    return ok && next == end();
}

/* True: a recovery has skipped something. */
static bool random_step(uint64_t seed)
{
    uint64_t choice = prng_below(&prng, 10);
    if (choice < 3) {
        append(prng_below(&prng, MANY));
    } else if (choice < 6) {
        OK(flush_with_point());
    } else if (choice == 6) {
        truncate_to(max_i64(end() - (int64_t)prng_below(&prng, MANY) * RECORDS, 0));
        epoch++;
    } else if (choice == 7) {
        log_bench_close(&b);
        OK(log_bench_open(&b, true));
    } else {
        sim_disk_write_back(b.disk);
        uint64_t scanned = recover(choice == 8 ? SIM_DISK_KILL : SIM_DISK_POWER);
        ck_assert_msg(is_consistent(), "seed %" PRIu64, seed);
        return scanned < store_log_segment_bytes_max(b.log) - store_log_segment_bytes_left(b.log);
    }
    return false;
}

START_TEST(random_histories_leave_the_log_consistent)
{
    int resumed = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        start(seed);
        for (int step = 0; step < STEPS; step++) {
            resumed += random_step(seed);
        }
        log_bench_fini(&b);
    }
    ck_assert_int_ge(resumed, SEEDS);
}
END_TEST

UNIT_MAIN("resume", a_damaged_file_voids_the_point,
          another_batch_of_the_same_size_and_epoch_voids_the_point,
          no_point_is_written_for_a_batch_that_is_replaced_during_the_flush,
          the_segment_of_a_point_may_be_removed_during_the_flush,
          no_point_is_written_after_a_failed_sync_of_an_index,
          a_point_above_the_checkpoint_gives_way_to_the_previous_one,
          the_scrub_finds_damage_in_what_was_skipped,
          recovery_and_the_replay_of_producers_begin_at_the_point,
          a_seal_with_more_aborted_transactions_voids_the_point,
          a_clean_stop_replaces_the_point_that_its_seal_voids,
          a_lost_txn_index_voids_the_snapshot_of_an_earlier_recovery,
          points_are_rare_and_follow_flushes_that_made_none,
          random_histories_leave_the_log_consistent)
