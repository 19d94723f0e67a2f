/* Messages of the formats before version 2, as Apache Kafka wrote them, and damaged ones. */
#include <jansson.h>

#include "tests/unit/unit.h"
#include "proto/kafka/batch.h"
#include "proto/kafka/legacy.h"
#include "tests/unit/proto/kafka/old_messages.h"

#define FIXTURES "tests/unit/store/fixtures/old-formats"

static const char *const logs[][2] = {
    {"v0", FIXTURES "/v0-0/00000000000000000000.log"},
    {"v1", FIXTURES "/v1-0/00000000000000000000.log"},
    {"v0-keys", FIXTURES "/v0-keys-0/00000000000000000000.log"},
    {"v1-keys", FIXTURES "/v1-keys-0/00000000000000000000.log"},
};

static void expect_text(const json_t *row, size_t at, struct slice found)
{
    const char *text = json_string_value(json_array_get(row, at));
    ck_assert(text == NULL ? slice_is_null(found) : slice_eq_str(found, text));
}

/* The records of one message are the next rows of what consumers read from Apache Kafka. */
static void expect_records(const struct wire_batch *batch, const json_t *rows, size_t *row)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record record;
    bool got = false;
    ck_assert_int_eq(wire_batch_check_crc(batch), ERR_NONE);
    ck_assert_int_eq(wire_records_open(&records, batch, 1 << 20, &arena), ERR_NONE);
    for (;;) {
        ck_assert_int_eq(wire_record_next(&records, &record, &got), ERR_NONE);
        if (!got) {
            break;
        }
        const json_t *expected = json_array_get(rows, (*row)++);
        bool has_time = json_integer_value(json_array_get(expected, 1)) != 0;
        ck_assert_int_eq(record.offset, json_integer_value(json_array_get(expected, 0)));
        ck_assert_int_eq(record.timestamp,
                         has_time ? json_integer_value(json_array_get(expected, 2)) : -1);
        expect_text(expected, 3, record.key);
        expect_text(expected, 4, record.value);
    }
    arena_fini(&arena);
}

START_TEST(records_are_what_they_were)
{
    json_t *all = json_load_file(FIXTURES "/expected.json", 0, NULL);
    struct buf file = {0};
    struct buf made = {0};
    const json_t *rows = json_object_get(all, logs[_i][0]);
    size_t row = 0;
    unit_read_file(logs[_i][1], &file);
    for (struct slice rest = buf_slice(&file); rest.len > 0;) {
        size_t size = wire_batch_size(rest);
        struct wire_batch batch;
        buf_reset(&made);
        ck_assert_int_eq(wire_legacy_convert(slice_of(rest.data, size), 0, 1 << 20, &made),
                         ERR_NONE);
        ck_assert_int_eq(wire_batch_parse(buf_slice(&made), &batch), ERR_NONE);
        expect_records(&batch, rows, &row);
        rest = slice_of(rest.data + size, rest.len - size);
    }
    ck_assert_uint_gt(row, 0);
    buf_fini(&made);
    buf_fini(&file);
    json_decref(all);
}
END_TEST

/* A fetch may end anywhere. */
START_TEST(readers_get_the_whole_messages)
{
    json_t *all = json_load_file(FIXTURES "/expected.json", 0, NULL);
    struct buf file = {0};
    unit_read_file(logs[_i][1], &file);
    for (size_t len = 0; len <= file.len; len++) {
        struct arena arena = {0};
        struct wire_batches it = wire_batches_of(slice_of(file.data, len));
        struct wire_batch batch;
        size_t row = 0;
        for (bool got = true; got;) {
            ck_assert_int_eq(wire_any_batch_next(&it, 1 << 20, &arena, &batch, &got), ERR_NONE);
            if (got && len == file.len) {
                expect_records(&batch, json_object_get(all, logs[_i][0]), &row);
            }
        }
        ck_assert(it.rest.len < WIRE_BATCH_PREFIX || it.rest.len < wire_batch_size(it.rest));
        arena_fini(&arena);
    }
    buf_fini(&file);
    json_decref(all);
}
END_TEST

