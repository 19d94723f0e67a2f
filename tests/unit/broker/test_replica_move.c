/* A replica that moves on while the directory that it has left is still there under its name. */
#include <semaphore.h>

#include "broker/replica/replica_move.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { DIRS = 3, RECORDS = 3, TURNS_MAX = 1000, IDLE_TURNS = 20 };

static struct replica_fixture f;
static sem_t released;

static struct broker_dir *dir(int i)
{
    return f.broker.dirs->items[i];
}

/* The test is the controller. */
static void tell(struct broker *broker, enum broker_news news, struct replica *r)
{
    if (news != BROKER_NEWS_PLACE) {
        broker_news(broker, news, r);
    }
}

static void turn(void)
{
    net_loop_step(f.broker.loop, 10);
    metadata_image_unref(f.broker.image);
    f.broker.image = fixture_image_in(FIXTURE_ME, replica_move_wanted_dir(f.r));
    replica_move_changed(f.r);
}

static void turn_until_in(const struct broker_dir *to)
{
    for (int turns = 0; turns < TURNS_MAX && f.r->move != NULL; turns++) {
        turn();
    }
    ck_assert_str_eq(f.r->dir->path, to->path);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
}

static void hold_thread(void *arg)
{
    (void)arg;
    sem_wait(&released);
}

/* The replica has moved from the first directory to the second; the thread that renames what it has
 * left stands still. */
static void start(void)
{
    int64_t offset;
    fixture_make(&f, FIXTURE_ME, NULL);
    f.broker.tell = tell;
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second"), ERR_NONE);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/third"), ERR_NONE);
    broker_dirs_add(&f.broker, "/second", (struct uuid){8, 8001});
    broker_dirs_add(&f.broker, "/third", (struct uuid){8, 8002});
    fixture_begin(&f, 0);
    ck_assert_int_eq(fixture_produce(&f, 0, RECORDS, &offset), ERR_NONE);
    ck_assert_int_eq(replicas_checkpoints_write(dir(0)), ERR_NONE);
    sem_init(&released, 0, 0);
    net_work_on(dir(0)->queue, hold_thread, NULL, NULL);
    ck_assert_int_eq(replica_move_to(f.r, dir(1)), ERR_NONE);
    turn_until_in(dir(1));
    ck_assert(store_fs_exists(f.broker.fs, "/data/t-0"));
}

/* After a crash only the metadata say which of the two is the log. */
static void moves_on_to(struct broker_dir *to)
{
    ck_assert_int_eq(replica_move_to(f.r, to), ERR_NONE);
    for (int turns = 0; turns < TURNS_MAX && f.r->future->end_offset < RECORDS; turns++) {
        turn();
    }
    for (int turns = 0; turns < IDLE_TURNS; turns++) {
        turn();
        ck_assert(uuid_eq(replica_move_wanted_dir(f.r), dir(1)->id));
    }
    sem_post(&released);
    turn_until_in(to);
    fixture_stop(&f);
}

START_TEST(back_to_where_it_was)
{
    start();
    moves_on_to(dir(0));
}
END_TEST

START_TEST(on_to_a_third_directory)
{
    start();
    moves_on_to(dir(DIRS - 1));
}
END_TEST

static void count_line(void *arg, struct slice topic, int32_t partition, int64_t offset)
{
    (void)topic;
    (void)partition;
    (void)offset;
    ++*(int *)arg;
}

START_TEST(the_copy_does_not_inherit_the_checkpoints_of_the_old_log)
{
    int lines = 0;
    struct store_error why = {""};
    start();
    ck_assert_int_eq(replica_move_to(f.r, dir(0)), ERR_NONE);
    ck_assert_int_eq(store_checkpoint_read(f.broker.fs, "/data/" STORE_HIGH_WATERMARK_FILE,
                                           count_line, &lines, &why),
                     ERR_NONE);
    ck_assert_int_eq(lines, 0);
    sem_post(&released);
    fixture_stop(&f);
}
END_TEST

UNIT_MAIN("replica_move", back_to_where_it_was, on_to_a_third_directory,
          the_copy_does_not_inherit_the_checkpoints_of_the_old_log)
