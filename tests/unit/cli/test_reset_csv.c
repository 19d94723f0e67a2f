/* Files of offsets, and partitions as people name them. */
#include "cli/formats/reset_csv.h"

#include "tests/unit/unit.h"

struct fixture {
    struct arena arena;
    struct buf why;
    struct reset_rows rows;
};

static enum err read_csv(struct fixture *f, const char *text, bool with_groups)
{
    buf_reset(&f->why);
    return reset_read_csv(slice_str(text), with_groups, &f->arena, &f->rows, &f->why);
}

static void fini(struct fixture *f)
{
    arena_fini(&f->arena);
    buf_fini(&f->why);
}

START_TEST(refuses_lines_that_are_none)
{
    struct fixture f = {0};
    static const char *const bad[] = {"x",          "t,0",   "t,0,1,2,3",      ",0,1",
                                      "t,-1,1",     "t,x,1", "t,0,x",          "\"t,0,1",
                                      "\"t\"x,0,1", "t,0,",  "t,99999999999,1"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        ck_assert_msg(read_csv(&f, bad[i], false) == ERR_INVALID_REQUEST, "%s", bad[i]);
    }
    ck_assert_int_eq(read_csv(&f, "t,0,1\nt,0", false), ERR_INVALID_REQUEST);
    unit_says(&f.why, "line 2");
    ck_assert_int_eq(read_csv(&f, "t,0,1", true), ERR_INVALID_REQUEST);
    fini(&f);
}
END_TEST

START_TEST(files)
{
    struct fixture f = {0};
    ck_assert_int_eq(read_csv(&f, "", false), ERR_NONE);
    ck_assert_int_eq(f.rows.count, 0);
    ck_assert_int_eq(read_csv(&f, "t,0,1\r\n\n\"a,\"\"b\",7,99\n", false), ERR_NONE);
    ck_assert_int_eq(f.rows.count, 2);
    ck_assert(slice_eq_str(f.rows.items[0].topic, "t") && f.rows.items[0].target == 1);
    ck_assert(slice_eq_str(f.rows.items[1].topic, "a,\"b") && f.rows.items[1].partition == 7);
    ck_assert_int_eq(read_csv(&f, "g,t,0,1", true), ERR_NONE);
    ck_assert(slice_eq_str(f.rows.items[0].group, "g"));
    /* What was exported of several groups goes for one of them, too. */
    ck_assert_int_eq(read_csv(&f, "g,t, 0, 1 ", false), ERR_NONE);
    ck_assert(slice_eq_str(f.rows.items[0].group, "g") && f.rows.items[0].target == 1);
    fini(&f);
}
END_TEST

/* Every row says t-0 at 5 and u-7 at 99. */
START_TEST(as_spreadsheets_save_them)
{
    struct fixture f = {0};
    static const char *const good[] = {
        "t;0;5\r\nu;7;99\r\n",
        "t;0;5\ru;7;99\r",
        "t\t0\t5\nu\t7\t99",
        " t , 0 , 5 \n\"u\" , 7,99",
        "t,0,5,,\n,,,,\nu,7,99,,\n,,,,\n",
        "topic,partition,offset\nt,0,5\nu,7,99\n",
        "Topic;Partition;New offset\nt;0;5\nu;7;99\n",
        "Offsets;;\n;;\nTOPIC;PARTITION;OFFSET\nt;0;5\nu;7;99\n",
        "Offsets of billing, 2026\nt;0;5\nu;7;99\n",
        "sep=;\nt;0;5\nu;7;99\n",
        "group;topic;partition;offset\ng;t;0;5\ng;u;7;99\n",
    };
    for (size_t i = 0; i < ARRAY_LEN(good); i++) {
        ck_assert_msg(read_csv(&f, good[i], false) == ERR_NONE, "%s", good[i]);
        const struct reset_row *rows = f.rows.items;
        ck_assert_int_eq(f.rows.count, 2);
        ck_assert(slice_eq_str(rows[0].topic, "t") && slice_eq_str(rows[1].topic, "u"));
        ck_assert(rows[0].partition == 0 && rows[0].target == 5);
        ck_assert(rows[1].partition == 7 && rows[1].target == 99);
    }
    fini(&f);
}
END_TEST

