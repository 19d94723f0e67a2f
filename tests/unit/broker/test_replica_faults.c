/* A hosted partition while its disk or its process lacks something: what was appended is known, and
 * what is known was appended. */
#include <stdlib.h>

#include "broker/replica/log/cut.h"
#include "broker/replica/log/trim.h"
#include "broker/replica/log/txn.h"
#include "store/dir/snapshot.h"
#include "tests/lib/batches.h"
#include "tests/unit/broker/test_replica_fixture.h"

#define EACH_IS_FLUSHED "log.flush.interval.messages=1"

/* The process has no descriptor left to open the directory with for its sync. */
static void fail_next_flush(struct replica_fixture *f)
{
    sim_disk_set_rule(f->disk, SIM_OP_SYNC_DIR, 0, ERR_BUSY, 1);
}

START_TEST(a_record_is_stored_once_when_its_flush_has_to_wait)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, EACH_IS_FLUSHED);
    fail_next_flush(&f);
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    ck_assert_int_eq(f.r->part.log_end_offset, 0);
    /* The producer gives up waiting and sends the batch again. */
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 0);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 3);
    fixture_settle(&f);
    ck_assert(sim_disk_struck(f.disk));
    ck_assert_int_eq(f.r->part.log_end_offset, 3);
    ck_assert_int_eq(store_log_recovery_point(f.r->log), 3);
    ck_assert_int_eq(fixture_produce(&f, 3, 3, &offset), ERR_NONE);
    ck_assert_int_eq(offset, 3);
    fixture_settle(&f);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_follower_goes_on_when_a_flush_has_to_wait)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, EACH_IS_FLUSHED);
    fail_next_flush(&f);
    fixture_replicate(&f, 0, 3, 0);
    fixture_settle(&f);
    ck_assert(sim_disk_struck(f.disk));
    ck_assert_int_eq(f.r->part.log_end_offset, 3);
    fixture_replicate(&f, 3, 3, 0);
    fixture_settle(&f);
    ck_assert_int_eq(f.r->part.log_end_offset, 6);
    fixture_stop(&f);
}
END_TEST

/* What the follower has was never committed, the leader had something else there. It ends where
 * the leader's log begins, so that no epoch tells. Records behind it must not make it committed. */
START_TEST(what_the_leader_deleted_is_gone_before_more_counts)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, EACH_IS_FLUSHED);
    fixture_replicate(&f, 0, 3, 0);
    fixture_settle(&f);
    ck_assert_int_eq(f.r->part.log_end_offset, 3);
    fixture_replicate(&f, 3, 3, 3);
    ck_assert(replica_has_uncounted(f.r));
    ck_assert_int_eq(f.r->part.log_start_offset, 3);
    fixture_settle(&f);
    ck_assert_int_eq(f.r->part.log_start_offset, 3);
    ck_assert_int_eq(f.r->part.log_end_offset, 6);
    fixture_stop(&f);
}
END_TEST

/* DeleteRecords up to the follower's end, which lies inside a batch of the leader: what the
 * follower has there was never committed, and is deleted on the leader. */
START_TEST(a_follower_of_deleted_records_begins_with_the_leaders_batch)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    fixture_replicate(&f, 0, 10, 0);
    ck_assert_int_eq(f.r->part.log_end_offset, 10);
    fixture_replicate(&f, 8, 5, 10);
    fixture_settle(&f);
    fixture_replicate(&f, 8, 5, 10);
    ck_assert_int_eq(f.r->part.log_start_offset, 10);
    ck_assert_int_eq(f.r->part.log_end_offset, 13);
    ck_assert_int_eq(store_log_base_offset(f.r->log), 8);
    fixture_stop(&f);
}
END_TEST

/* In loop 1 a recall closes the gap while the fetch is under way. */
START_TEST(a_follower_drops_its_log_only_for_a_gap_that_it_still_has)
{
    struct replica_fixture f;
    struct wire_fetch_response_responses_partitions answer;
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.error_code = ERR_POSITION_OUT_OF_RANGE;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    fixture_replicate(&f, 0, 3, 2);
    ck_assert_int_eq(f.r->part.log_start_offset, 2);
    fixture_send_fetch(&f);
    if (_i == 1) {
        replica_lower_start(f.r, 0);
    }
    fixture_respond(&f, &answer);
    fixture_settle(&f);
    ck_assert_int_eq(store_log_end_offset(f.r->log), _i == 1 ? 3 : 0);
    fixture_stop(&f);
}
END_TEST

