/* The watchdog of the disks, with real threads whose file calls the test holds. The test ticks it.
 */
#include <sched.h>
#include <semaphore.h>

#include "base/system.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/logdir/scheduler.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

#define SYNCED "log.flush.interval.messages=1"

enum { SLOW_S = 6, HUNG_S = 11, LONG_S = 120 };

static struct replica_fixture f;

static struct {
    struct store_fs_ops ops;
    const struct store_fs_ops *real;
    atomic_uint holds; /* enum sim_op: the next call of these kinds waits */
    sem_t entered;
    sem_t released;
} gate;

static void pass(unsigned op)
{
    if ((gate.holds & op) != 0 && atomic_exchange(&gate.holds, 0) != 0) {
        sem_post(&gate.entered);
        sem_wait(&gate.released);
    }
}

static enum err gated_sync(void *state, int fd)
{
    pass(SIM_OP_SYNC);
    return gate.real->sync(state, fd);
}

static enum err gated_sync_dir(void *state, const char *path)
{
    pass(SIM_OP_SYNC_DIR);
    return gate.real->sync_dir(state, path);
}

static enum err gated_truncate(void *state, int fd, uint64_t size)
{
    pass(SIM_OP_TRUNCATE);
    return gate.real->truncate(state, fd, size);
}

static enum err gated_open(void *state, const char *path, uint32_t flags, int *fd)
{
    pass(SIM_OP_OPEN);
    return gate.real->open(state, path, flags, fd);
}

static enum err gated_mkdir(void *state, const char *path)
{
    pass(SIM_OP_MKDIR);
    return gate.real->mkdir(state, path);
}

static void append(void)
{
    int64_t end = store_log_end_offset(f.r->log);
    if (f.r->part.role == PARTITION_ROLE_LEADER) {
        ck_assert_int_eq(fixture_produce(&f, (int32_t)end, 1, &end), ERR_NONE);
    } else {
        fixture_replicate(&f, end, 1, 0);
    }
}

static void start(int32_t leader, const char *setting, bool journaled)
{
    struct buf why = {0};
    struct store_meta meta = {.version = 1, .node_id = FIXTURE_ME, .cluster_id = "cluster"};
    fixture_make(&f, leader, setting);
    if (journaled) {
        ck_assert_int_eq(settings_set_pair(f.settings, "craft.journal.bytes=262144", &why),
                         ERR_NONE);
        ck_assert_int_eq(store_meta_write(f.broker.fs, "/data", &meta, NULL), ERR_NONE);
    }
    struct store_fs *fs = (struct store_fs *)(uintptr_t)f.broker.fs;
    gate.real = fs->ops;
    gate.ops = *fs->ops;
    gate.ops.sync = gated_sync;
    gate.ops.sync_dir = gated_sync_dir;
    gate.ops.truncate = gated_truncate;
    gate.ops.open = gated_open;
    gate.ops.mkdir = gated_mkdir;
    fs->ops = &gate.ops;
    sem_init(&gate.entered, 0, 0);
    sem_init(&gate.released, 0, 0);
    fixture_begin(&f, 0);
    net_timer_stop(&f.r->flush.timer); /* the flush of a new log's names would meet the gate */
    struct store_journal_stats stats;
    for (int i = 0; journaled && i < 2; i++) {
        append();
        fixture_settle(&f);
        FIXTURE_UNTIL(&f, broker_journal_stats(f.r->dir, &stats) && stats.file_bytes > 0);
    }
}

static void until_held(void)
{
    FIXTURE_UNTIL(&f, sem_trywait(&gate.entered) == 0);
}

static struct disk_status after_s(int seconds)
{
    for (int i = 0; i < 2 * seconds; i++) {
        disk_watchdog_tick(&f.broker);
    }
    return disk_watchdog_worst(&f.broker);
}

static void release_and_stop(void)
{
    sem_post(&gate.released);
    FIXTURE_UNTIL(&f, !after_s(1).is_stalled);
    fixture_stop(&f);
}

