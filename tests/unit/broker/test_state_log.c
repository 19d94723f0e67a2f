/* The logs of coordinators: all of it is read, or nobody serves from it. */
#include <stdlib.h>

#include "base/crc32c.h"
#include "broker/coordinator/groups.h"
#include "broker/coordinator/state_log.h"
#include "broker/coordinator/state_records.h"
#include "broker/coordinator/txns.h"
#include "broker/link/producer_ids.h"
#include "broker/repair/repair.h"
#include "tests/unit/broker/test_replica_fixture.h"

static enum err ignore_record(void *arg, const struct wire_batch *batch,
                              const struct wire_record *record)
{
    (void)arg;
    (void)batch;
    (void)record;
    return ERR_NONE;
}

static void note_loaded(void *arg)
{
    *(bool *)arg = true;
}

/* It led before, too, and has records of then whose flush is under way. */
START_TEST(a_coordinator_elected_anew_reads_all_that_is_in_its_log)
{
    struct replica_fixture f;
    struct state_log log;
    struct state_log_owner owner = {.replay = ignore_record, .loaded = note_loaded};
    struct partition_effects effects;
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, "log.flush.interval.messages=1");
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    ck_assert_int_eq(f.r->part.log_end_offset, 0);
    struct partition_state next = f.r->part.state;
    next.leader_epoch++;
    next.partition_epoch++;
    ck_assert_int_eq(partition_apply(&f.r->part, &next, 0, &effects), PARTITION_CHANGE_NEW_LEADER);
    state_log_open(&log, f.r, &owner);
    ck_assert_int_eq(log.load_end, 3);
    state_log_close(&log);
    fixture_settle(&f);
    fixture_stop(&f);
}
END_TEST

static void note_failed(void *arg, const char *what)
{
    (void)what;
    *(bool *)arg = true;
}

/* Somebody else has to lead: clients would be told for ever that it is loading. */
START_TEST(a_coordinator_that_cannot_read_gives_its_disk_up)
{
    struct replica_fixture f;
    struct state_log log;
    bool loaded = false;
    bool failed = false;
    struct state_log_owner owner = {.replay = ignore_record, .loaded = note_loaded, .arg = &loaded};
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, NULL);
    f.broker.failed = note_failed;
    f.broker.failed_arg = &failed;
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    f.r->part.high_watermark = 3;
    f.r->part.epoch_start_offset = 3;
    state_log_open(&log, f.r, &owner);
    f.broker.metadata_dir = "/data";
    broker_repairs_start(&f.broker);
    sim_disk_set_rule(f.disk, SIM_OP_READ, 0, ERR_IO, SIM_FOR_EVER);
    FIXTURE_UNTIL(&f, failed);
    ck_assert(sim_disk_struck(f.disk));
    ck_assert(failed);
    ck_assert(!loaded);
    broker_repairs_stop(&f.broker);
    state_log_close(&log);
    fixture_stop(&f);
}
END_TEST

START_TEST(a_batch_that_fails_its_crc_is_not_loaded)
{
    struct buf bytes = {0};
    struct state_records records;
    struct slice batch = fixture_batch(&bytes, 0, 3);
    bytes.data[bytes.len - 2] ^= 1; /* in the last value */
    ck_assert_int_eq(state_records_read(&records, batch, 0, -1), ERR_CORRUPT_MESSAGE);
    state_records_fini(&records);
    buf_fini(&bytes);
}
END_TEST

/* ---- appends ---- */

static struct {
    struct replica_fixture f;
    struct state_log log;
    enum err results[2]; /* by append id */
    int reported;
} writing;

static void note_append(void *arg, uint64_t append_id, enum err e)
{
    (void)arg;
    writing.results[append_id] = e;
    writing.reported++;
}

static void queue_append(uint64_t id)
{
    struct buf bytes = {0};
    fixture_batch(&bytes, 0, 1);
    ck_assert_int_eq(state_log_append(&writing.log, id, &bytes), ERR_NONE);
}

static void start_writing(void)
{
    static bool loaded;
    struct state_log_owner owner = {
        .replay = ignore_record, .loaded = note_loaded, .append_done = note_append, .arg = &loaded};
    fixture_start(&writing.f, FIXTURE_ME, NULL);
    writing.f.r->part.state.isr_count = 1;
    writing.reported = 0;
    state_log_open(&writing.log, writing.f.r, &owner);
}

