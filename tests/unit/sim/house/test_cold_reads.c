/* Clients read old records from a disk that takes 100 ms for each read and has nothing cached. They
 * get what they asked for, and the broker's main loop never waits for that disk. */
#include "base/histogram.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/lib/house.h"
#include "proto/kafka/batch.h"
#include "proto/kafka/list_offsets.h"

enum {
    PARTITIONS = 6,
    RECORDS = 120, /* in each partition: a batch each, three to a segment */
    NEWEST = 110,  /* the record with the largest timestamp */
    READ_US = 100 * 1000,
    CALL_MS = 120 * 1000,
};

static const int64_t first_timestamp = 1767225600000 - 3600000;

static struct {
    struct house house;
    struct house_node *broker;
    int64_t busy_us; /* of the main loop, when the disk became slow */
    int16_t errors[PARTITIONS];
    int64_t offsets[PARTITIONS]; /* of the first batch, or what was listed; −1: none */
    int64_t bytes;
} t;

static int64_t timestamp_of(int64_t offset)
{
    return first_timestamp + 1000 * (offset == NEWEST ? RECORDS : offset);
}

static void call(struct net_call_args args)
{
    args.timeout_ms = CALL_MS;
    t.house.answered = false;
    sim_host_enter(t.house.client_host);
    net_call(t.house.client, &args);
    sim_host_leave();
}

static void await(void)
{
    HOUSE_UNTIL(&t.house, CALL_MS / 1000, t.house.answered);
}

static void on_produced(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    const struct wire_produce_response *r = response;
    ck_assert_int_eq(e, ERR_NONE);
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert_int_eq(r->responses[0].partition_responses[i].error_code, 0);
    }
    t.house.answered = true;
}

static void produce(int64_t timestamp)
{
    struct wire_produce_request_topic_data_partition_data all[PARTITIONS];
    struct buf bytes = {0};
    batch_put(&bytes, &(struct batch_spec){0, 1, -1, timestamp, 100});
    for (int i = 0; i < PARTITIONS; i++) {
        all[i] = (struct wire_produce_request_topic_data_partition_data){i, buf_slice(&bytes)};
    }
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("t"), .partition_data = all, .partition_data_count = PARTITIONS};
    struct wire_produce_request request = {
        .acks = 1, .timeout_ms = CALL_MS, .topic_data = &topic, .topic_data_count = 1};
    call((struct net_call_args){
        .api = WIRE_API_PRODUCE, .version = 9, .request = &request, .done = on_produced});
    await();
    buf_fini(&bytes);
}

static int count_logs(bool (*counts)(const struct store_log *log))
{
    int count = 0;
    size_t at = 0;
    struct broker_server_partition p;
    while (broker_server_partition_next(t.broker->broker, &at, &p)) {
        count += p.log != NULL && counts(p.log);
    }
    return count;
}

static bool is_there(const struct store_log *log)
{
    return log != NULL;
}

/* After a restart no old segment has its indexes loaded. `setting`: of the topic, or NULL. */
static void start_with(const char *setting, const char *value)
{
    struct wire_create_topics_request_topics_configs configs[] = {
        {slice_str("segment.ms"), slice_str("2500")},
        {slice_str("index.interval.bytes"), slice_str("0")},
        {slice_str(setting), slice_str(value)}};
    struct house *w = &t.house;
    house_init(w, 31, 1, 1);
    t.broker = &w->nodes[1];
    HOUSE_UNTIL(w, 30, house_all_unfenced(w));
    house_create(w, &(struct wire_create_topics_request_topics){.name = slice_str("t"),
                                                                .num_partitions = PARTITIONS,
                                                                .replication_factor = 1,
                                                                .configs = configs,
                                                                .configs_count = 3});
    HOUSE_UNTIL(w, 30, count_logs(is_there) == PARTITIONS);
    house_run_for(w, HOUSE_SECOND_US);
    for (int i = 0; i < RECORDS; i++) {
        produce(timestamp_of(i));
    }
    house_run_for(w, 20 * HOUSE_SECOND_US); /* flushed and checkpointed */
    house_node_crash(t.broker, SIM_CRASH_KILL);
    sim_host_boot(t.broker->host);
    house_node_start(t.broker, true);
    HOUSE_UNTIL(w, 30, house_all_unfenced(w) && count_logs(is_there) == PARTITIONS);
    house_run_for(w, HOUSE_SECOND_US);
    sim_disk_set_speed(t.broker->disk, READ_US, READ_US);
    sim_disk_set_slow_path(t.broker->disk, "/t-");
    sim_host_set_cold(t.broker->host, 1000000);
    t.busy_us = net_loop_turns(t.broker->loop)->sum_us;
}

