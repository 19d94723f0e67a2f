/* What starting, stopping, deleting, trimming and compacting cost a broker with many logs. */
#include <pthread.h>
#include <time.h>

#include "broker/cleaner/cleaner.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/logdir/descriptors.h"
#include "broker/replica/logdir/loading.h"
#include "broker/replica/logdir/watchdog.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

#define OK(call) ck_assert_int_eq(call, ERR_NONE)

enum { LOGS = 40, THREADS = 5 };

static const struct uuid many = {7, 7001};
static const struct uuid other = {7, 7002};
static struct replica_fixture f;

/* ---- a disk that counts and holds calls ---- */

static struct {
    struct store_fs fs;
    struct store_fs_ops ops;
    const struct store_fs_ops *real;
    pthread_mutex_t lock;
    pthread_cond_t opened;
    atomic_uint holds; /* enum sim_op */
    atomic_int held;
    atomic_int opens_at; /* when so many calls are held */
    atomic_size_t bytes_read;
} gate = {.lock = PTHREAD_MUTEX_INITIALIZER, .opened = PTHREAD_COND_INITIALIZER};

static void set_gate(unsigned holds, int opens_at)
{
    pthread_mutex_lock(&gate.lock);
    gate.holds = holds;
    gate.held = 0;
    gate.opens_at = opens_at;
    pthread_cond_broadcast(&gate.opened);
    pthread_mutex_unlock(&gate.lock);
}

static void pass(unsigned op)
{
    if (gate.holds == op && ++gate.held == gate.opens_at) {
        set_gate(0, 0);
    }
    pthread_mutex_lock(&gate.lock);
    while (gate.holds == op) {
        pthread_cond_wait(&gate.opened, &gate.lock);
    }
    pthread_mutex_unlock(&gate.lock);
}

/* The first step of opening a log. */
static enum err gated_mkdir(void *state, const char *path)
{
    if (strstr(path, "/new-") == NULL) {
        pass(SIM_OP_MKDIR);
    }
    return gate.real->mkdir(state, path);
}

/* Only closing a log finishes its indexes. */
static enum err gated_truncate(void *state, int fd, uint64_t size)
{
    pass(SIM_OP_TRUNCATE);
    return gate.real->truncate(state, fd, size);
}

static enum err counted_pread(void *state, int fd, struct store_room into, uint64_t offset,
                              size_t *got)
{
    gate.bytes_read += into.len;
    return gate.real->pread(state, fd, into, offset, got);
}

/* ---- the broker ---- */

static void set(const char *pair)
{
    struct buf why = {0};
    OK(settings_set_pair(f.settings, pair, &why));
    buf_fini(&why);
}

/* This broker has the only replica. A topic of that name is deleted first. */
static void put_topic(const char *name, struct uuid id, int32_t partitions)
{
    static const int32_t me = FIXTURE_ME;
    const struct metadata_image *before = f.broker.image;
    const struct metadata_topic *old = metadata_topic_by_name(before, slice_str(name));
    struct metadata_delta *delta = metadata_delta_begin(before);
    int64_t offset = metadata_image_offset(before) + 1;
    if (old != NULL) {
        struct metadata_record removal = {.type = METADATA_RECORD_REMOVE_TOPIC,
                                          .remove_topic = {old->id}};
        OK(metadata_delta_replay(delta, offset++, &removal));
    }
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC, .topic = {slice_str(name), id}};
    OK(metadata_delta_replay(delta, offset++, &topic));
    for (int32_t i = 0; i < partitions; i++) {
        struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                            .partition = {.topic_id = id,
                                                          .partition_id = i,
                                                          .replicas = {&me, 1},
                                                          .isr = {&me, 1},
                                                          .leader = me,
                                                          .directories = {&fixture_dir, 1}}};
        OK(metadata_delta_replay(delta, offset++, &partition));
    }
    f.broker.image = metadata_delta_finish(delta);
    if (f.broker.replicas != NULL) {
        broker_replicas_apply(&f.broker, before, f.broker.image);
    }
    metadata_image_unref(before);
}

