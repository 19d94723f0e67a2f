/* What becomes of the future logs and old logs that a broker finds when it starts. */
#include "tests/unit/broker/test_move_fixture.h"

START_TEST(the_copy_becomes_the_log_in_the_only_directory_that_is_left)
{
    fixture_make(&f, FIXTURE_ME, NULL);
    leave_a_copy("/data" FUTURE);
    fixture_begin(&f, 0);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    stop();
}
END_TEST

START_TEST(the_copy_of_a_log_that_was_lost_is_kept_as_stray)
{
    make(NULL);
    leave_a_copy("/second" FUTURE);
    fixture_begin(&f, 0);
    turn_until_in(SECOND);
    turn_until_discarded();
    ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
    ck_assert_int_eq(find_dirs(STORE_DIR_STRAY).count, 1);
    stop();
}
END_TEST

/* The second directory failed before its old log was removed, and is back during another move. */
START_TEST(of_two_logs_that_the_metadata_do_not_name_the_newer_stays)
{
    const char *path = "/third/replication-offset-checkpoint";
    int fd;
    make(NULL);
    leave_a_copy("/second/t-0");
    leave_a_copy("/third/t-0");
    ck_assert(!store_fs_open(f.broker.fs, path, STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd));
    ck_assert(!store_fs_pwrite(f.broker.fs, fd, slice_str("0\n1\nt 0 3\n"), 0));
    store_fs_close(f.broker.fs, fd);
    fixture_begin(&f, 0);
    ck_assert_ptr_eq(f.r->dir, dir(THIRD));
    stop();
}
END_TEST

/* The metadata name `assigned`, the log is in the first directory, and the second is offline. */
static bool log_is_served(int assigned)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    dir(SECOND)->online = false;
    open_assigned_to(assigned, FIXTURE_ME);
    bool is_served = replica_is_online(f.r);
    ck_assert(exists("/data/t-0"));
    stop();
    return is_served;
}

/* The first directory failed before the old log was removed, and the second one later. */
START_TEST(an_old_log_is_not_served_in_place_of_an_offline_one)
{
    ck_assert(!log_is_served(SECOND));
    ck_assert(log_is_served(FIRST));
    ck_assert(log_is_served(THIRD));
}
END_TEST

/* Their checkpoints are equal, as within one checkpoint interval. */
START_TEST(of_two_such_logs_the_longer_stays_and_the_other_is_deleted)
{
    make(NULL);
    leave_records("/second/t-0", RECORDS, FIXTURE_EPOCH);
    leave_records("/third/t-0", 2 * RECORDS, FIXTURE_EPOCH);
    fixture_begin(&f, 0);
    turn_until_discarded();
    ck_assert_ptr_eq(f.r->dir, dir(THIRD));
    ck_assert(!exists("/second/t-0") && find_dirs(STORE_DIR_STRAY).count == 0);
    stop();
}
END_TEST

/* Of a second log beside the assigned one. */
static int strays_of(int records, int32_t epoch)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    leave_records("/second/t-0", records, epoch);
    fixture_begin(&f, 0);
    turn_until_discarded();
    ck_assert(f.r->dir == dir(FIRST) && !exists("/second/t-0"));
    int count = find_dirs(STORE_DIR_STRAY).count;
    stop();
    return count;
}

START_TEST(a_second_log_is_kept_as_stray_only_if_it_has_other_records)
{
    ck_assert_int_eq(strays_of(RECORDS + 1, FIXTURE_EPOCH), 1);
    ck_assert_int_eq(strays_of(RECORDS, FIXTURE_EPOCH - 1), 1);
    ck_assert_int_eq(strays_of(RECORDS, FIXTURE_EPOCH), 0);
}
END_TEST

static void ends_in_the_second_directory(void)
{
    turn_until_in(SECOND);
    turn_until_discarded();
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    ck_assert_int_eq(store_log_latest_epoch(f.r->log), FIXTURE_EPOCH);
    ck_assert_int_eq(find_dirs(STORE_DIR_FUTURE).count + find_dirs(STORE_DIR_STRAY).count, 0);
    stop();
}

/* The old copy has missed a truncation. */
START_TEST(a_move_begins_again_from_nothing)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    leave_records("/second" FUTURE, 2 * RECORDS, FIXTURE_EPOCH - 1);
    fixture_begin(&f, 0);
    ends_in_the_second_directory();
}
END_TEST

/* The broker was killed while it made the directory of the copy. */
START_TEST(a_move_goes_on_from_an_empty_directory)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second" FUTURE), ERR_NONE);
    fixture_begin(&f, 0);
    ends_in_the_second_directory();
}
END_TEST

static void start_while_the_copy_is_assigned(void)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    leave_a_copy("/second" FUTURE);
    open_assigned_to(SECOND, FIXTURE_ME);
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        net_loop_step(f.broker.loop, 10);
    }
}

