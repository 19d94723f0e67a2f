/* The flushes of a broker with many logs: who waits for them, how old they let a log get, and what
 * a fault at each call of a journal checkpoint or a clean stop leaves. */
#include <stdio.h>

#include "base/mem.h"
#include "store/log/resume.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/lib/house.h"

#define OK(call) ck_assert_int_eq(call, ERR_NONE)
#define CLEAN_MARK "/data/" STORE_CLEAN_FILE

enum {
    FEW = 16,               /* just enough for a bulk sync */
    SYNCS_OF_FEW = 2 * FEW, /* at least, without one */
    MANY = 3000,
    SYNC_US = 3000,
    CALL_MS = 60000,
    SYNCS = SIM_OP_SYNC | SIM_OP_SYNC_DIR,
    RECORDS = 3,
};

static struct house house;
static struct {
    struct house_node *node;
    const struct store_fs *fs;
    const char *topic; /* that produce() writes to */
    bool is_synced;    /* flush.messages=1 */
    bool has_stopped;
    bool has_halted;
} t;

static int64_t growth_bytes = INT64_MAX; /* that is worth a resume point */

struct store_resume_limits store_resume_limits(void)
{
    struct store_resume_limits limits = STORE_RESUME_LIMITS_DEFAULT;
    limits.growth_bytes = growth_bytes;
    return limits;
}

static void set_flag(void *flag)
{
    *(bool *)flag = true;
}

static int64_t now_us(void)
{
    return sim_net_now_us(house.net);
}

static int count_logs(bool (*matches)(const struct store_log *log))
{
    struct broker_server_partition view;
    int count = 0;
    for (size_t at = 0; broker_server_partition_next(t.node->broker, &at, &view);) {
        count += view.log != NULL && (matches == NULL || matches(view.log));
    }
    return count;
}

/* In steps of time, since the condition visits all logs. */
static void until_logs(bool (*matches)(const struct store_log *log), int count)
{
    for (int i = 0; count_logs(matches) != count; i++) {
        ck_assert_int_lt(i, 1000);
        house_run_for(&house, HOUSE_SECOND_US / 20);
    }
}

static void start(uint64_t seed, bool is_synced, int partitions)
{
    const char *synced = partitions == MANY
                             ? "log.flush.interval.messages=1\ncraft.journal.bytes=8388608\n"
                             : "log.flush.interval.messages=1\ncraft.journal.bytes=262144\n";
    house_init_with(&house,
                    &(struct house_options){.seed = seed,
                                            .controllers = 1,
                                            .brokers = 1,
                                            .settings = is_synced ? synced : HOUSE_UNSYNCED});
    memset(&t, 0, sizeof t);
    t.node = &house.nodes[1];
    t.fs = sim_disk_store(t.node->disk);
    t.topic = "t";
    t.is_synced = is_synced;
    HOUSE_UNTIL(&house, 30, house_all_unfenced(&house));
    house_create_topic(&house, "t", partitions, 1);
    until_logs(NULL, partitions);
}

static void on_produced(void *is_done, enum err e, const void *body, struct net_response *raw)
{
    (void)raw;
    OK(e);
    const struct wire_produce_response *response = body;
    for (int32_t i = 0; i < response->responses[0].partition_responses_count; i++) {
        OK(response->responses[0].partition_responses[i].error_code);
    }
    set_flag(is_done);
}