static void start(void)
{
    start_with("retention.ms", "-1");
}

static void end(void)
{
    ck_assert_int_lt(net_loop_turns(t.broker->loop)->sum_us - t.busy_us, READ_US);
    house_fini(&t.house);
}

/* ---- Fetch ---- */

static void on_fetched(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    const struct wire_fetch_response *r = response;
    t.house.answered = true;
    t.house.answer_error = e;
    t.bytes = 0;
    for (int i = 0; e == ERR_NONE && i < PARTITIONS; i++) {
        struct slice records = r->responses[0].partitions[i].records;
        t.errors[i] = r->responses[0].partitions[i].error_code;
        t.offsets[i] = records.len == 0 ? -1 : (int64_t)load_u64(records.data);
        t.bytes += (int64_t)records.len;
    }
}

/* Partition i from offset 10 i + 1. */
static void fetch(struct wire_fetch_request request)
{
    struct wire_fetch_request_topics_partitions all[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        wire_init(&wire_msg_fetch_request_topics_partitions, &all[i]);
        all[i].partition = i;
        all[i].fetch_offset = 10 * i + 1;
        all[i].partition_max_bytes = 1 << 20;
    }
    struct wire_fetch_request_topics topic = {
        .topic = slice_str("t"), .partitions = all, .partitions_count = PARTITIONS};
    request.replica_id = -1;
    wire_init(&wire_msg_fetch_request_replica_state, &request.replica_state);
    request.session_epoch = -1;
    request.topics = &topic;
    request.topics_count = 1;
    request.rack_id = slice_str("");
    call((struct net_call_args){
        .api = WIRE_API_FETCH, .version = 11, .request = &request, .done = on_fetched});
}

static void assert_all_fetched(void)
{
    await();
    ck_assert_int_eq(t.house.answer_error, ERR_NONE);
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert_int_eq(t.errors[i], 0);
        ck_assert_int_eq(t.offsets[i], 10 * i + 1);
    }
}

START_TEST(a_fetch_waits_for_the_disk_whatever_its_max_wait)
{
    start();
    fetch((struct wire_fetch_request){.max_bytes = 1 << 20});
    assert_all_fetched();
    fetch((struct wire_fetch_request){.max_wait_ms = 1, .min_bytes = 1, .max_bytes = 1 << 20});
    assert_all_fetched();
    fetch((struct wire_fetch_request){
        .max_wait_ms = 5000, .min_bytes = 1 << 20, .max_bytes = 1 << 20, .isolation_level = 1});
    assert_all_fetched();
    end();
}
END_TEST

START_TEST(only_the_first_batch_may_exceed_max_bytes)
{
    start();
    fetch((struct wire_fetch_request){.max_bytes = 1});
    await();
    for (int i = 0; i < PARTITIONS; i++) {
        ck_assert_int_eq(t.offsets[i], i == 0 ? 1 : -1);
    }
    int64_t batch_bytes = t.bytes;
    fetch((struct wire_fetch_request){.max_bytes = 3 * (int32_t)batch_bytes});
    await();
    ck_assert_int_eq(t.bytes, 3 * batch_bytes);
    end();
}
END_TEST