START_TEST(an_append_that_a_full_disk_refuses_is_reported_later)
{
    start_writing();
    sim_disk_set_rule(writing.f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    queue_append(0);
    ck_assert_int_eq(writing.reported, 0);
    wait_for_writes(writing.f.r);
    queue_append(1);
    wait_for_writes(writing.f.r);
    ck_assert_int_eq(writing.reported, 2);
    ck_assert_int_eq(writing.results[0], ERR_KAFKA_STORAGE_ERROR);
    ck_assert_int_eq(writing.results[1], ERR_NONE);
    state_log_close(&writing.log);
    fixture_stop(&writing.f);
}
END_TEST

/* The coordinator of the next epoch has loaded the log without it. */
START_TEST(an_append_of_an_earlier_epoch_is_neither_written_nor_reported)
{
    start_writing();
    queue_append(0);
    state_log_close(&writing.log);
    writing.f.r->part.state.leader_epoch++;
    wait_for_writes(writing.f.r);
    ck_assert_int_eq(writing.reported, 0);
    ck_assert_int_eq(store_log_end_offset(writing.f.r->log), 0);
    fixture_stop(&writing.f);
}
END_TEST

/* Its coordinator would wait for it for ever. */
START_TEST(an_append_of_a_log_that_outlives_its_epoch_is_written)
{
    start_writing();
    writing.log.owner.outlives_epoch = true;
    queue_append(0);
    writing.f.r->part.state.leader_epoch++;
    wait_for_writes(writing.f.r);
    ck_assert_int_eq(writing.reported, 1);
    ck_assert_int_eq(writing.results[0], ERR_NONE);
    state_log_close(&writing.log);
    fixture_stop(&writing.f);
}
END_TEST

/* ---- a leader that is deposed and elected again during one write ---- */

static void elect(struct broker *broker, int32_t leader, int32_t epoch)
{
    static const int32_t replicas[] = {FIXTURE_ME, FIXTURE_OTHER};
    const struct uuid dirs[] = {fixture_dir, {9, 9000}};
    struct metadata_record partition = {.type = METADATA_RECORD_PARTITION,
                                        .partition = {.topic_id = fixture_topic,
                                                      .replicas = {replicas, 2},
                                                      .isr = {replicas, 2},
                                                      .leader = leader,
                                                      .leader_epoch = epoch,
                                                      .partition_epoch = epoch,
                                                      .directories = {dirs, 2}}};
    const struct metadata_image *before = broker->image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    ck_assert_int_eq(metadata_delta_replay(delta, epoch, &partition), ERR_NONE);
    broker->image = metadata_delta_finish(delta);
    broker_replicas_apply(broker, before, broker->image);
    metadata_image_unref(before);
}

static void hold_queue(struct replica_op *op, struct replica *r)
{
    (void)op;
    (void)r;
}

static void depose_and_elect_during_write(struct replica_fixture *f)
{
    static const struct replica_op_type slow_write = {.start = hold_queue};
    struct replica_op op;
    replica_op_init(&op, &slow_write);
    replica_queue_add(f->r, &op);
    elect(&f->broker, FIXTURE_OTHER, FIXTURE_EPOCH + 1);
    elect(&f->broker, FIXTURE_ME, FIXTURE_EPOCH + 2);
    replica_queue_remove(f->r, &op);
    FIXTURE_UNTIL(f, f->r->part.state.leader_epoch == FIXTURE_EPOCH + 2);
}

/* The fixture's replica stands in for a partition of the offsets topic. */
static void tell_groups(struct broker *broker, enum broker_news news, struct replica *r)
{
    broker_news(broker, news, r);
    if (news == BROKER_NEWS_LEADS) {
        broker_groups_elected(broker->groups, r);
    } else if (news == BROKER_NEWS_STOPS) {
        broker_groups_resigned(broker->groups, r->index);
    }
}

/* Otherwise it would be loading for ever. */
START_TEST(a_load_of_groups_that_was_cut_off_begins_again)
{
    struct replica_fixture f;
    int64_t offset;
    fixture_start(&f, FIXTURE_ME, NULL);
    ck_assert_int_eq(fixture_produce(&f, 0, 3, &offset), ERR_NONE);
    f.broker.groups = broker_groups_new(&f.broker);
    f.broker.tell = tell_groups;
    broker_groups_elected(f.broker.groups, f.r);
    ck_assert(!list_empty(&f.r->waiting.acks));
    depose_and_elect_during_write(&f);
    ck_assert_int_eq(broker_groups_count(f.broker.groups), 1);
    ck_assert(!list_empty(&f.r->waiting.acks));
    f.broker.tell = broker_news;
    broker_groups_free(f.broker.groups);
    fixture_stop(&f);
}
END_TEST

/* The batch is in the log, and only a new load tells its owner so. */
START_TEST(a_log_notes_that_an_append_was_cut_off)
{
    start_writing();
    writing.f.r->part.state.isr_count = 2;
    queue_append(0);
    wait_for_writes(writing.f.r);
    ck_assert(!writing.log.was_cut_off);
    depose_and_elect_during_write(&writing.f);
    ck_assert_int_eq(store_log_end_offset(writing.f.r->log), 1);
    ck_assert_int_eq(writing.reported, 0);
    ck_assert(writing.log.was_cut_off);
    state_log_close(&writing.log);
    fixture_stop(&writing.f);
}
END_TEST

/* ---- a batch that cannot be read, on a disk that can ---- */

/* It says that it is compressed, and is not. */
static void append_unreadable(struct replica_fixture *f)
{
    enum { ATTRIBUTES_AT = 22 /* their lower byte */ };
    struct buf bytes = {0};
    struct replica_append append = {
        .kind = REPLICA_APPEND_COORDINATOR, .batches = fixture_batch(&bytes, 0, 3), .acks = 1};
    bytes.data[ATTRIBUTES_AT] |= WIRE_COMPRESSION_GZIP;
    store_u32(bytes.data + WIRE_BATCH_CRC_FROM - sizeof(uint32_t),
              crc32c(0, bytes.data + WIRE_BATCH_CRC_FROM, bytes.len - WIRE_BATCH_CRC_FROM));
    f->broker.metadata_dir = "/data";
    broker_repairs_start(&f->broker); /* which finds nothing to repair */
    ck_assert_int_eq(append_and_wait(f->r, &append), ERR_NONE);
    buf_fini(&bytes);
    f->r->part.high_watermark = 3;
    f->r->part.epoch_start_offset = 3;
}

/* Offsets and transactions in there would be forgotten. */
START_TEST(groups_are_not_served_without_a_batch_of_their_log)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_ME, NULL);
    append_unreadable(&f);
    struct broker_groups *groups = broker_groups_new(&f.broker);
    broker_groups_elected(groups, f.r);
    ck_assert_int_eq(broker_groups_count(groups), 1);
    FIXTURE_UNTIL(&f, broker_groups_count(groups) == 0);
    ck_assert_int_eq(broker_groups_count(groups), 0);
    ck_assert(replica_is_online(f.r));
    broker_groups_free(groups);
    broker_repairs_stop(&f.broker);
    fixture_stop(&f);
}
END_TEST

