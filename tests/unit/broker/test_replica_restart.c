/* A hosted partition across a restart of its broker: what idempotent producers may still retry. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "broker/fetcher/fetcher.h"
#include "broker/link/isr.h"
#include "broker/news.h"
#include "broker/replica/log/producers.h"
#include "broker/replica/log/txn.h"
#include "broker/replica/replicas.h"
#include "broker/replica/replicas_private.h"
#include "proto/kafka/batch.h"
#include "store/segment/damage.h"
#include "tests/unit/broker/test_appending.h"

enum { PRODUCER = 42, BATCHES = 7, TURNS_MAX = 6000 };

static const struct uuid topic_id = {7, 7000};
static const struct uuid dir_id = {8, 8000};

struct fixture {
    char dir[64];
    struct settings *settings;
    struct broker broker;
};

static void on_failed(void *arg, const char *what)
{
    (void)arg;
    ck_abort_msg("the broker failed: %s", what);
}

/* An image in which brokers 1 and `leader` host partition 0 of the topic; the leader alone is in
 * the ISR. */
static const struct metadata_image *make_image_of(int32_t leader, struct uuid dir)
{
    const int32_t replicas[] = {1, 2};
    const struct uuid dirs[] = {dir, {9, 9000}};
    size_t count = (size_t)leader;
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    struct metadata_delta *delta = metadata_delta_begin(empty);
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str("t"), topic_id}};
    struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                        .partition = {.topic_id = topic_id,
                                                      .replicas = {replicas, count},
                                                      .isr = {&leader, 1},
                                                      .leader = leader,
                                                      .directories = {dirs, count}}};
    ck_assert_int_eq(metadata_delta_replay(delta, 0, &topic), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, 1, &partition), ERR_NONE);
    struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(empty);
    return image;
}

/* The partition as soon as its log is there. */
static struct replica *wait_for_log(struct fixture *f)
{
    for (int turns = 0; turns < TURNS_MAX; turns++) {
        struct replica *r = broker_replica(&f->broker, topic_id, 0);
        ck_assert_ptr_nonnull(r);
        if (!replica_is_busy(r)) {
            ck_assert(replica_is_online(r));
            return r;
        }
        net_loop_step(f->broker.loop, 10);
    }
    ck_abort_msg("the log is not opened");
}

static void begin(struct fixture *f, const struct metadata_image *image)
{
    struct broker *b = &f->broker;
    *b = (struct broker){.settings = f->settings,
                         .given = f->settings,
                         .loop = net_loop_new(NULL),
                         .fs = store_fs_posix(),
                         .id = 1,
                         .epoch = 5,
                         .failed = on_failed,
                         .tell = broker_news};
    struct metadata_image *before = metadata_image_new(slice_str("cluster"));
    b->image = image;
    broker_dirs_add(b, f->dir, dir_id);
    broker_fetchers_start(b);
    broker_isr_start(b);
    broker_replicas_start(b);
    broker_replicas_apply(b, before, b->image);
    metadata_image_unref(before);
}

/* Broker 1 alone hosts and leads the partition. */
static struct replica *start(struct fixture *f)
{
    begin(f, make_image_of(1, dir_id));
    struct replica *r = wait_for_log(f);
    ck_assert_int_eq(r->part.role, PARTITION_ROLE_LEADER);
    return r;
}

static void stop(struct fixture *f, bool clean)
{
    struct broker *b = &f->broker;
    if (clean) {
        broker_replicas_close(b);
    }
    broker_fetchers_free(b);
    broker_isr_free(b);
    broker_replicas_free(b);
    broker_dirs_free(b);
    metadata_image_unref(b->image);
    net_loop_free(b->loop);
}

/* Records of the producer's batch number `n`: each batch is smaller than the one before. */
static int records_of(int n)
{
    return n < BATCHES ? 100 >> n : 1;
}

/* The first record of batch number `n`, by offset and by sequence number. */
static int first_of(int n)
{
    int first = 0;
    for (int i = 0; i < n; i++) {
        first += records_of(i);
    }
    return first;
}

