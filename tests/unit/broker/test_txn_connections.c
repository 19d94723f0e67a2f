/* A transaction coordinator and the connections of its producers (proto/kafka/sender.h). */
#include "tests/unit/broker/test_txn_fixture.h"

#define LATE ERR_NETWORK_EXCEPTION

enum call { ADD, COMMIT, ABORT };

static struct txn_request request;

static void init(struct txf *f)
{
    static const struct txn_partition partition = {{(const uint8_t *)"t", 1}, 0};
    struct txn_reply reply = txf_init_new(f);
    ck_assert_int_eq(reply.error, ERR_NONE);
    request = (struct txn_request){.id = slice_str("tx"),
                                   .producer_id = reply.producer_id,
                                   .producer_epoch = reply.producer_epoch,
                                   .partitions = &partition,
                                   .partitions_count = 1};
}

static enum err call_on(struct txf *f, uint64_t connection, enum call call)
{
    request.origin.connection = connection;
    request.commit = call == COMMIT;
    size_t token = txf_send(f, call == ADD ? txn_shard_add : txn_shard_end, request);
    txf_mark(f);
    return txf_answer(f, token).error;
}

#define EXPECT(connection, call, error) ck_assert_int_eq(call_on(f, connection, call), error)

START_TEST(a_request_on_a_connection_that_was_left_has_no_effect)
{
    struct txf *f = txf_new(2);
    init(f);
    EXPECT(5, ADD, ERR_NONE);
    EXPECT(6, COMMIT, ERR_NONE);
    EXPECT(5, ADD, LATE);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    EXPECT(6, ADD, ERR_NONE);
    EXPECT(5, COMMIT, LATE);
    EXPECT(5, ABORT, LATE);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    EXPECT(7, COMMIT, ERR_NONE); /* as Flink resumes a commit */
    txf_free(f);
}
END_TEST

START_TEST(each_epoch_has_its_own_connections)
{
    struct txf *f = txf_new(2);
    init(f);
    EXPECT(8, ADD, ERR_NONE);
    EXPECT(8, COMMIT, ERR_NONE);
    init(f);
    EXPECT(5, ADD, ERR_NONE);
    request.producer_epoch--;
    EXPECT(9, ABORT, ERR_PRODUCER_FENCED);
    request.producer_epoch++;
    EXPECT(5, COMMIT, ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(the_second_protocol_may_use_any_connection)
{
    struct txf *f = txf_new(2);
    init(f);
    request.v2 = true;
    EXPECT(6, ADD, ERR_NONE);
    EXPECT(5, COMMIT, ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(an_open_transaction_needs_a_new_connection_to_a_new_coordinator)
{
    struct txf *f = txf_new(2);
    init(f);
    f->config.first_connection = 8;
    request.origin.retries = true;
    txf_failover(f);
    EXPECT(5, ADD, ERR_NONE); /* nothing was open */
    txf_failover(f);
    EXPECT(5, ABORT, LATE);
    EXPECT(7, ABORT, LATE);
    EXPECT(8, ADD, ERR_NONE);
    txf_failover(f);
    request.origin.retries = false; /* KafkaJS would fail its commit */
    EXPECT(5, COMMIT, ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(only_a_client_that_finishes_its_commits_may_abort_nothing)
{
    struct txf *f = txf_new(2);
    init(f);
    EXPECT(5, ADD, ERR_NONE);
    EXPECT(5, COMMIT, ERR_NONE);
    EXPECT(5, ABORT, ERR_INVALID_TXN_STATE);
    request.origin.finishes_commits = true;
    EXPECT(5, ABORT, ERR_NONE);
    ck_assert_str_eq(txf_state(f), "CompleteCommit");
    EXPECT(5, ADD, ERR_NONE);
    EXPECT(5, ABORT, ERR_NONE);
    EXPECT(5, COMMIT, ERR_INVALID_TXN_STATE);
    txf_free(f);
}
END_TEST

UNIT_MAIN("txn connections", a_request_on_a_connection_that_was_left_has_no_effect,
          each_epoch_has_its_own_connections, the_second_protocol_may_use_any_connection,
          an_open_transaction_needs_a_new_connection_to_a_new_coordinator,
          only_a_client_that_finishes_its_commits_may_abort_nothing)
