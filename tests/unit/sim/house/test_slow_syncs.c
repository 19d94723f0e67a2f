/* A broker whose syncs stay slow is replaced, but only where that helps, and returns. */
#include "store/store.h"
#include "tests/unit/sim/house/links_fixture.h"

enum { WRITE_EVERY_MS = 250, SAFE_DOWNGRADE = 2 };

static void use_default_lag(void)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        restart(broker(id), "replica.lag.time.max.ms=30000\n");
    }
}

/* `brokers` has a digit for each. */
static void set_syncs(const char *brokers, int64_t ms)
{
    for (const char *at = brokers; *at != '\0'; at++) {
        sim_disk_set_sync_time(broker(*at - '0')->disk, ms * 1000);
    }
}

static void write_for(int64_t seconds)
{
    for (int64_t ms = 0; ms < seconds * 1000; ms += WRITE_EVERY_MS) {
        start_writing(false);
        house_run_for(&w, WRITE_EVERY_MS * 1000L);
    }
}

static void start(void)
{
    begin(use_default_lag);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    record_bytes = 100;
    write_for(2); /* the journals get their files */
}

static int32_t epoch(void)
{
    return partition_at(2)->state.partition_epoch;
}

static bool is_in_sync(int32_t id)
{
    return partition_in_isr(partition_at(2), id);
}

START_TEST(a_slow_leader_or_follower_is_replaced_named_and_returns)
{
    static const int64_t syncs_ms[] = {1000, 3000, 5000};
    const char *slow = _i % 2 == 0 ? "1" : "3";
    int32_t id = *slow - '0';
    start();
    set_syncs(slow, syncs_ms[_i / 2]);
    write_for(25);
    ck_assert(!is_in_sync(id) && partition_at(2)->state.leader != id);
    int32_t replaced_in = epoch();
    write_for(60);
    ck_assert_int_eq(epoch(), replaced_in);
    ck_assert(house_all_unfenced(&w));
    ck_assert(has_words(&warnings[id], "disk is slow dir=/data sync_ms="));
    expect(slow, "/data: a slow disk: a sync takes");
    set_syncs(slow, 0);
    HOUSE_UNTIL(&w, 30, is_whole());
    end();
}
END_TEST

START_TEST(it_returns_when_a_second_broker_dies_and_leaves_again)
{
    start();
    set_syncs("3", 1000);
    write_for(20);
    ck_assert(!is_in_sync(3));
    house_node_crash(broker(2), SIM_CRASH_KILL);
    write_for(8);
    ck_assert(partition_in_isr(partition_at(1), 3));
    int64_t committed = partition_at(1)->high_watermark;
    write_for(20);
    ck_assert(partition_in_isr(partition_at(1), 3));
    ck_assert_int_gt(partition_at(1)->high_watermark, committed);
    sim_host_boot(broker(2)->host);
    house_node_start(broker(2), true);
    write_for(15);
    ck_assert(is_in_sync(2) && !is_in_sync(3));
    end();
}
END_TEST

/* The other follower stays in the ISR until a third replica is there. */
START_TEST(it_returns_when_the_other_follower_hangs_or_is_cut_off)
{
    start();
    set_syncs("3", _i < 2 ? 1000 : 3000);
    write_for(25);
    ck_assert(!is_in_sync(3));
    if (_i % 2 == 0) {
        set_syncs("2", 100000);
    } else {
        sim_net_link(w.net, broker(1)->host, broker(2)->host)->cut = true;
        sim_net_link(w.net, broker(2)->host, broker(1)->host)->cut = true;
    }
    write_for(2);
    int64_t committed = partition_at(1)->high_watermark;
    write_for(22);
    ck_assert_int_gt(partition_at(1)->high_watermark, committed);
    int32_t returned_in = partition_at(1)->state.partition_epoch;
    write_for(20);
    ck_assert(partition_in_isr(partition_at(1), 3));
    ck_assert_int_eq(partition_at(1)->state.partition_epoch, returned_in);
    end();
}
END_TEST

