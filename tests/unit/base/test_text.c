/* Text as other programs save it. */
#include "base/text.h"

#include "tests/unit/unit.h"

START_TEST(the_mark_goes_and_utf16_is_refused)
{
#define BYTES(text) \
    { \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }
    struct buf b = {0};
    static const struct {
        struct slice bytes;
        const char *text;
    } rows[] = {
        {BYTES(""), ""},
        {BYTES("a"), "a"},
        {BYTES("ab\n"), "ab\n"},
        {BYTES("\xef\xbb\xbf"
               "a=1\r\n"),
         "a=1\r\n"},
        {BYTES("\xef\xbb\xbf"), ""},
        {BYTES("caf\xe9"), "caf\xe9"}, /* another code page stays */
        {BYTES("\xff\xfe"), NULL},
        {BYTES("\xfe\xff\0a"), NULL},
        {BYTES("a\0b\0"), NULL}, /* UTF-16 without a mark */
        {BYTES("\0a\0b"), NULL},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        buf_reset(&b);
        buf_put_slice(&b, rows[i].bytes);
        struct slice text = text_drop_mark(&b) ? buf_slice(&b) : SLICE_NULL;
        ck_assert_msg(slice_eq(text, slice_str(rows[i].text)), "row %zu", i);
    }
    buf_fini(&b);
}
END_TEST

START_TEST(splits)
{
    struct slice a;
    struct slice b;
    ck_assert(text_split(slice_str("a=b=c"), '=', &a, &b));
    ck_assert(slice_eq_str(a, "a") && slice_eq_str(b, "b=c"));
    ck_assert(text_split_last(slice_str("a=b="), '=', &a, &b));
    ck_assert(slice_eq_str(a, "a=b") && slice_eq_str(b, ""));
    ck_assert(text_split_at(slice_str("a.b..c"), slice_str(".."), &a, &b));
    ck_assert(slice_eq_str(a, "a.b") && slice_eq_str(b, "c"));
    ck_assert(!text_split(slice_str("a"), '=', &a, &b) && slice_eq_str(a, "a") && slice_is_null(b));
    ck_assert(!text_split_at(SLICE_NULL, slice_str(".."), &a, &b) && slice_is_null(a));
    ck_assert(slice_eq_str(text_behind(slice_str("ab"), "ab"), ""));
    ck_assert(slice_is_null(text_behind(slice_str("a"), "ab")));
}
END_TEST

START_TEST(utf8)
{
    static const char *const bad[] = {"\x80",         "\xc0\x80",         "\xc3",
                                      "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xf5\x80\x80\x80",
                                      "\xe0\x80\x80", "\xf0\x80\x80\x80", "a\xff"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        ck_assert_msg(!text_is_utf8(slice_str(bad[i])), "row %zu", i);
    }
    ck_assert(text_is_utf8(slice_str("")) && text_is_utf8(slice_str("aé€😀\xf4\x8f\xbf\xbf")));
    static const uint32_t codes[] = {0x7f, 0x80, 0x7ff, 0x800, 0xffff, 0x10000, 0x10ffff};
    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        struct buf b = {0};
        text_put_code(&b, codes[i]);
        ck_assert_uint_eq(text_utf8_len(buf_slice(&b)), b.len);
        buf_fini(&b);
    }
}
END_TEST

START_TEST(base64)
{
    static const char *const rows[][2] = {
        {"", ""}, {"f", "Zg=="}, {"fo", "Zm8="}, {"foo", "Zm9v"}, {"\xff\xfe\xfd?", "//79Pw=="}};
    static const char *const bad[] = {"Z", "Zg=", "Zg==Zg==", "====", "Z\ng=", "Zg-_"};
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf text = {0};
        struct buf bytes = {0};
        text_put_base64(&text, slice_str(rows[i][0]));
        ck_assert(slice_eq_str(buf_slice(&text), rows[i][1]));
        ck_assert(text_take_base64(buf_slice(&text), &bytes));
        ck_assert(slice_eq_str(buf_slice(&bytes), rows[i][0]));
        buf_fini(&text);
        buf_fini(&bytes);
    }
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        struct buf bytes = {0};
        ck_assert_msg(!text_take_base64(slice_str(bad[i]), &bytes), "%s", bad[i]);
        buf_fini(&bytes);
    }
}
END_TEST

UNIT_MAIN("text", the_mark_goes_and_utf16_is_refused, splits, utf8, base64)
