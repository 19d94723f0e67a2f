/* A producer like librdkafka's default one: no idempotence, a request for each batch, and no limit
 * on those in flight. What a leader has appended but not acknowledged, a failover stores twice.
 * And one like Java's, which keeps a window of requests in flight. */
#include "proto/kafka/batch.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/lib/house.h"

enum {
    BROKERS = 3,
    PARTITIONS = 12,
    EVERY_MS = 5,
    IN_FLIGHT_MAX = 8, /* of any client */
    CALL_MS = 60000,
    REFILL_US = 300,
    TXN_2_PRODUCE_VERSION = 12,
};

static struct house w;
static struct {
    int64_t sent;
    int64_t acknowledged;
    int16_t txn_version; /* of Produce; 0: it has no transaction */
    int32_t sequence;
    /* Of the last produce_for(), in requests: */
    int64_t open_max;
    int64_t open_sum;
    int64_t unread_sum; /* they wait in the socket */
} t;

static struct house_node *broker(int32_t id)
{
    return &w.nodes[w.controllers + id - 1];
}

static int64_t appended(void)
{
    int64_t records = 0;
    struct broker_server_partition p;
    for (size_t at = 0; broker_server_partition_next(broker(1)->broker, &at, &p);) {
        records += p.log == NULL || strcmp(p.topic, "t") != 0 ? 0 : store_log_end_offset(p.log);
    }
    return records;
}

static void on_produced(void *arg, enum err e, const void *body, struct net_response *raw)
{
    (void)arg;
    (void)raw;
    const struct wire_produce_response *response = body;
    t.acknowledged +=
        e == ERR_NONE && response->responses[0].partition_responses[0].error_code == 0;
}

/* Of the cluster's first producer, in its first epoch. */
static void put_txn_batch(struct buf *bytes)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL};
    options.producer_id = 0;
    options.producer_epoch = 0;
    options.base_sequence = t.sequence++;
    wire_builder_init(&builder, &options, bytes);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = net_wall_ms(w.client_loop)});
    wire_builder_finish(&builder);
}

static void send_to(int32_t partition)
{
    struct buf bytes = {0};
    if (t.txn_version > 0) {
        put_txn_batch(&bytes);
    } else {
        batch_put(&bytes, &(struct batch_spec){0, 1, -1, 1767225600000, 20});
    }
    struct wire_produce_request_topic_data_partition_data data = {partition, buf_slice(&bytes)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("t"), .partition_data = &data, .partition_data_count = 1};
    struct wire_produce_request request = {
        .acks = -1, .timeout_ms = CALL_MS, .topic_data = &topic, .topic_data_count = 1};
    request.transactional_id = t.txn_version > 0 ? slice_str("id") : SLICE_NULL;
    sim_host_enter(w.client_host);
    net_call(w.client, &(struct net_call_args){.api = WIRE_API_PRODUCE,
                                               .version = t.txn_version > 0 ? t.txn_version : 9,
                                               .request = &request,
                                               .timeout_ms = CALL_MS,
                                               .done = on_produced});
    sim_host_leave();
    buf_fini(&bytes);
    t.sent++;
}

/* Replaces one acknowledged request every REFILL_US. Returns the acknowledgements. */
static int64_t saturate_for(int64_t ms, int window)
{
    int64_t before = t.acknowledged;
    for (int64_t us = 0; us < ms * 1000; us += REFILL_US) {
        if (t.sent - t.acknowledged < window) {
            send_to(0);
        }
        house_run_for(&w, REFILL_US);
    }
    return t.acknowledged - before;
}

static void produce_for(int64_t ms)
{
    t.open_max = t.open_sum = t.unread_sum = 0;
    for (int64_t i = 0; i < ms / EVERY_MS; i++) {
        send_to((int32_t)(t.sent % PARTITIONS));
        house_run_for(&w, EVERY_MS * 1000L);
        t.open_max = max_i64(t.open_max, appended() - t.acknowledged);
        t.open_sum += appended() - t.acknowledged;
        t.unread_sum += t.sent - appended();
    }
}

#define SETTINGS \
    "log.flush.interval.messages=1\n" \
    "craft.journal.bytes=134217728\n" \
    "replica.lag.time.max.ms=30000\n"