START_TEST(it_returns_when_the_leader_hangs)
{
    start();
    set_syncs("3", 3000);
    write_for(25);
    ck_assert(!is_in_sync(3));
    set_syncs("1", 100000);
    write_for(30);
    ck_assert(partition_at(2)->state.leader == 2 && is_in_sync(3));
    end();
}
END_TEST

START_TEST(two_slow_brokers_replace_a_leader_that_hangs)
{
    start();
    set_syncs("23", _i == 0 ? 3000 : 5000);
    write_for(40);
    ck_assert(is_whole());
    set_syncs("1", 100000);
    write_for(30);
    ck_assert_int_ne(partition_at(2)->state.leader, 1);
    end();
}
END_TEST

/* Without eligible leader replicas, the controller does not learn that minimum. */
START_TEST(it_stays_for_a_minimum_that_only_the_files_of_brokers_have)
{
    start();
    struct wire_update_features_request_feature_updates update = {
        .feature = slice_str("eligible.leader.replicas.version"), .upgrade_type = SAFE_DOWNGRADE};
    call(WIRE_API_UPDATE_FEATURES, 1,
         &(struct wire_update_features_request){
             .timeout_ms = HOUSE_CALL_MS, .feature_updates = &update, .feature_updates_count = 1});
    for (int32_t id = BROKERS; id >= 1; id--) {
        restart(broker(id), "min.insync.replicas=3\n");
        run_s(15);
    }
    call(WIRE_API_ELECT_LEADERS, 2,
         &(struct wire_elect_leaders_request){.topic_partitions_count = -1,
                                              .timeout_ms = HOUSE_CALL_MS});
    run_s(1);
    ck_assert_int_eq(partition_min_isr(partition_at(1)), 3);
    int32_t before = epoch();
    set_syncs("3", 1000);
    write_for(30);
    ck_assert(has_words(&warnings[3], "disk is slow"));
    ck_assert_int_eq(epoch(), before);
    end();
}
END_TEST

START_TEST(it_returns_when_all_disks_are_slow)
{
    start();
    set_syncs("3", 600);
    write_for(20);
    ck_assert(!is_in_sync(3));
    set_syncs("12", 2000);
    write_for(30);
    ck_assert(is_whole());
    end();
}
END_TEST

START_TEST(nothing_changes_while_several_disks_are_slow_or_when_that_ends)
{
    static const struct {
        const char *brokers;
        int64_t sync_ms;
    } rows[] = {{"123", 1000}, {"123", 5000}, {"13", 1000}, {"23", 3000}};
    start();
    int32_t before = epoch();
    set_syncs(rows[_i].brokers, rows[_i].sync_ms);
    write_for(40);
    set_syncs(rows[_i].brokers, 0);
    write_for(40);
    ck_assert_int_eq(epoch(), before);
    end();
}
END_TEST

START_TEST(one_pause_changes_nothing)
{
    start();
    int32_t before = epoch();
    set_syncs("3", 9000);
    write_for(1);
    set_syncs("3", 0);
    write_for(30);
    ck_assert_int_eq(epoch(), before);
    end();
}
END_TEST

START_TEST(a_disk_that_alternates_leaves_once)
{
    start();
    int32_t before = epoch();
    for (int i = 0; i < 5; i++) {
        set_syncs("3", 1000);
        write_for(15);
        set_syncs("3", 0);
        write_for(15);
    }
    ck_assert_int_eq(epoch(), before + 1);
    end();
}
END_TEST

/* Returns the time that it has taken, in milliseconds. */
static int64_t commit_offset(void)
{
    struct wire_offset_commit_request_topics_partitions partition;
    wire_init(&wire_msg_offset_commit_request_topics_partitions, &partition);
    struct wire_offset_commit_request_topics topic = {
        .name = slice_str("t"), .partitions = &partition, .partitions_count = 1};
    struct wire_offset_commit_request request;
    wire_init(wire_request(WIRE_API_OFFSET_COMMIT), &request);
    request.group_id = slice_str("g");
    request.topics = &topic;
    request.topics_count = 1;
    int64_t began_us = sim_net_now_us(w.net);
    partition.committed_offset = began_us;
    call(WIRE_API_OFFSET_COMMIT, 8, &request);
    return (sim_net_now_us(w.net) - began_us) / 1000;
}