/* Without the first directory, the next start would take an empty copy for the log. */
START_TEST(an_assigned_copy_is_not_replaced_until_the_metadata_name_the_log)
{
    start_while_the_copy_is_assigned();
    ck_assert(f.r->dir == dir(FIRST) && wants(FIRST));
    ck_assert(exists("/second" FUTURE) && find_dirs(STORE_DIR_FUTURE).count == 1);
    ends_in_the_second_directory();
}
END_TEST

START_TEST(a_copy_is_left_alone_while_the_log_is_offline)
{
    make(NULL);
    leave_a_copy("/data/t-0");
    leave_a_copy("/second" FUTURE);
    dir(FIRST)->online = false;
    fixture_open(&f, 0);
    broker_replicas_close(&f.broker);
    ck_assert(exists("/second" FUTURE) && !exists("/second/t-0"));
    ck_assert(!hosted_logs_are_clean(dir(SECOND))); /* it was not recovered */
    ck_assert(hosted_logs_are_clean(dir(THIRD)));
    stop();
}
END_TEST

/* The broker is killed after its response, before the copy is deleted. */
static void cancel_and_restart(struct hold *second_disk)
{
    struct replica_move_wait wait = {.done = ignore_wait};
    hold_disk(SECOND, second_disk);
    sem_wait(&second_disk->reached);
    ck_assert_int_eq(replica_move_to(f.r, dir(FIRST), &wait), ERR_NONE);
    ck_assert_int_eq(wait.pending, 1);
    WAIT_STEPPING(f.broker.loop, wait.pending == 0, turn());
    sim_disk_halt(f.disk);
    sem_post(&second_disk->released);
    kill_broker();
    sim_disk_crash(f.disk, SIM_DISK_KILL);
    fixture_make_on(&f, f.disk, FIXTURE_ME, NULL);
    add_dirs();
    ck_assert_int_eq(find_dirs(STORE_DIR_FUTURE).count, 1);
    fixture_begin(&f, 0);
    ck_assert_ptr_null(f.r->move);
    turn_until_discarded();
    ck_assert_int_eq(find_dirs(STORE_DIR_FUTURE).count + find_dirs(STORE_DIR_STRAY).count, 0);
    stop();
}

START_TEST(a_cancelled_move_does_not_begin_again)
{
    struct hold second_disk;
    start(NULL);
    copy_to(SECOND);
    cancel_and_restart(&second_disk);
    start_while_the_copy_is_assigned();
    cancel_and_restart(&second_disk);
}
END_TEST

#define STARTS "/second/log-start-offset-checkpoint"

/* The second directory failed during a move. Then a recall lowered the start of the log. */
static void find_a_copy_that_starts_later(void)
{
    int fd;
    make(NULL);
    ck_assert(!store_fs_open(f.broker.fs, STARTS, STORE_OPEN_WRITE | STORE_OPEN_CREATE, &fd));
    ck_assert(!store_fs_pwrite(f.broker.fs, fd, slice_str("0\n1\nt 0 2\n"), 0));
    store_fs_close(f.broker.fs, fd);
    leave_a_copy("/data/t-0");
    leave_a_copy("/second" FUTURE);
    fixture_begin(&f, 0);
    ck_assert_ptr_nonnull(f.r->move);
}

START_TEST(a_copy_that_starts_later_than_the_log_starts_again)
{
    find_a_copy_that_starts_later();
    turn_until_in(SECOND);
    ck_assert_int_eq(store_log_start_offset(f.r->log), 0);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    stop();
}
END_TEST

/* A restart would apply the old start and recovery point to the new records. */
START_TEST(nothing_is_copied_under_the_old_checkpoints)
{
    struct hold second_disk;
    find_a_copy_that_starts_later();
    hold_disk(SECOND, &second_disk);
    sem_wait(&second_disk.reached);
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
    }
    /* The checkpoint may have been written before the disk stood still. */
    ck_assert((wants(FIRST) && f.r->future->size == 0) || !line_of(STARTS).is_there);
    sem_post(&second_disk.released);
    turn_until_in(SECOND);
    stop();
}
END_TEST

UNIT_MAIN("move_restart", the_copy_becomes_the_log_in_the_only_directory_that_is_left,
          the_copy_of_a_log_that_was_lost_is_kept_as_stray,
          of_two_logs_that_the_metadata_do_not_name_the_newer_stays,
          an_old_log_is_not_served_in_place_of_an_offline_one,
          of_two_such_logs_the_longer_stays_and_the_other_is_deleted,
          a_second_log_is_kept_as_stray_only_if_it_has_other_records,
          a_move_begins_again_from_nothing, a_move_goes_on_from_an_empty_directory,
          an_assigned_copy_is_not_replaced_until_the_metadata_name_the_log,
          a_copy_is_left_alone_while_the_log_is_offline, a_cancelled_move_does_not_begin_again,
          a_copy_that_starts_later_than_the_log_starts_again,
          nothing_is_copied_under_the_old_checkpoints)