static bool has_txns(struct broker_txns *txns)
{
    size_t at = 0;
    return broker_txns_next(txns, &at) != NULL;
}

/* Every transactional id then maps to partition 0, which the fixture's replica stands in for. */
static void add_state_topic(struct broker *broker)
{
    static const struct uuid id = {8, 8000};
    static const int32_t replicas[] = {FIXTURE_ME};
    struct metadata_record topic = {.type = METADATA_RECORD_TOPIC,
                                    .topic = {slice_str(TXN_TOPIC), id}};
    struct metadata_record partition = {
        .type = METADATA_RECORD_PARTITION,
        .partition = {
            .topic_id = id, .replicas = {replicas, 1}, .isr = {replicas, 1}, .leader = FIXTURE_ME}};
    struct metadata_delta *delta = metadata_delta_begin(broker->image);
    ck_assert_int_eq(metadata_delta_replay(delta, 2, &topic), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, 3, &partition), ERR_NONE);
    metadata_image_unref(broker->image);
    broker->image = metadata_delta_finish(delta);
}

struct init_call {
    struct txn_token token;
    enum err error;
};

static void on_init(struct txn_token *token, const struct txn_reply *reply)
{
    ((struct init_call *)token)->error = reply->error;
}

static enum err init_producer_id(struct broker_txns *txns)
{
    struct init_call call = {.token = {on_init}, .error = ERR_TIMED_OUT};
    broker_txns_submit(txns, txn_shard_init,
                       &(struct txn_request){.token = &call.token,
                                             .id = slice_str("writer"),
                                             .producer_id = -1,
                                             .producer_epoch = -1,
                                             .timeout_ms = 1000});
    return call.error;
}