START_TEST(offset_commits_alone_replace_it_and_become_quick)
{
    start();
    create_topic("__consumer_offsets");
    run_s(5);
    commit_offset();
    set_syncs("3", 1000);
    int64_t deadline_us = sim_net_now_us(w.net) + 30L * HOUSE_SECOND_US;
    commit_offset(); /* a simulated sync holds up only the next one for certain */
    ck_assert_int_ge(commit_offset(), 900);
    while (sim_net_now_us(w.net) < deadline_us) {
        commit_offset();
        let_time_pass();
    }
    for (int i = 0; i < 30; i++) {
        ck_assert_int_lt(commit_offset(), 100);
        run_s(1);
    }
    end();
}
END_TEST

/* ---- keeping up ---- */

/* One record fills a fetch, so 15 a second stand for 15 MB/s with the default fetch size. */
enum { FETCH_BYTES = 4096, RECORDS_PER_S = 15 };

/* Of the topic "t". */
static struct broker_server_partition replica_at(int32_t id)
{
    struct broker_server_partition p;
    for (size_t at = 0; broker_server_partition_next(broker(id)->broker, &at, &p);) {
        if (strcmp(p.topic, "t") == 0) {
            return p;
        }
    }
    return (struct broker_server_partition){0};
}

static struct store_log *log_at(int32_t id)
{
    return replica_at(id).log;
}

static int64_t unsynced_at(int32_t id)
{
    struct broker_server_partition p = replica_at(id);
    ASSERT(p.state != NULL);
    return store_log_end_offset(p.log) - p.state->log_end_offset;
}

static void use_small_fetches(void)
{
    for (int32_t id = 1; id <= BROKERS; id++) {
        restart(broker(id), "replica.lag.time.max.ms=30000\nreplica.fetch.max.bytes=4096\n");
    }
}

static void start_with_small_fetches(void)
{
    begin(use_small_fetches);
    set_config(METADATA_CONFIG_TOPIC, "t", "flush.messages", "1");
    record_bytes = FETCH_BYTES;
    write_for(2);
}

static void write_one_of_many(void)
{
    start_writing(false);
    house_run_for(&w, HOUSE_SECOND_US / RECORDS_PER_S);
}

static void write_many_for(int64_t seconds)
{
    for (int64_t i = 0; i < seconds * RECORDS_PER_S; i++) {
        write_one_of_many();
    }
}

START_TEST(writes_resume_within_10_s_however_long_the_disk_has_been_slow)
{
    static const struct {
        int64_t sync_ms, slow_s, within_s;
    } rows[] = {{800, 14, 10}, {800, 20, 10}, {800, 200, 10}, {2000, 200, 20}};
    start_with_small_fetches();
    set_syncs("3", rows[_i].sync_ms);
    write_many_for(rows[_i].slow_s);
    ck_assert(!is_in_sync(3));
    house_node_crash(broker(2), SIM_CRASH_KILL);
    int64_t written = store_log_end_offset(log_at(1));
    for (int64_t i = 0; partition_at(1)->high_watermark <= written; i++) {
        ck_assert_int_lt(i, rows[_i].within_s * RECORDS_PER_S);
        write_one_of_many();
    }
    end();
}
END_TEST

/* Broker 3 starts with a backlog of so many records. */
static void miss(int records)
{
    house_node_crash(broker(3), SIM_CRASH_KILL);
    HOUSE_UNTIL(&w, 30, !is_in_sync(3));
    start_writing(true);
    HOUSE_UNTIL(&w, 60, partition_at(1)->high_watermark >= records);
    is_writing = false;
    sim_host_boot(broker(3)->host);
    house_node_start(broker(3), true);
    HOUSE_UNTIL(&w, 30, log_at(3) != NULL);
}

static void fall_behind(int records)
{
    start_with_small_fetches();
    miss(records);
}