/* One record for each of `count` partitions. */
static void produce(int first, int count)
{
    struct buf bytes = {0};
    bool is_done = false;
    sim_host_enter(house.client_host);
    int64_t now_ms = net_wall_ms(house.client_loop);
    sim_host_leave();
    batch_put(&bytes, &(struct batch_spec){0, 1, -1, now_ms, 20});
    struct wire_produce_request_topic_data topic = {
        .name = slice_str(t.topic),
        .partition_data = mem_zalloc((size_t)count, sizeof *topic.partition_data),
        .partition_data_count = count};
    for (int i = 0; i < count; i++) {
        topic.partition_data[i].index = first + i;
        topic.partition_data[i].records = buf_slice(&bytes);
    }
    struct wire_produce_request request = {
        .acks = -1, .timeout_ms = CALL_MS, .topic_data = &topic, .topic_data_count = 1};
    sim_host_enter(house.client_host);
    net_call(house.client, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                                   .version = 9,
                                                   .request = &request,
                                                   .timeout_ms = CALL_MS,
                                                   .done = on_produced,
                                                   .arg = &is_done});
    sim_host_leave();
    HOUSE_UNTIL(&house, 60, is_done);
    mem_free(topic.partition_data);
    buf_fini(&bytes);
}

static void start_with_records(uint64_t seed, bool is_synced, int partitions)
{
    start(seed, is_synced, partitions);
    for (int i = 0; i < RECORDS; i++) {
        produce(0, partitions);
    }
    ck_assert_int_eq(count_logs(store_log_is_journaled), is_synced ? partitions : 0);
}

static bool has_ended(void)
{
    return t.has_stopped || t.has_halted || t.node->failed;
}

/* Returns the number of its syncs. */
static uint64_t stop(void)
{
    uint64_t before = sim_disk_calls(t.node->disk, SYNCS);
    sim_host_enter(t.node->host);
    broker_server_stop(t.node->broker, set_flag, &t.has_stopped);
    sim_host_leave();
    HOUSE_UNTIL(&house, 60, has_ended());
    return sim_disk_calls(t.node->disk, SYNCS) - before;
}

/* -1: the log has no such file. */
static int64_t size_of(int partition, const char *name)
{
    char path[64];
    struct store_stat st;
    (void)snprintf(path, sizeof path, "/data/t-%d/%s", partition, name);
    return store_fs_stat(t.fs, path, &st) == ERR_NONE ? (int64_t)st.size : -1;
}

static bool has_all_records(const struct store_log *log)
{
    return store_log_end_offset(log) == RECORDS && store_log_damage(log, 0).count == 0;
}

static void crash(enum sim_disk_crash how)
{
    house_node_crash(t.node, SIM_CRASH_KILL);
    sim_disk_crash(t.node->disk, how);
    t.node->failed = false;
}

static void restart(int partitions)
{
    sim_host_boot(t.node->host);
    house_node_start(t.node, true);
    until_logs(NULL, partitions);
}

/* Cuts the power, and checks what acknowledgements and the clean mark have promised. Returns
 * whether there was a mark. */
static bool check_and_end(enum sim_disk_crash how, int partitions)
{
    crash(how);
    bool is_clean = store_fs_exists(t.fs, CLEAN_MARK);
    for (int i = 0; i < partitions; i++) {
        int64_t epochs = size_of(i, "leader-epoch-checkpoint");
        ck_assert(epochs > 0 || (epochs < 0 && !is_clean));
        ck_assert(!is_clean || size_of(i, STORE_PARTITION_META_FILE) > 0);
    }
    restart(partitions);
    if (is_clean || t.is_synced) {
        ck_assert_int_eq(count_logs(has_all_records), partitions);
    }
    house_fini(&house);
    return is_clean;
}

/* ---- faults at each call ---- */

/* The age of its entries begins it. */
static void checkpoint(void)
{
    HOUSE_UNTIL(&house, 40, has_ended() || count_logs(store_log_is_journaled) == 0);
}

enum operation { STOP, STOP_WITH_JOURNAL, CHECKPOINT, OPERATIONS };

static void operate(enum operation operation)
{
    if (operation == CHECKPOINT) {
        checkpoint();
    } else {
        stop();
    }
}

static void prepare(enum operation operation, uint64_t seed)
{
    start_with_records(seed, operation != STOP, FEW);
    if (operation == CHECKPOINT) { /* past the writing of the checkpoint files */
        house_run_for(&house, 20 * (int64_t)HOUSE_SECOND_US);
    }
}

