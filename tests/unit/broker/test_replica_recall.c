/* A follower gets its log back from the store, while the store, the disk or the power fails. */
#include "broker/replica/log/cut.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/log/trim.h"
#include "broker/tiered/build.h"
#include "broker/tiered/recall.h"
#include "broker/tiered/stats.h"
#include "remote/cut.h"
#include "store/segment/damage.h"
#include "store/log/prefix.h"
#include "tests/unit/broker/test_bucket.h"
#include "tests/unit/broker/test_tiered_replica.h"
#include "tests/unit/unit.h"

/* Three segments of ten offsets. Compaction has removed 17 to 19. A transaction begins in the first
 * and is aborted in the second. */
enum { END = 30, GAP = 17, NEXT_EPOCH_AT = 14, PRODUCER = 8, FIRST = 8, MARKER = 12 };

static struct bucket bucket;
static struct buf records;

static struct txn_batch batch_at(int64_t offset)
{
    bool in_txn = offset == FIRST || offset == MARKER;
    enum txn_batch_kind kind = offset == FIRST ? TXN_BATCH_DATA : TXN_BATCH_ABORT;
    return (struct txn_batch){.kind = in_txn ? kind : TXN_BATCH_IDEMPOTENT,
                              .offset = offset,
                              .producer_id = in_txn ? PRODUCER : 99,
                              .sequence = in_txn ? 0 : (int32_t)offset,
                              .leader_epoch = offset < NEXT_EPOCH_AT ? 1 : 3};
}

/* Each footer has only the epochs of its own segment, which is the least that it may have. */
static void fill_bucket(void)
{
    static const struct remote_epoch epochs[] = {{1, 0}, {3, NEXT_EPOCH_AT}, {3, 20}};
    static const struct store_aborted_txn aborted = {PRODUCER, FIRST, MARKER, MARKER + 1};
    static const struct store_producer_entry open = {
        .producer_id = PRODUCER, .last_offset = FIRST, .txn_first_offset = FIRST};
    static const struct remote_state states[] = {{epochs, 1, &aborted, 1, &open, 1},
                                                 {epochs, 2, &aborted, 1, NULL, 0},
                                                 {epochs + 2, 1, NULL, 0, NULL, 0}};
    bucket = (struct bucket){.partition = {archive_id, fixture_topic, 0}};
    for (int64_t base = 0; base < END; base += 10) {
        struct buf batches = {0};
        for (int64_t offset = base; offset < base + 10 && offset != GAP; offset++) {
            txn_batch_put(&batches, batch_at(offset));
        }
        buf_put_slice(&records, buf_slice(&batches));
        bucket_segment(&bucket, &batches, base + 10, &states[base / 10]);
    }
    store = bucket_backend(&bucket);
}

static void tier(void)
{
    cluster.pointer = (struct metadata_remote){.version = 2,
                                               .manifest = bucket_manifest(&bucket, 1),
                                               .end_offset = END,
                                               .end_epoch = 3,
                                               .cleaned_offset = -1,
                                               .bytes = (int64_t)records.len,
                                               .segments = 3};
    publish();
}

#define UNTIL(condition) BUCKET_UNTIL(&bucket, f.broker.loop, condition)

/* With an empty log at the end. */
static void start_rebuilt(void)
{
    fill_bucket();
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    UNTIL(f.r->part.role == PARTITION_ROLE_FOLLOWER && !replica_is_busy(f.r));
    ck_assert_int_eq(replica_local_start(f.r), END);
}

static void recall(bool on)
{
    cluster.recall = on;
    publish();
}

static void end(void)
{
    stop();
    bucket_fini(&bucket);
    buf_fini(&records);
}

/* Spares the test the wait for the next attempt. */
static void hurry(void)
{
    replica_tell(f.r, BROKER_NEWS_REMOTE);
}

static void note_aborted(void *arg, const struct store_aborted_txn *txn)
{
    ck_assert_int_eq(txn->first_offset, FIRST);
    ck_assert_int_eq(txn->last_offset, MARKER);
    ++*(int *)arg;
}

static bool copy_batch(void *arg, const struct store_batch *batch)
{
    struct store_room room = store_room(buf_extend(arg, batch->size), batch->size);
    ck_assert_int_eq(store_file_pread(batch->file, room, batch->position), ERR_NONE);
    return true;
}

static void check_whole(void)
{
    struct buf local = {0};
    int count = 0;
    ck_assert_int_eq(replica_local_start(f.r), 0);
    ck_assert_int_eq(tiered_recall_lag(f.r), 0);
    ck_assert_int_eq(store_log_scan(f.r->log, 0, copy_batch, &local), ERR_NONE);
    ck_assert_uint_eq(local.len, records.len);
    ck_assert_mem_eq(local.data, records.data, records.len);
    ck_assert_int_eq(store_log_aborted(f.r->log, 0, FIRST + 1, note_aborted, &count), ERR_NONE);
    ck_assert_int_eq(count, 1);
    ck_assert_int_eq(store_log_epoch_end(f.r->log, 1).end_offset, NEXT_EPOCH_AT);
    buf_fini(&local);
}

