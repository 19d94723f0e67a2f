/* A coordinator's results are matched to the partitions of a transactional produce. */
#include "broker/coordinator/txn_ask.h"
#include "tests/unit/unit.h"

/* So many that comparing each with each would not end within the test's time limit. */
enum { MANY = 100000 };

static enum err error_of(int topic, int32_t index)
{
    return (topic + index) % 3 == 0 ? ERR_INVALID_TXN_STATE : ERR_NONE;
}

START_TEST(results_come_in_any_order_and_may_be_missing)
{
    static const char *const names[] = {"a", "ab"};
    struct arena arena = {0};
    struct txn_partition *partitions = ARENA_ARRAY(&arena, MANY, struct txn_partition);
    struct txn_ask ask = {
        .partitions = partitions, .errors = ARENA_ARRAY(&arena, MANY, enum err), .count = MANY};
    for (int32_t i = 0; i < MANY; i++) {
        partitions[i] = (struct txn_partition){.topic = slice_str(names[i % 2]), .index = i / 2};
        ask.errors[i] = ERR_COORDINATOR_NOT_AVAILABLE;
    }
    struct wire_txn_topic_result topics[2];
    for (int t = 0; t < 2; t++) {
        int32_t count = MANY / 2 - 1; /* descending, and without partition 0 */
        topics[t].name = slice_str(names[1 - t]);
        topics[t].results_by_partition =
            arena_array(&arena, (size_t)count, sizeof *topics[t].results_by_partition);
        topics[t].results_by_partition_count = count;
        for (int32_t k = 0; k < count; k++) {
            topics[t].results_by_partition[k].partition_index = count - k;
            topics[t].results_by_partition[k].partition_error_code =
                err_wire(error_of(1 - t, count - k));
        }
    }
    struct wire_add_partitions_to_txn_response_results_by_transaction result = {
        .topic_results = topics, .topic_results_count = 2};
    txn_ask_apply_result(&ask, &result);
    int wrong = 0;
    for (int32_t i = 0; i < MANY; i++) {
        wrong += ask.errors[i] != (i < 2 ? ERR_COORDINATOR_NOT_AVAILABLE : error_of(i % 2, i / 2));
    }
    ck_assert_int_eq(wrong, 0);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("txn_ask", results_come_in_any_order_and_may_be_missing)
