/* When logs of a broker are compacted, and what ends a round. The rules and the files are in
 * store/test_clean_…. */
#include "broker/cleaner/cleaner.h"
#include "broker/cleaner/round.h"
#include "broker/fetcher/recopy.h"
#include "broker/repair/repair.h"
#include "broker/replica/log/damage.h"

#include <glob.h>
#include <pthread.h>
#include <stdio.h>

#include "broker/replica/log/compact.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/producers.h"
#include "broker/replica/move/move.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/logdir/scheduler.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { SEGMENTS = 3, RECORDS = 1000 /* in each */, END = SEGMENTS * RECORDS };

/* The broker's settings may not change while it looks at them: each change is a new set. */
static void set(struct replica_fixture *f, const char *pair)
{
    struct buf message = {0};
    ck_assert_int_eq(settings_set_pair(f->settings, pair, &message), ERR_NONE);
    buf_fini(&message);
    broker_replicas_configure(&f->broker, SLICE_NULL);
    broker_cleaner_configure(&f->broker);
}

/* A follower with SEGMENTS closed segments of records without keys, all committed. A round leaves
 * them all empty, as their producer is active and may retry them. */
static void begin(struct replica_fixture *f)
{
    fixture_start(f, FIXTURE_OTHER, "log.cleanup.policy=compact");
    set(f, "log.cleaner.backoff.ms=1");
    set(f, "log.cleaner.min.cleanable.ratio=0.1");
    for (int i = 0; i < SEGMENTS; i++) {
        fixture_replicate(f, (int64_t)i * RECORDS, RECORDS, 0);
        fixture_settle(f);
        ck_assert_int_eq(store_log_roll(f->r->log, 1000), ERR_NONE);
    }
}

static void turn(struct replica_fixture *f)
{
    net_loop_step(f->broker.loop, 10);
}

static void end(struct replica_fixture *f)
{
    broker_cleaner_stop(&f->broker);
    broker_repairs_stop(&f->broker);
    fixture_stop(f);
}

static void assert_compact(const struct replica_fixture *f)
{
    ck_assert_uint_eq(store_log_size(f->r->log), SEGMENTS * WIRE_BATCH_HEADER);
    ck_assert_int_eq(store_log_end_offset(f->r->log), END);
    ck_assert_int_eq(f->r->part.log_end_offset, END);
}

/* So slow that the round is still reading when something happens to its log. */
static void begin_slowly(struct replica_fixture *f)
{
    begin(f);
    set(f, "log.cleaner.io.max.bytes.per.second=1");
    broker_cleaner_start(&f->broker);
    FIXTURE_UNTIL(f, f->r->compaction.running);
    for (int i = 0; i < 20; i++) {
        turn(f);
    }
    ck_assert(f->r->compaction.running);
    ck_assert_int_eq(f->r->compaction.done_to, 0);
}

static bool checkpoint_says(const struct replica_fixture *f, const char *dir, const char *text)
{
    struct buf content = {0};
    char path[64];
    snprintf(path, sizeof path, "%s/%s", dir, STORE_CLEANER_FILE);
    enum err e = store_fs_read_file(f->broker.fs, path, 1 << 20, &content);
    bool says = e == ERR_NONE && slice_eq_str(buf_slice(&content), text);
    buf_fini(&content);
    return says;
}

/* Then the cleaner looks no more: turns that it does not end are long enough for a checkpoint. */
static void compact_once(struct replica_fixture *f)
{
    broker_cleaner_start(&f->broker);
    FIXTURE_UNTIL(f, f->r->compaction.done_to == END);
    set(f, "log.cleaner.backoff.ms=100000");
}

START_TEST(a_dirty_log_is_compacted)
{
    struct replica_fixture f;
    begin(&f);
    compact_once(&f);
    assert_compact(&f);
    FIXTURE_UNTIL(&f, checkpoint_says(&f, "/data", "0\n2\nt 0 3000\nt 900000000 0\n"));
    ck_assert(!f.r->compaction.running);
    /* The log goes on. */
    fixture_replicate(&f, END, RECORDS, 0);
    ck_assert_int_eq(f.r->part.log_end_offset, END + RECORDS);
    end(&f);
}
END_TEST