/* Only a disk's latency is worth hiding. One that lacks bandwidth would get ever longer syncs. */
START_TEST(a_disk_that_lacks_bandwidth_gets_about_what_it_syncs_within_a_session)
{
    enum { RECORD_MS = 200, BACKLOG = 1000 };
    fall_behind(BACKLOG);
    set_syncs("3", RECORD_MS);
    int64_t most = 0;
    while (!is_in_sync(3)) {
        most = max_i64(most, unsynced_at(3));
        sim_host_set_flush_delay(broker(3)->host, unsynced_at(3) * RECORD_MS * 1000);
        ck_assert(sim_net_step(w.net));
    }
    ck_assert_int_gt(most, 1);
    ck_assert_int_le(most, 9000 / RECORD_MS + 2); /* a response may cross the bound */
    end();
}
END_TEST

/* The writes to "u" wait for the same disk. Halfway it becomes slow, and fetching ahead pays: with
 * a sync for each response, the rest would take a minute. */
START_TEST(a_healthy_disk_at_its_bandwidth_gets_one_response_for_each_sync)
{
    enum { BACKLOG = 240, RESPONSE = 2 };
    static const int64_t kb_per_s[] = {25000, 60000};
    int64_t sync_ms = RESPONSE * LARGE_RECORD_BYTES / kb_per_s[_i];
    start();
    create_topic("u");
    set_config(METADATA_CONFIG_TOPIC, "u", "flush.messages", "1");
    record_bytes = LARGE_RECORD_BYTES;
    miss(BACKLOG);
    written_topic = "u";
    record_bytes = 100;
    start_writing(true);
    while (store_log_end_offset(log_at(3)) < BACKLOG / 2) {
        ck_assert_int_le(unsynced_at(3), RESPONSE);
        set_syncs("3", store_log_end_offset(log_at(3)) > BACKLOG / 10 ? sync_ms : 1);
        ck_assert(sim_net_step(w.net));
    }
    set_syncs("3", 1000);
    HOUSE_UNTIL(&w, 15, store_log_end_offset(log_at(3)) >= BACKLOG);
    is_writing = false;
    end();
}
END_TEST

/* Its bound grows fourfold in each round, so seven of them copy the backlog. */
START_TEST(a_round_of_fetches_takes_one_sync)
{
    enum { SYNC_MS = 1000, BACKLOG = 3000 };
    fall_behind(BACKLOG);
    set_syncs("3", SYNC_MS);
    HOUSE_UNTIL(&w, 60, unsynced_at(3) > 1);
    for (int syncs = 0; partition_at(3)->log_end_offset < BACKLOG; syncs++) {
        ck_assert_int_lt(syncs, 8);
        int64_t synced = partition_at(3)->log_end_offset;
        HOUSE_UNTIL(&w, 60, partition_at(3)->log_end_offset > synced);
    }
    end();
}
END_TEST

/* The leader falls silent for less than it takes to replace it, or dies. */
START_TEST(a_round_that_breaks_off_is_synced)
{
    enum { SYNC_MS = 500, BACKLOG = 3000 };
    fall_behind(BACKLOG);
    set_syncs("3", SYNC_MS);
    HOUSE_UNTIL(&w, 60, unsynced_at(3) > 50);
    HOUSE_UNTIL(&w, 60, unsynced_at(3) == 0);
    HOUSE_UNTIL(&w, 60, unsynced_at(3) > 1);
    int64_t written = store_log_end_offset(log_at(3));
    if (_i == 0) {
        sim_host_pause(broker(1)->host);
    } else {
        house_node_crash(broker(1), SIM_CRASH_KILL);
    }
    HOUSE_UNTIL(&w, 3, partition_at(3)->log_end_offset >= written);
    if (_i == 0) {
        sim_host_resume(broker(1)->host);
    }
    HOUSE_UNTIL(&w, 60, is_in_sync(3));
    end();
}
END_TEST

