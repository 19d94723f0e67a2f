/* A replica while a thread writes to it. */
#include "tests/unit/broker/test_write_fixture.h"

/* ---- the I/O threads ---- */

/* Stands for the write of another partition. */
struct other_write {
    struct dir_write io;
    bool holds;
    int ran_as; /* its place among them, from 1; 0: it has not run */
    bool ended;
};

static atomic_int others_run;

static void begin_other(struct dir_write *write)
{
    write->bytes = write->yields ? 1 << 20 : 1;
}

static void run_other(struct dir_write *write)
{
    struct other_write *other = container_of(write, struct other_write, io);
    other->ran_as = ++others_run;
    if (other->holds) {
        sem_post(&gate.entered);
        sem_wait(&gate.released);
    }
}

static void end_other(struct dir_write *write, bool ran)
{
    struct other_write *other = container_of(write, struct other_write, io);
    ck_assert(ran == (other->ran_as > 0));
    other->ended = true;
}

static void add_other(struct other_write *other)
{
    static const struct dir_write_type type = {begin_other, run_other, end_other, NULL};
    other->io.type = &type;
    dir_io_add(f.r->dir, &other->io);
}

static void occupy_thread(struct other_write *other)
{
    *other = (struct other_write){.holds = true};
    add_other(other);
    until_held();
}

START_TEST(replication_does_not_wait_behind_clients)
{
    struct other_write first;
    struct other_write client = {0};
    struct other_write follower = {.io.urgent = true};
    start(FIXTURE_ME);
    occupy_thread(&first);
    add_other(&client);
    add_other(&follower);
    sem_post(&gate.released);
    UNTIL(client.ended && follower.ended);
    ck_assert_int_lt(follower.ran_as, client.ran_as);
    stop();
}
END_TEST

/* So neither a new leader nor the watchdog waits for a whole round on a slow disk. */
START_TEST(a_thread_returns_the_writes_behind_a_slow_one)
{
    struct other_write slow = {.holds = true};
    struct other_write behind = {0};
    start(FIXTURE_ME);
    add_other(&slow);
    add_other(&behind);
    struct sent *s = submit(0);
    until_held();
    change_leader(FIXTURE_OTHER);
    int64_t slow_ms = net_now_ms(f.broker.loop) + 100;
    UNTIL(net_now_ms(f.broker.loop) > slow_ms);
    sem_post(&gate.released);
    expect(s, ERR_NOT_LEADER_OR_FOLLOWER, -1);
    UNTIL(behind.ended && f.r->part.role == PARTITION_ROLE_FOLLOWER);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 0);
    stop();
}
END_TEST

START_TEST(the_main_loop_writes_only_while_the_disk_is_idle_and_fast)
{
    struct other_write other;
    fixture_make(&f, FIXTURE_ME, NULL);
    begin();
    expect(submit(0), ERR_NONE, 0);
    ck_assert_int_eq(gate.writes_on_loop, 1);
    occupy_thread(&other);
    expect(submit(RECORDS), ERR_NONE, RECORDS);
    int64_t slow_ms = net_now_ms(f.broker.loop) + 100;
    UNTIL(net_now_ms(f.broker.loop) > slow_ms);
    sem_post(&gate.released);
    UNTIL(other.ended);
    expect(submit(2 * RECORDS), ERR_NONE, 2 * RECORDS); /* the disk has been slow */
    ck_assert_int_eq(gate.writes_on_loop, 1);
    stop();
}
END_TEST

START_TEST(the_main_loop_does_not_write_beside_a_write_that_yields)
{
    struct other_write other = {.holds = true, .io.yields = true};
    fixture_make(&f, FIXTURE_ME, NULL);
    begin();
    add_other(&other);
    until_held();
    expect(submit(0), ERR_NONE, 0);
    ck_assert_int_eq(gate.writes_on_loop, 0);
    sem_post(&gate.released);
    UNTIL(other.ended);
    stop();
}
END_TEST

START_TEST(a_roll_and_its_snapshot_are_left_to_a_thread)
{
    fixture_make(&f, FIXTURE_ME, NULL);
    begin();
    expect(submit(0), ERR_NONE, 0);
    gate.writes_on_loop = 0;
    replica_roll(f.r, NULL);
    wait_for_writes(f.r);
    ck_assert(store_fs_exists(f.broker.fs, "/data/t-0/00000000000000000003.snapshot"));
    ck_assert_int_eq(gate.writes_on_loop, 0);
    stop();
}
END_TEST

/* ---- the leader ---- */

