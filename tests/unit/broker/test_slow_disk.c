/* Partitions on a disk whose syncs do not end: what goes on all the same, and what must wait. No
 * clock is looked at, so that the speed of the machine does not matter. */
#include <check.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "broker/fetcher/fetcher.h"
#include "broker/link/channel.h"
#include "broker/link/isr.h"
#include "broker/news.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/flush.h"
#include "broker/replica/replicas.h"
#include "broker/replica/replicas_private.h"
#include "proto/kafka/batch.h"
#include "tests/unit/broker/test_appending.h"

enum { PARTITIONS = 450, TURNS_MAX = 60000, TURN_MS = 1 };

static const struct uuid topic_id = {7, 7000};
static const struct uuid dir_id = {8, 8000};

/* ---- the disk ---- */

struct disk {
    struct store_fs fs;
    struct store_fs_ops ops;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool held;
    int syncs;                /* begun ever */
    _Atomic bool passes_logs; /* syncs in partitions' directories are not held, and count apart */
    _Atomic int log_syncs;
};

static void wait_for(struct disk *disk, const char *path)
{
    if (disk->passes_logs && strstr(path, "/t-") != NULL) {
        disk->log_syncs++;
        return;
    }
    pthread_mutex_lock(&disk->lock);
    disk->syncs++;
    while (disk->held) {
        pthread_cond_wait(&disk->changed, &disk->lock);
    }
    pthread_mutex_unlock(&disk->lock);
}

static void hold(struct disk *disk, bool held)
{
    pthread_mutex_lock(&disk->lock);
    disk->held = held;
    pthread_cond_broadcast(&disk->changed);
    pthread_mutex_unlock(&disk->lock);
}

static int syncs_of(struct disk *disk)
{
    pthread_mutex_lock(&disk->lock);
    int syncs = disk->syncs;
    pthread_mutex_unlock(&disk->lock);
    return syncs;
}

/* No power is cut here, so the real disk is not synced. */
static enum err slow_sync(void *state, int fd)
{
    char name[32];
    char path[256] = "";
    snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    ssize_t len = readlink(name, path, sizeof path - 1);
    ASSERT(len > 0);
    wait_for(state, path);
    return ERR_NONE;
}

static enum err slow_sync_dir(void *state, const char *path)
{
    wait_for(state, path);
    return ERR_NONE;
}

/* ---- the broker ---- */

struct fixture {
    char dir[64];
    int32_t leader_epoch;
    int32_t leader;
    bool holds_before_logs_open; /* a broker syncs its log directories once before it serves */
    struct disk disk;
    struct settings *settings;
    struct broker broker;
};

static void on_failed(void *arg, const char *what)
{
    (void)arg;
    ck_abort_msg("the broker failed: %s", what);
}

static bool may_wait(void *arg)
{
    const struct broker *broker = arg;
    return !net_loop_is_turning(broker->loop) || broker->waits != NULL;
}

/* Brokers 1, which is ours, and 2 have all partitions. */
static const struct metadata_image *make_image(int32_t leader, int32_t leader_epoch)
{
    static const int32_t both[] = {1, 2};
    const struct uuid dirs[] = {dir_id, dir_id};
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str("t"), topic_id}};
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &topic), ERR_NONE);
    for (int i = 0; i < PARTITIONS; i++) {
        struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                            .partition = {.topic_id = topic_id,
                                                          .partition_id = i,
                                                          .replicas = {both, 2},
                                                          .isr = {both, 2},
                                                          .leader = leader,
                                                          .leader_epoch = leader_epoch,
                                                          .directories = {dirs, 2}}};
        ck_assert_int_eq(metadata_delta_replay(delta, i + 1, &partition), ERR_NONE);
    }
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

static struct replica *partition(struct fixture *f, int i)
{
    struct replica *r = broker_replica(&f->broker, topic_id, i);
    ck_assert_ptr_nonnull(r);
    return r;
}

/* Turns the loop until no log is busy. */
static void wait_for_logs(struct fixture *f)
{
    int ready = 0;
    for (int turns = 0; ready < PARTITIONS; turns++) {
        ck_assert_int_lt(turns, TURNS_MAX);
        net_loop_step(f->broker.loop, TURN_MS);
        while (ready < PARTITIONS && !replica_is_busy(partition(f, ready))) {
            ck_assert(replica_is_online(partition(f, ready)));
            ready++;
        }
    }
}