/* A failover is when it is needed most. A round that broke off shows nothing about the disk. */
START_TEST(the_bound_outlasts_the_leader)
{
    enum { SYNC_MS = 500, BACKLOG = 3000, BOUND = 260 };
    fall_behind(BACKLOG);
    set_syncs("3", SYNC_MS);
    HOUSE_UNTIL(&w, 60, unsynced_at(3) > BOUND * 3 / 4);
    house_node_crash(broker(1), SIM_CRASH_KILL);
    HOUSE_UNTIL(&w, 30, unsynced_at(3) == 0);
    int64_t synced = partition_at(3)->log_end_offset;
    HOUSE_UNTIL(&w, 30, partition_at(3)->log_end_offset > synced);
    ck_assert_int_gt(partition_at(3)->log_end_offset - synced, BOUND * 3 / 4);
    ck_assert_int_lt(partition_at(3)->log_end_offset - synced, BOUND * 5 / 4);
    end();
}
END_TEST

/* That is 100 kB for each ms of a sync. */
START_TEST(a_quick_disk_gets_little_ahead_of_its_syncs)
{
    enum { SYNC_MS = 5, BACKLOG = 3000 };
    fall_behind(BACKLOG);
    set_syncs("3", SYNC_MS);
    HOUSE_UNTIL(&w, 60, partition_at(3)->log_end_offset > BACKLOG / 3 && unsynced_at(3) == 0);
    set_syncs("3", 100000);
    run_s(5);
    ck_assert_int_gt(unsynced_at(3), 10);
    ck_assert_int_le((unsynced_at(3) - 1) * FETCH_BYTES, SYNC_MS * 100000L);
    end();
}
END_TEST

/* ---- what operators see ---- */

static struct buf lines;

static void keep_line(void *arg, enum log_level level, const char *line)
{
    keep_warning(arg, level, line);
    buf_printf(&lines, "%s\n", line);
}

static void write_once(void)
{
    start_writing(false);
    let_time_pass();
}

START_TEST(one_disk_with_shorter_syncs_is_named_and_stays)
{
    static const int64_t syncs_ms[] = {20, 100, 490};
    const char *slow = _i % 2 == 0 ? "1" : "3";
    int64_t sync_ms = syncs_ms[_i / 2];
    struct arena arena = {0};
    start();
    int32_t before = epoch();
    broker(*slow - '0')->log.write = keep_line;
    set_syncs("123", 2);
    set_syncs(slow, sync_ms);
    write_for(15);
    struct verdict verdict = survey_while(write_once);
    ck_assert(has_words(&verdict.findings, "stop the broker"));
    expect_in(verdict, slow,
              arena_printf(&arena, "/data: a slow disk: a sync takes %" PRId64 " ms", sync_ms));
    ck_assert(has_words(
        &lines, arena_printf(&arena, "syncs stay slow dir=/data sync_ms=%" PRId64 "\n", sync_ms)));
    ck_assert_int_eq(epoch(), before);
    set_syncs(slow, 2);
    write_for(10);
    expect_in(survey_while(write_once), "", NULL);
    arena_fini(&arena);
    buf_fini(&lines);
    end();
}
END_TEST

START_TEST(disks_that_are_alike_or_briefly_slow_or_idle_are_no_finding)
{
    static const struct {
        int64_t others_ms, third_ms, writes_s, idle_s;
    } rows[] = {{30, 30, 20, 0}, {10, 30, 20, 0}, {100, 150, 20, 0},
                {0, 15, 20, 0},  {0, 100, 5, 0},  {0, 100, 20, 10}};
    start();
    set_syncs("12", rows[_i].others_ms);
    set_syncs("3", rows[_i].third_ms);
    write_for(rows[_i].writes_s);
    run_s(rows[_i].idle_s);
    expect_in(survey_while(write_once), "", NULL);
    ck_assert(!has_words(&warnings[3], "slow"));
    end();
}
END_TEST

/* It catches up, and nobody waits for it. */
START_TEST(one_that_starts_on_a_slow_disk_is_named)
{
    start();
    restart(broker(3), "");
    set_syncs("3", 1000);
    broker(3)->log.write = keep_line;
    for (int i = 0; i < 600; i++) {
        write_once();
    }
    ck_assert(house_all_unfenced(&w) && !is_in_sync(3));
    ck_assert(has_words(&lines, "slow dir=/data sync_ms=1000"));
    expect_in(survey_while(write_once), "3", "/data: a slow disk: a sync takes 1000 ms");
    set_syncs("3", 0);
    HOUSE_UNTIL(&w, 30, is_whole());
    buf_fini(&lines);
    end();
}
END_TEST

