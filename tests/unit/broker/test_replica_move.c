/* A replica that moves to another log directory while disks are slow or fail, records come, and the
 * metadata are late. */
#include <pthread.h>

#include "broker/replica/log/cut.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/logdir/scheduler.h"
#include "tests/lib/txn_batches.h"
#include "tests/unit/broker/test_move_fixture.h"

static struct hold first_disk;

static void do_nothing(void *arg)
{
    (void)arg;
}

static bool never_awaited(const void *arg)
{
    (void)arg;
    return false;
}

/* The log's flushes wait for a task that is queued behind the hold. */
static void hold_disk_and_flushes(int i, struct hold *hold)
{
    static struct dir_task task = {.op = {"hold", do_nothing, do_nothing, never_awaited}};
    hold_disk(i, hold);
    dir_task_add(dir(i), &task, DIR_TASK_DELETION, "t-0");
}

/* ---- the old log ---- */

static void move_and_leave_the_old_log(void)
{
    hold_disk(FIRST, &first_disk);
    sem_wait(&first_disk.reached);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    turn_until_in(SECOND);
    ck_assert(exists("/data/t-0"));
}

/* After a crash only the metadata would say which of the two is the log. */
static void moves_on_when_it_is_gone(int to)
{
    start(NULL);
    move_and_leave_the_old_log();
    ck_assert_int_eq(replica_move_to(f.r, dir(to), NULL), ERR_NONE);
    WAIT_STEPPING(f.broker.loop, to == FIRST || f.r->future->end_offset >= RECORDS, turn());
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
        ck_assert(wants(SECOND));
    }
    sem_post(&first_disk.released);
    turn_until_in(to);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    stop();
}

START_TEST(back_to_where_it_was)
{
    moves_on_when_it_is_gone(FIRST);
}
END_TEST

START_TEST(on_to_a_third_directory)
{
    moves_on_when_it_is_gone(THIRD);
}
END_TEST

/* A thread rewrites them, and the copy and the response wait for that. */
START_TEST(the_copy_does_not_inherit_the_checkpoints_of_the_old_log)
{
    static const char path[] = "/data/" STORE_RECOVERY_POINT_FILE;
    struct replica_move_wait wait = {.done = ignore_wait};
    start(NULL);
    ck_assert_int_eq(store_log_flush(f.r->log), ERR_NONE);
    ck_assert_int_eq(replicas_checkpoints_write(dir(FIRST)), ERR_NONE);
    move_and_leave_the_old_log();
    ck_assert_int_eq(replica_move_to(f.r, dir(FIRST), &wait), ERR_NONE);
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
    }
    ck_assert(line_of(path).is_there);
    ck_assert(wait.pending == 1 && f.r->future->end_offset == 0);
    sem_post(&first_disk.released);
    WAIT_STEPPING(f.broker.loop, wait.pending == 0, turn());
    ck_assert(wait.pending == 0 && !line_of(path).is_there);
    turn_until_in(FIRST);
    stop();
}
END_TEST

START_TEST(a_move_that_waits_for_the_checkpoints_can_be_cancelled)
{
    struct replica_move_wait wait = {.done = ignore_wait};
    start(NULL);
    move_and_leave_the_old_log();
    ck_assert_int_eq(replica_move_to(f.r, dir(FIRST), &wait), ERR_NONE);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), &wait), ERR_NONE);
    ck_assert(wait.pending == 0 && f.r->move == NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(FIRST), &wait), ERR_NONE);
    sem_post(&first_disk.released);
    stop();
    ck_assert_int_eq(wait.pending, 0);
}
END_TEST

/* The end of a move asks for that. The next turn of the timer is an hour away. */
START_TEST(checkpoints_that_are_wanted_while_others_are_written_follow_at_once)
{
    static const char path[] = "/data/" STORE_LOG_START_FILE;
    start("replica.high.watermark.checkpoint.interval.ms=3600000");
    hold_disk(FIRST, &first_disk);
    f.r->part.high_watermark = RECORDS;
    replicas_checkpoints_hurry(&f.broker);
    WAIT_STEPPING(f.broker.loop, dir(FIRST)->checkpoint_job != NULL, turn());
    ck_assert_ptr_nonnull(dir(FIRST)->checkpoint_job);
    ck_assert_int_eq(store_fs_unlink(f.broker.fs, path), ERR_NONE);
    replicas_checkpoints_rewrite(dir(FIRST));
    turn();
    sem_post(&first_disk.released);
    WAIT_STEPPING(f.broker.loop, exists(path), turn());
    ck_assert(exists(path));
    stop();
}
END_TEST