/* The wrapper of the offsets 6 to 11, in a segment that begins at 8. */
START_TEST(records_below_a_segment_are_left_out)
{
    struct buf file = {0};
    struct buf made = {0};
    struct wire_batch batch;
    unit_read_file(logs[_i][1], &file);
    struct slice rest = buf_slice(&file);
    while (load_u64(rest.data) != 11) {
        rest = slice_of(rest.data + wire_batch_size(rest), rest.len - wire_batch_size(rest));
    }
    ck_assert_int_eq(wire_legacy_convert(rest, 8, 10, &made), ERR_MESSAGE_TOO_LARGE);
    ck_assert_int_eq(wire_legacy_convert(rest, 8, 1 << 20, &made), ERR_NONE);
    ck_assert_int_eq(wire_batch_parse(buf_slice(&made), &batch), ERR_NONE);
    ck_assert_int_eq(batch.base_offset, 8);
    ck_assert_int_eq(batch.record_count, 4);
    buf_fini(&made);
    buf_fini(&file);
}
END_TEST

/* Any flipped byte is noticed, and so is an end that is missing. */
START_TEST(damage_is_noticed)
{
    struct buf file = {0};
    unit_read_file(logs[_i][1], &file);
    for (size_t at = 0; at < file.len;) {
        size_t size = wire_batch_size(slice_of(file.data + at, file.len - at));
        struct buf made = {0};
        for (size_t i = 8; i < size; i++) {
            file.data[at + i] ^= 0x10;
            ck_assert_int_ne(wire_legacy_convert(slice_of(file.data + at, size), 0, 1 << 20, &made),
                             ERR_NONE);
            file.data[at + i] ^= 0x10;
            ck_assert_int_ne(wire_legacy_convert(slice_of(file.data + at, i), 0, 1 << 20, &made),
                             ERR_NONE);
        }
        at += size;
        buf_fini(&made);
    }
    buf_fini(&file);
}
END_TEST

/* ---- message sets of producers ---- */

static enum err convert_set(struct buf *take_set, size_t bytes_max, struct buf *out)
{
    buf_reset(out);
    enum err e = wire_legacy_convert_set(buf_slice(take_set), &bytes_max, out);
    buf_reset(take_set);
    return e;
}

/* Their offsets are of no use, as some producers send them. */
static void put_three(struct buf *out, uint8_t magic)
{
    const struct old_message messages[] = {
        {.offset = -1, .magic = magic, .timestamp = 30, .key = slice_str("k")},
        {.magic = magic, .timestamp = 10, .value = slice_str("")},
        {.magic = magic, .timestamp = 20, .value = slice_str("v")}};
    for (size_t i = 0; i < ARRAY_LEN(messages); i++) {
        old_message_put(out, &messages[i]);
    }
}

START_TEST(invalid_sets_are_refused)
{
    uint8_t magic = (uint8_t)_i;
    struct buf set = {0};
    struct buf inner = {0};
    struct buf out = {0};
    put_three(&inner, magic);
    for (size_t i = WIRE_BATCH_PREFIX; i < wire_batch_size(buf_slice(&inner)); i++) {
        inner.data[i] ^= 1;
        buf_put_slice(&set, buf_slice(&inner));
        ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_CORRUPT_MESSAGE);
        old_wrapper_put(&set, magic, WIRE_COMPRESSION_GZIP, buf_slice(&inner));
        ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_CORRUPT_MESSAGE);
        inner.data[i] ^= 1;
    }
    buf_put(&set, inner.data, inner.len - 1);
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_CORRUPT_MESSAGE);
    old_wrapper_put(&set, magic, WIRE_COMPRESSION_ZSTD, buf_slice(&inner));
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_UNSUPPORTED_COMPRESSION_TYPE);
    old_wrapper_put(&set, magic, WIRE_COMPRESSION_GZIP, slice_str(""));
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_INVALID_RECORD);
    old_message_put(&set,
                    &(struct old_message){.magic = magic, .attributes = WIRE_COMPRESSION_LZ4});
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_INVALID_RECORD);
    buf_reset(&out);
    old_wrapper_put(&out, magic, WIRE_COMPRESSION_GZIP, buf_slice(&inner));
    old_wrapper_put(&set, magic, WIRE_COMPRESSION_GZIP, buf_slice(&out));
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_INVALID_RECORD);
    old_message_put(&set,
                    &(struct old_message){.magic = 1, .attributes = WIRE_BATCH_LOG_APPEND_TIME});
    ck_assert_int_eq(convert_set(&set, 1000, &out), ERR_INVALID_TIMESTAMP);
    buf_fini(&set);
    buf_fini(&inner);
    buf_fini(&out);
}
END_TEST

