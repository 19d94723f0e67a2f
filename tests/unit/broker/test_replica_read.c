/* Nothing of the disk is cached: whoever reads a log gets the right result, and the main loop
 * makes no read that waits. Whole requests are in sim/house/test_cold_reads. */
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "broker/coordinator/state_log.h"
#include "broker/replica/log/compact.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/move/move.h"
#include "broker/replica/log/read.h"
#include "tests/lib/txn_batches.h"
#include "broker/replica/logdir/scheduler.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { SEGMENTS = 40, END = 2 * SEGMENTS };

static struct {
    struct store_fs_ops ops;
    struct store_fs fs;
    const struct store_fs_ops *real;
    atomic_int reads_on_loop;
} disk;

static enum err count_read(void *state, int fd, struct store_room into, uint64_t at, size_t *got)
{
    disk.reads_on_loop += gettid() == getpid();
    return disk.real->pread(state, fd, into, at, got);
}

static enum err never_cached(void *state, int fd, struct store_room into, uint64_t at)
{
    (void)state;
    (void)fd;
    (void)into;
    (void)at;
    return ERR_WOULD_BLOCK;
}

/* A segment with an aborted transaction of producer `offset`: a record and the marker. */
static void replicate_aborted(struct replica_fixture *f, int64_t offset)
{
    struct buf bytes = {0};
    struct txn_batch batch = {TXN_BATCH_DATA, offset, offset, 0, FIXTURE_EPOCH, 1000};
    txn_batch_put(&bytes, batch);
    batch.kind = TXN_BATCH_ABORT;
    batch.offset++;
    txn_batch_put(&bytes, batch);
    struct wire_fetch_response_responses_partitions answer;
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = buf_slice(&bytes);
    answer.high_watermark = offset + 2;
    answer.log_start_offset = 0;
    fixture_answer(f, &answer);
    buf_fini(&bytes);
    ck_assert_int_eq(store_log_roll(f->r->log, 1000), ERR_NONE);
    fixture_settle(f);
}

/* Returns when all is flushed: a flush reads too, and would meet the faults of a test. */
static void start(struct replica_fixture *f, const char *setting)
{
    fixture_make(f, FIXTURE_OTHER, setting);
    disk.real = f->broker.fs->ops;
    disk.ops = *disk.real;
    disk.ops.pread = count_read;
    disk.ops.pread_nowait = never_cached;
    disk.fs = (struct store_fs){.ops = &disk.ops, .state = f->broker.fs->state};
    f->broker.fs = &disk.fs;
    fixture_begin(f, 0);
    for (int64_t offset = 0; offset < END; offset += 2) {
        replicate_aborted(f, offset);
    }
    FIXTURE_UNTIL(f, store_log_recovery_point(f->r->log) == END);
    disk.reads_on_loop = 0;
}

static void set_flag(void *flag)
{
    *(bool *)flag = true;
}

static bool is_ready;

static struct replica_read read_at(int64_t offset)
{
    return (struct replica_read){
        .query = {offset, END, 1 << 20, true}, .ready = set_flag, .arg = &is_ready};
}

/* One trip to a thread. */
static void look_up(struct replica_fixture *f, struct replica_read *read)
{
    struct store_read out;
    is_ready = false;
    ck_assert_int_eq(replica_read(f->r, read, &out), ERR_WOULD_BLOCK);
    FIXTURE_UNTIL(f, is_ready);
}

static void assert_reads_from(struct replica_fixture *f, struct replica_read *read, int64_t offset)
{
    struct store_read out;
    ck_assert_int_eq(replica_read(f->r, read, &out), ERR_NONE);
    ck_assert_uint_gt(out.length, 0);
    ck_assert_int_eq(out.base_offset, offset);
    store_read_done(&out);
    replica_lookup_free(read->lookup);
}