static void turn_until_written(int i)
{
    WAIT_STEPPING(f.broker.loop, dir(i)->checkpoint_job == NULL, turn());
    ck_assert_ptr_null(dir(i)->checkpoint_job);
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
    }
}

static void begin_checkpoints(int i, struct hold *hold)
{
    hold_disk(i, hold);
    replicas_checkpoints_rewrite(dir(i));
    WAIT_STEPPING(f.broker.loop, dir(i)->checkpoint_job != NULL, turn());
    ck_assert_ptr_nonnull(dir(i)->checkpoint_job);
}

/* Under load there is always something to write, and they would never rest. */
START_TEST(two_directories_do_not_hurry_each_other_on)
{
    struct hold second_disk;
    start("replica.high.watermark.checkpoint.interval.ms=3600000");
    begin_checkpoints(FIRST, &first_disk);
    begin_checkpoints(SECOND, &second_disk);
    sem_post(&first_disk.released);
    turn_until_written(FIRST);
    f.r->part.high_watermark = RECORDS;
    sem_post(&second_disk.released);
    turn_until_written(SECOND);
    ck_assert_int_eq(f.r->hosted.written.high_watermark, 0);
    stop();
}
END_TEST

/* Lets the first disk do what it has to do now, and no more; the second does nothing at all. */
static void retire_the_old_log(void (*before)(void), void (*after)(void))
{
    struct hold second_disk;
    struct hold again;
    start("log.flush.interval.messages=1");
    hold_disk_and_flushes(SECOND, &second_disk);
    move_and_leave_the_old_log();
    hold_disk(FIRST, &again);
    if (before != NULL) {
        before();
    }
    sem_post(&first_disk.released);
    sem_wait(&again.reached);
    if (after != NULL) {
        after();
    }
    ck_assert(!exists("/data/t-0"));
    ck_assert(exists("/second/t-0"));
    sem_post(&again.released);
    sem_post(&second_disk.released);
    stop();
}

static void no_room_for_a_name(void)
{
    sim_disk_set_rule(f.disk, SIM_OP_RENAME, 0, ERR_NO_SPACE, 1);
}

static void cut_the_power(void)
{
    sim_disk_crash(f.disk, SIM_DISK_LOSE);
}

START_TEST(the_old_log_leaves_a_full_disk)
{
    retire_the_old_log(no_room_for_a_name, NULL);
}
END_TEST

START_TEST(a_power_cut_does_not_bring_the_old_log_back)
{
    retire_the_old_log(NULL, cut_the_power);
}
END_TEST

/* ---- the old disk fails ---- */

static bool is_to_be_told(void)
{
    return !outbox_item_is_idle(&f.r->assign.item);
}

static void first_disk_fails(void)
{
    dir(FIRST)->online = false;
    broker_replicas_dirs_failed(&f.broker);
}

/* It counts on a replica that it believes to be on a good disk. */
START_TEST(the_controller_hears_that_the_log_had_not_left_it)
{
    start(NULL);
    copy_to(SECOND);
    metadata_name(dir(SECOND)->id);
    ck_assert(!is_to_be_told() && !dir(SECOND)->left_dirty);
    first_disk_fails();
    ck_assert(is_to_be_told() && wants(FIRST) && dir(SECOND)->left_dirty); /* by the kept copy */
    stop();
}
END_TEST

START_TEST(also_when_the_metadata_are_late)
{
    start(NULL);
    copy_to(SECOND);
    first_disk_fails();
    metadata_name(dir(SECOND)->id);
    ck_assert(is_to_be_told() && wants(FIRST));
    stop();
}
END_TEST

/* Nobody else could lead; and at the next start the copy takes the place of the log only if the
 * metadata still name its directory. */
START_TEST(but_not_of_the_only_replica)
{
    start(NULL);
    copy_to(SECOND);
    metadata_name(dir(SECOND)->id);
    f.r->part.state.replicas_count = 1;
    first_disk_fails();
    ck_assert(!is_to_be_told());
    stop();
}
END_TEST

/* ---- the metadata are late ---- */

/* The first directory was sent, and the metadata name the second by an earlier request. */
START_TEST(it_does_not_end_by_metadata_that_are_older_than_the_last_word)
{
    start(NULL);
    f.r->assign.sent = dir(FIRST)->id;
    f.r->assign.answered = true;
    copy_to(SECOND);
    metadata_name(dir(SECOND)->id);
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
    }
    ck_assert_ptr_eq(f.r->dir, dir(FIRST));
    ck_assert(is_to_be_told());
    f.r->assign.sent = dir(SECOND)->id;
    replica_move_changed(f.r);
    turn_until_in(SECOND);
    stop();
}
END_TEST

