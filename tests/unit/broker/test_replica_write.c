/* A replica while a thread writes to it. */
#include <semaphore.h>
#include <stdatomic.h>

#include "broker/link/assign.h"
#include "broker/replica/log/job.h"
#include "broker/replica/move/private.h"
#include "broker/replica/log/submit.h"
#include "broker/replica/log/txn.h"
#include "store/snapshot.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { RECORDS = 3, TURNS_MAX = 1000, SENT_MAX = 100 };

struct sent {
    struct replica_submission submission;
    struct buf bytes;
    int told;
    enum err e;
};

static struct replica_fixture f;
static struct net_bulk every_write = {.count = 1, .always = true};
static struct sent sent[SENT_MAX];
static int sent_count;

/* A disk whose next write stands still until the test lets it go. */
static struct {
    struct store_fs_ops ops;
    const struct store_fs_ops *real;
    atomic_bool holds;
    sem_t entered;
    sem_t released;
} gate;

static enum err gated_pwritev(void *state, int fd, const struct slice *parts, size_t count,
                              uint64_t offset)
{
    if (atomic_exchange(&gate.holds, false)) {
        sem_post(&gate.entered);
        sem_wait(&gate.released);
    }
    return gate.real->pwritev(state, fd, parts, count, offset);
}

static void begin(void)
{
    fixture_begin(&f, 0);
    struct store_fs *fs = (struct store_fs *)(uintptr_t)f.broker.fs;
    gate.real = fs->ops;
    gate.ops = *fs->ops;
    gate.ops.pwritev = gated_pwritev;
    fs->ops = &gate.ops;
    sem_init(&gate.entered, 0, 0);
    sem_init(&gate.released, 0, 0);
    f.broker.bulk = &every_write;
    replica_writes_start(f.r->dir);
    sent_count = 0;
}

static void start(int32_t leader)
{
    fixture_make(&f, leader, NULL);
    begin();
}

/* However it ends, everybody has been told, and once. */
static void stop(void)
{
    fixture_stop(&f);
    for (int i = 0; i < sent_count; i++) {
        ck_assert_int_eq(sent[i].told, 1);
        buf_fini(&sent[i].bytes);
    }
}

static void on_done(struct replica_submission *submission, struct replica *r, enum err e)
{
    (void)r;
    struct sent *s = container_of(submission, struct sent, submission);
    s->told++;
    s->e = e;
}

static struct sent *submit(int32_t sequence)
{
    struct sent *s = &sent[sent_count++];
    *s = (struct sent){.submission.done = on_done};
    s->submission.append = (struct replica_append){
        .batches = fixture_batch(&s->bytes, sequence, RECORDS), .acks = 1, .from_client = true};
    replica_submit(f.r, &s->submission);
    return s;
}

static void expect(const struct sent *s, enum err e, int64_t base_offset)
{
    for (int turns = 0; turns < TURNS_MAX && s->told == 0; turns++) {
        net_loop_step(f.broker.loop, 10);
    }
    ck_assert_int_eq(s->told, 1);
    ck_assert_int_eq(s->e, e);
    ck_assert(e != ERR_NONE || s->submission.append.base_offset == base_offset);
}

static void publish(const struct metadata_record *records, int count)
{
    const struct metadata_image *before = f.broker.image;
    struct metadata_delta *delta = metadata_delta_begin(before);
    for (int i = 0; i < count; i++) {
        int64_t offset = metadata_image_offset(before) + 2 + i;
        ck_assert_int_eq(metadata_delta_replay(delta, offset, &records[i]), ERR_NONE);
    }
    f.broker.image = metadata_delta_finish(delta);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
}

static struct metadata_record no_change(void)
{
    return (struct metadata_record){.type = METADATA_RECORD_PARTITION_CHANGE,
                                    .partition_change =
                                        METADATA_PARTITION_CHANGE(fixture_topic, 0)};
}

static void change_leader(int32_t leader)
{
    struct metadata_record change = no_change();
    change.partition_change.leader = leader;
    publish(&change, 1);
}

static void stand_still(void *arg)
{
    (void)arg;
    sem_wait(&gate.released);
}

/* All threads of the queue are busy until release_threads(). */
static void occupy_threads(struct net_work_queue *queue)
{
    for (int i = 0; i < settings_int(f.settings, "num.io.threads"); i++) {
        net_work_on(queue, stand_still, NULL, NULL);
    }
}