static void start(struct fixture *f)
{
    struct broker *b = &f->broker;
    *b = (struct broker){.settings = f->settings,
                         .given = f->settings,
                         .loop = net_loop_new(NULL),
                         .fs = &f->disk.fs,
                         .id = 1,
                         .epoch = 5,
                         .failed = on_failed,
                         .tell = broker_news};
    struct metadata_image *before = metadata_image_new(slice_str("cluster"));
    b->image = make_image(f->leader, f->leader_epoch);
    broker_dirs_add(b, f->dir, dir_id);
    b->channel = broker_channel_new(b);
    broker_fetchers_start(b);
    broker_isr_start(b);
    broker_replicas_start(b);
    hold(&f->disk, f->holds_before_logs_open);
    broker_replicas_apply(b, before, b->image);
    metadata_image_unref(before);
    wait_for_logs(f);
}

static void stop(struct fixture *f)
{
    struct broker *b = &f->broker;
    hold(&f->disk, false);
    broker_replicas_close(b);
    broker_fetchers_free(b);
    broker_isr_free(b);
    broker_replicas_free(b);
    broker_dirs_free(b);
    broker_channel_free(b->channel);
    metadata_image_unref(b->image);
    net_loop_free(b->loop);
}

static void set_up(struct fixture *f, int32_t leader)
{
    *f = (struct fixture){.leader = leader};
    snprintf(f->dir, sizeof f->dir, "/tmp/craft-slow-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(f->dir));
    f->settings = settings_new();
    f->disk.ops = *store_fs_posix()->ops;
    f->disk.ops.sync = slow_sync;
    f->disk.ops.sync_dir = slow_sync_dir;
    f->disk.fs = (struct store_fs){
        .ops = &f->disk.ops, .state = &f->disk, .may_wait = may_wait, .arg = &f->broker};
    pthread_mutex_init(&f->disk.lock, NULL);
    pthread_cond_init(&f->disk.changed, NULL);
}

static void tear_down(struct fixture *f)
{
    ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), f->dir), ERR_NONE);
    settings_free(f->settings);
    pthread_cond_destroy(&f->disk.changed);
    pthread_mutex_destroy(&f->disk.lock);
}

static void put_batch(struct buf *out)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_record record = {.timestamp = 1000, .value = slice_str("v")};
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &record);
    wire_builder_finish(&builder);
}

/* What a follower does with the leader's answer. */
static void follow(struct replica *r)
{
    struct buf bytes = {0};
    put_batch(&bytes);
    wire_batch_stamp(bytes.data, store_log_end_offset(r->log), 0);
    struct replica_append append = {.kind = REPLICA_APPEND_REPLICATED,
                                    .batches = buf_slice(&bytes)};
    ck_assert_int_eq(append_and_wait(r, &append), ERR_NONE);
    replica_flush_appended(r);
    buf_fini(&bytes);
}

static void lead(struct replica *r, struct replica_append *append)
{
    struct buf bytes = {0};
    put_batch(&bytes);
    *append = (struct replica_append){
        .batches = buf_slice(&bytes), .acks = 1, .kind = REPLICA_APPEND_CLIENT};
    ck_assert_int_eq(append_and_wait(r, append), ERR_NONE);
    buf_fini(&bytes);
}

/* ---- tests ---- */

/* A leader dies, and its followers have more than the next one. */
START_TEST(logs_are_made_while_no_sync_ends_but_a_truncation_waits)
{
    struct fixture f;
    set_up(&f, 2);
    f.holds_before_logs_open = true;
    start(&f);
    for (int i = 0; i < PARTITIONS; i++) {
        follow(partition(&f, i));
        follow(partition(&f, i));
    }
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert(replica_cut(partition(&f, i), 1));
        ck_assert(replica_is_busy(partition(&f, i)));
    }
    hold(&f.disk, false);
    wait_for_logs(&f);
    ck_assert_int_ge(syncs_of(&f.disk), PARTITIONS);
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert_int_eq(store_log_end_offset(partition(&f, i)->log), 1);
        ck_assert_int_eq(partition(&f, i)->part.log_end_offset, 1);
    }
    stop(&f);
    tear_down(&f);
}
END_TEST

static void expect_sync_before(struct fixture *f, int32_t epoch, bool expected)
{
    int syncs = syncs_of(&f->disk);
    replica_sync_cut_before(partition(f, 0), epoch);
    ck_assert_int_eq(replica_is_busy(partition(f, 0)), expected);
    wait_for_logs(f);
    ck_assert(!expected || syncs_of(&f->disk) > syncs);
}

/* The process before may have truncated records of any epoch but the leader's. */
START_TEST(after_a_crash_only_records_of_old_epochs_wait_for_a_sync)
{
    struct fixture f;
    set_up(&f, 2);
    start(&f);
    follow(partition(&f, 0));
    stop(&f);
    char path[128];
    snprintf(path, sizeof path, "%s/.kafka_cleanshutdown", f.dir);
    ck_assert_int_eq(remove(path), 0);
    f.leader_epoch = 3;
    start(&f);
    expect_sync_before(&f, 2, false);
    expect_sync_before(&f, 1, true);
    expect_sync_before(&f, 1, false);
    expect_sync_before(&f, -1, false);
    stop(&f);
    tear_down(&f);
}
END_TEST