START_TEST(transactions_are_not_served_without_a_batch_of_their_log)
{
    struct replica_fixture f;
    fixture_start(&f, FIXTURE_ME, NULL);
    append_unreadable(&f);
    f.broker.producer_ids = broker_producer_ids_new(&f.broker);
    add_state_topic(&f.broker);
    struct broker_txns *txns = f.broker.txns = broker_txns_new(&f.broker);
    broker_txns_elected(txns, f.r);
    ck_assert_int_eq(init_producer_id(txns), ERR_COORDINATOR_LOAD_IN_PROGRESS);
    FIXTURE_UNTIL(&f, !has_txns(txns));
    ck_assert(!has_txns(txns));
    ck_assert_int_eq(init_producer_id(txns), ERR_NOT_COORDINATOR);
    ck_assert(replica_is_online(f.r));
    broker_txns_free(txns);
    broker_repairs_stop(&f.broker);
    broker_producer_ids_free(f.broker.producer_ids);
    fixture_stop(&f);
}
END_TEST

/* ---- many logs at once ---- */

static void count_loaded(void *arg)
{
    ++*(int *)arg;
}

/* One log is closed while it has a piece. The last one is small. */
START_TEST(large_logs_wait_for_one_another_and_small_ones_do_not)
{
    enum { LOGS = 5, RECORDS = 10000, LIMIT = 16 << 20 };
    struct replica_fixture f;
    struct state_log logs[LOGS];
    int loaded = 0;
    int64_t bytes = LIMIT; /* of other logs, so that one piece reaches the limit */
    int64_t offset;
    struct state_log_owner owner = {
        .replay = ignore_record, .loaded = count_loaded, .arg = &loaded, .loading_bytes = &bytes};
    fixture_start(&f, FIXTURE_ME, NULL);
    ck_assert_int_eq(fixture_produce(&f, 0, 1, &offset), ERR_NONE);
    ck_assert_int_eq(fixture_produce(&f, 1, RECORDS, &offset), ERR_NONE);
    f.r->part.high_watermark = f.r->part.epoch_start_offset = RECORDS + 1;
    for (int i = 0; i < LOGS; i++) {
        state_log_open(&logs[i], f.r, &owner);
    }
    logs[LOGS - 1].load_end = 1;
    bytes++;
    FIXTURE_UNTIL(&f, loaded == 1);
    ck_assert_int_eq(bytes--, LIMIT + 1);
    FIXTURE_UNTIL(&f, bytes > LIMIT);
    ck_assert_int_eq(bytes, LIMIT + store_log_size(f.r->log));
    int holder = 0;
    while (logs[holder].piece == NULL && logs[holder].ready == NULL) {
        holder++;
    }
    state_log_close(&logs[holder]);
    FIXTURE_UNTIL(&f, loaded == LOGS - 1);
    ck_assert_int_eq(bytes, LIMIT);
    for (int i = 0; i < LOGS; i++) {
        state_log_close(&logs[i]);
    }
    fixture_stop(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("state_log");
    TCase *tc = tcase_create("loading");
    tcase_add_test(tc, a_coordinator_elected_anew_reads_all_that_is_in_its_log);
    tcase_add_test(tc, a_coordinator_that_cannot_read_gives_its_disk_up);
    tcase_add_test(tc, a_batch_that_fails_its_crc_is_not_loaded);
    tcase_add_test(tc, groups_are_not_served_without_a_batch_of_their_log);
    tcase_add_test(tc, transactions_are_not_served_without_a_batch_of_their_log);
    tcase_add_test(tc, an_append_that_a_full_disk_refuses_is_reported_later);
    tcase_add_test(tc, an_append_of_an_earlier_epoch_is_neither_written_nor_reported);
    tcase_add_test(tc, an_append_of_a_log_that_outlives_its_epoch_is_written);
    tcase_add_test(tc, a_load_of_groups_that_was_cut_off_begins_again);
    tcase_add_test(tc, a_log_notes_that_an_append_was_cut_off);
    tcase_add_test(tc, large_logs_wait_for_one_another_and_small_ones_do_not);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