START_TEST(aborted_transactions_are_prefetched)
{
    struct replica_fixture f;
    struct buf aborted = {0};
    struct replica_read read = read_at(10);
    read.aborted = &aborted;
    start(&f, NULL);
    look_up(&f, &read);
    uint64_t reads = sim_disk_calls(f.disk, SIM_OP_READ);
    look_up(&f, &read);
    ck_assert_uint_gt(sim_disk_calls(f.disk, SIM_OP_READ), reads);
    ck_assert_int_eq(disk.reads_on_loop, 0);
    assert_reads_from(&f, &read, 10);
    ck_assert_uint_eq(aborted.len, sizeof(struct store_aborted_txn));
    ck_assert_int_eq(((const struct store_aborted_txn *)(void *)aborted.data)->producer_id, 10);
    buf_fini(&aborted);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_lookup_goes_on_behind_a_gap)
{
    struct replica_fixture f;
    start(&f, "log.cleanup.policy=compact");
    fixture_replicate(&f, END, 1, 0);
    fixture_replicate(&f, END + (int64_t)INT32_MAX + 10, 1, 0); /* too far for that segment */
    ck_assert_int_eq(store_log_roll(f.r->log, 1000), ERR_NONE);
    struct replica_read read = read_at(END + 5);
    read.query.end_offset = store_log_end_offset(f.r->log);
    look_up(&f, &read);
    look_up(&f, &read);
    assert_reads_from(&f, &read, END + (int64_t)INT32_MAX + 10);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_position_from_before_a_truncation_is_not_used)
{
    struct replica_fixture f;
    struct replica_read read = read_at(11);
    start(&f, NULL);
    look_up(&f, &read);
    ck_assert(replica_cut(f.r, 10));
    fixture_settle(&f);
    fixture_replicate(&f, 10, 5, 0);
    ck_assert_int_eq(store_log_roll(f.r->log, 1000), ERR_NONE);
    look_up(&f, &read);
    assert_reads_from(&f, &read, 10);
    fixture_stop(&f);
}
END_TEST

START_TEST(an_error_of_the_thread_reaches_the_reader)
{
    struct replica_fixture f;
    struct replica_read read = read_at(10);
    struct store_read out;
    start(&f, NULL);
    sim_disk_set_rule(f.disk, SIM_OP_READ, 0, ERR_IO, SIM_FOR_EVER);
    look_up(&f, &read);
    ck_assert_int_eq(replica_read(f.r, &read, &out), ERR_IO);
    replica_lookup_free(read.lookup);
    sim_disk_heal(f.disk);
    fixture_stop(&f);
}
END_TEST

/* ---- a backlog beside other readers ---- */

static pthread_rwlock_t slow_disk = PTHREAD_RWLOCK_INITIALIZER;
static atomic_bool is_cold;
static atomic_int backlog_reads;

static bool is_cached_unless_cold(void *state, int fd, uint64_t at, size_t len)
{
    (void)state, (void)fd, (void)at, (void)len;
    if (is_cold && gettid() != getpid()) { /* its reads would follow */
        backlog_reads++;
        pthread_rwlock_rdlock(&slow_disk);
        pthread_rwlock_unlock(&slow_disk);
        return false;
    }
    return !is_cold;
}

/* Its records are too many for the main loop to check, and the misses have made them untrusted. */
START_TEST(a_backlog_delays_neither_checks_of_cached_records_nor_other_lookups)
{
    enum { RECORDS = 8000, THREADS = 4, BACKLOGS = 2 * THREADS };
    struct replica_fixture f;
    struct replica_read backlogs[BACKLOGS];
    struct store_read out;
    bool backlog_is_ready = false;
    start(&f, NULL);
    fixture_replicate(&f, END, RECORDS, 0);
    f.r->recent_until_ms = 0;
    disk.ops.pread_nowait = disk.real->pread_nowait;
    disk.ops.is_cached = is_cached_unless_cold;
    struct replica_read read = read_at(END);
    read.query.end_offset = END + RECORDS;
    read.verifies = true;
    is_cold = true;
    pthread_rwlock_wrlock(&slow_disk);
    for (int i = 0; i < BACKLOGS; i++) {
        backlogs[i] = read;
        backlogs[i].arg = &backlog_is_ready;
        ck_assert_int_eq(replica_read(f.r, &backlogs[i], &out), ERR_WOULD_BLOCK);
    }
    FIXTURE_UNTIL(&f, backlog_reads == THREADS);
    is_cold = false;
    look_up(&f, &read);
    assert_reads_from(&f, &read, END);

    disk.ops.pread_nowait = never_cached;
    read = read_at(10);
    look_up(&f, &read);
    assert_reads_from(&f, &read, 10);
    ck_assert(!backlog_is_ready);
    pthread_rwlock_unlock(&slow_disk);
    for (int i = 0; i < BACKLOGS; i++) {
        replica_lookup_free(backlogs[i].lookup);
    }
    fixture_stop(&f);
}
END_TEST

