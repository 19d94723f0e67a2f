/* Which transactions a restore lists. */
#include "remote/remote.h"
#include "tests/unit/unit.h"

enum { NONE = -1 };

#define PRODUCER(id, time, open_from, marker_epoch) \
    { \
        .producer_id = (id), .timestamp = (time), .txn_first_offset = (open_from), \
        .coordinator_epoch = (marker_epoch) \
    }

static const struct store_producer_entry producers[] = {
    PRODUCER(1, 190, NONE, NONE), /* only idempotent */
    PRODUCER(2, 140, NONE, 0),    PRODUCER(3, 160, NONE, 0), PRODUCER(3, 160, NONE, 0),
    PRODUCER(4, 0, 15, NONE),     PRODUCER(5, 0, 16, NONE), /* aborted */
    PRODUCER(6, 0, 17, 0),                                  /* aborted, after an earlier one */
    PRODUCER(7, 0, 5, NONE),                                /* decided before the first copy */
};

static void put(void *text, struct remote_doubt d)
{
    buf_printf(text, "%" PRId64 ":%" PRId64 "-%" PRId64 "%s ", d.producer_id, d.start_offset,
               d.end_offset, d.is_cut ? " cut" : "");
}

static void expect(int64_t whole_before_ms, const char *listed)
{
    const struct remote_segment segments[] = {
        {.end_offset = 10, .copied_ms = 100},
        {.base_offset = 10, .end_offset = 20, .copied_ms = 200}};
    const struct store_aborted_txn aborted[] = {{4, 11, 12, 0}, {5, 16, 20, 0}, {6, 17, 25, 0}};
    struct remote_state last = {.aborted = aborted,
                                .aborted_count = ARRAY_LEN(aborted),
                                .producers = producers,
                                .producer_count = ARRAY_LEN(producers)};
    struct buf text = {0};
    remote_doubts(&(struct remote_tail){segments, 2, &last, whole_before_ms}, put, &text);
    ck_assert_msg(slice_eq_str(buf_slice(&text), listed), "%.*s", SLICE_ARG(buf_slice(&text)));
    buf_fini(&text);
}

START_TEST(only_what_may_have_been_committed_after_the_time_is_listed)
{
    expect(150, "-1:10-20 3:10-20 4:10-20 cut 6:10-20 ");
    expect(201, "");
}
END_TEST

START_TEST(without_a_time_the_whole_partition_is_listed)
{
    expect(NONE, "-1:0-20 4:0-20 cut 7:0-20 cut ");
}
END_TEST

UNIT_MAIN("doubt", only_what_may_have_been_committed_after_the_time_is_listed,
          without_a_time_the_whole_partition_is_listed)