START_TEST(the_checkpoints_of_the_copy_commit_nothing_that_the_log_has_not)
{
    start(NULL);
    copy_to(SECOND);
    ck_assert_int_eq(replicas_checkpoints_write(dir(SECOND)), ERR_NONE);
    struct line line = line_of("/second/" STORE_HIGH_WATERMARK_FILE);
    ck_assert(line.is_there && f.r->part.high_watermark < RECORDS);
    ck_assert_int_eq(line.offset, f.r->part.high_watermark);
    stop();
}
END_TEST

/* ---- records come all the while ---- */

START_TEST(it_ends_though_each_turn_brings_durable_records)
{
    start(NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    for (int turns = 0; turns < TURNS_MAX && f.r->move != NULL; turns++) {
        produce();
        ck_assert_int_eq(store_log_flush(f.r->log), ERR_NONE);
        turn();
    }
    ck_assert_ptr_eq(f.r->dir, dir(SECOND));
    stop();
}
END_TEST

static struct {
    struct store_fs_ops ops;
    const struct store_fs_ops *real;
    pthread_t loop;
    int on_loop;
} syncs;

static enum err counted_sync(void *state, int fd)
{
    if (pthread_equal(pthread_self(), syncs.loop)) {
        syncs.on_loop++;
    }
    return syncs.real->sync(state, fd);
}

/* The loop would stand still while it is synced. */
START_TEST(much_that_came_late_is_flushed_by_a_thread)
{
    enum { BATCHES = 24, PER_BATCH = 80 * 1000 }; /* some 900 KB each */
    int64_t offset;
    make(NULL);
    syncs.real = f.broker.fs->ops;
    syncs.ops = *syncs.real;
    syncs.ops.sync = counted_sync;
    syncs.loop = pthread_self();
    ((struct store_fs *)(uintptr_t)f.broker.fs)->ops = &syncs.ops;
    begin();
    copy_to(SECOND);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(fixture_produce(&f, RECORDS + i * PER_BATCH, PER_BATCH, &offset),
                         ERR_NONE);
    }
    ck_assert_int_eq(store_log_flush(f.r->log), ERR_NONE);
    syncs.on_loop = 0;
    turn_until_in(SECOND);
    ck_assert_int_eq(syncs.on_loop, 0);
    ck_assert_int_eq(store_log_recovery_point(f.r->log), RECORDS + BATCHES * PER_BATCH);
    stop();
}
END_TEST

START_TEST(records_that_wait_for_the_old_disk_count_on_the_new_one)
{
    start("log.flush.interval.messages=1");
    hold_disk_and_flushes(FIRST, &first_disk);
    produce();
    ck_assert(replica_has_uncounted(f.r));
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    turn_until_in(SECOND);
    fixture_settle(&f);
    ck_assert_int_eq(f.r->part.log_end_offset, 2 * RECORDS);
    ck_assert_int_eq(store_log_recovery_point(f.r->log), 2 * RECORDS);
    sem_post(&first_disk.released);
    stop();
}
END_TEST

/* ---- the log start passes a future log that is still empty ---- */

/* The log has two batches. Returns the base offset of the moved log. */
static int64_t move_and_delete_to(int64_t offset)
{
    start(NULL);
    produce();
    fixture_settle(&f);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    ck_assert_int_eq(replica_lead_start(f.r, offset), ERR_NONE);
    turn_until_in(SECOND);
    ck_assert_int_eq(store_log_start_offset(f.r->log), offset);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
    int64_t base = store_log_base_offset(f.r->log);
    stop();
    return base;
}

START_TEST(the_moved_log_begins_with_its_first_batch)
{
    ck_assert_int_eq(move_and_delete_to(1), 0);
    ck_assert_int_eq(move_and_delete_to(RECORDS), RECORDS);
    ck_assert_int_eq(move_and_delete_to(RECORDS + 1), RECORDS);
}
END_TEST

START_TEST(a_log_that_is_emptied_while_its_move_waits_is_moved)
{
    ck_assert_int_eq(move_and_delete_to(2 * RECORDS), 2 * RECORDS);
}
END_TEST

/* ---- aborted transactions ---- */

enum { ABORTED = 300, ENTRY_BYTES = 34 };

static void put_aborted(struct buf *out, int64_t offset)
{
    for (int32_t i = 0; i < ABORTED; i++, offset += 2) {
        txn_batch_put(out, (struct txn_batch){TXN_BATCH_DATA, offset, 7, i, FIXTURE_EPOCH, 1000});
        txn_batch_put(out,
                      (struct txn_batch){TXN_BATCH_ABORT, offset + 1, 7, 0, FIXTURE_EPOCH, 1000});
    }
}