/* What is known of producers is of before the cut, and must not be written down as of after it: a
 * retry of what was cut would be taken for a duplicate. */
START_TEST(a_broker_that_stops_in_a_cut_writes_nothing_wrong_down)
{
    struct replica_fixture f;
    struct store_snapshot snapshot;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    fixture_replicate(&f, 0, 3, 0);
    fixture_replicate(&f, 3, 3, 0);
    sim_disk_set_rule(f.disk, SIM_OP_LIST, 0, ERR_BUSY, SIM_FOR_EVER);
    ck_assert(replica_cut(f.r, 3));
    FIXTURE_UNTIL(&f, sim_disk_struck(f.disk) > 0);
    broker_replicas_close(&f.broker);
    sim_disk_heal(f.disk);
    ck_assert_int_eq(store_snapshot_load(f.broker.fs, "/data/t-0", 3, &snapshot), ERR_NONE);
    ck_assert_int_eq(snapshot.offset, -1);
    fixture_stop(&f);
}
END_TEST

/* The loop finishes its iteration after the logs are closed. Loop 0 stops before the scan. */
START_TEST(a_checkpoint_that_is_due_after_the_close_is_not_written)
{
    struct replica_fixture f;
    fixture_make(&f, FIXTURE_OTHER, NULL);
    if (_i == 0) {
        broker_replicas_start(&f.broker);
    } else {
        fixture_begin(&f, 0);
    }
    broker_replicas_close(&f.broker);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_IO, SIM_FOR_EVER);
    replicas_checkpoints_rewrite(f.broker.dirs->items[0]);
    net_loop_step(f.broker.loop, 0);
    ck_assert_ptr_null(f.broker.dirs->items[0]->checkpoint_job);
    ck_assert(!sim_disk_struck(f.disk));
    fixture_stop(&f);
}
END_TEST

START_TEST(a_scan_that_is_due_after_the_close_does_not_start)
{
    struct replica_fixture f;
    fixture_make(&f, FIXTURE_OTHER, NULL);
    broker_replicas_start(&f.broker);
    broker_replicas_close(&f.broker);
    net_timer_set(&f.broker.replicas->reopen_timer, 0);
    net_loop_step(f.broker.loop, 0);
    net_work_queue_free(f.broker.replicas->queue); /* completes a scan */
    f.broker.replicas->queue = NULL;
    ck_assert(!f.broker.replicas->scanned);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_broker_begins_when_there_are_descriptors_to_look_at_its_disk)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_make(&f, FIXTURE_ME, NULL);
    fixture_begin(&f, 2);
    ck_assert(sim_disk_struck(f.disk));
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    fixture_stop(&f);
}
END_TEST

/* ---- an aborted transaction on a full disk ---- */

static const struct replica_marker abort_marker = {.producer_id = FIXTURE_PRODUCER};

/* A record of the transaction, or its end. */
static struct slice txn_batch(struct buf *out, bool aborts)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL |
                                                         (aborts ? WIRE_BATCH_CONTROL : 0)};
    options.producer_id = FIXTURE_PRODUCER;
    options.producer_epoch = 0;
    options.base_sequence = aborts ? -1 : 0;
    struct buf key = {0};
    struct buf value = {0};
    wire_control_key_encode(WIRE_CONTROL_ABORT, &key);
    wire_txn_marker_encode(0, &value);
    struct wire_record record = {
        .timestamp = 1000, .key = buf_slice(&key), .value = buf_slice(&value)};
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder, &record);
    struct slice batch = wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
    return batch;
}

static void count_one(void *arg, const struct store_aborted_txn *txn)
{
    ck_assert_int_eq(txn->producer_id, FIXTURE_PRODUCER);
    ck_assert_int_eq(txn->first_offset, 0);
    ck_assert_int_eq(txn->last_offset, 1);
    ck_assert_int_eq(txn->last_stable_offset, 2);
    (*(int *)arg)++;
}