START_TEST(the_client_or_the_broker_goes_during_a_lookup)
{
    start();
    fetch((struct wire_fetch_request){.max_bytes = 1 << 20});
    house_run_for(&t.house, READ_US / 2);
    sim_host_enter(t.house.client_host);
    net_client_free(t.house.client);
    t.house.client = net_client_new(
        t.house.client_loop, &(struct net_client_options){.host = "b1", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
    house_run_for(&t.house, READ_US / 2);
    fetch((struct wire_fetch_request){.max_bytes = 1 << 20});
    assert_all_fetched();
    fetch((struct wire_fetch_request){.max_bytes = 1 << 20});
    house_run_for(&t.house, READ_US / 2);
    ck_assert(!t.house.answered);
    end();
}
END_TEST

/* ---- ListOffsets ---- */

static void on_listed(void *arg, enum err e, const void *response, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    const struct wire_list_offsets_response *r = response;
    t.house.answered = true;
    t.house.answer_error = e;
    for (int i = 0; e == ERR_NONE && i < PARTITIONS; i++) {
        t.errors[i] = r->topics[0].partitions[i].error_code;
        t.offsets[i] = r->topics[0].partitions[i].offset;
    }
}

static void list_offsets(const int64_t timestamps[PARTITIONS])
{
    struct wire_list_offsets_request_topics_partitions all[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        wire_init(&wire_msg_list_offsets_request_topics_partitions, &all[i]);
        all[i].partition_index = i;
        all[i].timestamp = timestamps[i];
    }
    struct wire_list_offsets_request_topics topic = {
        .name = slice_str("t"), .partitions = all, .partitions_count = PARTITIONS};
    struct wire_list_offsets_request request = {
        .replica_id = -1, .topics = &topic, .topics_count = 1};
    call((struct net_call_args){
        .api = WIRE_API_LIST_OFFSETS, .version = 7, .request = &request, .done = on_listed});
}

START_TEST(offsets_are_found_by_time)
{
    const int64_t timestamps[PARTITIONS] = {0,
                                            timestamp_of(100) - 1,
                                            WIRE_OFFSETS_MAX_TIMESTAMP,
                                            timestamp_of(NEWEST) + 1,
                                            timestamp_of(115),
                                            WIRE_OFFSETS_LATEST};
    const int64_t offsets[PARTITIONS] = {0, 100, NEWEST, -1, NEWEST, RECORDS};
    start();
    for (int round = 0; round < 2; round++) { /* the second finds the indexes loaded */
        list_offsets(timestamps);
        await();
        ck_assert_int_eq(t.house.answer_error, ERR_NONE);
        for (int i = 0; i < PARTITIONS; i++) {
            ck_assert_int_eq(t.errors[i], 0);
            ck_assert_int_eq(t.offsets[i], offsets[i]);
        }
    }
    list_offsets(timestamps);
    house_run_for(&t.house, READ_US / 2);
    ck_assert(!t.house.answered); /* the broker ends in the middle of it */
    end();
}
END_TEST

/* ---- retention ---- */

static bool is_empty(const struct store_log *log)
{
    return store_log_start_offset(log) == RECORDS;
}

START_TEST(retention_reads_timestamps_on_threads)
{
    start_with("retention.ms", "1000");
    ck_assert_int_eq(count_logs(is_empty), 0);
    HOUSE_UNTIL(&t.house, 120, count_logs(is_empty) == PARTITIONS);
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("cold_reads");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, a_fetch_waits_for_the_disk_whatever_its_max_wait);
    tcase_add_test(tc, only_the_first_batch_may_exceed_max_bytes);
    tcase_add_test(tc, the_client_or_the_broker_goes_during_a_lookup);
    tcase_add_test(tc, offsets_are_found_by_time);
    tcase_add_test(tc, retention_reads_timestamps_on_threads);
    return unit_run(suite_create("cold_reads"), tc);
}