static const enum sim_disk_crash crashes[] = {SIM_DISK_LOSE, SIM_DISK_POWER, SIM_DISK_NAMES};

START_TEST(the_power_fails_at_each_call)
{
    enum operation operation = (enum operation)_i;
    uint32_t calls = 0;
    bool is_clean = false;
    do {
        prepare(operation, (uint64_t)_i + 1);
        sim_disk_halt_after(t.node->disk, ++calls, set_flag, &t.has_halted);
        operate(operation);
        is_clean = check_and_end(crashes[calls % ARRAY_LEN(crashes)], FEW);
    } while (t.has_halted);
    ck_assert_uint_gt(calls, FEW);
    ck_assert(is_clean == (operation != CHECKPOINT));
}
END_TEST

START_TEST(each_sync_fails)
{
    uint32_t passed = 0;
    for (bool has_struck = true; has_struck; passed++) {
        prepare((enum operation)_i, 1);
        sim_disk_set_rule(t.node->disk, SYNCS, passed, ERR_IO, 1);
        operate((enum operation)_i);
        has_struck = sim_disk_struck(t.node->disk) > 0;
        check_and_end(SIM_DISK_LOSE, FEW);
    }
    ck_assert_uint_gt(passed, 10);
}
END_TEST

/* ---- the clean stop ---- */

START_TEST(a_failed_sync_of_the_file_system_leaves_no_mark)
{
    start_with_records(1, _i % 2, FEW);
    struct sim_rule rule = {SIM_OP_SYNC, (uint32_t)_i / 2, 1, ERR_IO, "/.lock"};
    ck_assert(sim_disk_fail(t.node->disk, &rule));
    stop();
    ck_assert(!check_and_end(SIM_DISK_LOSE, FEW));
}
END_TEST

START_TEST(earlier_failed_writeback_leaves_no_mark)
{
    start_with_records(1, _i, FEW);
    sim_disk_fail_write_back(t.node->disk, "t-7/0", true);
    stop();
    ck_assert(!check_and_end(SIM_DISK_LOSE, FEW));
}
END_TEST

START_TEST(what_an_earlier_process_failed_to_write_is_written_again)
{
    start_with_records(1, false, FEW);
    sim_disk_fail_write_back(t.node->disk, "t-7/", true);
    crash(SIM_DISK_KILL);
    restart(FEW);
    ck_assert_uint_lt(stop(), SYNCS_OF_FEW);
    ck_assert(check_and_end(SIM_DISK_LOSE, FEW));
}
END_TEST

static bool is_path(const void *wanted, const char *path)
{
    return strcmp(wanted, path) == 0;
}

START_TEST(a_stop_does_not_sync_the_writes_of_a_busy_neighbour)
{
    enum { BYTES = 8 << 20 };
    uint8_t *bytes = mem_zalloc(BYTES, 1);
    start_with_records(1, _i, FEW);
    OK(store_fs_write_file(t.fs, "/neighbour", slice_of(bytes, BYTES), false));
    mem_free(bytes);
    stop();
    ck_assert(sim_disk_any_unsynced(t.node->disk, is_path, "/neighbour"));
    ck_assert(check_and_end(SIM_DISK_LOSE, FEW));
}
END_TEST

/* In the middle of the new logs' flushes. */
START_TEST(the_syncs_of_a_stop_do_not_grow_with_its_logs)
{
    enum { LOGS = 200 };
    growth_bytes = 1;
    start_with_records(1, _i, LOGS);
    sim_disk_set_sync_time(t.node->disk, SYNC_US);
    house_run_for(&house, HOUSE_SECOND_US);
    ck_assert_uint_lt(stop(), 50);
    ck_assert(check_and_end(SIM_DISK_LOSE, LOGS));
}
END_TEST