START_TEST(extreme_settings_do_not_take_all_memory)
{
    struct replica_fixture f;
    struct store_clean_options options = {0};
    begin(&f);
    set(&f, "log.cleaner.io.buffer.load.factor=0");
    set(&f, "log.cleaner.io.buffer.size=2147483647");
    replica_compact_options(f.r, &options);
    mem_free(options.take_producers);
    ck_assert_double_ge(options.map_load, 0.1);
    ck_assert_uint_eq(options.buffer_bytes, 64 << 20);
    compact_once(&f);
    assert_compact(&f);
    end(&f);
}
END_TEST

/* The path in /proc of each cleaner thread. */
static struct buf cleaner_threads(void)
{
    struct buf paths = {0};
    glob_t found;
    ck_assert_int_eq(glob("/proc/self/task/*/comm", 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char name[32];
        FILE *file = fopen(found.gl_pathv[i], "re");
        if (file != NULL) {
            if (fgets(name, sizeof name, file) != NULL && strcmp(name, "craft-cleaner\n") == 0) {
                buf_put_str(&paths, found.gl_pathv[i]);
            }
            fclose(file);
        }
    }
    globfree(&found);
    return paths;
}

START_TEST(the_next_round_runs_on_the_same_thread)
{
    struct replica_fixture f;
    begin(&f);
    broker_cleaner_start(&f.broker);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    struct buf first = cleaner_threads();
    fixture_replicate(&f, END, RECORDS, 0);
    fixture_settle(&f);
    ck_assert_int_eq(store_log_roll(f.r->log, 1000), ERR_NONE);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END + RECORDS);
    struct buf second = cleaner_threads();
    ck_assert_uint_gt(first.len, 0);
    ck_assert_int_eq(slice_cmp(buf_slice(&first), buf_slice(&second)), 0);
    buf_fini(&first);
    buf_fini(&second);
    end(&f);
}
END_TEST

/* Its log would have to grow to segment.bytes first: who takes it over would read all of that. */
START_TEST(the_log_of_a_coordinator_is_closed_early)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, "log.cleanup.policy=compact");
    char *topic = f.r->topic;
    static char offsets[] = "__consumer_offsets";
    f.r->topic = offsets;
    set(&f, "log.cleaner.backoff.ms=1");
    for (int64_t at = 0; at < 99000; at += RECORDS) {
        fixture_replicate(&f, at, RECORDS, 0);
    }
    fixture_settle(&f);
    broker_cleaner_start(&f.broker);
    for (int i = 0; i < 20; i++) {
        turn(&f);
    }
    ck_assert_int_eq(store_log_active_base(f.r->log), 0);
    fixture_replicate(&f, 99000, RECORDS, 0);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == 100000);
    ck_assert_int_eq(store_log_active_base(f.r->log), 100000);
    f.r->topic = topic;
    end(&f);
}
END_TEST

START_TEST(nobody_compacts_without_a_thread)
{
    struct replica_fixture f;
    begin(&f);
    set(&f, "log.cleaner.threads=0");
    broker_cleaner_start(&f.broker);
    for (int i = 0; i < 20; i++) {
        turn(&f);
    }
    ck_assert_int_eq(f.r->compaction.done_to, -1);
    set(&f, "log.cleaner.threads=1"); /* while it runs */
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    end(&f);
}
END_TEST

/* A marker may be above the high watermark, also if its producer has expired. If the transaction's
 * records replaced older ones now, a truncation of that marker would leave consumers with neither.
 */
START_TEST(a_loaded_snapshot_delays_compaction_until_its_markers_are_replicated)
{
    struct replica_fixture f;
    begin(&f);
    struct store_snapshot empty = {.offset = END};
    f.r->part.high_watermark = END - 1;
    ck_assert_int_eq(replica_producers_load_from(&f.r->producers, f.r->log, &empty, 0), ERR_NONE);
    broker_cleaner_start(&f.broker);
    for (int i = 0; i < 20; i++) {
        turn(&f);
        ck_assert(!f.r->compaction.running);
    }
    ck_assert_int_eq(f.r->compaction.done_to, -1);
    fixture_replicate(&f, END, RECORDS, 0);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    end(&f);
}
END_TEST

START_TEST(the_pace_may_change)
{
    struct replica_fixture f;
    begin_slowly(&f);
    set(&f, "log.cleaner.io.max.bytes.per.second=1e9");
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    assert_compact(&f);
    end(&f);
}
END_TEST

/* KAFKA-12840 */
START_TEST(a_round_ends_with_its_policy)
{
    struct replica_fixture f;
    begin_slowly(&f);
    uint64_t size = store_log_size(f.r->log);
    set(&f, "log.cleanup.policy=delete");
    set(&f, "log.retention.ms=-1");
    set(&f, "log.cleaner.io.max.bytes.per.second=1e9");
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    ck_assert_uint_eq(store_log_size(f.r->log), size);
    end(&f);
}
END_TEST

