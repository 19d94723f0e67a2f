/* Errors of any answer. */
#include "tests/unit/unit.h"
#include "proto/kafka/wire.h"

START_TEST(the_first_one_counts)
{
    struct wire_create_topics_response_topics topics[] = {
        {.error_code = 0, .error_message = SLICE_NULL},
        {.error_code = ERR_TOPIC_ALREADY_EXISTS, .error_message = slice_str("it is there")},
        {.error_code = ERR_INVALID_CONFIG, .error_message = slice_str("another")}};
    struct wire_create_topics_response response = {.topics = topics, .topics_count = 3};
    const struct wire_message *m = &wire_msg_create_topics_response;
    struct slice message;
    ck_assert_int_eq(wire_error(m, &response, false, &message), ERR_NONE);
    ck_assert(slice_is_null(message));
    ck_assert_int_eq(wire_error(m, &response, true, &message), ERR_TOPIC_ALREADY_EXISTS);
    ck_assert(slice_eq_str(message, "it is there"));
}
END_TEST

START_TEST(the_answers_own_goes_before)
{
    struct wire_delete_groups_response_results result = {.error_code = ERR_NON_EMPTY_GROUP};
    struct wire_delete_groups_response response = {.results = &result, .results_count = 1};
    struct slice message;
    ck_assert_int_eq(wire_error(&wire_msg_delete_groups_response, &response, true, &message),
                     ERR_NON_EMPTY_GROUP);
    struct wire_heartbeat_response heartbeat = {.error_code = ERR_ILLEGAL_GENERATION};
    ck_assert_int_eq(wire_error(&wire_msg_heartbeat_response, &heartbeat, false, &message),
                     ERR_ILLEGAL_GENERATION);
}
END_TEST

UNIT_MAIN("error", the_first_one_counts, the_answers_own_goes_before)