static int records_loaded;

static enum err count_record(void *arg, const struct wire_batch *batch,
                             const struct wire_record *record)
{
    (void)arg;
    (void)batch;
    (void)record;
    records_loaded++;
    return ERR_NONE;
}

START_TEST(a_coordinator_loads_its_log)
{
    struct replica_fixture f;
    struct state_log log;
    struct partition_effects effects;
    bool loaded = false;
    start(&f, NULL);
    struct partition_state next = f.r->part.state;
    next.leader = FIXTURE_ME;
    next.leader_epoch++;
    next.partition_epoch++;
    ck_assert_int_eq(partition_apply(&f.r->part, &next, 0, &effects), PARTITION_CHANGE_NEW_LEADER);
    state_log_open(
        &log, f.r,
        &(struct state_log_owner){.replay = count_record, .loaded = set_flag, .arg = &loaded});
    FIXTURE_UNTIL(&f, loaded);
    ck_assert_int_eq(records_loaded, END);
    ck_assert_int_eq(disk.reads_on_loop, 0);
    state_log_close(&log);
    fixture_stop(&f);
}
END_TEST

static void ignore_news(struct broker *broker, enum broker_news news, struct replica *r)
{
    if (news != BROKER_NEWS_PLACE) {
        broker_news(broker, news, r);
    }
}

/* Until the controller knows of the new directory, the copy stays a future log. */
static void copy_to_another_dir(struct replica_fixture *f)
{
    ck_assert_int_eq(store_fs_mkdir(f->broker.fs, "/other"), ERR_NONE);
    struct broker_dir *other = broker_dirs_add(&f->broker, "/other", (struct uuid){9, 1});
    other->queue = net_work_queue_new(f->broker.loop, "disk", 1);
    other->log_queue = net_work_queue_new(f->broker.loop, "logs", 1);
    dir_scheduler_start(other);
    f->broker.tell = ignore_news;
    ck_assert_int_eq(replica_move_to(f->r, other, NULL), ERR_NONE);
    disk.reads_on_loop = 0; /* a move begins on the loop */
    FIXTURE_UNTIL(f, f->r->future->end_offset == END);
}

START_TEST(a_move_copies_the_log)
{
    struct replica_fixture f;
    start(&f, NULL);
    copy_to_another_dir(&f);
    ck_assert_int_eq(disk.reads_on_loop, 0);
    fixture_stop(&f);
}
END_TEST

static bool is_due(struct replica *r)
{
    struct clean_range range;
    ck_assert_int_eq(replica_compact_range(r, &range), ERR_NONE);
    return range.is_due && range.to == END;
}

START_TEST(the_cleaner_learns_the_age_of_segments)
{
    struct replica_fixture f;
    struct store_log *reopened = NULL;
    start(&f, "log.cleaner.max.compaction.lag.ms=1000000");
    struct store_log_options options = {.files = broker_replicas_files(&f.broker),
                                        .dir = "/data/t-0",
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .clean = true};
    ck_assert_int_eq(store_log_open(&options, &reopened, NULL), ERR_NONE);
    struct store_log *own = f.r->log;
    f.r->log = reopened; /* which has no timestamp of an old segment in memory */
    disk.reads_on_loop = 0;
    FIXTURE_UNTIL(&f, is_due(f.r) && !f.r->preloading);
    ck_assert_int_eq(disk.reads_on_loop, 0);
    f.r->log = own;
    store_log_abandon(reopened);
    fixture_stop(&f);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("replica_read");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, aborted_transactions_are_prefetched);
    tcase_add_test(tc, a_lookup_goes_on_behind_a_gap);
    tcase_add_test(tc, a_position_from_before_a_truncation_is_not_used);
    tcase_add_test(tc, an_error_of_the_thread_reaches_the_reader);
    tcase_add_test(tc, a_backlog_delays_neither_checks_of_cached_records_nor_other_lookups);
    tcase_add_test(tc, a_coordinator_loads_its_log);
    tcase_add_test(tc, a_move_copies_the_log);
    tcase_add_test(tc, the_cleaner_learns_the_age_of_segments);
    return unit_run(suite_create("replica_read"), tc);
}
