/* A replica whose records become durable through the journal of its log directory. */
#include "broker/link/assign.h"
#include "broker/replica/log/cut.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/move/move.h"
#include "metadata/record/format.h"
#include "metadata/settings/lines.h"
#include "metadata/way_back.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

#define JOURNAL "/data/" STORE_JOURNAL_FILE
#define SEGMENT "/t-0/00000000000000000000.log"

static struct replica_fixture f;

static void set(const char *pair)
{
    struct buf why = {0};
    ck_assert_int_eq(settings_set_pair(f.settings, pair, &why), ERR_NONE);
}

static void format(const char *dir)
{
    struct store_meta meta = {.version = 1, .node_id = FIXTURE_ME, .cluster_id = "cluster"};
    ck_assert_int_eq(store_meta_write(f.broker.fs, dir, &meta, NULL), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/"), ERR_NONE);
}

static struct store_journal_stats stats(void)
{
    struct store_journal_stats found = {0};
    (void)broker_journal_stats(f.broker.dirs->items[0], &found);
    return found;
}

/* One record, which may not be durable yet. */
static void append(void)
{
    int64_t end = store_log_end_offset(f.r->log);
    if (f.r->part.role == PARTITION_ROLE_LEADER) {
        ck_assert_int_eq(fixture_produce(&f, (int32_t)end, 1, &end), ERR_NONE);
    } else {
        fixture_replicate(&f, end, 1, 0);
    }
}

/* Not registered, so nothing is sent to a controller. */
static void start_sized(int32_t leader, const char *setting, const char *journal_bytes)
{
    fixture_make(&f, leader, setting);
    struct settings *none = settings_new();
    settings_copy_value(f.settings, none, "craft.journal.bytes");
    settings_free(none);
    if (journal_bytes != NULL) {
        set(journal_bytes);
    }
    set("craft.journal.defer.bytes=256");
    f.broker.epoch = -1;
    f.broker.assign = broker_assign_new(&f.broker);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/second"), ERR_NONE);
    broker_dirs_add(&f.broker, "/second", (struct uuid){8, 8001});
    format("/data");
    format("/second");
    fixture_begin(&f, 0);
    append();
    fixture_settle(&f);
}

static void start(int32_t leader, const char *setting)
{
    start_sized(leader, setting, "craft.journal.bytes=262144");
}

/* The second of two records is durable only in the journal. */
static void start_journaled(int32_t leader)
{
    start(leader, "log.flush.interval.messages=1");
    FIXTURE_UNTIL(&f, stats().file_bytes > 0);
    append();
    fixture_settle(&f);
    ck_assert(store_log_is_journaled(f.r->log));
    ck_assert_int_eq(store_log_recovery_point(f.r->log), 1);
}

static void stop(void)
{
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    fixture_stop(&f);
}

static bool exists(const char *path)
{
    return store_fs_exists(f.broker.fs, path);
}

static uint64_t size_of(const char *path)
{
    struct store_stat st = {0};
    ck_assert_int_eq(store_fs_stat(f.broker.fs, path, &st), ERR_NONE);
    return st.size;
}

static void apply(const struct metadata_image *take_image)
{
    const struct metadata_image *before = f.broker.image;
    f.broker.image = take_image;
    broker_replicas_apply(&f.broker, before, take_image);
    metadata_image_unref(before);
}

START_TEST(a_directory_without_such_topics_has_no_journal)
{
    start(FIXTURE_ME, NULL);
    ck_assert_int_eq(store_log_roll(f.r->log, 1000), ERR_NONE);
    append();
    FIXTURE_UNTIL(&f, store_log_recovery_point(f.r->log) > 0);
    ck_assert_ptr_null(f.r->dir->journal);
    ck_assert(!exists(JOURNAL));
    stop();
}
END_TEST

START_TEST(flush_ms_uses_the_journal)
{
    start(FIXTURE_ME, "log.flush.interval.ms=1");
    FIXTURE_UNTIL(&f, stats().file_bytes > 0 && store_log_recovery_point(f.r->log) == 1);
    append();
    ck_assert(!replica_has_uncounted(f.r));
    FIXTURE_UNTIL(&f, store_log_durable_offset(f.r->log) == 2);
    ck_assert_uint_eq(stats().entries, 1);
    stop();
}
END_TEST

static void append_beside_logs(size_t logs)
{
    f.r->dir->logs = logs;
    for (int i = 0; i < 8; i++) {
        append();
        fixture_settle(&f);
        FIXTURE_UNTIL(&f, stats().file_bytes > 0);
    }
    f.r->dir->logs = 1;
}

static void check_size(const char *journal_bytes, const size_t logs[4], const uint64_t mib[4])
{
    start_sized(FIXTURE_ME, "log.flush.interval.messages=1", journal_bytes);
    sim_disk_set_size(f.disk, (uint64_t)100 << 30);
    for (int i = 0; i < 4; i++) {
        append_beside_logs(logs[i]);
        FIXTURE_UNTIL(&f, stats().file_bytes >= (mib[i] << 20) - 4096);
        ck_assert_uint_eq(size_of(JOURNAL), (mib[i] << 20) - 4096);
    }
    stop();
}

START_TEST(the_journal_grows_with_the_logs_up_to_its_bound)
{
    check_size(NULL, (size_t[]){512, 513, 100000, 1}, (uint64_t[]){128, 256, 1024, 1024});
}
END_TEST

START_TEST(a_size_that_is_set_stays)
{
    check_size("craft.journal.bytes=134217728", (size_t[]){512, 513, 100000, 1},
               (uint64_t[]){128, 128, 128, 128});
}
END_TEST

START_TEST(followers_fetch_what_the_leader_is_still_syncing)
{
    start_journaled(FIXTURE_ME);
    append();
    ck_assert(replica_has_uncounted(f.r));
    ck_assert_int_eq(partition_replication_end(&f.r->part), 3);
    struct partition_fetch fetch = {
        .replica_id = FIXTURE_OTHER, .broker_epoch = -1, .fetch_offset = 3};
    struct partition_eligibility may_join = replica_eligibility(f.r);
    struct partition_effects effects;
    ck_assert_int_eq(partition_fetched(&f.r->part, &fetch, 0, &may_join, &effects), ERR_NONE);
    ck_assert_int_eq(f.r->part.high_watermark, 2);
    fixture_settle(&f);
    ck_assert_int_eq(f.r->part.high_watermark, 3);
    stop();
}
END_TEST

START_TEST(a_truncation_needs_no_checkpoint)
{
    start_journaled(FIXTURE_OTHER);
    ck_assert(replica_cut(f.r, 1));
    fixture_settle(&f);
    ck_assert_uint_eq(stats().checkpoints, 0);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 1);
    stop();
}
END_TEST