/* Each format with each codec. */
START_TEST(a_set_becomes_one_batch_within_its_limit)
{
    uint8_t magic = (uint8_t)(_i % 2);
    enum wire_compression codec = (enum wire_compression)(_i / 2);
    struct buf set = {0};
    struct buf inner = {0};
    struct buf out = {0};
    put_three(&inner, magic);
    for (size_t limit = 2 * inner.len - 1; limit <= 2 * inner.len; limit++) {
        old_wrapper_put(&set, magic, codec, buf_slice(&inner));
        old_wrapper_put(&set, magic, codec, buf_slice(&inner));
        ck_assert_int_eq(convert_set(&set, limit, &out),
                         limit < 2 * inner.len ? ERR_MESSAGE_TOO_LARGE : ERR_NONE);
    }
    json_t *rows = json_array();
    for (int i = 0; i < 6; i += 3) {
        json_array_append_new(rows, json_pack("[iiisn]", i, magic, 30, "k"));
        json_array_append_new(rows, json_pack("[iiins]", i + 1, magic, 10, ""));
        json_array_append_new(rows, json_pack("[iiins]", i + 2, magic, 20, "v"));
    }
    struct wire_batch batch;
    size_t row = 0;
    ck_assert_int_eq(wire_batch_parse(buf_slice(&out), &batch), ERR_NONE);
    ck_assert_uint_eq(batch.bytes.len, out.len);
    ck_assert_int_eq(wire_batch_compression(&batch), codec);
    ck_assert_int_eq(batch.max_timestamp, magic == 0 ? -1 : 30);
    expect_records(&batch, rows, &row);
    ck_assert_uint_eq(row, 6);
    json_decref(rows);
    buf_fini(&set);
    buf_fini(&inner);
    buf_fini(&out);
}
END_TEST

/* With every block size, and with the content's size in the header. */
START_TEST(only_format_0_may_have_a_wrong_lz4_checksum)
{
    struct buf set = {0};
    struct buf inner = {0};
    struct buf frame = {0};
    struct buf out = {0};
    bool has_size = _i % 2 == 1;
    put_three(&inner, 0);
    buf_put(&frame, "\x04\x22\x4d\x18", 4);
    buf_put_u8(&frame, has_size ? 0x68 : 0x60);
    buf_put_u8(&frame, (uint8_t)((4 + _i / 2) << 4));
    if (has_size) {
        buf_put_i64(&frame, (int64_t)__builtin_bswap64(inner.len));
    }
    buf_put_u8(&frame, 0x1a);
    buf_put_u32(&frame, __builtin_bswap32(1U << 31 | (uint32_t)inner.len)); /* a stored block */
    buf_put_slice(&frame, buf_slice(&inner));
    buf_put_u32(&frame, 0);
    for (uint8_t magic = 0; magic < 2; magic++) {
        old_message_put(&set, &(struct old_message){.magic = magic,
                                                    .attributes = WIRE_COMPRESSION_LZ4,
                                                    .value = buf_slice(&frame)});
        ck_assert_int_eq(convert_set(&set, 1000, &out), magic == 0 ? ERR_NONE : ERR_INVALID_RECORD);
    }
    buf_fini(&set);
    buf_fini(&inner);
    buf_fini(&frame);
    buf_fini(&out);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("legacy");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, records_are_what_they_were, 0, ARRAY_LEN(logs));
    tcase_add_loop_test(tc, damage_is_noticed, 0, ARRAY_LEN(logs));
    tcase_add_loop_test(tc, readers_get_the_whole_messages, 0, 2);
    tcase_add_loop_test(tc, records_below_a_segment_are_left_out, 0, 2);
    tcase_add_loop_test(tc, invalid_sets_are_refused, 0, 2);
    tcase_add_loop_test(tc, a_set_becomes_one_batch_within_its_limit, 0, 8);
    tcase_add_loop_test(tc, only_format_0_may_have_a_wrong_lz4_checksum, 0, 8);
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
