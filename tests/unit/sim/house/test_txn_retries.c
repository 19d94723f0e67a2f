/* A transaction that begins before the markers of the last one are written (coordinator/txns.h).
 * Broker 1 coordinates, and the markers wait for the syncs of broker 2. */
#include "proto/kafka/batch.h"
#include "tests/lib/house.h"

enum {
    PRODUCER_ID = 0,
    FENCED_EPOCH = 0,
    EPOCH = 1,
    FIRST_END_VERSION = 3,
    SECOND_END_VERSION = 5
};
enum { AT_ONCE_MS = 5, WAIT_MAX_MS = 100, LAST_PAUSE_MS = 20 };

static struct house w;
static int64_t took_ms; /* of the last call */

static enum err call(int16_t api, int16_t version, const void *request)
{
    int64_t began_us = sim_net_now_us(w.net);
    enum err e = house_call(&w, api, version, request);
    took_ms = (sim_net_now_us(w.net) - began_us) / 1000;
    return e;
}

static void create(const char *name, int32_t broker)
{
    struct wire_create_topics_request_topics_assignments assignment = {0, &broker, 1};
    struct wire_create_topics_request_topics_configs synced = {slice_str("flush.messages"),
                                                               slice_str("1")};
    house_create(&w, &(struct wire_create_topics_request_topics){.name = slice_str(name),
                                                                 .num_partitions = -1,
                                                                 .replication_factor = -1,
                                                                 .assignments = &assignment,
                                                                 .assignments_count = 1,
                                                                 .configs = &synced,
                                                                 .configs_count = 1});
}

static enum err init(void)
{
    return call(WIRE_API_INIT_PRODUCER_ID, 1,
                &(struct wire_init_producer_id_request){.transactional_id = slice_str("id"),
                                                        .transaction_timeout_ms = 60000,
                                                        .producer_id = -1,
                                                        .producer_epoch = -1});
}

/* house_call() does not see this API's errors. */
static void add_partition(void)
{
    struct wire_txn_topic topic = {slice_str("far"), (int32_t[]){0}, 1};
    (void)call(WIRE_API_ADD_PARTITIONS_TO_TXN, 3,
               &(struct wire_add_partitions_to_txn_request){.v3_and_below_transactional_id =
                                                                slice_str("id"),
                                                            .v3_and_below_producer_id = PRODUCER_ID,
                                                            .v3_and_below_producer_epoch = EPOCH,
                                                            .v3_and_below_topics = &topic,
                                                            .v3_and_below_topics_count = 1});
}

static enum err add(int16_t epoch)
{
    return call(WIRE_API_ADD_OFFSETS_TO_TXN, 3,
                &(struct wire_add_offsets_to_txn_request){.transactional_id = slice_str("id"),
                                                          .producer_id = PRODUCER_ID,
                                                          .producer_epoch = epoch,
                                                          .group_id = slice_str("g")});
}

/* In the second protocol, whose EndTxn has raised the epoch. */
static enum err produce(void)
{
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = PRODUCER_ID;
    options.producer_epoch = EPOCH + 1;
    options.base_sequence = 0;
    options.attributes = WIRE_BATCH_TRANSACTIONAL;
    wire_builder_init(&builder, &options, &bytes);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = net_wall_ms(w.client_loop)});
    struct wire_produce_request_topic_data_partition_data data = {0, wire_builder_finish(&builder)};
    struct wire_produce_request_topic_data topic = {
        .name = slice_str("near"), .partition_data = &data, .partition_data_count = 1};
    enum err e = call(WIRE_API_PRODUCE, 12,
                      &(struct wire_produce_request){.transactional_id = slice_str("id"),
                                                     .acks = -1,
                                                     .timeout_ms = 30000,
                                                     .topic_data = &topic,
                                                     .topic_data_count = 1});
    buf_fini(&bytes);
    return e;
}

static void commit_with_syncs_of(int64_t ms, int16_t version)
{
    house_init(&w, 7, 1, 2);
    HOUSE_UNTIL(&w, 30, house_all_unfenced(&w));
    create("__transaction_state", 1);
    create("__consumer_offsets", 1);
    create("near", 1);
    create("far", 2);
    house_run_for(&w, HOUSE_SECOND_US);
    for (int epochs = 0, tries = 0; epochs <= EPOCH; tries++) {
        ck_assert_int_lt(tries, 10);
        epochs += init() == ERR_NONE;
        house_run_for(&w, HOUSE_SECOND_US);
    }
    struct wire_end_txn_request end = {.transactional_id = slice_str("id"),
                                       .producer_id = PRODUCER_ID,
                                       .producer_epoch = EPOCH,
                                       .committed = true};
    add_partition();
    sim_disk_set_sync_time(w.nodes[2].disk, ms * 1000);
    ck_assert_int_eq(call(WIRE_API_END_TXN, version, &end), ERR_NONE);
}

START_TEST(the_coordinator_tries_again_in_the_first_protocol)
{
    commit_with_syncs_of(3, FIRST_END_VERSION);
    ck_assert_int_eq(add(EPOCH), ERR_NONE);
    house_fini(&w);
}
END_TEST

START_TEST(it_gives_up_soon_and_never_keeps_a_fenced_producer)
{
    commit_with_syncs_of(500, FIRST_END_VERSION);
    ck_assert_int_eq(add(FENCED_EPOCH), ERR_CONCURRENT_TRANSACTIONS);
    ck_assert_int_le(took_ms, AT_ONCE_MS);
    ck_assert_int_eq(add(EPOCH), ERR_CONCURRENT_TRANSACTIONS);
    ck_assert_int_le(took_ms, WAIT_MAX_MS + LAST_PAUSE_MS);
    add_partition();
    ck_assert_int_ge(took_ms, WAIT_MAX_MS - 1);
    ck_assert_int_le(took_ms, WAIT_MAX_MS + LAST_PAUSE_MS);
    house_run_for(&w, 10 * HOUSE_SECOND_US);
    ck_assert_int_eq(add(FENCED_EPOCH), ERR_PRODUCER_FENCED);
    ck_assert_int_le(took_ms, AT_ONCE_MS);
    house_fini(&w);
}
END_TEST

START_TEST(the_leader_tries_again_in_the_second_protocol_without_a_long_pause)
{
    commit_with_syncs_of(1, SECOND_END_VERSION);
    ck_assert_int_eq(produce(), ERR_NONE);
    ck_assert_int_lt(took_ms, 20);
    house_fini(&w);
}
END_TEST

START_TEST(the_leader_gives_up_soon)
{
    commit_with_syncs_of(500, SECOND_END_VERSION);
    ck_assert_int_eq(produce(), ERR_CONCURRENT_TRANSACTIONS);
    ck_assert_int_le(took_ms, WAIT_MAX_MS + LAST_PAUSE_MS);
    house_fini(&w);
}
END_TEST

UNIT_MAIN("txn retries", the_coordinator_tries_again_in_the_first_protocol,
          it_gives_up_soon_and_never_keeps_a_fenced_producer,
          the_leader_tries_again_in_the_second_protocol_without_a_long_pause,
          the_leader_gives_up_soon)