/* After fixture_make(). */
static void begin(void)
{
    gate.fs = *f.broker.fs;
    gate.real = gate.fs.ops;
    gate.ops = *gate.real;
    gate.ops.mkdir = gated_mkdir;
    gate.ops.truncate = gated_truncate;
    gate.ops.pread = counted_pread;
    gate.fs.ops = &gate.ops;
    f.broker.fs = &gate.fs;
    set("replica.high.watermark.checkpoint.interval.ms=3600000");
    put_topic("many", many, LOGS);
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    broker_fetchers_start(&f.broker);
    broker_isr_start(&f.broker);
    broker_replicas_start(&f.broker);
    broker_replicas_apply(&f.broker, empty, f.broker.image);
    metadata_image_unref(empty);
    f.r = broker_replica(&f.broker, many, 0);
}

static void start(const char *setting)
{
    fixture_make(&f, FIXTURE_ME, setting);
    begin();
    FIXTURE_UNTIL(&f, broker_replicas_are_open(&f.broker));
}

static void restart(enum sim_disk_crash how)
{
    fixture_kill(&f);
    sim_disk_crash(f.disk, how);
    gate.bytes_read = 0;
    fixture_make_on(&f, f.disk, FIXTURE_ME, NULL);
    begin();
    FIXTURE_UNTIL(&f, broker_replicas_are_open(&f.broker));
}

static struct replica *replica(int32_t index)
{
    return broker_replica(&f.broker, many, index);
}

static void produce(int32_t index, int records)
{
    f.r = replica(index);
    int64_t end = store_log_end_offset(f.r->log);
    OK(fixture_produce(&f, (int32_t)end, records, &end));
}

static void produce_to_all(int records)
{
    for (int32_t i = 0; i < LOGS; i++) {
        produce(i, records);
    }
}

/* ---- starting ---- */

static bool may_serve;
static const char *progress;

static void on_open(void *arg)
{
    (void)arg;
    may_serve = true;
}

static void on_progress(void *arg, const char *what)
{
    (void)arg;
    progress = what;
}

/* `leader`: of the partition that the broker shares with another. */
static void start_held(int32_t leader)
{
    may_serve = false;
    fixture_make(&f, leader, "num.recovery.threads.per.data.dir=5");
    set_gate(SIM_OP_MKDIR, 0);
    begin();
    broker_replicas_when_open(&f.broker, (struct replicas_open_wait){on_open, on_progress, NULL});
    FIXTURE_UNTIL(&f, gate.held == THREADS);
}

static void tick(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        disk_watchdog_tick(&f.broker);
        disk_watchdog_tick(&f.broker);
        loading_tick(&f.broker.replicas->loading);
    }
}

static void release_and_stop(void)
{
    ck_assert_int_eq(gate.held, THREADS);
    set_gate(0, 0);
    FIXTURE_UNTIL(&f, broker_replicas_are_open(&f.broker));
    ck_assert(may_serve);
    tick(1);
    ck_assert(!f.r->dir->load_hangs);
    ck_assert_ptr_null(f.r->dir->load_queue);
    fixture_stop(&f);
}

START_TEST(a_broker_waits_for_its_logs_and_says_how_many_are_left)
{
    start_held(FIXTURE_OTHER);
    tick(10);
    ck_assert(!may_serve);
    ck_assert_str_eq(progress, "its logs, which are being opened: 41 of 41 are left");
    release_and_stop();
}
END_TEST

START_TEST(a_hung_directory_ends_the_wait_and_gets_no_new_logs)
{
    start_held(FIXTURE_OTHER);
    struct broker_dir *fuller = broker_dirs_add(&f.broker, "/fuller", other);
    fuller->logs = f.r->dir->logs + 1;
    ck_assert_ptr_eq(broker_dir_emptiest(&f.broker), f.r->dir);
    tick(31);
    ck_assert(may_serve);
    ck_assert_ptr_eq(broker_dir_emptiest(&f.broker), fuller);
    release_and_stop();
}
END_TEST

START_TEST(an_election_ends_the_wait_and_new_logs_overtake_the_recovery)
{
    start_held(METADATA_NO_LEADER);
    tick(1);
    ck_assert(may_serve);
    put_topic("new", other, 1);
    FIXTURE_UNTIL(&f, broker_replica(&f.broker, other, 0)->part.role == PARTITION_ROLE_LEADER);
    release_and_stop();
}
END_TEST