START_TEST(the_loop_goes_on_while_the_disk_stands_still)
{
    start(FIXTURE_ME);
    struct sent *first = submit_held(0);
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

START_TEST(a_write_that_hangs_is_found_and_not_waited_for)
{
    start(FIXTURE_ME);
    struct sent *s = submit_held(0);
    ck_assert(!disk_watchdog_worst(&f.broker).is_stalled);
    UNTIL(disk_watchdog_worst(&f.broker).is_stalled);
    ck_assert_int_eq(s->told, 0);
    sem_post(&gate.released);
    expect(s, ERR_NONE, 0);
    UNTIL(!disk_watchdog_worst(&f.broker).is_stalled);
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

START_TEST(appends_that_wait_together_are_written_together_and_in_order)
{
    start(FIXTURE_ME);
    for (int i = 0; i < SENT_MAX; i++) {
        submit(i * RECORDS);
    }
    for (int i = 0; i < SENT_MAX; i++) {
        expect(&sent[i], ERR_NONE, i * RECORDS);
    }
    ck_assert_int_le(gate.writes, SENT_MAX / 16);
    sent_count--;
    buf_fini(&sent[sent_count].bytes);
    expect(submit((SENT_MAX - 2) * RECORDS), ERR_NONE, (SENT_MAX - 2) * RECORDS); /* a retry */
    stop();
}
END_TEST

START_TEST(a_full_disk_leaves_no_hole_in_a_producer_s_sequence)
{
    start(FIXTURE_ME);
    expect(submit(0), ERR_NONE, 0);
    sim_disk_set_rule(f.disk, SIM_OP_WRITE, 0, ERR_NO_SPACE, 1);
    struct sent *refused = submit(RECORDS);
    struct sent *next = submit(2 * RECORDS);
    expect(refused, ERR_KAFKA_STORAGE_ERROR, -1);
    expect(next, ERR_KAFKA_STORAGE_ERROR, -1);
    expect(submit(2 * RECORDS), ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, -1);
    expect(submit(RECORDS), ERR_NONE, RECORDS);
    stop();
}
END_TEST

START_TEST(a_marker_waits_for_its_turn_and_the_loop_does_not)
{
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    struct sent *marker = submit_marker();
    struct sent *fenced = submit(RECORDS);
    ck_assert(replica_has_marker_queued(f.r, FIXTURE_PRODUCER));
    ck_assert(!replica_has_marker_queued(f.r, FIXTURE_PRODUCER + 1));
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
    UNTIL(f.r->part.role == PARTITION_ROLE_FOLLOWER);
    ck_assert_int_eq(f.r->part.log_end_offset, RECORDS);
    ck_assert_int_eq(store_log_latest_epoch(f.r->log), FIXTURE_EPOCH);
    stop();
}
END_TEST

START_TEST(a_new_leader_does_not_wait_for_the_backlog)
{
    struct other_write other;
    start(FIXTURE_ME);
    occupy_thread(&other);
    struct sent *queued = submit(0);
    change_leader(FIXTURE_OTHER);
    ck_assert_int_eq(queued->e, ERR_NOT_LEADER_OR_FOLLOWER);
    ck_assert_int_eq(f.r->part.role, PARTITION_ROLE_FOLLOWER);
    sem_post(&gate.released);
    UNTIL(other.ended);
    wait_for_writes(f.r);
    struct store_stat segment;
    ck_assert_int_eq(store_fs_stat(f.broker.fs, "/data/t-0/00000000000000000000.log", &segment),
                     ERR_NONE);
    ck_assert_uint_eq(segment.size, 0);
    stop();
}
END_TEST

START_TEST(a_leader_that_leads_on_refuses_no_client)
{
    start(FIXTURE_ME);
    struct sent *written = submit_held(0);
    change_leader(FIXTURE_ME);
    struct sent *marker = submit_marker();
    struct sent *in_line = submit(RECORDS);
    sem_post(&gate.released);
    expect(written, ERR_NONE, 0);
    expect(marker, ERR_NOT_LEADER_OR_FOLLOWER, -1); /* a coordinator may be loading again */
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
    UNTIL(broker_replica(&f.broker, fixture_topic, 0) == NULL);
    UNTIL(replica_is_online(f.r));
    expect(submit(0), ERR_NONE, 0);
    stop();
}
END_TEST

START_TEST(a_broker_that_is_freed_tells_everybody)
{
    start(FIXTURE_ME);
    submit_held(0);
    submit(RECORDS);
    sem_post(&gate.released);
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
    struct sent *written = submit_held(0);
    broker_dir_fail(f.r->dir, "the test says so");
    sem_post(&gate.released);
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
    UNTIL(f.r->log == NULL);
    stop();
}
END_TEST

/* Heartbeats name the failure, and the other directories are sound. */
START_TEST(a_failed_directory_does_not_count_as_stalled)
{
    start(FIXTURE_ME);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/other"), ERR_NONE);
    broker_dirs_add(&f.broker, "/other", (struct uuid){8, 8001});
    submit_held(0);
    UNTIL(disk_watchdog_worst(&f.broker).is_stalled);
    broker_dir_fail(f.r->dir, "the test says so");
    ck_assert(!disk_watchdog_worst(&f.broker).is_stalled);
    sem_post(&gate.released);
    stop();
}
END_TEST

/* ---- the end of a move ---- */

static const struct uuid other_dir = {8, 8001};

static struct broker_dir *start_with_two_dirs(void)
{
    make(FIXTURE_ME);
    ck_assert_int_eq(store_fs_mkdir(f.broker.fs, "/other"), ERR_NONE);
    broker_dirs_add(&f.broker, "/other", other_dir);
    f.broker.epoch = -1; /* nothing is sent to a controller */
    f.broker.assign = broker_assign_new(&f.broker);
    f.broker.failed = go_on_regardless;
    begin();
    return f.broker.dirs->items[1];
}

static void stop_with_two_dirs(void)
{
    broker_assign_free(f.broker.assign);
    f.broker.assign = NULL;
    stop();
}

static void move_until_swap_is_queued(struct broker_dir *to)
{
    ck_assert_int_eq(replica_move_to(f.r, to, NULL), ERR_NONE);
    UNTIL(f.r->move->state == MOVE_TELLING);
    const struct metadata_image *before = f.broker.image;
    f.broker.image = fixture_image_in(FIXTURE_ME, other_dir);
    broker_replicas_apply(&f.broker, before, f.broker.image);
    metadata_image_unref(before);
    UNTIL(replica_op_is_queued(&f.r->move->swap));
}

/* With one batch in the log; a thread is renaming the future log until the gate is released. */
static struct broker_dir *start_renaming(void)
{
    struct broker_dir *to = start_with_two_dirs();
    expect(submit(0), ERR_NONE, 0);
    gate.holds_rename = true;
    move_until_swap_is_queued(to);
    until_held();
    return to;
}

/* On a slow disk the next write begins as soon as one has ended. */
START_TEST(a_move_ends_between_two_writes)
{
    struct broker_dir *to = start_with_two_dirs();
    struct sent *written = submit_held(0);
    move_until_swap_is_queued(to);
    struct sent *behind = submit(RECORDS);
    sem_post(&gate.released);
    expect(written, ERR_NONE, 0);
    expect(behind, ERR_NONE, RECORDS);
    ck_assert_ptr_eq(f.r->dir, to);
    ck_assert_int_eq(store_log_end_offset(f.r->log), 2 * RECORDS);
    stop_with_two_dirs();
}
END_TEST

START_TEST(a_new_leader_cancels_a_waiting_swap_and_the_move_still_ends)
{
    struct broker_dir *to = start_with_two_dirs();
    submit_held(0);
    move_until_swap_is_queued(to);
    change_leader(FIXTURE_OTHER);
    sem_post(&gate.released);
    UNTIL(f.r->dir == to && f.r->part.role == PARTITION_ROLE_FOLLOWER);
    ck_assert_int_eq(store_log_end_offset(f.r->log), RECORDS);
    stop_with_two_dirs();
}
END_TEST

START_TEST(the_rename_holds_appends_back_and_cannot_be_cancelled)
{
    struct broker_dir *to = start_renaming();
    struct sent *behind = submit(RECORDS);
    ck_assert_int_eq(replica_move_to(f.r, f.r->dir, NULL), ERR_REPLICA_NOT_AVAILABLE);
    net_loop_step(f.broker.loop, 0);
    ck_assert(replica_is_online(f.r) && behind->told == 0);
    sem_post(&gate.released);
    expect(behind, ERR_NONE, RECORDS);
    ck_assert_ptr_eq(f.r->dir, to);
    stop_with_two_dirs();
}
END_TEST

START_TEST(a_topic_is_deleted_during_the_rename)
{
    struct metadata_record removal = {.type = METADATA_RECORD_REMOVE_TOPIC,
                                      .remove_topic = {fixture_topic}};
    start_renaming();
    publish(&removal, 1);
    sem_post(&gate.released);
    UNTIL(broker_replica(&f.broker, fixture_topic, 0) == NULL);
    UNTIL(!store_fs_exists(f.broker.fs, "/other/t-0") &&
          !store_fs_exists(f.broker.fs, "/data/t-0"));
    stop_with_two_dirs();
}
END_TEST

/* A restart could take either log, so neither may get records that the other lacks. */
static void fails_during_the_rename(size_t dir)
{
    start_renaming();
    struct sent *behind = submit(RECORDS);
    broker_dir_fail(f.broker.dirs->items[dir], "the test says so");
    net_loop_step(f.broker.loop, 0);
    sem_post(&gate.released);
    expect(behind, ERR_KAFKA_STORAGE_ERROR, -1);
    UNTIL(f.r->log == NULL && f.r->move == NULL);
    ck_assert(store_fs_exists(f.broker.fs, "/other/t-0"));
    stop_with_two_dirs();
}

START_TEST(the_old_directory_fails_during_the_rename)
{
    fails_during_the_rename(0);
}
END_TEST

START_TEST(the_new_directory_fails_during_the_rename)
{
    fails_during_the_rename(1);
}
END_TEST

START_TEST(a_broker_is_freed_during_the_rename)
{
    start_renaming();
    struct sent *behind = submit(RECORDS);
    sem_post(&gate.released);
    stop_with_two_dirs();
    ck_assert_int_eq(behind->e, ERR_NOT_LEADER_OR_FOLLOWER);
}
END_TEST

/* ---- a full disk ---- */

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
    ck_assert_int_eq(append_marker_and_wait(f.r, &marker, &offset), ERR_KAFKA_STORAGE_ERROR);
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
    fixture_answer_begin(&f, &answer);
    ck_assert_ptr_nonnull(replica_queue_first(f.r));
    return ((struct fetch_partition *)f.r->fetcher_state)->source;
}

START_TEST(a_follower_has_what_is_written_and_no_more)
{
    start(FIXTURE_OTHER);
    struct fetch_source *source = fetch_first_batch();
    ck_assert_int_eq(f.r->part.log_end_offset, 0);
    ck_assert_int_eq(f.r->part.high_watermark, 0);
    fixture_answer_begin(&f, &answer); /* a request that was hurried along brings the same again */
    UNTIL(source->writing == 0);
    ck_assert_int_eq(f.r->part.log_end_offset, RECORDS);
    ck_assert_int_eq(f.r->part.high_watermark, RECORDS);
    ck_assert_uint_eq(store_log_size(f.r->log), fetched.len);
    stop();
    buf_fini(&fetched);
}
END_TEST

/* It was meant for the old leader's log, and would remove records that a new leader has. */
START_TEST(a_new_epoch_cancels_a_truncation_that_waits)
{
    start(FIXTURE_OTHER);
    fixture_replicate(&f, 0, RECORDS, 0);
    gate.holds = true;
    replica_roll(f.r, NULL);
    until_held();
    ck_assert(replica_cut(f.r, 0));
    change_leader(FIXTURE_ME);
    sem_post(&gate.released);
    UNTIL(f.r->part.role == PARTITION_ROLE_LEADER);
    expect(submit(RECORDS), ERR_NONE, RECORDS);
    stop();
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
    until_held();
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

UNIT_MAIN("replica_write", replication_does_not_wait_behind_clients,
          a_thread_returns_the_writes_behind_a_slow_one,
          the_main_loop_writes_only_while_the_disk_is_idle_and_fast,
          the_main_loop_does_not_write_beside_a_write_that_yields,
          a_roll_and_its_snapshot_are_left_to_a_thread,
          the_loop_goes_on_while_the_disk_stands_still,
          a_write_that_hangs_is_found_and_not_waited_for, each_is_checked_against_all_before_it,
          appends_that_wait_together_are_written_together_and_in_order,
          a_full_disk_leaves_no_hole_in_a_producer_s_sequence,
          a_marker_waits_for_its_turn_and_the_loop_does_not, another_isr_does_not_wait_for_a_write,
          a_leader_follows_when_its_write_has_ended_and_acknowledges_nothing,
          a_new_leader_does_not_wait_for_the_backlog, a_leader_that_leads_on_refuses_no_client,
          a_topic_is_deleted_and_created_again_during_a_write,
          a_broker_that_is_freed_tells_everybody,
          a_failed_directory_acknowledges_nothing_and_leaves_no_snapshot,
          a_directory_fails_during_a_write, a_failed_directory_does_not_count_as_stalled,
          a_move_ends_between_two_writes,
          a_new_leader_cancels_a_waiting_swap_and_the_move_still_ends,
          the_rename_holds_appends_back_and_cannot_be_cancelled,
          a_topic_is_deleted_during_the_rename, the_old_directory_fails_during_the_rename,
          the_new_directory_fails_during_the_rename, a_broker_is_freed_during_the_rename,
          coordinators_and_markers_leave_the_rest_of_the_reserve_alone,
          a_follower_has_what_is_written_and_no_more, a_new_epoch_cancels_a_truncation_that_waits,
          a_follower_refuses_a_client_at_once, a_follower_leads_from_the_end_of_its_write)