/* KAFKA-3330: what is written after the cut was never compacted. */
START_TEST(a_cut_ends_the_round)
{
    struct replica_fixture f;
    begin_slowly(&f);
    ck_assert(replica_cut(f.r, RECORDS + 1));
    fixture_settle(&f);
    set(&f, "log.cleaner.io.max.bytes.per.second=1e9");
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == RECORDS); /* the next one, of what is left */
    end(&f);
}
END_TEST

START_TEST(a_cut_lowers_what_was_compacted)
{
    struct replica_fixture f;
    begin(&f);
    set(&f, "log.cleaner.threads=0");
    f.r->compaction.done_to = 2 * RECORDS + 5;
    ck_assert(replica_cut(f.r, 2 * RECORDS + 1));
    fixture_settle(&f);
    ck_assert_int_eq(f.r->compaction.done_to, 2 * RECORDS);
    end(&f);
}
END_TEST

/* The round was only waiting for the last new names to be durable: what it has done is not there
 * any more. Deletions in records that come now would go before what they delete. */
START_TEST(a_cut_after_the_exchange_counts)
{
    struct replica_fixture f;
    begin_slowly(&f);
    uint64_t size = store_log_size(f.r->log);
    set(&f, "log.cleaner.io.max.bytes.per.second=100000");
    FIXTURE_UNTIL(&f, store_log_size(f.r->log) < size);
    set(&f, "log.cleaner.io.max.bytes.per.second=1");
    ck_assert(f.r->compaction.running);
    ck_assert(replica_cut(f.r, END - 1));
    fixture_settle(&f);
    set(&f, "log.cleaner.io.max.bytes.per.second=1e9");
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    ck_assert_int_eq(f.r->compaction.done_to, 0);
    end(&f);
}
END_TEST

/* A log of the same name is not opened before the thread has let go of the files. */
START_TEST(a_partition_that_goes_ends_its_round)
{
    struct replica_fixture f;
    begin_slowly(&f);
    const struct metadata_image *old = f.broker.image;
    struct metadata_image *none = metadata_image_new(slice_str("cluster"));
    broker_replicas_apply(&f.broker, old, none);
    ck_assert_ptr_null(broker_replica(&f.broker, fixture_topic, 0));
    broker_replicas_apply(&f.broker, none, old);
    f.r = broker_replica(&f.broker, fixture_topic, 0);
    fixture_settle(&f);
    ck_assert(replica_is_online(f.r));
    ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
    ck_assert_int_eq(f.r->compaction.done_to, -1);
    ck_assert(!replicas_is_claimed(f.broker.dirs->items[0], "t-0"));
    metadata_image_unref(none);
    end(&f);
}
END_TEST

/* There is no controller to be told of another directory. */
static void tell(struct broker *broker, enum broker_news news, struct replica *r)
{
    if (news != BROKER_NEWS_PLACE) {
        broker_news(broker, news, r);
    }
}

static struct broker_dir *add_other_dir(struct replica_fixture *f)
{
    ck_assert_int_eq(store_fs_mkdir(f->broker.fs, "/other"), ERR_NONE);
    struct broker_dir *other = broker_dirs_add(&f->broker, "/other", (struct uuid){9, 9999});
    other->queue = net_work_queue_new(f->broker.loop, "disk", 1);
    other->log_queue = net_work_queue_new(f->broker.loop, "logs", 1);
    dir_scheduler_start(other);
    return other;
}

/* What was copied already has records that compaction would make the log forget. */
START_TEST(a_move_ends_the_round)
{
    struct replica_fixture f;
    begin_slowly(&f);
    f.broker.tell = tell;
    uint64_t size = store_log_size(f.r->log);
    ck_assert_int_eq(replica_move_to(f.r, add_other_dir(&f), NULL), ERR_NONE);
    set(&f, "log.cleaner.io.max.bytes.per.second=1e9");
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    for (int i = 0; i < 20; i++) {
        turn(&f);
    }
    ck_assert(!f.r->compaction.running);
    ck_assert_uint_eq(store_log_size(f.r->log), size);
    replica_move_give_up(f.r, false);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    end(&f);
}
END_TEST

