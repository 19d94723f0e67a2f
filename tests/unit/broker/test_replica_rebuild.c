/* A replica whose log does not agree with the remote part. The test brings the footer. */
#include <stdio.h>

#include "broker/replica/log/flush.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/move/move.h"
#include "remote/segment.h"
#include "store/log/prefix.h"
#include "tests/unit/broker/test_tiered_replica.h"
#include "tests/unit/unit.h"

/* The remote part is [0, END): epoch 1 from offset 0, epoch 3 from offset 4. */
enum {
    END = 10,
    END_EPOCH = 3,
    WRITER_EPOCH = FIRST_EPOCH,
    COMMITS = 7,
    ABORTS = 8,
    TURNS_MAX = 1000
};

static const struct remote_epoch epochs[] = {{1, 0}, {END_EPOCH, 4}};
static const struct store_producer_entry producers[] = {
    {.producer_id = FIXTURE_PRODUCER, .last_offset = 5, .last_sequence = 5, .txn_first_offset = -1},
    {.producer_id = COMMITS, .last_offset = 8, .txn_first_offset = 8, .coordinator_epoch = -1},
    {.producer_id = ABORTS, .last_offset = 9, .txn_first_offset = 9, .coordinator_epoch = 4}};
/* The first is an earlier transaction of the producer that then commits. */
static const struct store_aborted_txn aborted[] = {
    {.producer_id = COMMITS, .first_offset = 6, .last_offset = 7},
    {.producer_id = ABORTS, .first_offset = 9, .last_offset = 25}};
static const struct remote_state footer = {
    epochs, ARRAY_LEN(epochs), aborted, ARRAY_LEN(aborted), producers, ARRAY_LEN(producers)};

static void tier(void)
{
    cluster.pointer = (struct metadata_remote){.version = 2,
                                               .manifest = {1, WRITER_EPOCH, 77},
                                               .end_offset = END,
                                               .end_epoch = END_EPOCH,
                                               .cleaned_offset = -1,
                                               .bytes = 1000,
                                               .segments = 1};
    publish();
}

static void check_suspended(void)
{
    ck_assert(replica_rebuild_is_wanted(f.r));
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_OFFLINE);
    ck_assert_ptr_null(f.r->fetcher_state);
    ck_assert_int_eq(replica_check_leader(f.r, cluster.epoch), ERR_NOT_LEADER_OR_FOLLOWER);
}

static void rebuild_with(const struct remote_state *state)
{
    check_suspended();
    FIXTURE_UNTIL(&f, replica_rebuild_is_wanted(f.r) && replica_rebuild(f.r, state));
    fixture_settle(&f);
    ck_assert(!f.r->part.suspended);
    ck_assert(replica_matches_pointer(f.r));
}

/* KAFKA-15695: both starts. */
static void check_restarted(int markers)
{
    ck_assert_int_eq(replica_log_start(f.r), 0);
    ck_assert_int_eq(replica_local_start(f.r), END);
    ck_assert_int_eq(f.r->part.log_end_offset, END + markers);
    ck_assert_int_eq(f.r->part.high_watermark, END);
    ck_assert_int_eq(store_log_epoch_at(f.r->log, 3), 1);
    ck_assert_int_eq(store_log_epoch_at(f.r->log, END - 1), END_EPOCH);
    ck_assert_ptr_nonnull(producers_find(&f.r->producers, FIXTURE_PRODUCER));
    ck_assert_ptr_null(producers_find(&f.r->producers, 99));
}

static void note_aborted(void *arg, const struct store_aborted_txn *txn)
{
    ck_assert_int_eq(txn->producer_id, ABORTS);
    ck_assert_int_eq(txn->first_offset, 9);
    ++*(int *)arg;
}

static void check_transactions_ended(void)
{
    int count = 0;
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_LEADER);
    ck_assert_ptr_null(producers_find(&f.r->producers, COMMITS)->txn);
    ck_assert_ptr_null(producers_find(&f.r->producers, ABORTS)->txn);
    ck_assert_int_eq(store_log_aborted(f.r->log, END, END + 9, note_aborted, &count), ERR_NONE);
    ck_assert_int_eq(count, 1);
}

/* ---- followers ---- */