START_TEST(after_a_kill_the_synced_part_is_not_read)
{
    enum { BATCHES = 1000, RECORDS = 200 };
    for (int closes = 0; closes < 2; closes++) {
        int64_t offset = 0;
        start(NULL);
        for (int i = 0; i < BATCHES; i++) {
            produce(0, RECORDS);
        }
        if (closes) {
            broker_replicas_close(&f.broker);
            restart(SIM_DISK_KILL);
        } else {
            FIXTURE_UNTIL(&f, f.r->flush.running == NULL);
            replica_flush_directly(f.r);
            FIXTURE_UNTIL(&f, f.r->flush.running == NULL);
            OK(replicas_checkpoints_write(f.r->dir));
        }
        produce(0, RECORDS);
        restart(SIM_DISK_KILL);
        f.r = replica(0);
        ck_assert_uint_lt(gate.bytes_read, store_log_size(f.r->log) / 20);
        int32_t retried = (BATCHES - 3) * RECORDS;
        OK(fixture_produce(&f, retried, RECORDS, &offset));
        ck_assert_int_eq(offset, retried);
        fixture_stop(&f);
    }
}
END_TEST

/* ---- stopping ---- */

START_TEST(one_failed_sync_makes_a_stop_unclean)
{
    start(NULL);
    produce_to_all(1);
    sim_disk_fail_write_back(f.disk, "many-17/0", false);
    broker_replicas_close(&f.broker);
    restart(SIM_DISK_KILL);
    ck_assert(!f.r->dir->clean);
    fixture_stop(&f);
}
END_TEST

START_TEST(logs_are_closed_together_and_durably)
{
    start(NULL);
    OK(store_fs_sync_dir(f.broker.fs, "/"));
    produce_to_all(1);
    set_gate(SIM_OP_TRUNCATE, 16); /* what a limit of 1,024 descriptors allows */
    broker_replicas_close(&f.broker);
    ck_assert_uint_eq(gate.holds, 0);
    restart(SIM_DISK_LOSE);
    ck_assert(f.r->dir->clean);
    for (int32_t i = 0; i < LOGS; i++) {
        ck_assert_int_eq(store_log_end_offset(replica(i)->log), 1);
    }
    fixture_stop(&f);
}
END_TEST

START_TEST(open_files_and_threads_follow_the_descriptor_limit)
{
    ck_assert_uint_eq(descriptors_for_files(1024 / 4), 128);
    ck_assert_uint_eq(descriptors_for_files(1048576 / 4), 258048);
    ck_assert_int_eq(descriptors_limit_threads(64 / 4, 2, 32), 1);
    ck_assert_int_eq(descriptors_limit_threads(1024 / 4, 4, 32), 4);
    ck_assert_int_eq(descriptors_limit_threads(1048576 / 4, 4, 32), 32);
}
END_TEST

/* ---- running ---- */

/* As happens during any case that runs for longer than the default. */
START_TEST(the_broker_runs_on_when_its_absent_follower_falls_behind)
{
    start("replica.lag.time.max.ms=10");
    f.r = broker_replica(&f.broker, fixture_topic, 0);
    FIXTURE_UNTIL(&f, f.r->part.proposal_in_flight);
    produce_to_all(1);
    fixture_stop(&f);
}
END_TEST

/* Returns the main loop's CPU time. */
static double create_large_topic(struct uuid id)
{
    enum { PARTITIONS = 2000 };
    struct timespec from;
    struct timespec to;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &from);
    put_topic("large", id, PARTITIONS);
    while (broker_replicas_create_logs(&f.broker)) {
        net_loop_step(f.broker.loop, 100);
    }
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &to);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        ck_assert(replica_is_online(broker_replica(&f.broker, id, i)));
    }
    return (double)(to.tv_sec - from.tv_sec) + (double)(to.tv_nsec - from.tv_nsec) / 1e9;
}