static void expect_hang(const char *operation)
{
    struct disk_status status = after_s(SLOW_S);
    ck_assert(status.is_stalled && !status.is_hung);
    status = after_s(HUNG_S - SLOW_S);
    ck_assert(status.is_hung);
    ck_assert_int_ge(status.oldest_ms, 10000);
    ck_assert_str_eq(status.operation, operation);
    ck_assert_str_eq(status.path, "/data");
}

static void publish(struct metadata_record record)
{
    const struct metadata_image *before = f.broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    ck_assert_int_eq(metadata_delta_replay(delta, metadata_image_offset(before) + 2, &record),
                     ERR_NONE);
    f.broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
}

static void leave_isr(void)
{
    static const int32_t other[] = {FIXTURE_OTHER};
    struct metadata_record record = {.type = METADATA_RECORD_PARTITION_CHANGE,
                                     .partition_change =
                                         METADATA_PARTITION_CHANGE(fixture_topic, 0)};
    record.partition_change.has_isr = true;
    record.partition_change.isr = (struct metadata_ids){other, 1};
    publish(record);
}

/* ---- what is no hang ---- */

START_TEST(a_background_flush_may_take_any_time)
{
    start(FIXTURE_ME, NULL, false);
    append();
    gate.holds = SIM_OP_SYNC;
    replica_flush_directly(f.r);
    until_held();
    append();
    ck_assert_int_eq(after_s(LONG_S).oldest_ms, 0);
    release_and_stop();
}
END_TEST

START_TEST(nobody_waits_for_a_follower_outside_the_isr)
{
    start(FIXTURE_OTHER, SYNCED, _i);
    leave_isr();
    gate.holds = SIM_OP_SYNC;
    append();
    until_held();
    ck_assert_int_eq(after_s(LONG_S).oldest_ms, 0);
    release_and_stop();
}
END_TEST

enum { CALLS = 5 };

static void sync_often(void *arg)
{
    (void)arg;
    for (int i = 0; i < CALLS; i++) {
        ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/data"), ERR_NONE);
    }
}

static void hold_job(struct net_work_queue *queue)
{
    struct disk_op_type type = {"job", sync_often, NULL, disk_op_always_awaited};
    gate.holds = SIM_OP_SYNC_DIR;
    disk_watchdog_run(f.r->dir, queue, type, NULL);
    until_held();
}

static void ignore(void *arg)
{
    (void)arg;
}

static bool never_awaited(const void *arg)
{
    (void)arg;
    return false;
}

static void hold_task(const char *log_name, uint64_t unsynced_bytes)
{
    static struct dir_task task;
    task = (struct dir_task){.op = {"job", sync_often, ignore, never_awaited},
                             .unsynced_bytes = unsynced_bytes};
    gate.holds = SIM_OP_SYNC_DIR;
    dir_task_add(f.r->dir, &task, DIR_TASK_BACKGROUND_FLUSH, log_name);
    until_held();
}

static void hold_next_call(void)
{
    gate.holds = SIM_OP_SYNC_DIR;
    sem_post(&gate.released);
    sem_wait(&gate.entered);
}

START_TEST(slow_calls_are_no_hang_for_their_job_or_those_behind_it)
{
    start(FIXTURE_ME, SYNCED, false);
    hold_task("t-0", 0);
    append();
    for (int i = 1; i < CALLS; i++) {
        ck_assert(!after_s(SLOW_S).is_hung);
        hold_next_call();
    }
    release_and_stop();
}
END_TEST

static enum err sync_for_a_millisecond(void *state, int fd)
{
    int64_t until_us = net_now_us(f.broker.loop) + 1000;
    while (net_now_us(f.broker.loop) < until_us) {
        sched_yield();
    }
    return gate.real->sync(state, fd);
}

START_TEST(syncs_are_no_longer_brief_after_many_of_a_millisecond)
{
    start(FIXTURE_ME, SYNCED, false);
    ck_assert(disk_watchdog_syncs_are_brief(f.r->dir));
    fixture_settle(&f);
    gate.ops.sync = sync_for_a_millisecond;
    for (int i = 0; i < 40; i++) {
        append();
        fixture_settle(&f);
    }
    ck_assert(!disk_watchdog_syncs_are_brief(f.r->dir));
    fixture_stop(&f);
}
END_TEST