/* Broker 1 leads. The syncs of the brokers in the bit set `slow` take `sync_ms`. */
static void start_with(const char *settings, unsigned slow, int64_t sync_ms)
{
    static int32_t replicas[BROKERS] = {1, 2, 3};
    struct wire_create_topics_request_topics_assignments assignments[PARTITIONS];
    for (int32_t i = 0; i < PARTITIONS; i++) {
        assignments[i] =
            (struct wire_create_topics_request_topics_assignments){i, replicas, BROKERS};
    }
    memset(&t, 0, sizeof t);
    house_init_with(&w, &(struct house_options){
                            .seed = 5, .controllers = 1, .brokers = BROKERS, .settings = settings});
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    house_create(&w, &(struct wire_create_topics_request_topics){.name = slice_str("t"),
                                                                 .num_partitions = -1,
                                                                 .replication_factor = -1,
                                                                 .assignments = assignments,
                                                                 .assignments_count = PARTITIONS});
    house_run_for(&w, 2 * HOUSE_SECOND_US);
    produce_for(1000);
    for (int32_t id = 1; id <= BROKERS; id++) {
        sim_disk_set_sync_time(broker(id)->disk, (slow >> id & 1) != 0 ? sync_ms * 1000 : 1000);
    }
    produce_for(30 * sync_ms);
    produce_for(20 * sync_ms + 100); /* it has settled */
}

static void start(unsigned slow, int64_t sync_ms)
{
    start_with(SETTINGS, slow, sync_ms);
}

static void end(void)
{
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    house_fini(&w);
}

enum { LEADER = 1 << 1, FOLLOWER = 1 << 3, ALL = LEADER | 1 << 2 | FOLLOWER };

static const struct {
    unsigned slow;
    int64_t sync_ms;
} rows[] = {{ALL, 1}, {ALL, 100}, {ALL, 300}, {LEADER, 300}, {FOLLOWER, 300}};

/* A second stall shows that the first has not raised the bound. */
START_TEST(a_stall_leaves_few_records_that_a_failover_would_repeat)
{
    start(rows[_i].slow, rows[_i].sync_ms);
    int64_t bound = max_i64(max_i64(250, 4 * rows[_i].sync_ms) / EVERY_MS, t.open_max);
    for (int stalls = 0; stalls < 2; stalls++) {
        sim_host_pause(broker(2)->host);
        produce_for(3000);
        ck_assert_int_le(appended() - t.acknowledged, bound + IN_FLIGHT_MAX);
        sim_host_resume(broker(2)->host);
        produce_for(100 + 8 * rows[_i].sync_ms);
    }
    end();
}
END_TEST

START_TEST(slow_syncs_hardly_leave_a_request_in_the_socket)
{
    start(rows[_i].slow, rows[_i].sync_ms);
    ck_assert_int_le(20 * t.unread_sum, t.open_sum);
    end();
}
END_TEST

static void reconnect(void)
{
    sim_host_enter(w.client_host);
    net_client_free(w.client);
    w.client = net_client_new(
        w.client_loop, &(struct net_client_options){.host = "b1", .port = HOUSE_BROKER_PORT});
    sim_host_leave();
}

START_TEST(nor_in_the_first_round_trip_of_a_connection)
{
    start(LEADER, 300);
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    reconnect();
    produce_for(1000);
    ck_assert_int_le(20 * t.unread_sum, t.open_sum);
    end();
}
END_TEST

/* In two groups that take turns, each request would wait for two syncs. */
START_TEST(the_window_of_a_saturated_producer_shares_a_sync)
{
    enum { SYNC_MS = 20, SYNCS = 100 };
    start(ALL, SYNC_MS);
    for (int window = 3; window <= 5; window += 2) {
        saturate_for(SYNCS * SYNC_MS, window);
        ck_assert_int_gt(saturate_for(SYNCS * SYNC_MS, window), window * SYNCS * 2 / 3);
    }
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    send_to(0); /* the rest of its window never comes */
    house_run_for(&w, 3000L * SYNC_MS);
    ck_assert_int_eq(t.acknowledged, t.sent);
    end();
}
END_TEST