static void abort_many(void)
{
    struct buf bytes = {0};
    put_aborted(&bytes, store_log_end_offset(f.r->log));
    struct replica_append append = {.kind = REPLICA_APPEND_REPLICATED,
                                    .batches = buf_slice(&bytes)};
    ck_assert_int_eq(append_and_wait(f.r, &append), ERR_NONE);
    replica_flush_appended(f.r);
    fixture_settle(&f);
    buf_fini(&bytes);
}

static uint64_t entries_in(const char *log_dir)
{
    struct store_stat st = {0};
    struct buf path = {0};
    buf_printf(&path, "%s/00000000000000000000.txnindex%c", log_dir, '\0');
    enum err e = store_fs_stat(f.broker.fs, (const char *)path.data, &st);
    buf_fini(&path);
    return e == ERR_NONE ? st.size / ENTRY_BYTES : 0;
}

/* So the swap, which appends wait for, has only those that came since. */
START_TEST(aborted_transactions_are_copied_with_their_records)
{
    start(NULL);
    abort_many();
    copy_to(SECOND);
    ck_assert_uint_eq(entries_in(store_log_dir(f.r->move->log)), ABORTED);
    abort_many();
    turn_until_in(SECOND);
    ck_assert_uint_eq(entries_in("/second/t-0"), 2 * ABORTED);
    stop();
}
END_TEST

/* The second disk runs no flush after the move's own; then the power fails. */
static void moves_durably(struct hold *second_disk)
{
    struct hold again;
    turn_until_in(SECOND);
    hold_disk(FIRST, &again);
    sem_wait(&again.reached);
    cut_the_power();
    ck_assert(!exists("/data/t-0"));
    ck_assert_uint_eq(entries_in("/second/t-0"), ABORTED);
    sem_post(&again.released);
    sem_post(&second_disk->released);
    stop();
}

START_TEST(they_are_durable_before_the_old_log_goes)
{
    struct hold second_disk;
    start("log.flush.interval.messages=1");
    abort_many();
    fixture_settle(&f);
    hold_disk_and_flushes(SECOND, &second_disk);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    moves_durably(&second_disk);
}
END_TEST

/* ---- a truncation ---- */

/* The thread of the move reads after the file was cut, and the main loop hears of that first. */
START_TEST(a_truncation_under_a_read_does_not_end_the_move)
{
    struct hold mover;
    make(NULL);
    metadata_image_unref(f.broker.image);
    f.broker.image = fixture_image(FIXTURE_OTHER);
    fixture_begin(&f, 0);
    fixture_replicate(&f, 0, RECORDS, 0);
    fixture_replicate(&f, RECORDS, RECORDS, 0);
    fixture_settle(&f);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    sem_init(&mover.reached, 0, 0);
    sem_init(&mover.released, 0, 0);
    net_work_on(f.broker.replicas->move_queue, stand_still, NULL, &mover);
    FIXTURE_UNTIL(&f, f.r->move->busy);
    /* The truncation cuts the file, then lacks a descriptor and waits to be repeated. */
    sim_disk_set_rule(f.disk, SIM_OP_LIST, 0, ERR_BUSY, SIM_FOR_EVER);
    ck_assert(replica_cut(f.r, RECORDS));
    FIXTURE_UNTIL(&f, sim_disk_struck(f.disk));
    sem_post(&mover.released);
    FIXTURE_UNTIL(&f, f.r->move == NULL || !f.r->move->busy);
    ck_assert_ptr_nonnull(f.r->move);
    ck_assert_int_eq(f.r->move->result, ERR_CORRUPT);
    sim_disk_heal(f.disk);
    FIXTURE_UNTIL(&f, wants(SECOND));
    ck_assert(wants(SECOND));
    ck_assert_int_eq(f.r->future->end_offset, RECORDS);
    stop();
}
END_TEST

/* ---- disk errors ---- */

static void fail_in(const char *path, uint32_t ops, enum err e)
{
    struct sim_rule rule = {.ops = ops, .times = SIM_FOR_EVER, .error = e, .path = path};
    ck_assert(sim_disk_fail(f.disk, &rule));
}

/* Waits until the move has failed, and checks that the log still serves from its old directory. */
static void expect_log_stays(void)
{
    FIXTURE_UNTIL(&f, f.r->move == NULL);
    ck_assert_uint_gt(sim_disk_struck(f.disk), 0);
    ck_assert(f.r->dir == dir(FIRST) && wants(FIRST) && replica_is_online(f.r));
    produce();
    fixture_settle(&f);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
}