/* All that their close writes is an entry of the time index. */
START_TEST(nor_with_logs_that_are_flushed_already)
{
    start(1, true, FEW);
    produce(0, FEW);
    stop();
    crash(SIM_DISK_LOSE);
    t.has_stopped = false;
    restart(FEW);
    house_run_for(&house, 5 * (int64_t)HOUSE_SECOND_US);
    produce(0, FEW);
    ck_assert_uint_lt(stop(), SYNCS_OF_FEW);
    house_fini(&house);
}
END_TEST

/* ---- waits ---- */

/* The first write of a log needs a flush of its own. */
START_TEST(a_synced_write_overtakes_the_flushes_of_new_logs)
{
    start(1, true, MANY);
    sim_disk_set_sync_time(t.node->disk, SYNC_US);
    house_run_for(&house, 2 * (int64_t)HOUSE_SECOND_US);
    int64_t began_us = now_us();
    produce(MANY - 1, 1);
    ck_assert_int_lt(now_us() - began_us, 10 * (int64_t)SYNC_US);
    house_fini(&house);
}
END_TEST

START_TEST(a_checkpoint_syncs_its_logs_together)
{
    enum { LOGS = 200 };
    start_with_records(1, true, LOGS);
    growth_bytes = 1;
    sim_disk_set_sync_time(t.node->disk, SYNC_US);
    for (int i = 0; i < 20; i++) { /* fills the journal twice */
        int64_t began_us = now_us();
        produce(0, LOGS);
        ck_assert_int_lt(now_us() - began_us, LOGS / 5 * (int64_t)SYNC_US);
    }
    int resume_points = 0; /* writes have waited for most of these flushes */
    for (int i = 0; i < LOGS; i++) {
        resume_points += size_of(i, STORE_RESUME_FILE) > 0;
    }
    ck_assert_int_lt(resume_points, LOGS / 4);
    house_fini(&house);
}
END_TEST

START_TEST(a_topic_that_is_created_again_waits_for_no_checkpoint)
{
    struct slice name = slice_str("again");
    struct wire_delete_topics_request request = {
        .topic_names = &name, .topic_names_count = 1, .timeout_ms = CALL_MS};
    start_with_records(1, true, FEW);
    t.topic = "again";
    for (int i = 0; i < 3; i++) {
        house_create_topic(&house, t.topic, 1, 1);
        until_logs(NULL, FEW + 1);
        produce(0, 1);
        produce(0, 1);
        ck_assert_int_eq(count_logs(store_log_is_journaled), FEW + 1);
        OK(house_call(&house, WIRE_API_DELETE_TOPICS, 5, &request));
        until_logs(NULL, FEW);
    }
    check_and_end(SIM_DISK_LOSE, FEW);
}
END_TEST

/* Returns the age of the oldest resume point. The files get their times from the test. */
static int64_t oldest_resume_point_ms(int64_t now_ms)
{
    int64_t oldest_ms = 0;
    for (int i = 0; i < MANY; i++) {
        char path[64];
        struct store_stat st;
        (void)snprintf(path, sizeof path, "/data/t-%d/" STORE_RESUME_FILE, i);
        bool exists = store_fs_stat(t.fs, path, &st) == ERR_NONE;
        oldest_ms = max_i64(oldest_ms, now_ms - (exists ? st.modified_ms : 0));
    }
    return oldest_ms;
}

START_TEST(resume_points_of_many_active_logs_are_at_most_a_minute_old)
{
    growth_bytes = 1;
    start(1, _i, MANY);
    sim_disk_set_sync_time(t.node->disk, SYNC_US);
    int64_t began_us = now_us();
    for (int second = 0; second < 130; second++) {
        int64_t now_ms = (now_us() - began_us) / 1000;
        sim_disk_set_time(t.node->disk, now_ms);
        ck_assert_int_le(oldest_resume_point_ms(now_ms), 60000);
        produce(second % 5 * (MANY / 5), MANY / 5);
        house_run_for(&house, HOUSE_SECOND_US);
    }
    house_fini(&house);
}
END_TEST