static enum err append(struct replica *r, int n, int64_t *base_offset)
{
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = PRODUCER;
    options.producer_epoch = 0;
    options.base_sequence = first_of(n);
    wire_builder_init(&builder, &options, &bytes);
    for (int i = 0; i < records_of(n); i++) {
        struct wire_record record = {.timestamp = 1000, .value = slice_str("v")};
        wire_builder_add(&builder, &record);
    }
    struct replica_append wanted = {
        .batches = wire_builder_finish(&builder), .acks = 1, .kind = REPLICA_APPEND_CLIENT};
    enum err e = append_and_wait(r, &wanted);
    *base_offset = wanted.base_offset;
    buf_fini(&bytes);
    return e;
}

static void set_up(struct fixture *f)
{
    snprintf(f->dir, sizeof f->dir, "/tmp/craft-restart-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(f->dir));
    f->settings = settings_new();
}

static void tear_down(struct fixture *f)
{
    ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), f->dir), ERR_NONE);
    settings_free(f->settings);
}

static void retries_are_known_after(bool clean)
{
    struct fixture f;
    int64_t offset;
    set_up(&f);
    struct replica *r = start(&f);
    for (int n = 0; n < BATCHES; n++) {
        ck_assert_int_eq(append(r, n, &offset), ERR_NONE);
    }
    stop(&f, clean);
    r = start(&f);
    /* The last five may be retried, in order, and keep their offsets. */
    for (int n = BATCHES - PRODUCER_BATCHES; n < BATCHES; n++) {
        ck_assert_int_eq(append(r, n, &offset), ERR_NONE);
        ck_assert_int_eq(offset, first_of(n));
    }
    ck_assert_int_eq(store_log_end_offset(r->log), first_of(BATCHES));
    ck_assert_int_eq(append(r, BATCHES + 1, &offset), ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    ck_assert_int_eq(append(r, BATCHES, &offset), ERR_NONE);
    ck_assert_int_eq(offset, first_of(BATCHES));
    stop(&f, true);
    tear_down(&f);
}

/* Without a snapshot the producer state is rebuilt from the closed segment. */
START_TEST(a_log_opens_although_its_producers_lie_behind_damage)
{
    const struct store_fs *fs = store_fs_posix();
    struct fixture f;
    char path[128];
    int64_t offset;
    int fd = -1;
    set_up(&f);
    struct replica *r = start(&f);
    for (int n = 0; n < BATCHES; n++) {
        ck_assert_int_eq(append(r, n, &offset), ERR_NONE);
    }
    ck_assert_int_eq(store_log_roll(r->log, 0), ERR_NONE);
    stop(&f, true);
    snprintf(path, sizeof path, "%s/t-0", f.dir);
    ck_assert_int_eq(store_snapshot_remove(fs, path, 0, INT64_MAX), ERR_NONE);
    snprintf(path, sizeof path, "%s/t-0/%020d.log", f.dir, 0);
    ck_assert_int_eq(store_fs_open(fs, path, STORE_OPEN_WRITE, &fd), ERR_NONE);
    ck_assert_int_eq(store_fs_pwrite(fs, fd, slice_str("this is no batch header"), 0), ERR_NONE);
    store_fs_close(fs, fd);
    r = start(&f);
    ck_assert_uint_eq(store_log_damage(r->log, 0).count, 1);
    ck_assert_int_eq(append(r, BATCHES - 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, first_of(BATCHES - 1));
    stop(&f, true);
    tear_down(&f);
}
END_TEST

/* A process that is stopped before it has the metadata: no log was opened. `epoch`: it was given
 * that one; -1: none. Returns what it told the controller of the process before it. */
static int64_t stop_early(struct fixture *f, int64_t epoch)
{
    struct broker *b = &f->broker;
    *b = (struct broker){.settings = f->settings,
                         .given = f->settings,
                         .loop = net_loop_new(NULL),
                         .fs = store_fs_posix(),
                         .id = 1,
                         .epoch = -1,
                         .failed = on_failed,
                         .tell = broker_news,
                         .image = metadata_image_new(slice_str("cluster"))};
    broker_dirs_add(b, f->dir, dir_id);
    broker_fetchers_start(b);
    broker_isr_start(b);
    broker_replicas_start(b);
    int64_t previous = broker_replicas_previous_epoch(b);
    if (epoch >= 0) {
        broker_replicas_set_epoch(b, epoch);
    }
    stop(f, true);
    return previous;
}

/* Else the next process counts as one after a crash, and is not eligible to lead any more. */
START_TEST(a_broker_that_is_stopped_while_it_starts_was_closed_cleanly)
{
    struct fixture f;
    set_up(&f);
    start(&f);
    stop(&f, true);
    ck_assert_int_eq(stop_early(&f, -1), 5);
    ck_assert_int_eq(stop_early(&f, 7), 5);
    ck_assert_int_eq(stop_early(&f, 9), 7);
    /* But it does not make good what a crash has left. */
    start(&f);
    stop(&f, false);
    ck_assert_int_eq(stop_early(&f, 11), -1);
    ck_assert_int_eq(stop_early(&f, 12), -1);
    tear_down(&f);
}
END_TEST

static const struct {
    const char *file;
    const char *content; /* NULL: it is removed */
    bool is_clean;
} changed_checkpoints[] = {
    {STORE_RECOVERY_POINT_FILE, NULL, false},
    {STORE_RECOVERY_POINT_FILE, "", false},
    {STORE_RECOVERY_POINT_FILE, "0\n1\n", false},
    {STORE_LOG_START_FILE, NULL, false},
    {STORE_HIGH_WATERMARK_FILE, "?", false},
    /* As Apache Kafka leaves a directory without logs. */
    {STORE_RECOVERY_POINT_FILE, "0\n0\n", true},
    {STORE_HIGH_WATERMARK_FILE, "", true},
    {STORE_CLEANER_FILE, NULL, true},
};

START_TEST(a_clean_mark_counts_only_with_its_checkpoints)
{
    const struct store_fs *fs = store_fs_posix();
    const char *content = changed_checkpoints[_i].content;
    char path[128];
    struct fixture f;
    set_up(&f);
    start(&f);
    stop(&f, true);
    snprintf(path, sizeof path, "%s/%s", f.dir, changed_checkpoints[_i].file);
    ck_assert_int_eq(content == NULL ? store_fs_unlink(fs, path)
                                     : store_fs_write_file(fs, path, slice_str(content), false),
                     ERR_NONE);
    ck_assert_int_eq(stop_early(&f, -1), changed_checkpoints[_i].is_clean ? 5 : -1);
    tear_down(&f);
}
END_TEST

START_TEST(retries_are_known_after_a_clean_restart)
{
    retries_are_known_after(true);
}
END_TEST

START_TEST(retries_are_known_after_a_crash)
{
    retries_are_known_after(false);
}
END_TEST

/* ---- transactions ---- */

/* One record of another producer's transaction. */
static void append_in_txn(struct replica *r, int64_t producer_id, int32_t sequence)
{
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL};
    options.producer_id = producer_id;
    options.producer_epoch = 0;
    options.base_sequence = sequence;
    wire_builder_init(&builder, &options, &bytes);
    struct wire_record record = {.timestamp = 1000, .value = slice_str("v")};
    wire_builder_add(&builder, &record);
    struct replica_append wanted = {.batches = wire_builder_finish(&builder),
                                    .acks = 1,
                                    .kind = REPLICA_APPEND_CLIENT,
                                    .guard = PRODUCER_GUARD_ANY};
    ck_assert_int_eq(append_and_wait(r, &wanted), ERR_NONE);
    buf_fini(&bytes);
}

static void end_txn(struct replica *r, int64_t producer_id, bool commit)
{
    struct replica_marker marker = {.producer_id = producer_id, .commit = commit};
    int64_t required;
    ck_assert_int_eq(append_marker_and_wait(r, &marker, &required), ERR_NONE);
    ck_assert_int_eq(required, store_log_end_offset(r->log));
}

static void note_aborted(void *arg, const struct store_aborted_txn *txn)
{
    struct store_aborted_txn *out = arg;
    ck_assert_int_eq(out->producer_id, -1); /* there is one */
    *out = *txn;
}

/* Offsets: 0 and 1 are of an aborted one, 2 is its marker, 3 stays open, 4 and 5 are a whole one.
 */
static void check_txns(struct replica *r)
{
    struct store_aborted_txn aborted = {.producer_id = -1};
    ck_assert_int_eq(replica_last_stable_offset(r), 3);
    ck_assert_int_eq(r->part.high_watermark, 6);
    ck_assert_int_eq(store_log_aborted(r->log, 0, 6, note_aborted, &aborted), ERR_NONE);
    ck_assert_int_eq(aborted.producer_id, 100);
    ck_assert_int_eq(aborted.first_offset, 0);
    ck_assert_int_eq(aborted.last_offset, 2);
    ck_assert_int_eq(aborted.last_stable_offset, 3);
}

/* After a crash the .txnindex is made anew, also of what was there at the clean stop before. */
START_TEST(transactions_are_known_after_restarts)
{
    static const bool clean[] = {false, true, false, false, true};
    struct fixture f;
    set_up(&f);
    struct replica *r = start(&f);
    append_in_txn(r, 100, 0);
    append_in_txn(r, 100, 1);
    end_txn(r, 100, false);
    append_in_txn(r, 101, 0);
    append_in_txn(r, 102, 0);
    end_txn(r, 102, true);
    check_txns(r);
    for (size_t i = 0; i < ARRAY_LEN(clean); i++) {
        stop(&f, clean[i]);
        r = start(&f);
        check_txns(r);
    }
    end_txn(r, 101, true);
    ck_assert_int_eq(replica_last_stable_offset(r), 7);
    stop(&f, true);
    tear_down(&f);
}
END_TEST

/* Of a producer without an id. */
static void append_plain(struct replica *r)
{
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, &bytes);
    struct wire_record record = {.timestamp = 1000, .value = slice_str("v")};
    wire_builder_add(&builder, &record);
    struct replica_append wanted = {
        .batches = wire_builder_finish(&builder), .acks = 1, .kind = REPLICA_APPEND_CLIENT};
    ck_assert_int_eq(append_and_wait(r, &wanted), ERR_NONE);
    buf_fini(&bytes);
}