/* What it tells its leader must outlive the power. */
static void finish(void)
{
    UNTIL(replica_keeps_recalled(f.r));
    check_whole();
    restart(false);
    check_whole();
    end();
}

START_TEST(a_store_that_is_away_delays_a_rebuild_and_leaves_the_log_alone)
{
    fill_bucket();
    start(NULL);
    replicate_to(2, 1);
    bucket.error = ERR_CONFIG;
    tier();
    elect(FIXTURE_ME);
    UNTIL(f.r->traffic->counts.rebuild_errors > 0);
    ck_assert_int_eq(f.r->part.log_end_offset, 2);
    elect(FIXTURE_OTHER); /* a follower may fetch on from there */
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_FOLLOWER);
    end();
}
END_TEST

START_TEST(a_damaged_segment_does_not_get_into_the_log)
{
    start_rebuilt();
    uint8_t *byte = &bucket_bytes(&bucket, REMOTE_SEGMENT, bucket.segments[1].id)->data[70];
    *byte ^= 1;
    recall(true);
    UNTIL(objects_health(f.broker.objects).failing_since_ms >= 0);
    ck_assert_int_eq(tiered_recall_lag(f.r), 20);
    ck_assert(!replica_keeps_recalled(f.r));
    *byte ^= 1;
    UNTIL((hurry(), replica_keeps_recalled(f.r)));
    finish();
}
END_TEST

static atomic_int space_checks;

static enum err little_space(void *state, const char *path, struct store_space *out)
{
    (void)state;
    (void)path;
    *out = (struct store_space){.total_bytes = 1 << 20, .free_bytes = 1000};
    space_checks++;
    return ERR_NONE;
}

START_TEST(it_stops_before_the_disk_is_full)
{
    start_rebuilt();
    const struct store_fs *disk = f.broker.fs;
    struct store_fs small = *disk;
    struct store_fs_ops ops = *disk->ops;
    ops.space = little_space;
    small.ops = &ops;
    f.broker.fs = &small;
    recall(true);
    UNTIL((hurry(), space_checks >= 3));
    ck_assert_int_eq(tiered_recall_lag(f.r), END);
    replicate_to(END + 1, 3); /* appends go on */
    txn_batch_put(
        &records,
        (struct txn_batch){.offset = END, .producer_id = 99, .sequence = END, .leader_epoch = 3});
    recall(false);
    broker_tiered_stop(&f.broker); /* no thread has `small` afterwards */
    cluster.recall = true;
    f.broker.fs = disk;
    restart(true);
    finish();
}
END_TEST

START_TEST(it_goes_on_after_a_power_cut_at_any_step)
{
    start_rebuilt();
    recall(true);
    for (int steps = 1; !replica_keeps_recalled(f.r); steps++) {
        ck_assert_int_lt(steps, BUCKET_TURNS_MAX);
        restart(false);
        ck_assert_int_eq(f.r->part.log_end_offset, END);
        for (int i = 0; i < steps; i++) {
            bucket_turn(&bucket, f.broker.loop);
        }
    }
    finish();
}
END_TEST

/* As local retention would. A leader's start would make the recall wait for a newer pointer. */
static void raise_local_start(int64_t offset)
{
    ck_assert_int_eq(replica_follow_start(f.r, offset), ERR_NONE);
    f.r->remote->wanted_start = 0;
}

/* The local log begins inside a remote segment, and its start lies inside its own first one. */
START_TEST(a_segment_may_overlap_the_local_log)
{
    fill_bucket();
    start(NULL);
    replica_begin_anew(f.r, 23);
    fixture_settle(&f);
    while (f.r->part.log_end_offset < END) {
        replicate_batch(batch_at(f.r->part.log_end_offset));
    }
    tier();
    raise_local_start(26);
    recall(true);
    finish();
}
END_TEST

/* As a move of release 0.4.0 could leave it. The segment is active or closed, and has the marker.
 */
START_TEST(a_first_segment_whose_batches_begin_above_its_base_hides_no_records)
{
    struct buf bytes = {0};
    fill_bucket();
    start(NULL);
    for (int64_t offset = FIRST; offset < END; offset = offset + 1 == GAP ? 20 : offset + 1) {
        txn_batch_put(&bytes, batch_at(offset));
    }
    respond(buf_slice(&bytes), ERR_NONE);
    buf_fini(&bytes);
    if (_i == 1) {
        replica_roll(f.r, NULL);
    }
    tier();
    raise_local_start(FIRST);
    ck_assert_int_eq(store_log_base_offset(f.r->log), 0);
    restart(true);
    ck_assert_int_eq(replica_local_start(f.r), FIRST);
    recall(true);
    finish();
}
END_TEST