START_TEST(a_moved_log_is_as_durable_as_the_journal_made_the_old_one)
{
    start_journaled(FIXTURE_ME);
    struct broker_dir *second = f.broker.dirs->items[1];
    uint64_t size = size_of("/data" SEGMENT);
    ck_assert_int_eq(replica_move_to(f.r, second, NULL), ERR_NONE);
    FIXTURE_UNTIL(&f, uuid_eq(replica_move_wanted_dir(f.r), second->id));
    apply(fixture_image_in(FIXTURE_ME, second->id));
    FIXTURE_UNTIL(&f, f.r->dir == second);
    ck_assert_int_eq(store_log_recovery_point(f.r->log), 2);
    FIXTURE_UNTIL(&f, !exists("/data/t-0"));
    ck_assert_uint_eq(stats().checkpoints, 0);
    ck_assert_uint_eq(size_of("/second" SEGMENT), size);
    stop();
}
END_TEST

START_TEST(a_clean_stop_completes_a_deletion_that_waits)
{
    start_journaled(FIXTURE_ME);
    apply(metadata_image_new(slice_str("cluster")));
    ck_assert(exists("/data/t-0"));
    broker_replicas_close(&f.broker);
    ck_assert(!exists("/data/t-0"));
    ck_assert(!exists(JOURNAL));
    ck_assert(exists("/data/" STORE_CLEAN_FILE));
    stop();
}
END_TEST

