/* Records as the console tells them: what is text, what is cut, where a search ends. */
#include "broker/console/records.h"
#include "store/store.h"
#include "tests/unit/unit.h"
#include "proto/kafka/batch.h"

/* One batch of records at offsets from `base` on. */
static void put_batch(struct buf *out, int64_t base, enum wire_compression codec,
                      const struct wire_record *records, int count)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.base_offset = base;
    options.compression = codec;
    struct wire_builder builder;
    wire_builder_init(&builder, &options, out);
    for (int i = 0; i < count; i++) {
        wire_builder_add(&builder, &records[i]);
    }
    wire_builder_finish(&builder);
}

static enum err read_all(struct console_records *r, const struct buf *batches)
{
    struct wire_fetch_response_responses_partitions from;
    wire_init(&wire_msg_fetch_response_responses_partitions, &from);
    from.records = buf_slice(batches);
    return console_records_read(r, &from);
}

static void expect_value(struct slice value, const char *json)
{
    struct wire_record record = {.timestamp = 7, .value = value};
    struct buf batch = {0};
    put_batch(&batch, 3, WIRE_COMPRESSION_ZSTD, &record, 1);
    struct console_records r = {.until = INT64_MAX, .count_max = 10};
    ck_assert_int_eq(read_all(&r, &batch), ERR_NONE);
    struct buf wanted = {0};
    buf_printf(&wanted, "{\"offset\":3,\"ms\":7,\"key\":null,\"value\":%s,\"headers\":[]}", json);
    ck_assert_msg(slice_eq(buf_slice(&r.out), buf_slice(&wanted)), "%.*s",
                  SLICE_ARG(buf_slice(&r.out)));
    ck_assert_int_eq(r.next, 4);
    buf_fini(&wanted);
    buf_fini(&r.out);
    buf_fini(&batch);
}

START_TEST(bytes_are_text_or_hex)
{
    expect_value(SLICE_NULL, "null");
    expect_value(slice_str(""), "{\"text\":\"\"}");
    expect_value(slice_str("a\n\"b\" é"), "{\"text\":\"a\\u000a\\\"b\\\" é\"}");
    expect_value(slice_str("\xff\x01"), "{\"hex\":\"ff01\"}");
    expect_value(slice_str("\x1b[31m"), "{\"hex\":\"1b5b33316d\"}");
    expect_value(slice_of("a\0b", 3), "{\"hex\":\"610062\"}");
}
END_TEST

START_TEST(text_is_cut_between_characters)
{
    struct buf value = {0};
    struct buf wanted = {0};
    buf_put_str(&value, "x");
    while (value.len <= CONSOLE_SHOWN_BYTES_MAX) {
        buf_put_str(&value, "é");
    }
    buf_printf(&wanted, "{\"text\":\"%.*s\",\"bytes\":%zu}", CONSOLE_SHOWN_BYTES_MAX - 1,
               (const char *)value.data, value.len);
    buf_put_u8(&wanted, '\0');
    expect_value(buf_slice(&value), (const char *)wanted.data);
    buf_fini(&value);
    buf_fini(&wanted);
}
END_TEST

START_TEST(a_search_ends_where_it_has_enough)
{
    struct buf batches = {0};
    for (int64_t base = 0; base < 40; base += 4) {
        struct wire_record records[4] = {{.key = slice_str("red")},
                                         {.key = slice_str("green")},
                                         {.key = SLICE_NULL},
                                         {.key = slice_str("dark red")}};
        put_batch(&batches, base, WIRE_COMPRESSION_LZ4, records, 4);
    }
    struct console_records r = {.until = 30, .count_max = 3, .needle = slice_str("red"), .next = 1};
    ck_assert_int_eq(read_all(&r, &batches), ERR_NONE); /* 3, 4, 7 */
    ck_assert_int_eq(r.count, 3);
    ck_assert_int_eq(r.next, 8);
    ck_assert(console_records_are_enough(&r));
    r.count = 0;
    r.count_max = 100;
    ck_assert_int_eq(read_all(&r, &batches), ERR_NONE); /* 8, 11, … 28 */
    ck_assert_int_eq(r.count, 11);
    ck_assert_int_ge(r.next, 30);
    buf_fini(&r.out);
    buf_fini(&batches);
}
END_TEST

START_TEST(one_value_comes_whole)
{
    struct buf batch = {0};
    struct buf value = {0};
    memset(buf_extend(&value, 3 * CONSOLE_SHOWN_BYTES_MAX), 0xee, 3 * CONSOLE_SHOWN_BYTES_MAX);
    struct wire_record records[2] = {{.key = slice_str("k")},
                                     {.key = slice_str("l"), .value = buf_slice(&value)}};
    put_batch(&batch, 0, WIRE_COMPRESSION_NONE, records, 2);
    struct console_records r = {.until = 2, .count_max = 1, .part = CONSOLE_VALUE, .next = 1};
    ck_assert_int_eq(read_all(&r, &batch), ERR_NONE);
    ck_assert(slice_eq(buf_slice(&r.out), buf_slice(&value)));
    buf_fini(&r.out);
    buf_fini(&value);
    buf_fini(&batch);
}
END_TEST

START_TEST(damage_is_told_with_what_was_before_it)
{
    struct buf batches = {0};
    struct wire_record record = {.value = slice_str("x")};
    put_batch(&batches, 0, WIRE_COMPRESSION_NONE, &record, 1);
    put_batch(&batches, 1, WIRE_COMPRESSION_NONE, &record, 1);
    batches.data[batches.len - 1] ^= 1;
    struct console_records r = {.until = INT64_MAX, .count_max = 10};
    ck_assert_int_eq(read_all(&r, &batches), ERR_CORRUPT_MESSAGE);
    ck_assert_int_eq(r.count, 1);
    ck_assert_int_eq(r.next, 1);
    buf_fini(&r.out);
    buf_fini(&batches);
}
END_TEST

/* 24 records in every codec; the search begins inside of a compressed message. */
START_TEST(messages_of_format_0_are_shown)
{
    struct buf old = {0};
    const char *path = "tests/unit/store/fixtures/old-formats/v0-0/00000000000000000000.log";
    ck_assert_int_eq(store_fs_read_file(store_fs_posix(), path, 1 << 20, &old), ERR_NONE);
    struct console_records r = {.next = 8, .until = INT64_MAX, .count_max = 100};
    ck_assert_int_eq(read_all(&r, &old), ERR_NONE);
    ck_assert_int_eq(r.count, 16);
    ck_assert_int_eq(r.next, 24);
    buf_fini(&r.out);
    buf_fini(&old);
}
END_TEST

UNIT_MAIN("console_records", bytes_are_text_or_hex, text_is_cut_between_characters,
          a_search_ends_where_it_has_enough, one_value_comes_whole,
          damage_is_told_with_what_was_before_it, messages_of_format_0_are_shown)