/* ---- the cost of a slow follower ---- */

static int64_t uncommitted_records(void)
{
    int64_t sum = 0;
    struct broker_server_partition p;
    for (size_t at = 0; broker_server_partition_next(broker(1)->broker, &at, &p);) {
        sum += p.state->log_end_offset - p.state->high_watermark;
    }
    return sum;
}

/* By Little's law, a write waits for as many intervals as records are uncommitted on average. */
START_TEST(a_slow_follower_costs_a_write_at_most_two_and_a_half_syncs)
{
    enum { WRITES = 400, WRITES_PER_SYNC = 4 };
    static const int64_t syncs_ms[] = {20, 50, 200, 400};
    static const char *const topics[] = {"t", "u", "v"};
    start();
    for (size_t i = 1; i < ARRAY_LEN(topics); i++) {
        create_topic(topics[i]);
        set_config(METADATA_CONFIG_TOPIC, topics[i], "flush.messages", "1");
    }
    run_s(5);
    set_syncs("3", syncs_ms[_i]);
    int64_t sum = 0;
    for (int i = 0; i < 2 * WRITES; i++) { /* the first half lets the broker measure its syncs */
        written_topic = topics[(size_t)i % ARRAY_LEN(topics)];
        start_writing(false);
        house_run_for(&w, syncs_ms[_i] * 1000 / WRITES_PER_SYNC);
        sum += i < WRITES ? 0 : uncommitted_records();
    }
    ck_assert_int_ge(sum, WRITES * WRITES_PER_SYNC);
    ck_assert_int_le(sum, WRITES * WRITES_PER_SYNC * 5 / 2);
    ck_assert(is_in_sync(3));
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("slow_syncs");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, a_slow_leader_or_follower_is_replaced_named_and_returns, 0, 6);
    tcase_add_test(tc, it_returns_when_a_second_broker_dies_and_leaves_again);
    tcase_add_loop_test(tc, it_returns_when_the_other_follower_hangs_or_is_cut_off, 0, 4);
    tcase_add_test(tc, it_returns_when_the_leader_hangs);
    tcase_add_loop_test(tc, two_slow_brokers_replace_a_leader_that_hangs, 0, 2);
    tcase_add_test(tc, it_stays_for_a_minimum_that_only_the_files_of_brokers_have);
    tcase_add_test(tc, it_returns_when_all_disks_are_slow);
    tcase_add_loop_test(tc, nothing_changes_while_several_disks_are_slow_or_when_that_ends, 0, 4);
    tcase_add_test(tc, one_pause_changes_nothing);
    tcase_add_test(tc, a_disk_that_alternates_leaves_once);
    tcase_add_test(tc, offset_commits_alone_replace_it_and_become_quick);
    tcase_add_loop_test(tc, writes_resume_within_10_s_however_long_the_disk_has_been_slow, 0, 4);
    tcase_add_test(tc, a_disk_that_lacks_bandwidth_gets_about_what_it_syncs_within_a_session);
    tcase_add_loop_test(tc, a_healthy_disk_at_its_bandwidth_gets_one_response_for_each_sync, 0, 2);
    tcase_add_test(tc, a_round_of_fetches_takes_one_sync);
    tcase_add_loop_test(tc, a_round_that_breaks_off_is_synced, 0, 2);
    tcase_add_test(tc, the_bound_outlasts_the_leader);
    tcase_add_test(tc, a_quick_disk_gets_little_ahead_of_its_syncs);
    tcase_add_loop_test(tc, one_disk_with_shorter_syncs_is_named_and_stays, 0, 6);
    tcase_add_loop_test(tc, disks_that_are_alike_or_briefly_slow_or_idle_are_no_finding, 0, 6);
    tcase_add_test(tc, one_that_starts_on_a_slow_disk_is_named);
    tcase_add_loop_test(tc, a_slow_follower_costs_a_write_at_most_two_and_a_half_syncs, 0, 4);
    return unit_run(suite_create("slow_syncs"), tc);
}