/* As when a signal arrives in the loop iteration in which the broker gives up. */
START_TEST(a_second_close_leaves_the_directory_clean)
{
    start_journaled(FIXTURE_ME);
    broker_replicas_close(&f.broker);
    broker_replicas_close(&f.broker);
    ck_assert(!exists(JOURNAL));
    ck_assert(exists("/data/" STORE_CLEAN_FILE));
    stop();
}
END_TEST

START_TEST(a_failed_commit_takes_the_directory_offline)
{
    start_journaled(FIXTURE_ME);
    sim_disk_set_rule(f.disk, SIM_OP_SYNC, 0, ERR_IO, 1);
    append();
    FIXTURE_UNTIL(&f, f.r->log == NULL);
    ck_assert(!f.r->dir->online);
    ck_assert_int_eq(f.r->part.log_end_offset, 2);
    broker_replicas_close(&f.broker);
    ck_assert(exists(JOURNAL));
    ck_assert(!exists("/data/" STORE_CLEAN_FILE));
    stop();
}
END_TEST

START_TEST(a_failed_checkpoint_leaves_a_deleted_log_to_the_next_start)
{
    start_journaled(FIXTURE_ME);
    sim_disk_set_rule(f.disk, SIM_OP_SYNC, 0, ERR_IO, 1);
    apply(metadata_image_new(slice_str("cluster")));
    FIXTURE_UNTIL(&f, list_empty(&f.broker.replicas->jobs_left));
    ck_assert(!f.broker.dirs->items[0]->online);
    ck_assert(exists("/data/t-0"));
    stop();
}
END_TEST

/* ---- deferred segment writes ---- */

static void apply_record(struct metadata_record record, bool in_kafka_encoding)
{
    struct metadata_delta *delta = metadata_delta_begin(f.broker.image);
    metadata_delta_format(delta, &(struct metadata_format){.is_kafka = in_kafka_encoding});
    int64_t offset = metadata_image_offset(f.broker.image) + 1;
    ck_assert_int_eq(metadata_delta_replay(delta, offset, &record), ERR_NONE);
    apply(metadata_delta_finish(delta));
}

static void raise_feature(const char *name, bool in_kafka_encoding)
{
    apply_record((struct metadata_record){.type = METADATA_RECORD_FEATURE_LEVEL,
                                          .feature_level = {slice_str(name), 1}},
                 in_kafka_encoding);
}

/* Does the segment lack a durable record after any of several blocks' worth of appends? */
static bool defers(void)
{
    bool lacks = false;
    for (int i = 0; i < 16; i++) {
        append();
        fixture_settle(&f);
        lacks |= size_of("/data" SEGMENT) < store_log_size(f.r->log);
    }
    return lacks;
}

START_TEST(nothing_is_deferred_until_the_migration_is_finalized)
{
    start_journaled(FIXTURE_ME);
    apply_record(metadata_stage_record(METADATA_STAGE_COPIED), false);
    ck_assert(!defers());
    apply_record(metadata_stage_record(METADATA_STAGE_FINALIZED), false);
    ck_assert(defers());
    stop();
}
END_TEST

START_TEST(nothing_is_deferred_while_nodes_of_kafka_can_join)
{
    start_journaled(FIXTURE_ME);
    raise_feature(METADATA_VERSION_FEATURE, true); /* its record decides the encoding */
    raise_feature(METADATA_GROUP_FEATURE, true);
    ck_assert(!defers());
    raise_feature(METADATA_ENCODING_FEATURE, false);
    ck_assert(defers());
    stop();
}
END_TEST

UNIT_MAIN("replica_journal", nothing_is_deferred_until_the_migration_is_finalized,
          nothing_is_deferred_while_nodes_of_kafka_can_join,
          a_directory_without_such_topics_has_no_journal, flush_ms_uses_the_journal,
          the_journal_grows_with_the_logs_up_to_its_bound, a_size_that_is_set_stays,
          followers_fetch_what_the_leader_is_still_syncing, a_truncation_needs_no_checkpoint,
          a_moved_log_is_as_durable_as_the_journal_made_the_old_one,
          a_clean_stop_completes_a_deletion_that_waits, a_failed_commit_takes_the_directory_offline,
          a_second_close_leaves_the_directory_clean,
          a_failed_checkpoint_leaves_a_deleted_log_to_the_next_start)