/* Others wrote behind the marker, so that it was not read again at the start. */
START_TEST(a_cut_after_a_clean_restart_opens_what_had_ended)
{
    struct fixture f;
    int64_t required;
    struct replica_marker marker = {.producer_id = 100, .producer_epoch = 1};
    set_up(&f);
    struct replica *r = start(&f);
    append_in_txn(r, 100, 0);
    ck_assert_int_eq(append_marker_and_wait(r, &marker, &required), ERR_NONE);
    for (int i = 0; i < 100; i++) {
        append_plain(r);
    }
    stop(&f, true);
    r = start(&f);
    ck_assert_int_eq(store_log_truncate_to(r->log, 1), ERR_NONE);
    ck_assert_int_eq(store_log_sync_truncation(r->log), ERR_NONE);
    if (!producers_cut(&r->producers, 1)) {
        ck_assert_int_eq(replica_producers_load(&r->producers, f.broker.fs, r->log, 1000),
                         ERR_NONE);
    }
    ck_assert_int_eq(producers_first_unstable(&r->producers), 0);
    stop(&f, false);
    tear_down(&f);
}
END_TEST

/* ---- files ---- */

static void count_snapshot(void *arg, const char *name)
{
    size_t len = strlen(name);
    *(int *)arg += len > 9 && strcmp(name + len - 9, ".snapshot") == 0;
}

