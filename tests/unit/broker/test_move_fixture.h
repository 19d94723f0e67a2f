/* A broker with three log directories and one partition to move between them. */
#ifndef TESTS_UNIT_BROKER_TEST_MOVE_FIXTURE_H
#define TESTS_UNIT_BROKER_TEST_MOVE_FIXTURE_H

#include <semaphore.h>
#include <stdio.h>

#include "broker/link/assign.h"
#include "broker/replica/move/private.h"
#include "store/dir/meta.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { FIRST, SECOND, THIRD };
enum { RECORDS = 3, TURNS_MAX = 1000, IDLE_TURNS = 20 };

static struct replica_fixture f;

static inline struct broker_dir *dir(int i)
{
    return f.broker.dirs->items[i];
}

static inline bool exists(const char *path)
{
    return store_fs_exists(f.broker.fs, path);
}

static inline void produce(void)
{
    int64_t offset;
    int32_t sequence = (int32_t)store_log_end_offset(f.r->log);
    ck_assert_int_eq(fixture_produce(&f, sequence, RECORDS, &offset), ERR_NONE);
}

/* Not registered: nothing is sent to a controller. */
static inline void add_dirs(void)
{
    f.broker.epoch = -1;
    f.broker.assign = broker_assign_new(&f.broker);
    broker_dirs_add(&f.broker, "/second", (struct uuid){8, 8001});
    broker_dirs_add(&f.broker, "/third", (struct uuid){8, 8002});
}

/* With three directories. */
static inline void make(const char *setting)
{
    fixture_make(&f, FIXTURE_ME, setting);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second"), ERR_NONE);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/third"), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/"), ERR_NONE);
    add_dirs();
}

/* With records in the first. */
static inline void begin(void)
{
    fixture_begin(&f, 0);
    produce();
    fixture_settle(&f);
    ck_assert_int_eq(replicas_checkpoints_write(dir(FIRST)), ERR_NONE);
}

static inline void start(const char *setting)
{
    make(setting);
    begin();
}

/* The disk stays. */
static inline void kill_broker(void)
{
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    fixture_kill(&f);
}

static inline void stop(void)
{
    kill_broker();
    sim_disk_free(f.disk);
}

/* With metadata that name that directory. */
static inline void open_assigned_to(int i, int32_t leader)
{
    metadata_image_unref(f.broker.image);
    f.broker.image = fixture_image_in(leader, dir(i)->id);
    fixture_open(&f, 0);
}

/* ---- the test is the controller ---- */

static inline void metadata_name(struct uuid id)
{
    const struct metadata_image *before = f.broker.image;
    f.broker.image = fixture_image_in(FIXTURE_ME, id);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
}

static inline void turn(void)
{
    net_loop_step(f.broker.loop, 10);
    metadata_name(replica_move_wanted_dir(f.r));
}

static inline void turn_until_in(int to)
{
    WAIT_STEPPING(f.broker.loop, f.r->move == NULL, turn());
    ck_assert_str_eq(f.r->dir->path, dir(to)->path);
}

static inline bool wants(int i)
{
    return uuid_eq(replica_move_wanted_dir(f.r), dir(i)->id);
}

/* Up to where the controller is to be told. */
static inline void copy_to(int to)
{
    ck_assert_int_eq(replica_move_to(f.r, dir(to), NULL), ERR_NONE);
    FIXTURE_UNTIL(&f, wants(to));
    ck_assert(wants(to));
}

/* ---- a disk that stands still ---- */

struct hold {
    sem_t reached;
    sem_t released;
};

static inline void stand_still(void *arg)
{
    struct hold *hold = arg;
    sem_post(&hold->reached);
    sem_wait(&hold->released);
}

/* Behind what its thread has to do now. */
static inline void hold_disk(int i, struct hold *hold)
{
    sem_init(&hold->reached, 0, 0);
    sem_init(&hold->released, 0, 0);
    net_work_on(dir(i)->queue, stand_still, NULL, hold);
}

static inline void ignore_wait(struct replica_move_wait *wait)
{
    (void)wait;
}

/* ---- what a restart finds ---- */

/* Of the only partition, in a file of checkpoints. */
struct line {
    bool is_there;
    int64_t offset;
};

static inline void note_line(void *arg, struct slice topic, int32_t partition, int64_t offset)
{
    (void)topic;
    (void)partition;
    *(struct line *)arg = (struct line){true, offset};
}

static inline struct line line_of(const char *path)
{
    struct line line = {0};
    struct store_error why = {""};
    ck_assert_int_eq(store_checkpoint_read(f.broker.fs, path, note_line, &line, &why), ERR_NONE);
    return line;
}

struct found_dirs {
    enum store_dir_kind kind;
    int count;
    char path[256]; /* of the last */
};

static inline void note_dir(void *arg, const char *path, const struct store_dir_name *name)
{
    struct found_dirs *found = arg;
    if (name->kind == found->kind) {
        found->count++;
        snprintf(found->path, sizeof found->path, "%s", path);
    }
}

/* In all three log directories. */
static inline struct found_dirs find_dirs(enum store_dir_kind kind)
{
    struct found_dirs found = {.kind = kind};
    for (int i = FIRST; i <= THIRD; i++) {
        ck_assert_int_eq(store_dir_scan(f.broker.fs, dir(i)->path, note_dir, &found), ERR_NONE);
    }
    return found;
}

/* Until no log waits to be renamed. */
static inline void turn_until_discarded(void)
{
    WAIT_STEPPING(f.broker.loop, f.r->copies == NULL && list_empty(&f.broker.replicas->jobs_left),
                  turn());
}

#define FUTURE "/t-0.0123456789abcdef0123456789abcdef-future"

/* For a broker that has not begun. */
static inline void leave_records(const char *future, int records, int32_t epoch)
{
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, future), ERR_NONE);
    ck_assert_int_eq(store_partition_meta_write(f.broker.fs, future, fixture_topic, true),
                     ERR_NONE);
    struct store_files *files = store_files_new(f.broker.fs, 16);
    struct store_log_options options = {
        .files = files, .dir = future, .config = STORE_LOG_CONFIG_DEFAULT};
    struct store_log *log;
    struct store_error why = {""};
    struct buf bytes = {0};
    struct slice batch = fixture_batch(&bytes, 0, records);
    wire_batch_stamp(bytes.data, 0, epoch);
    ck_assert_int_eq(store_log_open(&options, &log, &why), ERR_NONE);
    ck_assert_int_eq(store_log_append(log, &batch, 1, 0), ERR_NONE);
    ck_assert_int_eq(store_log_close(log), ERR_NONE);
    store_files_free(files);
    buf_fini(&bytes);
}

static inline void leave_a_copy(const char *future)
{
    leave_records(future, RECORDS, FIXTURE_EPOCH);
}

#endif