START_TEST(a_held_request_does_not_outwait_its_connection)
{
    start(ALL, 20);
    saturate_for(1000, 5);
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    send_to(0);
    house_run_for(&w, 5000);
    ck_assert_int_eq(appended(), t.sent - 1);
    reconnect();
    house_run_for(&w, 5000);
    ck_assert_int_eq(appended(), t.sent);
    house_fini(&w);
}
END_TEST

static enum err init_producer(void)
{
    return house_call(&w, WIRE_API_INIT_PRODUCER_ID, 1,
                      &(struct wire_init_producer_id_request){.transactional_id = slice_str("id"),
                                                              .transaction_timeout_ms = CALL_MS,
                                                              .producer_id = -1,
                                                              .producer_epoch = -1});
}

/* Broker 1 coordinates it. In protocol 2 the first batch adds its partition. */
static void begin_transaction(int16_t produce_version)
{
    struct wire_create_topics_request_topics_assignments assignment = {0, (int32_t[]){1, 2, 3},
                                                                       BROKERS};
    house_create(
        &w, &(struct wire_create_topics_request_topics){.name = slice_str("__transaction_state"),
                                                        .num_partitions = -1,
                                                        .replication_factor = -1,
                                                        .assignments = &assignment,
                                                        .assignments_count = 1});
    for (int tries = 0; init_producer() != ERR_NONE; tries++) {
        ck_assert_int_lt(tries, 10);
        house_run_for(&w, HOUSE_SECOND_US);
    }
    struct wire_txn_topic topic = {slice_str("t"), (int32_t[]){0}, 1};
    struct wire_add_partitions_to_txn_request add = {.v3_and_below_transactional_id =
                                                         slice_str("id"),
                                                     .v3_and_below_topics = &topic,
                                                     .v3_and_below_topics_count = 1};
    if (produce_version < TXN_2_PRODUCE_VERSION) {
        (void)house_call(&w, WIRE_API_ADD_PARTITIONS_TO_TXN, 3, &add);
    }
    t.txn_version = produce_version;
}

/* Its producer may have aborted by then, and begun the next transaction. */
START_TEST(a_held_transactional_request_ends_with_its_connection)
{
    enum { HELD = 3 };
    start(ALL, 20);
    begin_transaction(_i == 0 ? 9 : TXN_2_PRODUCE_VERSION);
    saturate_for(1000, 5);
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    int64_t before = appended();
    for (int i = 0; i < HELD; i++) {
        send_to(0);
    }
    house_run_for(&w, 5000);
    ck_assert_msg(appended() == before, "they are not held");
    reconnect();
    house_run_for(&w, HOUSE_SECOND_US);
    ck_assert_int_eq(appended(), before);
    /* The transaction is still open, and expects the first of them. */
    t.sent -= HELD;
    t.sequence -= HELD;
    send_to(0);
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    ck_assert_int_eq(appended(), before + 1);
    end();
}
END_TEST

/* Without a session the leader ends no poll early, and Apache Kafka never does. */
START_TEST(a_synced_partition_does_not_wait_for_the_poll_of_idle_ones)
{
    start_with(SETTINGS "max.incremental.fetch.session.cache.slots=0\n", ALL, 1);
    produce_for(1000);
    HOUSE_UNTIL(&w, 30, t.acknowledged == t.sent);
    house_run_for(&w, HOUSE_SECOND_US);
    ck_assert_int_gt(saturate_for(1000, 1), 20);
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("pipeline");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, a_stall_leaves_few_records_that_a_failover_would_repeat, 0,
                        ARRAY_LEN(rows));
    tcase_add_loop_test(tc, slow_syncs_hardly_leave_a_request_in_the_socket, 0, ARRAY_LEN(rows));
    tcase_add_test(tc, nor_in_the_first_round_trip_of_a_connection);
    tcase_add_test(tc, the_window_of_a_saturated_producer_shares_a_sync);
    tcase_add_test(tc, a_held_request_does_not_outwait_its_connection);
    tcase_add_loop_test(tc, a_held_transactional_request_ends_with_its_connection, 0, 2);
    tcase_add_test(tc, a_synced_partition_does_not_wait_for_the_poll_of_idle_ones);
    return unit_run(suite_create("pipeline"), tc);
}