static int snapshots_of(const struct fixture *f)
{
    char path[96];
    int count = 0;
    snprintf(path, sizeof path, "%s/t-0", f->dir);
    ck_assert_int_eq(store_fs_list(store_fs_posix(), path, count_snapshot, &count), ERR_NONE);
    return count;
}

START_TEST(who_wrote_is_written_down_where_somebody_did)
{
    struct fixture f;
    int64_t offset;
    set_up(&f);
    start(&f);
    stop(&f, true);
    ck_assert_int_eq(snapshots_of(&f), 0);
    struct replica *r = start(&f);
    ck_assert_int_eq(append(r, 0, &offset), ERR_NONE);
    stop(&f, true);
    ck_assert_int_eq(snapshots_of(&f), 1);
    tear_down(&f);
}
END_TEST

START_TEST(the_high_watermark_is_checkpointed)
{
    struct fixture f;
    int64_t offset;
    set_up(&f);
    struct replica *r = start(&f);
    ck_assert_int_eq(append(r, 0, &offset), ERR_NONE);
    ck_assert_int_eq(r->part.high_watermark, records_of(0));
    stop(&f, true);
    r = start(&f);
    const struct replicas_checkpoint *c = replicas_checkpoint_find(f.broker.dirs->items[0], "t-0");
    ck_assert_ptr_nonnull(c);
    ck_assert_int_eq(c->entry.high_watermark, records_of(0));
    ck_assert_int_eq(c->entry.recovery_point, records_of(0));
    ck_assert_int_eq(r->part.high_watermark, records_of(0));
    stop(&f, true);
    tear_down(&f);
}
END_TEST

