/* Tables in their three forms. */
#include "cli/frame/table.h"

#include "tests/unit/unit.h"

static const struct table_column columns[] = {
    {"NAME", "name", TABLE_TEXT},
    {"COUNT", "count", TABLE_NUMBER},
    {"GOOD", "good", TABLE_BOOL},
    {"IDS", "ids", TABLE_LIST},
};

static void fill(struct table *t)
{
    table_init(t, columns, ARRAY_LEN(columns));
    bool yes = true;
    bool no = false;
    TABLE_ROW(t, "b\tc\n\\", -5, yes, table_cell_list((int32_t[]){3, 1}, 2));
    TABLE_ROW(t, slice_str("a\xc3\xa9"), 12345678901, no, table_cell_list(NULL, 0));
    TABLE_ROW(t, (const char *)NULL, table_cell_known(-1), json_null(), json_null());
}

static void check(struct table *t, enum table_format format, const char *want)
{
    struct buf out = {0};
    table_print(t, format, &out);
    buf_put(&out, "", 1);
    ck_assert_str_eq((char *)out.data, want);
    buf_fini(&out);
}

START_TEST(for_people)
{
    struct table t;
    fill(&t);
    check(&t, TABLE_FOR_PEOPLE,
          "NAME            COUNT  GOOD  IDS\n"
          "b\\tc\\n\\\\           -5  yes   3,1\n"
          "a\xc3\xa9        12345678901  no    -\n"
          "-                   -  -     -\n");
    table_fini(&t);
}
END_TEST

START_TEST(as_tsv)
{
    struct table t;
    fill(&t);
    check(&t, TABLE_TSV,
          "name\tcount\tgood\tids\n"
          "b\\tc\\n\\\\\t-5\ttrue\t3,1\n"
          "a\xc3\xa9\t12345678901\tfalse\t\n"
          "\t\t\t\n");
    table_fini(&t);
}
END_TEST

START_TEST(as_json)
{
    struct table t;
    fill(&t);
    json_t *rows = table_json(&t);
    ck_assert_uint_eq(json_array_size(rows), 3);
    json_t *first = json_array_get(rows, 0);
    ck_assert_str_eq(json_string_value(json_object_get(first, "name")), "b\tc\n\\");
    ck_assert_int_eq(json_integer_value(json_object_get(first, "count")), -5);
    ck_assert(json_is_true(json_object_get(first, "good")));
    ck_assert_int_eq(json_integer_value(json_array_get(json_object_get(first, "ids"), 0)), 3);
    ck_assert(json_is_null(json_object_get(json_array_get(rows, 2), "name")));
    json_decref(rows);
    table_fini(&t);
}
END_TEST

START_TEST(no_rows)
{
    struct table t;
    table_init(&t, columns, ARRAY_LEN(columns));
    table_sort(&t);
    check(&t, TABLE_FOR_PEOPLE, "NAME  COUNT  GOOD  IDS\n");
    check(&t, TABLE_JSON, "[]\n");
    check(&t, TABLE_TSV, "name\tcount\tgood\tids\n");
    table_fini(&t);
}
END_TEST

START_TEST(rows_in_order)
{
    struct table t;
    static const struct table_column two[] = {{"A", "a", TABLE_TEXT}, {"B", "b", TABLE_NUMBER}};
    table_init(&t, two, ARRAY_LEN(two));
    static const int numbers[] = {10, 9, 100};
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        TABLE_ROW(&t, "same", numbers[i]);
    }
    TABLE_ROW(&t, "first", 1000);
    table_sort(&t);
    check(&t, TABLE_TSV, "a\tb\nfirst\t1000\nsame\t9\nsame\t10\nsame\t100\n");
    json_t *row = table_json_row(&t);
    ck_assert_int_eq(json_integer_value(json_object_get(row, "b")), 1000);
    json_decref(row);
    table_drop(&t, t.column_count - 1);
    check(&t, TABLE_TSV, "a\nfirst\nsame\nsame\nsame\n");
    table_clear(&t);
    check(&t, TABLE_TSV, "a\n");
    table_fini(&t);
}
END_TEST

START_TEST(text_that_is_no_utf8)
{
    static const char *const bad[] = {"\xff",
                                      "\xc3",
                                      "\xc0\x80",
                                      "\xed\xa0\x80",
                                      "\xe0\x80\x80",
                                      "\xf0\x80\x80\x80",
                                      "\xf4\x90\x80\x80",
                                      "\xf5\x80\x80\x80",
                                      "\x80"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        json_t *json = table_json_text(slice_str(bad[i]));
        ck_assert_int_eq(strncmp(json_string_value(json), "\xef\xbf\xbd", 3), 0);
        json_decref(json);
    }
    static const char *const good[] = {"", "a", "\xc2\x80", "\xed\x9f\xbf", "\xf4\x8f\xbf\xbf"};
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        json_t *json = table_json_text(slice_str(good[i]));
        ck_assert_str_eq(json_string_value(json), good[i]);
        json_decref(json);
    }
    json_t *zero = table_json_text(slice_of("a\0b", 3));
    ck_assert_uint_eq(json_string_length(zero), 3);
    json_decref(zero);
}
END_TEST

/* Blanks at the end of a title make its column wider, and the last one be filled up. */
START_TEST(as_kafka_prints_them)
{
    static const struct table_column plain[] = {
        {"A   ", NULL, TABLE_TEXT}, {"B", NULL, TABLE_NUMBER}, {"C ", NULL, TABLE_TEXT}};
    struct table t;
    struct buf out = {0};
    table_init(&t, plain, ARRAY_LEN(plain));
    TABLE_ROW(&t, "x", 10, "long");
    TABLE_ROW(&t, json_null(), 7, "");
    table_print_plain(&t, false, "-", &out);
    ck_assert(slice_eq_str(buf_slice(&out), "A    B  C    \nx    10 long \n-    7       \n"));
    buf_reset(&out);
    table_drop(&t, 0);
    table_drop(&t, 1);
    table_print_plain(&t, false, "-", &out);
    ck_assert(slice_eq_str(buf_slice(&out), "B\n10\n7\n"));
    buf_reset(&out);
    table_print_plain(&t, true, "-", &out);
    ck_assert(slice_eq_str(buf_slice(&out), "B \t\n10\t\n7 \t\n"));
    buf_fini(&out);
    table_fini(&t);
}
END_TEST

START_TEST(formats)
{
    enum table_format format;
    ck_assert(!table_format_parse("", &format));
    ck_assert(!table_format_parse("JSON", &format));
    ck_assert(table_format_parse("json", &format) && format == TABLE_JSON);
    ck_assert(table_format_parse("tsv", &format) && format == TABLE_TSV);
    ck_assert(table_format_parse("table", &format) && format == TABLE_FOR_PEOPLE);
}
END_TEST

START_TEST(a_cell_of_another_kind)
{
    struct table t;
    table_init(&t, columns, ARRAY_LEN(columns));
    TABLE_ROW(&t, 1, 1, json_null(), json_null());
}
END_TEST

START_TEST(a_row_that_is_too_short)
{
    struct table t;
    table_init(&t, columns, ARRAY_LEN(columns));
    TABLE_ROW(&t, "a", 1);
}
END_TEST

UNIT_MAIN_ABORTS("table", (a_cell_of_another_kind, a_row_that_is_too_short), for_people, as_tsv,
                 as_json, no_rows, rows_in_order, text_that_is_no_utf8, as_kafka_prints_them,
                 formats)