/* Nothing that may have been meant as a row is passed over. */
START_TEST(refuses_what_is_not_clear)
{
    struct fixture f = {0};
    static const struct {
        const char *text;
        const char *says;
    } rows[] = {
        {"t,O,1\nt,1,5", "line 1 has no whole number as its partition: t,O,1"},
        {"t\nu,1,5", "line 1 is not topic,partition,offset: t"},
        {"topic,partition,offset\nt,0,1.2E+07", "line 2 has no whole number as its offset"},
        {"t;0;5\nu,1,5", "line 2 is not topic,partition,offset: u,1,5"},
        {"t,0,5\ntopic,partition,offset", "line 2 has no whole number as its partition"},
        {"partition,topic,offset\n0,t,5", "line 1 has no whole number as its partition"},
        {"orders 1 20", "line 1 is not topic,partition,offset: orders 1 20"},
        {"orders-1 = 20\nt,0,5", "line 1 is not topic,partition,offset"},
        {"orders 20\nt,0,5", "line 1 is not topic,partition,offset"},
        {"t,0,5\nledger,0,12,345", "line 2 has a different number of fields"},
        {";0;5", "line 1 has no topic"},
        {"Gr\xfcne Liste\ngr\xfcn;t;0;5", "line 2 is not UTF-8"},
    };
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ck_assert_int_eq(read_csv(&f, rows[i].text, false), ERR_INVALID_REQUEST);
        unit_says(&f.why, rows[i].says);
    }
    fini(&f);
}
END_TEST

START_TEST(what_is_written_is_read)
{
    struct fixture f = {0};
    struct buf text = {0};
    struct reset_row row = {.topic = slice_str("orders"), .partition = 3, .target = 77};
    reset_put_csv(&row, slice_str("a \"group\", b"), &text);
    reset_put_csv(&row, slice_str("plain"), &text);
    ck_assert_int_eq(reset_read_csv(buf_slice(&text), true, &f.arena, &f.rows, &f.why), ERR_NONE);
    ck_assert_int_eq(f.rows.count, 2);
    ck_assert(slice_eq_str(f.rows.items[0].group, "a \"group\", b"));
    ck_assert(slice_eq_str(f.rows.items[1].group, "plain"));
    ck_assert_int_eq(f.rows.items[1].target, 77);
    buf_fini(&text);
    fini(&f);
}
END_TEST

START_TEST(partitions)
{
    struct fixture f = {0};
    struct parts some = {0};
    struct parts topics = {0};
    static const char *const bad[] = {"", ":1", "t:", "t:x", "t:,1", "t:1:2", "t:-1"};
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        ck_assert_msg(parts_read(slice_str(bad[i]), &f.arena, &some, &topics, &f.why) ==
                          ERR_INVALID_REQUEST,
                      "%s", bad[i]);
    }
    some.count = 0;
    ck_assert_int_eq(parts_read(slice_str("t:4,2"), &f.arena, &some, &topics, &f.why), ERR_NONE);
    ck_assert_int_eq(parts_read(slice_str("u:7"), &f.arena, &some, &topics, &f.why), ERR_NONE);
    ck_assert_int_eq(parts_read(slice_str("v"), &f.arena, &some, &topics, &f.why), ERR_NONE);
    ck_assert_int_eq(some.count, 3);
    ck_assert_int_eq(some.items[1].partition, 2);
    ck_assert(slice_eq_str(some.items[2].topic, "u"));
    ck_assert_int_eq(topics.count, 1);
    fini(&f);
}
END_TEST

UNIT_MAIN("reset", refuses_lines_that_are_none, files, as_spreadsheets_save_them,
          refuses_what_is_not_clear, what_is_written_is_read, partitions)