static void release_threads(void)
{
    for (int i = 0; i < settings_int(f.settings, "num.io.threads"); i++) {
        sem_post(&gate.released);
    }
}

/* ---- the leader ---- */

START_TEST(the_loop_goes_on_while_the_disk_stands_still)
{
    start(FIXTURE_ME);
    gate.holds = true;
    struct sent *first = submit(0);
    sem_wait(&gate.entered);
    struct sent *second = submit(RECORDS);
    net_loop_step(f.broker.loop, 0);
    ck_assert_int_eq(first->told + second->told, 0);
    ck_assert_int_eq(f.r->part.log_end_offset, 0);
    sem_post(&gate.released);
    expect(first, ERR_NONE, 0);
    expect(second, ERR_NONE, RECORDS);
    ck_assert_int_eq(f.r->part.log_end_offset, 2 * RECORDS);
    stop();
}
END_TEST

/* Turns the loop until the condition holds. */
#define UNTIL(condition) \
    for (int turns_ = 0; !(condition); turns_++) { \
        ck_assert_int_lt(turns_, TURNS_MAX); \
        net_loop_step(f.broker.loop, 100); \
    }

/* A thread is in the middle of it until the gate is released. */
static struct sent *submit_held(int32_t sequence)
{
    gate.holds = true;
    struct sent *s = submit(sequence);
    sem_wait(&gate.entered);
    return s;
}

START_TEST(a_write_that_hangs_is_found_and_not_waited_for)
{
    start(FIXTURE_ME);
    struct sent *s = submit_held(0);
    ck_assert(!replica_writes_are_stalled(&f.broker));
    UNTIL(replica_writes_are_stalled(&f.broker));
    ck_assert_int_eq(s->told, 0);
    sem_post(&gate.released);
    expect(s, ERR_NONE, 0);
    UNTIL(!replica_writes_are_stalled(&f.broker));
    stop();
}
END_TEST