START_TEST(error_109_does_nothing_until_the_image_has_a_pointer_beyond_the_log)
{
    start(NULL);
    replicate_to(2, 1);
    respond(SLICE_NULL, ERR_OFFSET_MOVED_TO_TIERED_STORAGE);
    ck_assert(!f.r->part.suspended);
    tier();
    ck_assert(!f.r->part.suspended); /* being behind is no reason by itself */
    ck_assert(!replica_matches_pointer(f.r));
    elect(FIXTURE_OTHER); /* which ends the back-off */
    respond(SLICE_NULL, ERR_OFFSET_MOVED_TO_TIERED_STORAGE);
    ck_assert_int_eq(f.r->part.log_end_offset, 2); /* nothing goes before the footer is there */
    rebuild_with(&footer);
    check_restarted(0);
    ck_assert_ptr_nonnull(f.r->fetcher_state);
    restart(false);
    ck_assert(!f.r->part.suspended);
    check_restarted(0);
    stop();
}
END_TEST

START_TEST(an_empty_follower_skips_to_the_end_if_the_setting_says_so)
{
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    rebuild_with(&footer);
    check_restarted(0);
    cluster.pointer.end_offset += 5; /* or it might never catch up with the copying */
    publish();
    ck_assert(!f.r->part.suspended);
    stop();
}
END_TEST

static bool has_file(int64_t offset, const char *suffix)
{
    char path[64];
    snprintf(path, sizeof path, "/data/t-0/%020" PRId64 ".log%s", offset, suffix);
    return store_fs_exists(f.broker.fs, path);
}

/* The branch begins at offset 4. With a tail of epoch 4, only the second comparison shows that. */
START_TEST(only_the_committed_records_of_a_lost_branch_are_set_aside)
{
    bool is_committed = _i & 1;
    start(NULL);
    replicate_to(6, 1);
    replicate_to(END + 5, _i & 2 ? 4 : 1);
    f.r->part.high_watermark = is_committed ? 6 : 4;
    tier();
    rebuild_with(&footer);
    check_restarted(0);
    ck_assert(has_file(4, ".lost.truncated") == is_committed);
    ck_assert(!has_file(4, ".truncated"));
    stop();
}
END_TEST

START_TEST(a_log_that_is_behind_is_set_aside_only_if_the_store_has_lost_its_records)
{
    start(NULL);
    replicate_to(2, 1);
    tier();
    cluster.pointer.damage = (struct metadata_damage){.from = 2 - _i, .to = 4};
    elect(FIXTURE_ME);
    rebuild_with(&footer);
    ck_assert(has_file(0, ".truncated") == _i);
    ck_assert_int_eq(f.r->part.epoch_start_offset, END + 2);
    ck_assert_int_eq(replica_elected_end(f.r), END);
    stop();
}
END_TEST

/* KAFKA-15241. The branch has an older epoch at the pointer's end, or a newer one. */
START_TEST(a_lost_branch_is_dropped)
{
    start(NULL);
    replicate_to(4, 1);
    replicate_to(END + 5, _i == 0 ? 2 : 4);
    tier();
    ck_assert(!replica_matches_pointer(f.r));
    rebuild_with(&footer);
    check_restarted(0);
    stop();
}
END_TEST

START_TEST(a_log_of_the_lineage_stays)
{
    start(NULL);
    replicate_to(4, 1);
    replicate_to(END + 2, END_EPOCH);
    tier();
    elect(FIXTURE_ME);
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_LEADER);
    ck_assert_int_eq(f.r->part.log_end_offset, END + 2);
    ck_assert_int_eq(f.r->part.high_watermark, END);
    stop();
}
END_TEST

/* It was copied from a replica that had compacted all of END_EPOCH away. */
START_TEST(a_log_that_a_later_leader_has_extended_stays)
{
    struct buf bytes = {0};
    start(NULL);
    replicate_to(4, 1);
    txn_batch_put(&bytes, (struct txn_batch){.offset = END + 1, .leader_epoch = WRITER_EPOCH});
    respond(buf_slice(&bytes), ERR_NONE);
    buf_fini(&bytes);
    tier();
    ck_assert(!f.r->part.suspended);
    ck_assert(replica_matches_pointer(f.r));
    stop();
}
END_TEST

/* As after a crash before the snapshot was written. A clean stop must not write an empty one. */
START_TEST(an_empty_log_without_its_snapshot_is_rebuilt_again)
{
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    rebuild_with(&footer);
    ck_assert_int_eq(store_snapshot_remove(f.broker.fs, "/data/t-0", 0, INT64_MAX), ERR_NONE);
    ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/data/t-0"), ERR_NONE);
    restart(false);
    check_suspended();
    restart(true);
    rebuild_with(&footer);
    check_restarted(0);
    stop();
}
END_TEST