static bool has_journal(void)
{
    struct store_journal_stats stats;
    return broker_journal_stats(f.r->dir, &stats) && stats.file_bytes > 0;
}

/* The first local segment and the first remote one have the same name, and different ends. */
START_TEST(the_journal_is_not_replayed_into_a_recalled_segment)
{
    struct buf bytes = {0};
    struct store_meta meta = {.version = 1, .node_id = FIXTURE_ME, .cluster_id = "cluster"};
    fill_bucket();
    make("log.flush.interval.messages=1");
    ck_assert_int_eq(settings_set_pair(f.settings, "craft.journal.bytes=1048576", &bytes),
                     ERR_NONE);
    ck_assert_int_eq(store_meta_write(f.broker.fs, "/data", &meta, NULL), ERR_NONE);
    begin();
    for (int64_t offset = 0; offset < END; offset = offset + 1 == GAP ? 20 : offset + 1) {
        buf_reset(&bytes);
        txn_batch_put(&bytes, batch_at(offset));
        respond(buf_slice(&bytes), ERR_NONE);
        fixture_settle(&f);
        UNTIL(has_journal()); /* the first append has it created */
        if (offset == 22) {
            replica_roll(f.r, NULL);
            wait_for_writes(f.r);
        }
    }
    buf_fini(&bytes);
    tier();
    raise_local_start(23);
    ck_assert(store_log_has_journaled_prefix(f.r->log));
    recall(true);
    finish();
}
END_TEST

START_TEST(the_cleaner_starts_over)
{
    start_rebuilt();
    f.r->compaction.done_to = _i == 0 ? END : -1;
    cluster.pointer.cleaned_offset = _i == 0 ? -1 : 20;
    recall(true);
    UNTIL(replica_keeps_recalled(f.r));
    restart(false);
    ck_assert_int_eq(f.r->compaction.done_to, 0);
    finish();
}
END_TEST

/* The commit that drops the remote part may still arrive, until another pointer has its version. */
START_TEST(a_follower_keeps_what_it_has_recalled_until_the_pointer_changes)
{
    start_rebuilt();
    recall(true);
    UNTIL(replica_keeps_recalled(f.r));
    cluster.pointer.cleaned_offset = END;
    recall(false);
    ck_assert(replica_keeps_recalled(f.r));
    check_whole();
    cluster.pointer.version++;
    publish();
    ck_assert(!replica_keeps_recalled(f.r));
    ck_assert_int_eq(replica_local_start(f.r), END);
    end();
}
END_TEST

/* It may have come back with an empty disk, and have restarted its log at the pointer's end. Or it
 * may remove its copy when it learns of the newer pointer. */
START_TEST(a_leader_does_not_rely_on_a_report_from_before_a_restart_or_a_commit)
{
    fill_bucket();
    start("log.retention.ms=-1");
    cluster.other_broker_epoch = 8;
    cluster.recall = true;
    tier();
    elect(FIXTURE_ME);
    UNTIL(replica_keeps_recalled(f.r));
    struct partition_remote *follower = &f.r->part.remotes[0];
    follower->recalled = true;
    follower->broker_epoch = _i == 0 ? 7 : 8;
    follower->pointer_version = cluster.pointer.version - _i;
    for (int i = 0; i < 20; i++) {
        hurry();
        bucket_turn(&bucket, f.broker.loop);
    }
    ck_assert(!f.r->remote->committing);
    follower->broker_epoch = 8;
    follower->pointer_version = cluster.pointer.version;
    UNTIL((hurry(), f.r->remote->committing));
    end();
}
END_TEST

START_TEST(a_recall_that_cannot_download_is_reported)
{
    start_rebuilt();
    ck_assert(!tiered_trusts_store(&f.broker)); /* this one has no claim */
    bucket.error = ERR_CONFIG;
    recall(true);
    ck_assert_int_eq(tiered_stalled_switch_offs(&f.broker), 0);
    UNTIL(tiered_stalled_switch_offs(&f.broker) == 1);
    recall(false);
    UNTIL(tiered_stalled_switch_offs(&f.broker) == 0);
    end();
}
END_TEST

/* ---- the local log as the last copy ---- */

START_TEST(the_copy_of_what_the_store_has_compacted_stays_while_that_is_damaged)
{
    fill_bucket();
    start("log.retention.ms=-1");
    replicate_to(END, 3);
    tier();
    cluster.pointer.cleaned_offset = 20;
    cluster.pointer.damage.to = 10;
    publish();
    ck_assert(replica_local_start(f.r) == 0 && replica_is_remote(f.r, 19));
    cluster.pointer.damage.to = 0;
    publish();
    ck_assert_int_eq(replica_local_start(f.r), 20);
    end();
}
END_TEST