static bool is_saturated_by(size_t mb_per_s)
{
    for (int tick = 0; tick < 60; tick++) {
        disk_watchdog_note_append(f.r->dir, mb_per_s * 1000 * 1000 / 2);
        disk_watchdog_tick(&f.broker);
    }
    return after_s(0).is_saturated;
}

START_TEST(a_disk_is_saturated_by_its_appends_or_for_the_time_of_a_large_flush)
{
    start(FIXTURE_ME, SYNCED, false);
    ck_assert(is_saturated_by(21));
    ck_assert(!is_saturated_by(19));
    hold_task("other-0", UINT64_C(100) * 1000 * 1000);
    ck_assert(after_s(4).is_saturated);
    ck_assert(!after_s(2).is_saturated);
    release_and_stop();
}
END_TEST

START_TEST(a_disk_is_saturated_while_it_loads_its_logs)
{
    start(FIXTURE_ME, SYNCED, false);
    f.r->dir->load_queue = f.r->dir->log_queue;
    hold_job(f.r->dir->load_queue);
    ck_assert(after_s(1).is_saturated);
    f.r->dir->load_queue = NULL;
    ck_assert(!after_s(1).is_saturated);
    release_and_stop();
}
END_TEST

START_TEST(a_large_sync_gets_time_for_its_bytes)
{
    start(FIXTURE_ME, SYNCED, false);
    hold_task("t-0", 1 << 30);
    append();
    ck_assert_int_eq(after_s(40).oldest_ms, 0);
    ck_assert(after_s(30).is_hung);
    release_and_stop();
}
END_TEST

START_TEST(so_does_a_sync_of_another_log_that_began_after_it)
{
    start(FIXTURE_ME, SYNCED, false);
    hold_task("other-0", 1 << 30);
    gate.holds = SIM_OP_SYNC;
    append();
    until_held();
    ck_assert_int_eq(after_s(40).oldest_ms, 0);
    ck_assert(after_s(30).is_hung);
    sem_post(&gate.released);
    release_and_stop();
}
END_TEST

START_TEST(a_sync_does_not_wait_for_the_flush_of_another_log)
{
    start(FIXTURE_ME, SYNCED, false);
    hold_task("other-0", 0);
    append();
    fixture_settle(&f);
    ck_assert_int_eq(after_s(LONG_S).oldest_ms, 0);
    release_and_stop();
}
END_TEST

/* ---- hangs ---- */

START_TEST(a_sync_hangs)
{
    bool journaled = _i % 2;
    start(_i < 2 ? FIXTURE_ME : FIXTURE_OTHER, SYNCED, journaled);
    gate.holds = SIM_OP_SYNC;
    append();
    until_held();
    expect_hang(journaled ? "journal commit" : "flush");
    release_and_stop();
}
END_TEST

/* Otherwise the broker would seem healthy, and join the ISRs of idle partitions. */
START_TEST(a_sync_still_hangs_when_its_replica_has_left_the_isr)
{
    start(FIXTURE_OTHER, SYNCED, false);
    gate.holds = SIM_OP_SYNC;
    append();
    until_held();
    ck_assert(after_s(SLOW_S).is_stalled);
    leave_isr();
    ck_assert(after_s(HUNG_S - SLOW_S).is_hung);
    release_and_stop();
}
END_TEST

START_TEST(the_sync_of_a_directory_hangs)
{
    start(FIXTURE_ME, SYNCED, false);
    gate.holds = SIM_OP_SYNC_DIR;
    append();
    until_held();
    expect_hang("flush");
    release_and_stop();
}
END_TEST

/* Otherwise its broker would be fenced, and lose partitions that need no sync. */
START_TEST(a_stalled_probe_is_no_hang)
{
    start(FIXTURE_ME, NULL, false);
    gate.holds = SIM_OP_SYNC_DIR;
    disk_watchdog_begin_probe(&f.broker);
    until_held();
    ck_assert_int_eq(disk_watchdog_probe(&f.broker, 0), DISK_PROBE_STALLED);
    ck_assert(!after_s(LONG_S).is_stalled);
    release_and_stop();
}
END_TEST