/* The controller has heard that the replica is in the other directory. */
static void assign(struct replica_fixture *f, struct uuid dir)
{
    const struct metadata_image *old = f->broker.image;
    struct uuid dirs[] = {dir, {9, 9000}};
    struct metadata_delta *delta = metadata_delta_begin(old);
    struct metadata_record record = {.type = METADATA_RECORD_PARTITION_CHANGE,
                                     .partition_change =
                                         METADATA_PARTITION_CHANGE(fixture_topic, 0)};
    record.partition_change.has_directories = true;
    record.partition_change.directories = (struct metadata_dirs){dirs, 2};
    ck_assert_int_eq(metadata_delta_replay(delta, 2, &record), ERR_NONE);
    f->broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f->broker, old, f->broker.image);
    metadata_image_unref(old);
}

/* KAFKA-8362: it was compacted there, and is not compacted anew from its start here. */
START_TEST(what_was_compacted_moves_with_the_log)
{
    struct replica_fixture f;
    begin(&f);
    f.broker.tell = tell;
    compact_once(&f);
    FIXTURE_UNTIL(&f, checkpoint_says(&f, "/data", "0\n2\nt 0 3000\nt 900000000 0\n"));
    struct broker_dir *other = add_other_dir(&f);
    ck_assert_int_eq(replica_move_to(f.r, other, NULL), ERR_NONE);
    assign(&f, other->id);
    FIXTURE_UNTIL(&f, f.r->dir == other);
    FIXTURE_UNTIL(&f, checkpoint_says(&f, "/other", "0\n2\nt 0 3000\nt 900000000 0\n"));
    FIXTURE_UNTIL(&f, checkpoint_says(&f, "/data", "0\n0\n"));
    ck_assert_int_eq(f.r->compaction.done_to, END);
    assert_compact(&f);
    end(&f);
}
END_TEST

static void restart(struct replica_fixture *f, const char *file, const char *content)
{
    struct sim_disk *disk = f->disk;
    broker_cleaner_stop(&f->broker);
    fixture_kill(f);
    fixture_make_on(f, disk, FIXTURE_OTHER, "log.cleanup.policy=compact");
    if (file != NULL) {
        ck_assert_int_eq(store_fs_write_file(f->broker.fs, file, slice_str(content), true),
                         ERR_NONE);
    }
    fixture_begin(f, 0);
}

/* The round has kept all tombstones, as the other replica may lag. An older release drops the line
 * that says so. Apache Kafka may leave it, but writes log starts without a CRC. */
START_TEST(a_restart_knows_where_tombstones_may_be_gone)
{
    static const char *const files[][2] = {{NULL, NULL},
                                           {"/data/" STORE_CLEANER_FILE, "0\n1\nt 0 3000\n"},
                                           {"/data/" STORE_LOG_START_FILE, "0\n0\n"}};
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        struct replica_fixture f;
        begin(&f);
        fetch_note_copied(
            f.r, &(struct wire_fetch_response_responses_partitions){.gaps_unsafe_below = 7});
        compact_once(&f);
        FIXTURE_UNTIL(&f, checkpoint_says(&f, "/data", "0\n2\nt 0 3000\nt 900000000 7\n"));
        restart(&f, files[i][0], files[i][1]);
        ck_assert_int_eq(f.r->compaction.gaps_unsafe_below, i == 0 ? 7 : END);
        end(&f);
    }
}
END_TEST

/* No replica can lag, so a round may remove tombstones. */
static void begin_alone(struct replica_fixture *f)
{
    begin(f);
    f->r->part.state.replicas_count = f->r->part.state.isr_count = 1;
}

static void pass_gate(void *arg)
{
    pthread_mutex_lock(arg);
    pthread_mutex_unlock(arg);
}

static void ignore(void *arg)
{
    (void)arg;
}

enum announcement { NOT_ANNOUNCED, BEING_CHECKPOINTED, CHECKPOINTED };

static void announce(struct replica_fixture *f)
{
    cleaner_round_announce(f->r, &(struct clean_range){.to = END});
    replica_compacted(f->r, 0);
    FIXTURE_UNTIL(f, f->r->hosted.written.gaps_unsafe_below == END);
}

