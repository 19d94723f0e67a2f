/* What members of a consumer group were given. */
#include "cli/client/admin/groups.h"

#include "tests/unit/unit.h"

START_TEST(nothing_of_bytes_that_are_none)
{
    static const char *const bad[] = {"", "\0", "\xff\xff", "\0\0\0\0\0\5", "\0\0\x7f\xff\xff\xff"};
    static const size_t sizes[] = {0, 1, 2, 6, 6};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct arena arena = {0};
        struct wire_consumer_protocol_assignment found;
        group_assignment(slice_of(bad[i], sizes[i]), &arena, &found);
        ck_assert_int_eq(found.assigned_partitions_count, 0);
        arena_fini(&arena);
    }
}
END_TEST

START_TEST(any_version_is_read)
{
    static const int16_t versions[] = {0, 1, 3, 9};
    for (size_t i = 0; i < ARRAY_LEN(versions); i++) {
        struct buf bytes = {0};
        struct arena arena = {0};
        int32_t partitions[] = {4, 2};
        struct wire_consumer_protocol_assignment_assigned_partitions topic = {slice_str("t"),
                                                                              partitions, 2};
        struct wire_consumer_protocol_assignment given = {&topic, 1, SLICE_NULL};
        struct wire_consumer_protocol_assignment found;
        buf_put_i16(&bytes, versions[i]);
        ck_assert_int_eq(wire_encode(&wire_msg_consumer_protocol_assignment,
                                     versions[i] > 3 ? 3 : versions[i], &given, &bytes),
                         ERR_NONE);
        buf_put_str(&bytes, "what later versions have");
        group_assignment(buf_slice(&bytes), &arena, &found);
        ck_assert_int_eq(found.assigned_partitions_count, 1);
        ck_assert_int_eq(found.assigned_partitions->partitions[1], 2);
        arena_fini(&arena);
        buf_fini(&bytes);
    }
}
END_TEST

UNIT_MAIN("group", nothing_of_bytes_that_are_none, any_version_is_read)