START_TEST(a_roll_hangs)
{
    start(FIXTURE_ME, NULL, false);
    append();
    gate.holds = SIM_OP_OPEN;
    replica_roll(f.r, NULL);
    until_held();
    expect_hang("append");
    release_and_stop();
}
END_TEST

START_TEST(a_truncation_or_what_it_waits_for_hangs)
{
    static const char *const operations[] = {"truncation", "journal checkpoint"};
    start(FIXTURE_OTHER, _i ? SYNCED : NULL, _i);
    append();
    fixture_settle(&f);
    gate.holds = _i ? SIM_OP_SYNC : SIM_OP_TRUNCATE;
    ck_assert(replica_cut(f.r, 0));
    until_held();
    expect_hang(operations[_i]);
    release_and_stop();
}
END_TEST

/* `_i` is the size of the ISR. */
START_TEST(opening_hangs_only_if_others_could_serve)
{
    static const int32_t replicas[] = {FIXTURE_ME, FIXTURE_OTHER};
    const struct uuid dirs[] = {fixture_dir, {9, 9000}};
    start(FIXTURE_ME, NULL, false);
    gate.holds = SIM_OP_MKDIR;
    publish((struct metadata_record){.type = METADATA_RECORD_PARTITION,
                                     .partition = {.topic_id = fixture_topic,
                                                   .partition_id = 1,
                                                   .replicas = {replicas, 2},
                                                   .isr = {replicas, (uint32_t)_i},
                                                   .leader = FIXTURE_ME,
                                                   .directories = {dirs, 2}}});
    until_held();
    if (_i == 1) {
        ck_assert_int_eq(after_s(LONG_S).oldest_ms, 0);
    } else {
        expect_hang("open");
    }
    release_and_stop();
}
END_TEST

START_TEST(background_work_counts_from_when_a_sync_waits_behind_it)
{
    start(FIXTURE_ME, SYNCED, false);
    hold_task("t-0", 0);
    ck_assert_int_eq(after_s(LONG_S).oldest_ms, 0);
    append();
    expect_hang("job");
    release_and_stop();
}
END_TEST

static void count_done(void *arg)
{
    ++*(int *)arg;
}

START_TEST(one_call_hangs_while_others_of_its_queue_end)
{
    static int done;
    start(FIXTURE_ME, NULL, false);
    hold_job(f.r->dir->log_queue);
    for (int tick = 1; tick <= 2 * HUNG_S; tick++) {
        struct disk_op_type type = {"other", sync_often, count_done, NULL};
        disk_watchdog_run(f.r->dir, f.r->dir->log_queue, type, &done);
        FIXTURE_UNTIL(&f, done == tick);
        disk_watchdog_tick(&f.broker);
    }
    ck_assert(after_s(0).is_hung);
    release_and_stop();
}
END_TEST

START_TEST(a_disk_stays_hung_when_nobody_waits_any_more)
{
    start(FIXTURE_OTHER, SYNCED, true);
    gate.holds = SIM_OP_SYNC;
    append();
    until_held();
    expect_hang("journal commit");
    leave_isr();
    for (int i = 0; i < LONG_S; i++) {
        ck_assert(after_s(1).is_hung);
    }
    release_and_stop();
}
END_TEST

START_TEST(a_disk_stays_hung_until_a_call_returns_in_time)
{
    start(FIXTURE_ME, NULL, false);
    hold_job(f.r->dir->queue);
    expect_hang("job");
    hold_next_call();
    for (int i = 0; i < HUNG_S; i++) {
        ck_assert(after_s(1).is_hung);
    }
    hold_next_call();
    ck_assert(after_s(SLOW_S).is_hung);
    hold_next_call();
    ck_assert(!after_s(1).is_hung);
    release_and_stop();
}
END_TEST

/* ---- tasks that yield ---- */

struct probe {
    struct dir_task task;
    int64_t cpu_us;
    bool is_done;
};

static struct probe probes[DIR_TASK_CLASSES];
static bool has_waited[DIR_TASK_CLASSES];