/* A search through all pending deletions makes it hundreds of times as expensive. */
START_TEST(creating_a_deleted_topic_again_costs_a_few_creations)
{
    start(NULL);
    double first_s = create_large_topic(other);
    ck_assert_double_lt(create_large_topic((struct uuid){7, 7003}), 30 * first_s);
    ck_assert_uint_eq(f.r->dir->names.count, 0);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_large_topic_enters_the_queues_in_batches)
{
    start(NULL);
    struct broker_dir *dir = f.r->dir;
    put_topic("large", other, 300);
    ck_assert_uint_lt(disk_watchdog_backlog(dir, dir->log_queue).count, 100);
    FIXTURE_UNTIL(&f, !broker_replicas_create_logs(&f.broker));
    put_topic("large", (struct uuid){7, 7003}, 1);
    ck_assert_uint_lt(disk_watchdog_backlog(dir, dir->queue).count, 100);
    broker_replicas_close(&f.broker);
    ck_assert(list_empty(&f.broker.replicas->jobs_left));
    ck_assert(!store_fs_exists(f.broker.fs, "/data/large-299"));
    fixture_stop(&f);
}
END_TEST

static const struct hosted_owner *real_owner;
static int visits;

static struct checkpoint_entry counted_entry(const struct hosted_log *h)
{
    visits++;
    return real_owner->entry(h);
}

static void trim(int32_t index, int64_t offset)
{
    OK(replica_trim(replica(index), &offset));
}

START_TEST(deleting_records_visits_no_other_log_and_writes_one_file)
{
    start(NULL);
    produce_to_all(10);
    for (int32_t i = 0; i < LOGS; i++) {
        trim(i, 1);
    }
    FIXTURE_UNTIL(&f, replica(LOGS - 1)->hosted.start.synced == 1);
    produce_to_all(10);
    real_owner = replica(0)->hosted.owner;
    struct hosted_owner counting = {counted_entry, real_owner->start_synced};
    replica(0)->hosted.owner = &counting;
    uint64_t renames = sim_disk_calls(f.disk, SIM_OP_RENAME);
    trim(1, 5);
    FIXTURE_UNTIL(&f, replica(1)->hosted.start.writing == 5);
    trim(1, 7); /* while the first is being written */
    FIXTURE_UNTIL(&f, replica(1)->hosted.start.synced == 7);
    ck_assert_int_eq(visits, 0);
    ck_assert_uint_eq(sim_disk_calls(f.disk, SIM_OP_RENAME) - renames, 2);
    restart(SIM_DISK_KILL);
    for (int32_t i = 0; i < LOGS; i++) {
        ck_assert_int_eq(store_log_start_offset(replica(i)->log), i == 1 ? 7 : 1);
    }
    fixture_stop(&f);
}
END_TEST

/* Another scan would find the first log, which would win by its place. */
START_TEST(one_scan_serves_all_rounds_that_are_due)
{
    start(NULL);
    produce_to_all(10);
    for (int32_t i = 1; i < LOGS; i++) {
        OK(store_log_roll(replica(i)->log, 1000));
    }
    set("log.cleanup.policy=compact");
    set("log.cleaner.backoff.ms=1");
    broker_replicas_configure(&f.broker, SLICE_NULL);
    broker_cleaner_start(&f.broker);
    FIXTURE_UNTIL(&f, replica(1)->compaction.done_to > 0);
    OK(store_log_roll(replica(0)->log, 1000));
    FIXTURE_UNTIL(&f, replica(0)->compaction.done_to > 0);
    for (int32_t i = 1; i < LOGS; i++) {
        ck_assert_int_eq(replica(i)->compaction.done_to, 10);
    }
    broker_cleaner_stop(&f.broker);
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("many_logs", a_broker_waits_for_its_logs_and_says_how_many_are_left,
          a_hung_directory_ends_the_wait_and_gets_no_new_logs,
          an_election_ends_the_wait_and_new_logs_overtake_the_recovery,
          after_a_kill_the_synced_part_is_not_read, one_failed_sync_makes_a_stop_unclean,
          logs_are_closed_together_and_durably, open_files_and_threads_follow_the_descriptor_limit,
          the_broker_runs_on_when_its_absent_follower_falls_behind,
          creating_a_deleted_topic_again_costs_a_few_creations,
          a_large_topic_enters_the_queues_in_batches,
          deleting_records_visits_no_other_log_and_writes_one_file,
          one_scan_serves_all_rounds_that_are_due)
