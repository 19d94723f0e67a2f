/* What becomes of the future logs that a broker finds when it starts. */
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

START_TEST(a_copy_is_not_cut_down_to_a_log_that_was_lost)
{
    make(NULL);
    leave_a_copy("/second" FUTURE);
    fixture_begin(&f, 0);
    ck_assert_ptr_null(f.r->move);
    ck_assert(!exists("/second" FUTURE)); /* set aside */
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
    struct broker *b = &f.broker;
    make(NULL);
    leave_a_copy("/data/t-0");
    dir(SECOND)->online = false;
    metadata_image_unref(b->image);
    b->image = fixture_image_in(FIXTURE_ME, dir(assigned)->id);
    fixture_open(&f, 0);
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

/* Where a move continues whose future log is found at the start. */
static int64_t resumed_at(bool compact, int assigned)
{
    static const char path[] = "/second" FUTURE;
    start(NULL);
    metadata_name(dir(assigned)->id);
    f.r->config.compact = compact;
    leave_a_copy(path);
    buf_put(&f.broker.replicas->futures, path, sizeof path);
    replica_moves_resume(&f.broker, f.broker.image);
    ck_assert_ptr_nonnull(f.r->future);
    int64_t end = f.r->future->end_offset;
    turn_until_in(SECOND);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    ck_assert_uint_gt(store_log_size(f.r->log), 0);
    stop();
    return end;
}

/* While its directory was offline, the log may have lost the tombstones and abort markers of
 * records that the copy has. */
START_TEST(the_copy_of_a_compacted_log_starts_again)
{
    ck_assert_int_eq(resumed_at(false, FIRST), RECORDS);
    ck_assert_int_eq(resumed_at(true, FIRST), 0);
    ck_assert_int_eq(resumed_at(true, SECOND), RECORDS);
}
END_TEST

/* The broker was killed while it made the directory of the copy. */
START_TEST(a_copy_without_a_topic_id_is_not_resumed)
{
    static const char path[] = "/second" FUTURE;
    start(NULL);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, path), ERR_NONE);
    buf_put(&f.broker.replicas->futures, path, sizeof path);
    replica_moves_resume(&f.broker, f.broker.image);
    ck_assert_ptr_null(f.r->move);
    ck_assert(!exists(path)); /* set aside */
    stop();
}
END_TEST

/* The broker is killed before the disk's thread has deleted the copy. */
START_TEST(a_cancelled_move_is_not_resumed)
{
    struct hold second_disk;
    start(NULL);
    copy_to(SECOND);
    char *path = mem_strdup(store_log_dir(f.r->move->log));
    hold_disk(SECOND, &second_disk);
    sem_wait(&second_disk.reached);
    struct replica_move_wait wait = {.done = ignore_wait};
    ck_assert_int_eq(replica_move_to(f.r, dir(FIRST), &wait), ERR_NONE);
    ck_assert_int_eq(wait.pending, 1);
    for (int turns = 0; turns < TURNS_MAX && wait.pending > 0; turns++) {
        turn();
    }
    ck_assert(exists(path));
    buf_put(&f.broker.replicas->futures, path, strlen(path) + 1);
    replica_moves_resume(&f.broker, f.broker.image);
    ck_assert_ptr_null(f.r->move);
    sem_post(&second_disk.released);
    mem_free(path);
    stop();
}
END_TEST

#define STARTS "/second/log-start-offset-checkpoint"

/* The second directory failed during a move. Then a recall lowered the start of the log. */
static void resume_a_copy_that_starts_later(void)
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
    resume_a_copy_that_starts_later();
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
    resume_a_copy_that_starts_later();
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

UNIT_MAIN("move_resume", an_old_log_is_not_served_in_place_of_an_offline_one,
          the_copy_becomes_the_log_in_the_only_directory_that_is_left,
          a_copy_is_not_cut_down_to_a_log_that_was_lost,
          of_two_logs_that_the_metadata_do_not_name_the_newer_stays,
          the_copy_of_a_compacted_log_starts_again, a_copy_without_a_topic_id_is_not_resumed,
          a_cancelled_move_is_not_resumed, a_copy_that_starts_later_than_the_log_starts_again,
          nothing_is_copied_under_the_old_checkpoints)