static void note_line(void *arg, struct slice topic, int32_t index, int64_t offset)
{
    (void)topic;
    (void)index;
    *(int64_t *)arg = max_i64(*(int64_t *)arg, offset);
}

/* The largest recovery point that a crash would leave. */
static int64_t promised(const struct fixture *f)
{
    char path[128];
    int64_t largest = 0;
    struct store_error why;
    snprintf(path, sizeof path, "%s/%s", f->dir, STORE_RECOVERY_POINT_FILE);
    ck_assert_int_eq(store_checkpoint_read(store_fs_posix(), path, note_line, &largest, &why),
                     ERR_NONE);
    return largest;
}

START_TEST(what_was_durable_is_taken_back_before_the_log_goes_on)
{
    struct fixture f;
    set_up(&f, 2);
    start(&f);
    for (int i = 0; i < PARTITIONS; i++) {
        follow(partition(&f, i));
        follow(partition(&f, i));
    }
    stop(&f);
    ck_assert_int_eq(promised(&f), 2);
    start(&f);
    f.disk.passes_logs = true;
    hold(&f.disk, true);
    int syncs = syncs_of(&f.disk);
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert(replica_cut(partition(&f, i), 1));
    }
    /* Each truncation syncs a segment and a directory. */
    for (int turns = 0; syncs_of(&f.disk) == syncs || f.disk.log_syncs < 2 * PARTITIONS; turns++) {
        ck_assert_int_lt(turns, TURNS_MAX);
        net_loop_step(f.broker.loop, TURN_MS);
    }
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert(replica_is_busy(partition(&f, i)));
    }
    hold(&f.disk, false);
    wait_for_logs(&f);
    ck_assert_int_eq(promised(&f), 0);
    /* A few writings for all of them. */
    ck_assert_int_lt(syncs_of(&f.disk) - syncs, PARTITIONS / 4);
    stop(&f);
    tear_down(&f);
}
END_TEST

static void on_written(struct replica_ack *ack, enum err e)
{
    ck_assert_int_eq(e, ERR_NONE);
    ack->required_offset = -1;
}

START_TEST(with_flush_messages_records_count_when_they_are_durable)
{
    enum { WRITES = 20 };
    struct fixture f;
    struct buf why = {0};
    struct replica_ack acks[WRITES] = {0};
    struct replica_append append;
    enum err e;
    set_up(&f, 1);
    ck_assert_int_eq(settings_set_pair(f.settings, "log.flush.interval.messages=1", &why),
                     ERR_NONE);
    ck_assert_int_eq(settings_set_pair(f.settings, "craft.journal.bytes=0", &why), ERR_NONE);
    start(&f);
    struct replica *r = partition(&f, 0);
    hold(&f.disk, true);
    int syncs = syncs_of(&f.disk);
    for (int i = 0; i < WRITES; i++) {
        lead(r, &append);
        ck_assert_int_eq(append.base_offset, i);
        ck_assert(!net_timer_is_set(&r->flush.timer)); /* the new log's names go with this flush */
        acks[i].only_here = true;
        acks[i].done = on_written;
        ck_assert(!replica_wait_acked(r, &acks[i], append.required_offset, &e));
    }
    while (syncs_of(&f.disk) == syncs) {
        net_loop_step(f.broker.loop, TURN_MS);
    }
    ck_assert_int_eq(r->part.log_end_offset, 0);
    hold(&f.disk, false);
    for (int turns = 0; acks[WRITES - 1].required_offset >= 0; turns++) {
        ck_assert_int_lt(turns, TURNS_MAX);
        net_loop_step(f.broker.loop, TURN_MS);
    }
    ck_assert_int_eq(r->part.log_end_offset, WRITES);
    ck_assert_int_eq(store_log_recovery_point(r->log), WRITES);
    ck_assert_int_lt(syncs_of(&f.disk) - syncs, WRITES); /* in groups */
    stop(&f);
    tear_down(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("slow_disk");
    TCase *tc = tcase_create("slow disk");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, logs_are_made_while_no_sync_ends_but_a_truncation_waits);
    tcase_add_test(tc, after_a_crash_only_records_of_old_epochs_wait_for_a_sync);
    tcase_add_test(tc, what_was_durable_is_taken_back_before_the_log_goes_on);
    tcase_add_test(tc, with_flush_messages_records_count_when_they_are_durable);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