START_TEST(a_full_destination_ends_the_move_and_stays_online)
{
    start(NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    fail_in("-future/", SIM_OP_WRITE, ERR_NO_SPACE);
    expect_log_stays();
    ck_assert(dir(SECOND)->online);
    sim_disk_heal(f.disk);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    turn_until_in(SECOND);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
    stop();
}
END_TEST

START_TEST(a_destination_that_cannot_be_written_fails_alone)
{
    start(NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    fail_in("-future/", SIM_OP_WRITE, ERR_IO);
    expect_log_stays();
    ck_assert(!dir(SECOND)->online);
    stop();
}
END_TEST

START_TEST(a_source_that_cannot_be_read_ends_the_move_and_spares_the_destination)
{
    start(NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(SECOND), NULL), ERR_NONE);
    fail_in("/data/t-0/", SIM_OP_READ, ERR_IO);
    FIXTURE_UNTIL(&f, f.r->move == NULL);
    ck_assert_uint_gt(sim_disk_struck(f.disk), 0);
    ck_assert(f.r->dir == dir(FIRST) && dir(SECOND)->online);
    ck_assert(exists("/data/t-0") && !exists("/second/t-0"));
    stop();
}
END_TEST

/* Makes the only batch a segment of its own, which a trim to RECORDS removes. */
static void roll_and_produce(void)
{
    ck_assert_int_eq(store_log_roll(f.r->log, net_wall_ms(f.broker.loop)), ERR_NONE);
    produce();
    fixture_settle(&f);
}

START_TEST(a_destination_that_cannot_be_trimmed_fails_alone)
{
    start(NULL);
    roll_and_produce();
    copy_to(SECOND);
    FIXTURE_UNTIL(&f, !f.r->move->busy);
    ck_assert_int_eq(store_log_roll(f.r->move->log, net_wall_ms(f.broker.loop)), ERR_NONE);
    fail_in("-future/", SIM_OP_RENAME | SIM_OP_UNLINK, ERR_IO);
    ck_assert_int_eq(replica_lead_start(f.r, 2 * RECORDS), ERR_NONE);
    FIXTURE_UNTIL(&f, f.r->move == NULL);
    ck_assert(!dir(SECOND)->online);
    ck_assert(f.r->dir == dir(FIRST) && replica_is_online(f.r));
    ck_assert_int_eq(store_log_start_offset(f.r->log), 2 * RECORDS);
    stop();
}
END_TEST

START_TEST(a_trim_that_the_disk_fails_is_not_acknowledged)
{
    start(NULL);
    roll_and_produce();
    fail_in("/data/t-0/", SIM_OP_RENAME | SIM_OP_UNLINK, ERR_IO);
    ck_assert_int_eq(replica_lead_start(f.r, RECORDS), ERR_KAFKA_STORAGE_ERROR);
    ck_assert(!replica_is_online(f.r));
    stop();
}
END_TEST

UNIT_MAIN("replica_move", back_to_where_it_was, on_to_a_third_directory,
          the_copy_does_not_inherit_the_checkpoints_of_the_old_log,
          a_move_that_waits_for_the_checkpoints_can_be_cancelled,
          checkpoints_that_are_wanted_while_others_are_written_follow_at_once,
          two_directories_do_not_hurry_each_other_on, the_old_log_leaves_a_full_disk,
          a_power_cut_does_not_bring_the_old_log_back,
          the_controller_hears_that_the_log_had_not_left_it, also_when_the_metadata_are_late,
          but_not_of_the_only_replica, much_that_came_late_is_flushed_by_a_thread,
          it_does_not_end_by_metadata_that_are_older_than_the_last_word,
          the_checkpoints_of_the_copy_commit_nothing_that_the_log_has_not,
          it_ends_though_each_turn_brings_durable_records,
          records_that_wait_for_the_old_disk_count_on_the_new_one,
          the_moved_log_begins_with_its_first_batch,
          a_log_that_is_emptied_while_its_move_waits_is_moved,
          aborted_transactions_are_copied_with_their_records,
          they_are_durable_before_the_old_log_goes, a_truncation_under_a_read_does_not_end_the_move,
          a_full_destination_ends_the_move_and_stays_online,
          a_destination_that_cannot_be_written_fails_alone,
          a_source_that_cannot_be_read_ends_the_move_and_spares_the_destination,
          a_destination_that_cannot_be_trimmed_fails_alone,
          a_trim_that_the_disk_fails_is_not_acknowledged)