/* The segment before has left the disk, so nothing but the snapshot has this state. */
START_TEST(the_snapshot_at_the_local_start_survives_a_power_cut)
{
    int count = 0;
    start(NULL);
    replicate_to(END - 1, END_EPOCH);
    replicate_batch((struct txn_batch){
        .kind = TXN_BATCH_DATA, .producer_id = ABORTS, .leader_epoch = END_EPOCH});
    replica_roll(f.r, NULL);
    wait_for_writes(f.r);
    replicate_batch((struct txn_batch){
        .kind = TXN_BATCH_ABORT, .producer_id = ABORTS, .leader_epoch = END_EPOCH});
    tier();
    ck_assert_int_eq(replica_follow_start(f.r, END), ERR_NONE);
    for (int turns = 0; !store_log_is_synced(f.r->log, END + 1); turns++) {
        ck_assert_int_lt(turns, TURNS_MAX);
        if (f.r->flush.running == NULL) { /* a timer that is due would end the step at once */
            replica_flush_soon(f.r, 0);
        }
        net_loop_step(f.broker.loop, 10);
    }
    ck_assert_int_eq(store_fs_sync_dir(f.broker.fs, "/data/t-0"), ERR_NONE);
    restart(false);
    ck_assert_int_eq(replica_local_start(f.r), END);
    ck_assert_ptr_nonnull(producers_find(&f.r->producers, 99));
    ck_assert_int_eq(store_log_aborted(f.r->log, END, END + 1, note_aborted, &count), ERR_NONE);
    ck_assert_int_eq(count, 1);
    stop();
}
END_TEST

START_TEST(a_rebuild_waits_for_space)
{
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    rebuild_with(&footer);
    ck_assert_int_eq(f.r->traffic->counts.rebuild_errors, 1);
    check_restarted(0);
    stop();
}
END_TEST

/* ---- leaders ---- */