/* A process that wrote, deleted records, and left checkpoints that say so. */
static void leave_checkpoints(struct fixture *f)
{
    int64_t offset;
    struct replica *r = start(f);
    for (int n = 0; n < BATCHES; n++) {
        ck_assert_int_eq(append(r, n, &offset), ERR_NONE);
    }
    ck_assert_int_eq(store_log_set_start(r->log, first_of(3)), ERR_NONE);
    r->part.log_start_offset = first_of(3);
    stop(f, true);
}

static void nothing_is_checkpointed(const struct fixture *f)
{
    const struct replicas_checkpoint *c = replicas_checkpoint_find(f->broker.dirs->items[0], "t-0");
    ck_assert(c == NULL || (c->entry.high_watermark == 0 && c->entry.recovery_point == 0 &&
                            c->entry.log_start == 0));
}

static void path_in(const struct fixture *f, const char *name, char path[96])
{
    snprintf(path, 96, "%s/%s", f->dir, name);
}

/* It was renamed for deletion when the machine lost its power: nobody wrote the checkpoints. */
START_TEST(checkpoints_of_a_partition_that_is_gone_are_not_those_of_the_next)
{
    struct fixture f;
    char path[96];
    set_up(&f);
    leave_checkpoints(&f);
    path_in(&f, "t-0", path);
    ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), path), ERR_NONE);
    struct replica *r = start(&f);
    ck_assert_int_eq(store_log_end_offset(r->log), 0);
    stop(&f, false);
    /* Torn, and no flush had synced it: the broker starts all the same. */
    path_in(&f, "t-0/partition.metadata", path);
    ck_assert_int_eq(store_fs_write_file(store_fs_posix(), path, slice_str(""), false), ERR_NONE);
    r = start(&f);
    nothing_is_checkpointed(&f);
    ck_assert_int_eq(store_log_start_offset(r->log), 0);
    stop(&f, true);
    tear_down(&f);
}
END_TEST

START_TEST(a_partition_made_again_survives_a_crash_whole)
{
    struct fixture f;
    int64_t offset;
    set_up(&f);
    leave_checkpoints(&f);
    start(&f);
    struct metadata_image *empty = metadata_image_new(slice_str("cluster"));
    broker_replicas_apply(&f.broker, f.broker.image, empty);
    broker_replicas_apply(&f.broker, empty, f.broker.image);
    metadata_image_unref(empty);
    struct replica *r = wait_for_log(&f);
    ck_assert_int_eq(append(r, 0, &offset), ERR_NONE);
    stop(&f, false);
    r = start(&f);
    ck_assert_int_eq(store_log_start_offset(r->log), 0);
    ck_assert_int_eq(store_log_end_offset(r->log), records_of(0));
    nothing_is_checkpointed(&f);
    stop(&f, true);
    tear_down(&f);
}
END_TEST