START_TEST(each_is_checked_against_all_before_it)
{
    start(FIXTURE_ME);
    struct sent *first = submit(0);
    struct sent *retry = submit(0);
    struct sent *early = submit(2 * RECORDS);
    struct sent *second = submit(RECORDS);
    expect(first, ERR_NONE, 0);
    expect(retry, ERR_NONE, 0);
    expect(early, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
    expect(second, ERR_NONE, RECORDS);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
    stop();
}
END_TEST

START_TEST(a_long_line_is_taken_bit_by_bit_and_in_order)
{
    start(FIXTURE_ME);
    submit(0);
    for (int i = 1; i < SENT_MAX - 1; i++) {
        submit(i * RECORDS);
    }
    replica_writes_stop(f.r->dir); /* the others are the loop's */
    expect(&sent[1], ERR_NONE, RECORDS);
    ck_assert_int_eq(sent[SENT_MAX - 2].told, 0);
    submit((SENT_MAX - 1) * RECORDS);
    for (int i = 0; i < SENT_MAX; i++) {
        expect(&sent[i], ERR_NONE, i * RECORDS);
    }
    stop();
}
END_TEST

START_TEST(a_full_disk_leaves_no_hole_in_a_producer_s_sequence)
{
    start(FIXTURE_ME);
    expect(submit(0), ERR_NONE, 0);
    fault_fs_fail(f.disk, FAULT_WRITE, 0, ERR_NO_SPACE, 1);
    struct sent *refused = submit(RECORDS);
    struct sent *next = submit(2 * RECORDS);
    expect(refused, ERR_KAFKA_STORAGE_ERROR, -1);
    expect(next, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
    expect(submit(RECORDS), ERR_NONE, RECORDS);
    stop();
}
END_TEST

static void on_marker_turn(struct replica_submission *submission, struct replica *r, enum err e)
{
    struct replica_marker fence = {.producer_id = FIXTURE_PRODUCER, .producer_epoch = 1};
    int64_t end = 0;
    ck_assert_int_eq(e, ERR_NONE);
    on_done(submission, r, replica_append_marker(r, &fence, &end));
    submission->append.base_offset = end - 1;
}

START_TEST(a_marker_waits_for_its_turn_and_the_loop_does_not)
{
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    struct sent *marker = &sent[sent_count++];
    *marker = (struct sent){.submission = {.turn_only = true, .done = on_marker_turn}};
    replica_submit(f.r, &marker->submission);
    struct sent *fenced = submit(RECORDS);
    ck_assert_int_eq(marker->told, 0);
    sem_post(&gate.released);
    expect(written, ERR_NONE, 0);
    expect(marker, ERR_NONE, RECORDS);
    expect(fenced, ERR_INVALID_PRODUCER_EPOCH, -1);
    stop();
}
END_TEST

START_TEST(another_isr_does_not_wait_for_a_write)
{
    static const int32_t alone[] = {FIXTURE_ME};
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    struct metadata_record change = no_change();
    change.partition_change.has_isr = true;
    change.partition_change.isr = (struct metadata_ids){alone, 1};
    publish(&change, 1);
    ck_assert_int_eq(f.r->part.state.isr_count, 1);
    sem_post(&gate.released);
    expect(written, ERR_NONE, 0);
    stop();
}
END_TEST

START_TEST(a_leader_follows_when_its_write_has_ended_and_acknowledges_nothing)
{
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    struct sent *in_line = submit(RECORDS);
    change_leader(FIXTURE_OTHER);
    ck_assert_int_eq(in_line->e, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(submit(RECORDS)->e, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(written->told, 0);
    sem_post(&gate.released);
    expect(written, ERR_NOT_LEADER_OR_FOLLOWER, -1);
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_FOLLOWER);
    ck_assert_int_eq(f.r->part.log_end_offset, RECORDS);
    ck_assert_int_eq(store_log_latest_epoch(f.r->log), FIXTURE_EPOCH);
    stop();
}
END_TEST

START_TEST(a_new_leader_does_not_wait_for_the_backlog)
{
    start(FIXTURE_ME);
    occupy_threads(f.r->dir->write_queue);
    struct sent *queued = submit(0);
    change_leader(FIXTURE_OTHER);
    ck_assert_int_eq(queued->e, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_FOLLOWER);
    release_threads();
    replica_writes_stop(f.r->dir);
    struct store_stat segment;
    ck_assert_int_eq(store_fs_stat(f.broker.fs, "/data/t-0/00000000000000000000.log", &segment),
                     ERR_NONE);
    ck_assert_uint_eq(segment.size, 0);
    stop();
}
END_TEST

START_TEST(a_leader_that_leads_on_refuses_nobody)
{
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    struct sent *in_line = submit(RECORDS);
    change_leader(FIXTURE_ME);
    sem_post(&gate.released);
    expect(written, ERR_NONE, 0);
    expect(in_line, ERR_NONE, RECORDS);
    ck_assert_int_eq(store_log_epoch_at(f.r->log, RECORDS - 1), FIXTURE_EPOCH);
    ck_assert_int_eq(store_log_epoch_at(f.r->log, RECORDS), FIXTURE_EPOCH + 1);
    stop();
}
END_TEST

START_TEST(a_topic_is_deleted_and_created_again_during_a_write)
{
    static const int32_t me[] = {FIXTURE_ME};
    const struct uuid id = {7, 7001};
    const struct metadata_record records[] = {
        {.type = METADATA_RECORD_REMOVE_TOPIC, .remove_topic = {fixture_topic}},
        {.type = METADATA_RECORD_TOPIC, .topic = {slice_str("t"), id}},
        {.type = METADATA_RECORD_PARTITION,
         .partition = {.topic_id = id,
                       .replicas = {me, 1},
                       .isr = {me, 1},
                       .leader = FIXTURE_ME,
                       .directories = {&fixture_dir, 1}}}};
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    publish(records, ARRAY_LEN(records));
    f.r = broker_replica(&f.broker, id, 0);
    ck_assert(!f.r->job->running);
    sem_post(&gate.released);
    expect(written, ERR_NOT_LEADER_OR_FOLLOWER, -1);
    ck_assert_ptr_null(broker_replica(&f.broker, fixture_topic, 0));
    UNTIL(replica_is_online(f.r));
    expect(submit(0), ERR_NONE, 0);
    stop();
}
END_TEST

START_TEST(a_broker_that_is_freed_tells_everybody)
{
    start(FIXTURE_ME);
    submit(0);
    submit(RECORDS);
    stop();
    ck_assert_int_eq(sent[0].e, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(sent[1].e, ERR_NOT_LEADER_OR_FOLLOWER);
}
END_TEST

static void go_on_regardless(void *arg, const char *what)
{
    (void)arg;
    (void)what;
}

START_TEST(a_failed_directory_acknowledges_nothing_and_leaves_no_snapshot)
{
    struct store_snapshot snapshot;
    start(FIXTURE_ME);
    f.broker.failed = go_on_regardless;
    struct sent *written = submit(0);
    broker_dir_fail(f.r->dir, "the test says so");
    broker_replicas_close(&f.broker);
    expect(written, ERR_KAFKA_STORAGE_ERROR, -1);
    ck_assert_int_eq(store_snapshot_load(f.broker.fs, "/data/t-0", RECORDS, &snapshot), ERR_NONE);
    ck_assert_int_lt(snapshot.offset, RECORDS); /* it would not know of that batch */
    mem_free(snapshot.entries);
    stop();
}
END_TEST

START_TEST(a_directory_fails_during_a_write)
{
    start(FIXTURE_ME);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/other"), ERR_NONE);
    broker_dirs_add(&f.broker, "/other", (struct uuid){8, 8001});
    struct sent *written = submit_held(0);
    struct sent *in_line = submit(RECORDS);
    broker_dir_fail(f.r->dir, "the test says so");
    expect(in_line, ERR_KAFKA_STORAGE_ERROR, -1);
    sem_post(&gate.released);
    expect(written, ERR_KAFKA_STORAGE_ERROR, -1);
    ck_assert_ptr_null(f.r->log);
    stop();
}
END_TEST

/* They would name the failure, and the other directories are sound. */
START_TEST(a_failed_directory_holds_no_heartbeats_back)
{
    start(FIXTURE_ME);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/other"), ERR_NONE);
    broker_dirs_add(&f.broker, "/other", (struct uuid){8, 8001});
    submit_held(0);
    UNTIL(replica_writes_are_stalled(&f.broker));
    broker_dir_fail(f.r->dir, "the test says so");
    ck_assert(!replica_writes_are_stalled(&f.broker));
    sem_post(&gate.released);
    stop();
}
END_TEST

/* On a slow disk the next write begins as soon as one has ended. */
START_TEST(a_move_ends_between_two_writes)
{
    const struct uuid other = {8, 8001};
    fixture_make(&f, FIXTURE_ME, NULL);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/other"), ERR_NONE);
    broker_dirs_add(&f.broker, "/other", other);
    f.broker.epoch = -1; /* nothing is sent to a controller */
    f.broker.assign = broker_assign_new(&f.broker);
    begin();
    struct broker_dir *to = f.broker.dirs->items[1];
    struct sent *written = submit_held(0);
    struct sent *in_line = submit(RECORDS);
    ck_assert_int_eq(replica_move_to(f.r, to), ERR_NONE);
    UNTIL(f.r->move->state == MOVE_TELLING);
    const struct metadata_image *before = f.broker.image;
    f.broker.image = fixture_image_in(FIXTURE_ME, other);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    UNTIL(f.r->move->awaits_write && !f.r->move->busy);
    sem_post(&gate.released);
    UNTIL(written->told > 0);
    ck_assert_ptr_eq(f.r->dir, to);
    expect(written, ERR_NONE, 0);
    expect(in_line, ERR_NONE, RECORDS);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    stop();
}
END_TEST

static void ignore(void *arg)
{
    (void)arg;
}

/* The disk has the space: it is what was released of the reserve for the metadata log. */
START_TEST(coordinators_and_markers_leave_the_rest_of_the_reserve_alone)
{
    struct replica_marker marker = {.producer_id = FIXTURE_PRODUCER};
    int64_t offset = 0;
    start(FIXTURE_ME);
    struct broker_dir *dir = f.r->dir;
    dir->space = daemon_space_new(&(struct daemon_space_options){
        .loop = f.broker.loop, .fs = f.broker.fs, .dir = dir->path, .changed = ignore});
    daemon_space_note_failure(dir->space, 0);
    ck_assert(!daemon_space_state(dir->space).spare);
    ck_assert_int_eq(fixture_produce(&f, 0, RECORDS, &offset), ERR_KAFKA_STORAGE_ERROR);
    ck_assert_int_eq(replica_append_marker(f.r, &marker, &offset), ERR_KAFKA_STORAGE_ERROR);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
    UNTIL(!broker_dir_is_full(dir));
    ck_assert_int_eq(fixture_produce(&f, 0, RECORDS, &offset), ERR_NONE);
    broker_dirs_unwatch_space(&f.broker);
    stop();
}
END_TEST

/* ---- a follower ---- */

static struct wire_fetch_response_responses_partitions answer;
static struct buf fetched;

static struct fetch_source *fetch_first_batch(void)
{
    struct slice batch = fixture_batch(&fetched, 0, RECORDS);
    wire_batch_stamp(fetched.data, 0, FIXTURE_EPOCH);
    wire_init(&wire_msg_fetch_response_responses_partitions, &answer);
    answer.records = batch;
    answer.high_watermark = RECORDS;
    fixture_answer(&f, &answer);
    ck_assert(replica_is_writing(f.r));
    return ((struct fetch_partition *)f.r->fetcher_state)->source;
}

START_TEST(a_follower_has_what_is_written_and_no_more)
{
    start(FIXTURE_OTHER);
    struct fetch_source *source = fetch_first_batch();
    ck_assert_int_eq(f.r->part.log_end_offset, 0);
    ck_assert_int_eq(f.r->part.high_watermark, 0);
    fixture_answer(&f, &answer); /* a request that was hurried along brings the same again */
    UNTIL(source->writing == 0);
    ck_assert_int_eq(f.r->part.log_end_offset, RECORDS);
    ck_assert_int_eq(f.r->part.high_watermark, RECORDS);
    ck_assert_uint_eq(store_log_size(f.r->log), fetched.len);
    stop();
    buf_fini(&fetched);
}
END_TEST

START_TEST(a_follower_does_not_wait_behind_clients)
{
    start(FIXTURE_OTHER);
    occupy_threads(f.r->dir->write_queue);
    gate.holds = true;
    fetch_first_batch();
    sem_wait(&gate.entered); /* by a thread, as the loop does not turn */
    release_threads();
    sem_post(&gate.released);
    stop();
    buf_fini(&fetched);
}
END_TEST

START_TEST(a_follower_refuses_a_client_at_once)
{
    start(FIXTURE_OTHER);
    fetch_first_batch();
    struct sent *stray = submit(RECORDS);
    ck_assert_int_eq(stray->told, 1);
    ck_assert_int_eq(stray->e, ERR_NOT_LEADER_OR_FOLLOWER);
    stop();
    buf_fini(&fetched);
}
END_TEST

START_TEST(a_follower_leads_from_the_end_of_its_write)
{
    start(FIXTURE_OTHER);
    gate.holds = true;
    fetch_first_batch();
    sem_wait(&gate.entered);
    change_leader(FIXTURE_ME);
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_FOLLOWER);
    sem_post(&gate.released);
    UNTIL(f.r->part.role == PARTITION_ROLE_LEADER);
    ck_assert_int_eq(store_log_epoch_end(f.r->log, FIXTURE_EPOCH).end_offset, RECORDS);
    expect(submit(0), ERR_NONE, 0); /* the producer's retry is known */
    expect(submit(RECORDS), ERR_NONE, RECORDS);
    stop();
    buf_fini(&fetched);
}
END_TEST

UNIT_MAIN("replica_write", the_loop_goes_on_while_the_disk_stands_still,
          a_write_that_hangs_is_found_and_not_waited_for, each_is_checked_against_all_before_it,
          a_long_line_is_taken_bit_by_bit_and_in_order,
          a_full_disk_leaves_no_hole_in_a_producer_s_sequence,
          a_marker_waits_for_its_turn_and_the_loop_does_not, another_isr_does_not_wait_for_a_write,
          a_leader_follows_when_its_write_has_ended_and_acknowledges_nothing,
          a_new_leader_does_not_wait_for_the_backlog, a_leader_that_leads_on_refuses_nobody,
          a_topic_is_deleted_and_created_again_during_a_write, a_directory_fails_during_a_write,
          a_broker_that_is_freed_tells_everybody, a_failed_directory_holds_no_heartbeats_back,
          a_move_ends_between_two_writes,
          coordinators_and_markers_leave_the_rest_of_the_reserve_alone,
          a_failed_directory_acknowledges_nothing_and_leaves_no_snapshot,
          a_follower_has_what_is_written_and_no_more, a_follower_does_not_wait_behind_clients,
          a_follower_refuses_a_client_at_once, a_follower_leads_from_the_end_of_its_write)