static void run_probe(void *arg)
{
    const struct probe *probe = arg;
    for (int64_t end_us = system_thread_cpu_us() + probe->cpu_us;
         system_thread_cpu_us() < end_us;) {
    }
}

static void end_probe(void *arg)
{
    ((struct probe *)arg)->is_done = true;
}

static void add_probe(struct probe *probe, enum dir_task_class cls, net_fn *done)
{
    static const char *const logs[DIR_TASK_CLASSES] = {"a-0", "b-0", "c-0", "d-0"};
    probe->task =
        (struct dir_task){.op = {"probe", run_probe, done, disk_op_always_awaited}, .arg = probe};
    dir_task_add(f.r->dir, &probe->task, cls, logs[cls]);
}

static void add_one_of_each_class(void *arg)
{
    (void)arg;
    for (enum dir_task_class cls = 0; cls < DIR_TASK_CLASSES; cls++) {
        add_probe(&probes[cls], cls, end_probe);
        has_waited[cls] = dir_has_waiting_tasks(f.r->dir, cls);
    }
}

static void end_heavy_probe(void *arg)
{
    net_defer(f.broker.loop, add_one_of_each_class, arg);
}

/* In the second run, records are being written. */
START_TEST(only_background_tasks_pause_and_only_beside_writes)
{
    struct probe heavy = {.cpu_us = (int64_t)system_cores() * 10 * 1000};
    start(FIXTURE_ME, NULL, false);
    add_probe(&heavy, DIR_TASK_OPEN, end_heavy_probe);
    FIXTURE_UNTIL(&f, (_i == 1 ? append() : (void)0, probes[DIR_TASK_OPEN].is_done));
    for (enum dir_task_class cls = 0; cls < DIR_TASK_CLASSES; cls++) {
        bool yields = cls == DIR_TASK_BACKGROUND_FLUSH || cls == DIR_TASK_OPEN;
        ck_assert(has_waited[cls] == (yields && _i == 1));
        FIXTURE_UNTIL(&f, probes[cls].is_done);
    }
    fixture_stop(&f);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("watchdog");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, a_background_flush_may_take_any_time);
    tcase_add_loop_test(tc, nobody_waits_for_a_follower_outside_the_isr, 0, 2);
    tcase_add_test(tc, slow_calls_are_no_hang_for_their_job_or_those_behind_it);
    tcase_add_test(tc, a_large_sync_gets_time_for_its_bytes);
    tcase_add_test(tc, so_does_a_sync_of_another_log_that_began_after_it);
    tcase_add_test(tc, a_sync_does_not_wait_for_the_flush_of_another_log);
    tcase_add_loop_test(tc, a_sync_hangs, 0, 4);
    tcase_add_test(tc, the_sync_of_a_directory_hangs);
    tcase_add_test(tc, a_sync_still_hangs_when_its_replica_has_left_the_isr);
    tcase_add_test(tc, a_stalled_probe_is_no_hang);
    tcase_add_test(tc, a_roll_hangs);
    tcase_add_loop_test(tc, a_truncation_or_what_it_waits_for_hangs, 0, 2);
    tcase_add_loop_test(tc, opening_hangs_only_if_others_could_serve, 1, 3);
    tcase_add_test(tc, background_work_counts_from_when_a_sync_waits_behind_it);
    tcase_add_test(tc, one_call_hangs_while_others_of_its_queue_end);
    tcase_add_test(tc, a_disk_is_saturated_by_its_appends_or_for_the_time_of_a_large_flush);
    tcase_add_test(tc, a_disk_is_saturated_while_it_loads_its_logs);
    tcase_add_test(tc, syncs_are_no_longer_brief_after_many_of_a_millisecond);
    tcase_add_test(tc, a_disk_stays_hung_when_nobody_waits_any_more);
    tcase_add_test(tc, a_disk_stays_hung_until_a_call_returns_in_time);
    tcase_add_loop_test(tc, only_background_tasks_pause_and_only_beside_writes, 0, 2);
    return unit_run(suite_create("disk_watchdog"), tc);
}