/* One that cannot be opened keeps what is known of it, whatever is written meanwhile. */
START_TEST(checkpoints_of_an_unopened_partition_stay)
{
    struct fixture f;
    set_up(&f);
    leave_checkpoints(&f);
    struct broker *b = &f.broker;
    *b = (struct broker){.settings = f.settings,
                         .given = f.settings,
                         .loop = net_loop_new(NULL),
                         .fs = store_fs_posix(),
                         .failed = on_failed,
                         .tell = broker_news};
    struct broker_dir *dir = broker_dirs_add(b, f.dir, dir_id);
    broker_replicas_start(b);
    replicas_checkpoints_prune(dir, slice_of("t-0", sizeof "t-0"));
    ck_assert_int_eq(replicas_checkpoints_write(dir), ERR_NONE);
    broker_replicas_free(b);
    broker_dirs_free(b);
    net_loop_free(b->loop);
    struct replica *r = start(&f);
    ck_assert_int_eq(store_log_start_offset(r->log), first_of(3));
    ck_assert_int_eq(r->part.high_watermark, first_of(BATCHES));
    stop(&f, true);
    tear_down(&f);
}
END_TEST

static void tear_topic_id(const struct fixture *f)
{
    char path[96];
    path_in(f, "t-0/partition.metadata", path);
    ck_assert_int_eq(
        store_fs_write_file(store_fs_posix(), path, slice_str("version: 0\ntopic"), false),
        ERR_NONE);
}

/* The checkpoints call the file durable, so no power cut explains it. The broker is in the ISR,
 * with this directory. */
START_TEST(a_torn_topic_id_is_mended_where_it_is_known)
{
    struct fixture f;
    struct uuid found;
    struct store_error why;
    char path[96];
    set_up(&f);
    leave_checkpoints(&f);
    tear_topic_id(&f);
    struct replica *r = start(&f);
    ck_assert_int_eq(store_log_start_offset(r->log), 0);
    ck_assert_int_eq(store_log_end_offset(r->log), first_of(BATCHES));
    nothing_is_checkpointed(&f);
    path_in(&f, "t-0", path);
    ck_assert_int_eq(store_partition_meta_read(store_fs_posix(), path, &found, &why), ERR_NONE);
    ck_assert(uuid_eq(found, topic_id));
    stop(&f, true);
    tear_down(&f);
}
END_TEST

static void note_failure(void *arg, const char *what)
{
    (void)what;
    *(bool *)arg = true;
}

/* Not in the ISR, or assigned to another directory: it may be of an older topic of that name. */
START_TEST(a_torn_topic_id_stays_an_error_where_there_is_doubt)
{
    struct fixture f;
    struct uuid found;
    struct store_error why;
    char path[96];
    bool failed = false;
    set_up(&f);
    leave_checkpoints(&f);
    tear_topic_id(&f);
    begin(&f, _i == 0 ? make_image_of(2, dir_id) : make_image_of(1, topic_id));
    f.broker.failed = note_failure;
    f.broker.failed_arg = &failed;
    WAIT_UNTIL(f.broker.loop, failed);
    ck_assert(failed);
    path_in(&f, "t-0", path);
    ck_assert_int_eq(store_partition_meta_read(store_fs_posix(), path, &found, &why), ERR_CORRUPT);
    stop(&f, false);
    tear_down(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replica_restart");
    TCase *tc = tcase_create("restart");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, retries_are_known_after_a_clean_restart);
    tcase_add_test(tc, a_broker_that_is_stopped_while_it_starts_was_closed_cleanly);
    tcase_add_loop_test(tc, a_clean_mark_counts_only_with_its_checkpoints, 0,
                        ARRAY_LEN(changed_checkpoints));
    tcase_add_test(tc, a_log_opens_although_its_producers_lie_behind_damage);
    tcase_add_test(tc, who_wrote_is_written_down_where_somebody_did);
    tcase_add_test(tc, retries_are_known_after_a_crash);
    tcase_add_test(tc, transactions_are_known_after_restarts);
    tcase_add_test(tc, a_cut_after_a_clean_restart_opens_what_had_ended);
    tcase_add_test(tc, the_high_watermark_is_checkpointed);
    tcase_add_test(tc, checkpoints_of_a_partition_that_is_gone_are_not_those_of_the_next);
    tcase_add_test(tc, a_partition_made_again_survives_a_crash_whole);
    tcase_add_test(tc, checkpoints_of_an_unopened_partition_stay);
    tcase_add_test(tc, a_torn_topic_id_is_mended_where_it_is_known);
    tcase_add_loop_test(tc, a_torn_topic_id_stays_an_error_where_there_is_doubt, 0, 2);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