START_TEST(a_leader_that_is_behind_restarts_and_ends_the_open_transactions)
{
    int64_t offset = -1;
    start(NULL);
    replicate_to(_i, 1);
    tier();
    cluster.epoch += 1 << 20; /* as in a restore */
    elect(FIXTURE_ME);
    ck_assert_int_eq(fixture_produce(&f, 0, 1, &offset), ERR_NOT_LEADER_OR_FOLLOWER);
    rebuild_with(&footer);
    check_restarted(2);
    check_transactions_ended();
    ck_assert_int_eq(store_log_epoch_at(f.r->log, END), cluster.epoch);
    ck_assert_int_eq(fixture_produce(&f, 5, 1, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 5); /* a retry */
    restart(false);
    check_transactions_ended();
    ck_assert_int_eq(f.r->part.log_end_offset, END + 2);
    stop();
}
END_TEST

START_TEST(the_next_leader_appends_the_markers_that_it_has_not_got)
{
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    rebuild_with(&footer);
    replicate_batch((struct txn_batch){.kind = _i == 0 ? TXN_BATCH_COMMIT : TXN_BATCH_ABORT,
                                       .producer_id = _i == 0 ? COMMITS : ABORTS,
                                       .leader_epoch = WRITER_EPOCH});
    elect(FIXTURE_ME);
    rebuild_with(&footer);
    check_restarted(2);
    check_transactions_ended();
    ck_assert_int_eq(store_log_epoch_at(f.r->log, END), WRITER_EPOCH);
    stop();
}
END_TEST

START_TEST(a_leader_never_hands_out_offsets_below_an_empty_pointer)
{
    start(NULL);
    tier();
    cluster.pointer.start_offset = END;
    publish();
    elect(FIXTURE_ME);
    rebuild_with(&(struct remote_state){0});
    ck_assert_int_eq(replica_log_start(f.r), END);
    ck_assert_int_eq(f.r->part.log_end_offset, END);
    stop();
}
END_TEST

START_TEST(a_follower_forgets_the_epochs_below_its_leaders_start)
{
    start(NULL);
    replicate_to(4, 1);
    replicate_to(END, END_EPOCH);
    tier();
    ck_assert_int_eq(replica_follow_start(f.r, 6), ERR_NONE);
    ck_assert_int_eq(store_log_epoch_end(f.r->log, 2).end_offset, 6);
    stop();
}
END_TEST

START_TEST(a_leader_tells_followers_to_rebuild)
{
    start(NULL);
    replicate_to(4, 1);
    replicate_to(END, END_EPOCH);
    tier();
    elect(FIXTURE_ME);
    ck_assert(!replica_follower_must_rebuild(f.r, 0, -1));
    ck_assert_int_eq(store_log_set_start(f.r->log, 6), ERR_NONE); /* as local retention does */
    replica_note_local_start(f.r, 6);
    ck_assert(replica_follower_must_rebuild(f.r, 5, END_EPOCH));
    ck_assert(!replica_follower_must_rebuild(f.r, 6, END_EPOCH));
    /* The epochs have outlived the records: it can tell where a follower has diverged. */
    ck_assert_int_eq(store_log_epoch_end(f.r->log, 2).end_offset, 4);
    /* If they have not, it vouches only for what it can check. */
    store_log_keep_epochs(f.r->log, INT64_MAX);
    ck_assert_int_eq(store_log_epoch_end(f.r->log, 2).end_offset, 6);
    ck_assert(replica_follower_must_rebuild(f.r, 6, 2));
    ck_assert(!replica_follower_must_rebuild(f.r, 6, -1));
    cluster.pointer.cleaned_offset = 8;
    publish();
    ck_assert(replica_follower_must_rebuild(f.r, 7, END_EPOCH));
    ck_assert(!replica_follower_must_rebuild(f.r, END, END_EPOCH));
    stop();
}
END_TEST

/* ---- moves between directories ---- */

static void copy_to_second(void)
{
    struct broker_dir *to = f.broker.dirs->items[1];
    ck_assert_int_eq(replica_move_to(f.r, to, NULL), ERR_NONE);
    FIXTURE_UNTIL(&f, uuid_eq(replica_move_wanted_dir(f.r), to->id));
}

static void finish_move(void)
{
    cluster.dir = f.broker.dirs->items[1]->id;
    cluster.epoch++;
    publish();
    FIXTURE_UNTIL(&f, f.r->move == NULL);
    ck_assert_str_eq(f.r->dir->path, "/second");
}

/* KAFKA-16711. Recovery reads the segment with the abort again, from the snapshot at its base. */
START_TEST(a_moved_log_keeps_its_starts_epochs_and_producers)
{
    start("follower.fetch.last.tiered.offset.enable=true");
    tier();
    elect(FIXTURE_ME);
    rebuild_with(&footer);
    copy_to_second();
    finish_move();
    check_restarted(2);
    struct store_snapshot snapshot;
    ck_assert_int_eq(store_snapshot_load(f.broker.fs, "/second/t-0", END, &snapshot), ERR_NONE);
    ck_assert_uint_eq(snapshot.count, ARRAY_LEN(producers));
    mem_free(snapshot.entries);
    restart(true);
    check_restarted(2);
    check_transactions_ended();
    stop();
}
END_TEST

START_TEST(a_future_log_loses_the_lost_branch_too)
{
    start(NULL);
    replicate_to(END + 5, 2);
    copy_to_second();
    tier();
    rebuild_with(&footer);
    finish_move();
    check_restarted(0);
    ck_assert_uint_eq(store_log_size(f.r->log), 0);
    stop();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        error_109_does_nothing_until_the_image_has_a_pointer_beyond_the_log,
        an_empty_log_without_its_snapshot_is_rebuilt_again,
        the_snapshot_at_the_local_start_survives_a_power_cut,
        a_rebuild_waits_for_space,
        an_empty_follower_skips_to_the_end_if_the_setting_says_so,
        a_log_of_the_lineage_stays,
        a_log_that_a_later_leader_has_extended_stays,
        a_leader_never_hands_out_offsets_below_an_empty_pointer,
        a_follower_forgets_the_epochs_below_its_leaders_start,
        a_leader_tells_followers_to_rebuild,
        a_moved_log_keeps_its_starts_epochs_and_producers,
        a_future_log_loses_the_lost_branch_too};
    TCase *tc = tcase_create("rebuild");
    tcase_set_timeout(tc, 60);
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    tcase_add_loop_test(tc, only_the_committed_records_of_a_lost_branch_are_set_aside, 0, 4);
    tcase_add_loop_test(
        tc, a_log_that_is_behind_is_set_aside_only_if_the_store_has_lost_its_records, 0, 2);
    tcase_add_loop_test(tc, a_lost_branch_is_dropped, 0, 2);
    tcase_add_loop_test(tc, a_leader_that_is_behind_restarts_and_ends_the_open_transactions, 0, 2);
    tcase_add_loop_test(tc, the_next_leader_appends_the_markers_that_it_has_not_got, 0, 2);
    return unit_run(suite_create("replica rebuild"), tc);
}