static int aborted(const struct replica_fixture *f)
{
    int count = 0;
    ck_assert_int_eq(store_log_aborted(f->r->log, 0, 10, count_one, &count), ERR_NONE);
    return count;
}

START_TEST(a_marker_waits_for_room_to_tell_readers_of_it)
{
    struct replica_fixture f;
    struct buf bytes = {0};
    int64_t end;
    fixture_start(&f, FIXTURE_ME, NULL);
    struct replica_append data = {.batches = txn_batch(&bytes, false),
                                  .acks = 1,
                                  .kind = REPLICA_APPEND_CLIENT,
                                  .guard = PRODUCER_GUARD_ANY};
    ck_assert_int_eq(append_and_wait(f.r, &data), ERR_NONE);
    /* There is room for the marker, and then for nothing. */
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 1, ERR_NO_SPACE, SIM_FOR_EVER);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(append_marker_and_wait(f.r, &abort_marker, &end), ERR_KAFKA_STORAGE_ERROR);
        ck_assert(sim_disk_struck(f.disk));
        ck_assert(replica_is_online(f.r));
        ck_assert_int_eq(store_log_end_offset(f.r->log), 1);
        ck_assert_int_eq(producers_first_unstable(&f.r->producers), 0);
        sim_disk_set_rule(f.disk, SIM_OP_WRITE, 1, ERR_NO_SPACE, SIM_FOR_EVER);
    }
    sim_disk_heal(f.disk);
    ck_assert_int_eq(append_marker_and_wait(f.r, &abort_marker, &end), ERR_NONE);
    ck_assert_int_eq(end, 2);
    ck_assert_int_eq(aborted(&f), 1);
    fixture_settle(&f);
    buf_fini(&bytes);
    fixture_stop(&f);
}
END_TEST

static void replicate_txn(struct replica_fixture *f, int64_t from)
{
    struct buf all = {0};
    for (int64_t offset = from; offset < 2; offset++) {
        struct buf bytes = {0};
        struct slice batch = txn_batch(&bytes, offset == 1);
        wire_batch_stamp((uint8_t *)(uintptr_t)batch.data, offset, FIXTURE_EPOCH);
        buf_put(&all, batch.data, batch.len);
        buf_fini(&bytes);
    }
    struct wire_fetch_response_responses_partitions answer;
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = buf_slice(&all);
    answer.high_watermark = 2;
    answer.log_start_offset = 0;
    fixture_answer(f, &answer);
    buf_fini(&all);
}

START_TEST(a_follower_takes_no_damaged_batch)
{
    struct replica_fixture f;
    struct buf bytes = {0};
    struct wire_fetch_response_responses_partitions answer;
    struct wire_fetch_response_responses topic = {.partitions = &answer, .partitions_count = 1};
    struct wire_fetch_response response = {.responses = &topic, .responses_count = 1};
    fixture_start(&f, FIXTURE_OTHER, NULL);
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = txn_batch(&bytes, false);
    wire_batch_stamp(bytes.data, 0, FIXTURE_EPOCH);
    ck_assert(fetch_response_has_good_crcs(&response));
    bytes.data[bytes.len - 2] ^= 1;
    ck_assert(!fetch_response_has_good_crcs(&response));
    fixture_answer(&f, &answer);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
    ck_assert(replica_is_online(f.r));
    buf_fini(&bytes);
    fixture_stop(&f);
}
END_TEST

/* The leader sends a batch of one record for each epoch, from the follower's log end on. */
static void replicate_epochs(struct replica_fixture *f, const int32_t *epochs, int count)
{
    struct buf bytes = {0};
    struct wire_fetch_response_responses_partitions response;
    for (int i = 0; i < count; i++) {
        struct batch_spec spec = {f->r->part.log_end_offset + i, 1, epochs[i], 1000, 1};
        batch_put(&bytes, &spec);
    }
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.records = buf_slice(&bytes);
    fixture_answer(f, &response);
    buf_fini(&bytes);
}

/* A leader that becomes a follower truncates and rewrites a file that it is still sending. -1 is
 * the epoch of batches that were converted from an old message format. */
