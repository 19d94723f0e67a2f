/* The finished records of a share partition, as mirrors and archives copy them. */
#include "proto/kafka/share_finished.h"

#include "tests/unit/unit.h"

static struct arena arena;

static struct slice encoded(const struct share_range *ranges, size_t count)
{
    return share_finished_of(&(struct share_state){.ranges = ranges, .ranges_count = count},
                             &arena);
}

static const char *text_of(struct slice finished)
{
    struct share_state state = share_finished_state(0, finished, &arena);
    const char *text = "";
    for (size_t i = 0; i < state.ranges_count; i++) {
        text = arena_printf(&arena, "%s%" PRId64 "-%" PRId64 ";", text, state.ranges[i].first,
                            state.ranges[i].last);
    }
    return text;
}

START_TEST(malformed_bytes_finish_nothing)
{
    static const char *const tails[] = {"\x02",
                                        "\x01\x02",
                                        "\x02\x01",
                                        "\x02\x80",
                                        "\x02\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01",
                                        "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01\x02"};
    for (size_t i = 0; i < ARRAY_LEN(tails); i++) {
        ck_assert_str_eq(text_of(slice_str(arena_printf(&arena, "\x02\x04%s", tails[i]))), "1-2;");
    }
    ck_assert_str_eq(text_of(SLICE_NULL), "");
    arena_fini(&arena);
}
END_TEST

START_TEST(only_accepted_and_archived_records_are_finished)
{
    static const struct share_range ranges[] = {
        {10, 10, SHARE_AVAILABLE, 7},    {11, 19, SHARE_ACKNOWLEDGED, 1},
        {20, 29, SHARE_ARCHIVED, 2},     {30, 30, SHARE_ARCHIVING, 5},
        {31, 39, SHARE_ACKNOWLEDGED, 1}, {50, 59, SHARE_ACKNOWLEDGED, 1}};
    struct slice finished = encoded(ranges, ARRAY_LEN(ranges));
    ck_assert_str_eq(text_of(finished), "11-29;31-39;50-59;");
    ck_assert_str_eq(text_of(share_finished_below(finished, 50, &arena)), "11-29;31-39;");
    ck_assert_str_eq(text_of(share_finished_below(finished, 32, &arena)), "11-29;31-31;");
    ck_assert_str_eq(text_of(share_finished_below(finished, 0, &arena)), "");
    arena_fini(&arena);
}
END_TEST

START_TEST(a_full_queue_fits_and_more_is_cut)
{
    enum { COUNT = 20000, APART = 1000000 };
    struct share_range *ranges = ARENA_ARRAY(&arena, COUNT, struct share_range);
    for (int64_t i = 0; i < COUNT; i++) {
        ranges[i] = (struct share_range){i * APART + 1, (i + 1) * APART - 1, SHARE_ARCHIVED, 1};
    }
    struct slice finished = encoded(ranges, COUNT);
    struct share_state state = share_finished_state(0, finished, &arena);
    ck_assert_uint_le(finished.len, SHARE_FINISHED_BYTES_MAX);
    ck_assert_uint_gt(state.ranges_count, 10000);
    ck_assert_int_eq(state.ranges[state.ranges_count - 1].last,
                     ranges[state.ranges_count - 1].last);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("share_finished", malformed_bytes_finish_nothing,
          only_accepted_and_archived_records_are_finished, a_full_queue_fits_and_more_is_cut)
