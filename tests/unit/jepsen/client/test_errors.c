/* Which errors say that an operation did not happen, and how the history tells them. */
#include "jepsen/client/errors.h"

#include "tests/unit/unit.h"

START_TEST(what_may_have_happened_is_open)
{
    static const rd_kafka_resp_err_t open[] = {
        RD_KAFKA_RESP_ERR__TIMED_OUT,
        RD_KAFKA_RESP_ERR__TRANSPORT,
        RD_KAFKA_RESP_ERR__PURGE_QUEUE,
        RD_KAFKA_RESP_ERR_REQUEST_TIMED_OUT,
        RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION,
        RD_KAFKA_RESP_ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        RD_KAFKA_RESP_ERR_NOT_CONTROLLER,
        RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS,
        RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH,
        RD_KAFKA_RESP_ERR_LISTENER_NOT_FOUND, /* not in the table */
    };
    for (size_t i = 0; i < ARRAY_LEN(open); i++) {
        ck_assert_int_eq(error_outcome(open[i]), OP_INFO);
        ck_assert_int_eq(error_outcome_sent(open[i], RD_KAFKA_MSG_STATUS_NOT_PERSISTED, false),
                         OP_INFO);
    }
}
END_TEST

START_TEST(a_refusal_is_definite_unless_an_attempt_was_made)
{
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE;
    ck_assert_int_eq(error_outcome(err), OP_FAIL);
    ck_assert_int_eq(error_outcome_sent(err, RD_KAFKA_MSG_STATUS_NOT_PERSISTED, false), OP_FAIL);
    ck_assert_int_eq(error_outcome_sent(err, RD_KAFKA_MSG_STATUS_POSSIBLY_PERSISTED, false),
                     OP_INFO);
}
END_TEST

START_TEST(only_a_non_retriable_error_refuses_a_first_attempt)
{
    rd_kafka_msg_status_t status = RD_KAFKA_MSG_STATUS_POSSIBLY_PERSISTED;
    rd_kafka_resp_err_t err = RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH;
    ck_assert_int_eq(error_outcome_sent(err, status, true), OP_FAIL);
    err = RD_KAFKA_RESP_ERR_NOT_LEADER_FOR_PARTITION;
    ck_assert_int_eq(error_outcome_sent(err, status, true), OP_INFO);
}
END_TEST

START_TEST(errors_are_edn)
{
    struct buf text = {0};
    error_put(&text, RD_KAFKA_RESP_ERR__MSG_TIMED_OUT, "a \"word\" \\ \n end");
    unit_says(&text, " :error [:msg-timed-out \"a \\\"word\\\" \\\\   end\"]");
    buf_fini(&text);
}
END_TEST

UNIT_MAIN("errors", what_may_have_happened_is_open,
          a_refusal_is_definite_unless_an_attempt_was_made,
          only_a_non_retriable_error_refuses_a_first_attempt, errors_are_edn)