static const struct {
    int32_t in_log[2];
    int32_t sent[3];
    bool accepted;
} EPOCHS[] = {
    {{0, 0}, {2, 1, 1}, false},  {{0, 0}, {2, -1, 1}, false}, {{1, 2}, {1, 1, 1}, false},
    {{2, -1}, {1, 2, 2}, false}, {{1, 2}, {2, 2, 3}, true},   {{-1, -1}, {-1, 0, 1}, true},
    {{1, 2}, {-1, -1, 2}, true},
};

START_TEST(a_follower_refuses_leader_epochs_that_fall)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    replicate_epochs(&f, EPOCHS[_i].in_log, 2);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2);
    replicate_epochs(&f, EPOCHS[_i].sent, 3);
    ck_assert_int_eq(store_log_end_offset(f.r->log), EPOCHS[_i].accepted ? 5 : 2);
    fixture_stop(&f);
}
END_TEST

/* The response ends inside of the last message, which has the offsets 18 to 23. */
START_TEST(a_follower_checks_messages_of_old_formats)
{
    struct replica_fixture f;
    struct buf old = {0};
    struct wire_fetch_response_responses_partitions response;
    bool damaged = _i == 1;
    const char *path = "tests/unit/store/fixtures/old-formats/v0-0/00000000000000000000.log";
    ck_assert_int_eq(store_fs_read_file(store_fs_posix(), path, 1 << 20, &old), ERR_NONE);
    fixture_start(&f, FIXTURE_OTHER, NULL);
    old.data[100] ^= damaged;
    wire_init(&wire_msg_fetch_response_responses_partitions, &response);
    response.records = slice_of(old.data, old.len - 1);
    fixture_answer(&f, &response);
    ck_assert_int_eq(store_log_end_offset(f.r->log), damaged ? 0 : 18);
    buf_fini(&old);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_follower_asks_for_a_marker_again_that_it_has_no_room_for)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_OTHER, NULL);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 1, ERR_NO_SPACE, SIM_FOR_EVER);
    replicate_txn(&f, 0);
    ck_assert(sim_disk_struck(f.disk));
    ck_assert(replica_is_online(f.r));
    ck_assert_int_eq(f.r->part.log_end_offset, 1); /* what came before the marker stays */
    ck_assert_int_eq(store_log_end_offset(f.r->log), 1);
    sim_disk_heal(f.disk);
    struct fetch_partition *p = f.r->fetcher_state;
    FIXTURE_UNTIL(&f, fetch_partition_may_ask(p));
    replicate_txn(&f, 1);
    ck_assert_int_eq(f.r->part.log_end_offset, 2);
    ck_assert_int_eq(aborted(&f), 1);
    fixture_stop(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replica_faults");
    TCase *tc = tcase_create("faults");
    tcase_add_test(tc, a_record_is_stored_once_when_its_flush_has_to_wait);
    tcase_add_test(tc, a_follower_goes_on_when_a_flush_has_to_wait);
    tcase_add_test(tc, what_the_leader_deleted_is_gone_before_more_counts);
    tcase_add_test(tc, a_follower_of_deleted_records_begins_with_the_leaders_batch);
    tcase_add_loop_test(tc, a_follower_drops_its_log_only_for_a_gap_that_it_still_has, 0, 2);
    tcase_add_test(tc, a_broker_that_stops_in_a_cut_writes_nothing_wrong_down);
    tcase_add_loop_test(tc, a_checkpoint_that_is_due_after_the_close_is_not_written, 0, 2);
    tcase_add_test(tc, a_scan_that_is_due_after_the_close_does_not_start);
    tcase_add_test(tc, a_broker_begins_when_there_are_descriptors_to_look_at_its_disk);
    tcase_add_test(tc, a_marker_waits_for_room_to_tell_readers_of_it);
    tcase_add_test(tc, a_follower_takes_no_damaged_batch);
    tcase_add_loop_test(tc, a_follower_refuses_leader_epochs_that_fall, 0, ARRAY_LEN(EPOCHS));
    tcase_add_loop_test(tc, a_follower_checks_messages_of_old_formats, 0, 2);
    tcase_add_test(tc, a_follower_asks_for_a_marker_again_that_it_has_no_room_for);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