static void compact_while_checkpoints_hang(enum announcement before)
{
    struct replica_fixture f;
    pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER;
    begin_alone(&f);
    uint64_t size = store_log_size(f.r->log);
    struct net_work_queue *usual = f.r->dir->queue;
    if (before == CHECKPOINTED) {
        announce(&f);
    }
    FIXTURE_UNTIL(&f, f.r->dir->checkpoint_job == NULL);
    f.r->dir->queue = net_work_queue_new(f.broker.loop, "held", 1);
    pthread_mutex_lock(&gate);
    net_work_on(f.r->dir->queue, pass_gate, ignore, &gate);
    if (before == BEING_CHECKPOINTED) {
        announce(&f);
    }
    broker_cleaner_start(&f.broker);
    if (before == CHECKPOINTED) {
        FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    } else {
        FIXTURE_UNTIL(&f, f.r->compaction.running);
        for (int i = 0; i < 200; i++) {
            turn(&f);
        }
        ck_assert_uint_eq(store_log_size(f.r->log), size);
    }
    pthread_mutex_unlock(&gate);
    FIXTURE_UNTIL(&f, checkpoint_says(&f, "/data", "0\n2\nt 0 3000\nt 900000000 3000\n"));
    assert_compact(&f);
    struct net_work_queue *held = f.r->dir->queue;
    f.r->dir->queue = usual;
    FIXTURE_UNTIL(&f, f.r->dir->checkpoint_job == NULL);
    net_work_queue_free(held);
    end(&f);
}

START_TEST(a_round_that_may_remove_tombstones_waits_for_the_checkpoint)
{
    compact_while_checkpoints_hang(NOT_ANNOUNCED);
}
END_TEST

START_TEST(a_round_shares_only_a_finished_checkpoint)
{
    compact_while_checkpoints_hang(BEING_CHECKPOINTED);
    compact_while_checkpoints_hang(CHECKPOINTED);
}
END_TEST

/* Retention, which could make room, waits for the round. */
START_TEST(a_round_does_not_wait_for_a_checkpoint_on_a_full_disk)
{
    struct replica_fixture f;
    begin_alone(&f);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, UINT32_MAX);
    broker_cleaner_start(&f.broker);
    FIXTURE_UNTIL(&f, f.r->compaction.running);
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    sim_disk_heal(f.disk);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    end(&f);
}
END_TEST

START_TEST(the_broker_stops_in_the_middle)
{
    struct replica_fixture f;
    begin_slowly(&f);
    end(&f);
}
END_TEST

/* KAFKA-7215 */
START_TEST(a_damaged_log_is_left_alone)
{
    struct replica_fixture f;
    begin(&f);
    fixture_damage(&f, "/data/t-0/00000000000000001000.log", 100, "rubbish");
    uint64_t size = store_log_size(f.r->log);
    broker_cleaner_start(&f.broker);
    f.broker.metadata_dir = "/data";
    broker_repairs_start(&f.broker);
    FIXTURE_UNTIL(&f, replica_is_damaged(f.r));
    FIXTURE_UNTIL(&f, !f.r->compaction.running);
    ck_assert(replica_is_online(f.r));
    ck_assert_uint_eq(store_log_size(f.r->log), size);
    ck_assert(!store_fs_exists(f.broker.fs, "/data/t-0/00000000000000000000.log.cleaned"));
    end(&f);
}
END_TEST

START_TEST(a_full_disk_ends_the_round_and_no_more)
{
    struct replica_fixture f;
    begin(&f);
    broker_cleaner_start(&f.broker);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 3);
    FIXTURE_UNTIL(&f, sim_disk_struck(f.disk));
    sim_disk_heal(f.disk);
    FIXTURE_UNTIL(&f, f.r->compaction.done_to == END);
    assert_compact(&f);
    end(&f);
}
END_TEST

UNIT_MAIN("cleaner", a_dirty_log_is_compacted, the_next_round_runs_on_the_same_thread,
          a_loaded_snapshot_delays_compaction_until_its_markers_are_replicated,
          the_log_of_a_coordinator_is_closed_early, nobody_compacts_without_a_thread,
          extreme_settings_do_not_take_all_memory, the_pace_may_change,
          a_round_ends_with_its_policy, a_cut_ends_the_round, a_cut_lowers_what_was_compacted,
          a_cut_after_the_exchange_counts, a_partition_that_goes_ends_its_round,
          what_was_compacted_moves_with_the_log, a_move_ends_the_round,
          a_restart_knows_where_tombstones_may_be_gone,
          a_round_that_may_remove_tombstones_waits_for_the_checkpoint,
          a_round_shares_only_a_finished_checkpoint,
          a_round_does_not_wait_for_a_checkpoint_on_a_full_disk, the_broker_stops_in_the_middle,
          a_damaged_log_is_left_alone, a_full_disk_ends_the_round_and_no_more)