static void on_built(void *arg, enum err e, struct tiered_built *built)
{
    ck_assert_int_eq(e, ERR_NONE);
    *(const struct tiered_built **)arg = built;
}

/* Of the log's offsets [from, to) as a segment. */
static struct remote_state build_footer(int64_t from, int64_t to, struct arena *arena)
{
    static const struct tiered_built *built;
    struct tiered_leader leader = {.tiered = f.broker.tiered, .replica = f.r};
    struct tiered_build *build = tiered_build_new(&leader, from, NULL, on_built, &built);
    built = NULL;
    tiered_build_next(build, to);
    UNTIL(built != NULL);
    struct slice object = arena_dup(arena, buf_slice(&built->object));
    struct remote_segment segment;
    struct remote_footer footer;
    ck_assert_int_eq(remote_footer_discover(object, object.len, arena, &segment, &footer),
                     ERR_NONE);
    tiered_build_free(build);
    return footer.state;
}

START_TEST(a_segment_without_the_footer_before_it_knows_idle_producers_and_open_aborts)
{
    struct arena arena = {0};
    fill_bucket();
    start("log.retention.ms=-1");
    replicate_batch((struct txn_batch){.producer_id = 5, .leader_epoch = 1});
    for (int64_t offset = 1; offset <= MARKER; offset++) {
        replicate_batch(batch_at(offset));
    }
    struct remote_state footer = build_footer(FIRST + 1, MARKER, &arena);
    int found = 0;
    for (size_t i = 0; i < footer.producer_count; i++) {
        const struct store_producer_entry *p = &footer.producers[i];
        found += p->producer_id == 5 || p->producer_id == PRODUCER;
        ck_assert_int_eq(p->txn_first_offset, p->producer_id == PRODUCER ? FIRST : -1);
    }
    ck_assert_int_eq(found, 2);
    arena_fini(&arena);
    end();
}
END_TEST

/* Overwrites a byte of the first segment, and lets the log find that. */
static void damage_byte(uint64_t position)
{
    fixture_damage(&f, "/data/t-0/00000000000000000000.log", position, "?");
    struct store_verify *verify = store_verify_new(f.r->log, 0, true);
    while (!store_verify_is_done(verify)) {
        store_verify_run(verify, 1 << 20);
    }
    ck_assert(store_verify_has_new_damage(verify));
    ck_assert_int_eq(store_log_verified(f.r->log, verify), ERR_NONE);
    store_verify_free(verify);
}

START_TEST(a_transaction_is_not_whole_if_damage_lies_before_its_marker)
{
    struct arena arena = {0};
    struct txn_batch batch = {.kind = TXN_BATCH_DATA, .producer_id = PRODUCER, .leader_epoch = 1};
    fill_bucket();
    start("log.retention.ms=-1");
    replicate_batch(batch);
    replicate_to(2, 1);
    uint64_t marker_position = store_log_size(f.r->log);
    batch.kind = TXN_BATCH_COMMIT;
    replicate_batch(batch);
    struct remote_state footer = build_footer(0, 1, &arena);
    ck_assert_uint_eq(remote_cut_txns(&footer, 1, &arena).count, 0);
    damage_byte(marker_position - 1);
    footer = build_footer(0, 1, &arena);
    ck_assert_uint_eq(remote_cut_txns(&footer, 1, &arena).count, 1);
    arena_fini(&arena);
    end();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        a_recall_that_cannot_download_is_reported,
        the_copy_of_what_the_store_has_compacted_stays_while_that_is_damaged,
        a_segment_without_the_footer_before_it_knows_idle_producers_and_open_aborts,
        a_transaction_is_not_whole_if_damage_lies_before_its_marker,
        a_store_that_is_away_delays_a_rebuild_and_leaves_the_log_alone,
        a_damaged_segment_does_not_get_into_the_log,
        it_stops_before_the_disk_is_full,
        the_journal_is_not_replayed_into_a_recalled_segment,
        it_goes_on_after_a_power_cut_at_any_step,
        a_segment_may_overlap_the_local_log,
        a_follower_keeps_what_it_has_recalled_until_the_pointer_changes};
    TCase *tc = tcase_create("recall");
    tcase_set_timeout(tc, 120);
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    tcase_add_loop_test(tc, a_leader_does_not_rely_on_a_report_from_before_a_restart_or_a_commit, 0,
                        2);
    tcase_add_loop_test(tc, the_cleaner_starts_over, 0, 2);
    tcase_add_loop_test(tc, a_first_segment_whose_batches_begin_above_its_base_hides_no_records, 0,
                        2);
    return unit_run(suite_create("replica recall"), tc);
}