/* There are two in a minute. Such small records add nothing to the indexes. */
START_TEST(a_busy_log_is_flushed_only_by_the_checkpoints)
{
    enum { LOGS = 50, MINUTES = 3 };
    growth_bytes = 1;
    start(1, true, LOGS);
    uint64_t syncs = 0;
    for (int i = 0; i < (1 + MINUTES) * 6; i++) {
        produce(0, LOGS);
        uint64_t before = sim_disk_calls(t.node->disk, SIM_OP_SYNC);
        house_run_for(&house, 10 * (int64_t)HOUSE_SECOND_US);
        syncs += i < 6 ? 0 : sim_disk_calls(t.node->disk, SIM_OP_SYNC) - before;
    }
    ck_assert_uint_le(2 * syncs, 5L * LOGS * MINUTES);
    ck_assert_int_gt(size_of(0, STORE_RESUME_FILE), 0);
    house_fini(&house);
}
END_TEST

/* ---- a second crash ---- */

static int unclean_elections;

static void count_unclean(void *arg, enum log_level level, const char *line)
{
    (void)arg;
    (void)level;
    unclean_elections += strstr(line, "unclean election") != NULL;
}

/* The journal has become slow to read, so its replay outlasts the registration by far. */
START_TEST(a_second_crash_during_the_replay_leaves_the_logs_intact)
{
    start_with_records(1, true, FEW);
    house_run_for(&house, HOUSE_SECOND_US);
    house.nodes[0].log.write = count_unclean;
    crash(crashes[_i]);
    sim_disk_set_speed(t.node->disk, HOUSE_SECOND_US, HOUSE_SECOND_US);
    sim_disk_set_slow_path(t.node->disk, STORE_JOURNAL_FILE);
    sim_host_boot(t.node->host);
    house_node_start(t.node, true);
    house_run_for(&house, 15 * (int64_t)HOUSE_SECOND_US);
    ck_assert_int_eq(count_logs(NULL), 0);
    crash(crashes[_i]);
    sim_disk_heal(t.node->disk);
    restart(FEW);
    HOUSE_UNTIL(&house, 60, house_all_unfenced(&house));
    house_run_for(&house, HOUSE_SECOND_US);
    ck_assert_int_eq(count_logs(has_all_records), FEW);
    produce(0, FEW);
    ck_assert_int_eq(unclean_elections, 0);
    house_fini(&house);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("flushes");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, the_power_fails_at_each_call, 0, OPERATIONS);
    tcase_add_loop_test(tc, each_sync_fails, 0, OPERATIONS);
    tcase_add_loop_test(tc, a_failed_sync_of_the_file_system_leaves_no_mark, 0, 4);
    tcase_add_loop_test(tc, earlier_failed_writeback_leaves_no_mark, 0, 2);
    tcase_add_test(tc, what_an_earlier_process_failed_to_write_is_written_again);
    tcase_add_loop_test(tc, a_stop_does_not_sync_the_writes_of_a_busy_neighbour, 0, 2);
    tcase_add_loop_test(tc, the_syncs_of_a_stop_do_not_grow_with_its_logs, 0, 2);
    tcase_add_test(tc, nor_with_logs_that_are_flushed_already);
    tcase_add_test(tc, a_synced_write_overtakes_the_flushes_of_new_logs);
    tcase_add_test(tc, a_checkpoint_syncs_its_logs_together);
    tcase_add_test(tc, a_topic_that_is_created_again_waits_for_no_checkpoint);
    tcase_add_loop_test(tc, resume_points_of_many_active_logs_are_at_most_a_minute_old, 0, 2);
    tcase_add_test(tc, a_busy_log_is_flushed_only_by_the_checkpoints);
    tcase_add_loop_test(tc, a_second_crash_during_the_replay_leaves_the_logs_intact, 0,
                        ARRAY_LEN(crashes));
    return unit_run(suite_create("flushes"), tc);
}
