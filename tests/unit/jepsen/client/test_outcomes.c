/* How operations end when brokers answer with errors: librdkafka and its mock of a cluster. */
#include "jepsen/client/producer.h"

#include <librdkafka/rdkafka_mock.h>

#include "tests/unit/unit.h"

enum { PRODUCE = 0, ADD_PARTITIONS = 24, END_TXN = 26 };

static rd_kafka_t *owner;
static rd_kafka_mock_cluster_t *cluster;
static struct options options = {.idempotent = true};

static void set_up(void)
{
    char why[200];
    owner = rd_kafka_new(RD_KAFKA_PRODUCER, NULL, why, sizeof why);
    cluster = rd_kafka_mock_cluster_new(owner, 3);
    rd_kafka_mock_topic_create(cluster, "t0", 2, 3);
    options.bootstrap = rd_kafka_mock_cluster_bootstraps(cluster);
}

static void tear_down(void)
{
    rd_kafka_mock_cluster_destroy(cluster);
    rd_kafka_destroy(owner);
}

/* One send, to which the broker says `err` first, or as often as it is asked. */
static struct outcome send_with(rd_kafka_resp_err_t err, int times, int64_t *offset)
{
    rd_kafka_t *producer = producer_new(&options, NULL);
    for (int i = 0; i < times; i++) {
        rd_kafka_mock_push_request_errors(cluster, PRODUCE, 1, err);
    }
    struct send send = {.key = 1, .value = 42};
    struct outcome outcome = producer_send(producer, &options, &send, 1);
    *offset = send.offset;
    rd_kafka_mock_clear_request_errors(cluster, PRODUCE);
    rd_kafka_destroy(producer);
    return outcome;
}

START_TEST(sends)
{
    int64_t offset = -7;
    set_up();
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_NO_ERROR, 0, &offset).type, OP_OK);
    ck_assert_int_eq(offset, 0);
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION, 1, &offset).type, OP_OK);
    ck_assert_int_eq(offset, 1);
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE, 1, &offset).type, OP_FAIL);
    /* After an attempt that may have been appended. */
    rd_kafka_mock_push_request_errors(cluster, PRODUCE, 1,
                                      RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION);
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, 1, &offset).type,
                     OP_INFO);
    /* Sooner than any retry. */
    options.producer = (struct pairs){.count = 1, .at = {{"retry.backoff.ms", "300000"}}};
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, 1, &offset).type,
                     OP_FAIL);
    options.producer.count = 0;
    /* There already: acknowledged, but nobody says where. */
    ck_assert_int_eq(send_with(RD_KAFKA_RESP_ERR_DUPLICATE_SEQUENCE_NUMBER, 1, &offset).type,
                     OP_OK);
    ck_assert_int_eq(offset, -1);
    /* Nothing but one error, until the time is up. */
    struct outcome outcome =
        send_with(RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND, 200, &offset);
    ck_assert_int_eq(outcome.type, OP_INFO);
    ck_assert_int_eq(outcome.err, RD_KAFKA_RESP_ERR__MSG_TIMED_OUT);
    tear_down();
}
END_TEST

/* The end of a transaction of one record, after errors of an API. */
static struct outcome commit_with(const char *id, int16_t api, rd_kafka_resp_err_t err)
{
    struct send send = {.value = 42};
    rd_kafka_t *producer = producer_new(&options, id);
    ck_assert(producer_init_transactions(producer, clock_ns() + 10000000000));
    ck_assert_ptr_null(rd_kafka_begin_transaction(producer));
    rd_kafka_mock_push_request_errors(cluster, api, 1, err);
    struct outcome outcome = producer_send(producer, &options, &send, 1);
    if (outcome.type == OP_OK) {
        outcome = producer_commit(producer);
    }
    rd_kafka_mock_clear_request_errors(cluster, api);
    rd_kafka_destroy(producer);
    return outcome;
}

START_TEST(commits)
{
    set_up();
    ck_assert_int_eq(commit_with("a", END_TXN, RD_KAFKA_RESP_ERR_NO_ERROR).type, OP_OK);
    ck_assert_int_eq(commit_with("b", END_TXN, RD_KAFKA_RESP_ERR_CONCURRENT_TRANSACTIONS).type,
                     OP_OK);
    /* The library demands an abort. */
    ck_assert_int_eq(commit_with("f", END_TXN, RD_KAFKA_RESP_ERR_UNKNOWN_PRODUCER_ID).type,
                     OP_FAIL);
    /* The first request may have been the one that committed. */
    ck_assert_int_eq(commit_with("c", END_TXN, RD_KAFKA_RESP_ERR_INVALID_TXN_STATE).type, OP_INFO);
    ck_assert_int_eq(commit_with("d", END_TXN, RD_KAFKA_RESP_ERR_PRODUCER_FENCED).type, OP_INFO);
    ck_assert_int_ne(
        commit_with("e", ADD_PARTITIONS, RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED).type, OP_OK);
    tear_down();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("outcomes");
    tcase_set_timeout(tc, 60); /* a send may take five seconds, on an idle machine */
    const TTest *const tests[] = {sends, commits};
    unit_add(tc, tests, ARRAY_LEN(tests), 0);
    return unit_run(suite_create("outcomes"), tc);
}
