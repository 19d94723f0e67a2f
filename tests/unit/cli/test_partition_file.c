/* Files that list partitions, as they are saved. */
#include "cli/formats/partition_file.h"

#include <unistd.h>

#include "tests/unit/unit.h"

#define ASCII_JSON \
    "{\"version\":1,\"partitions\":[{\"topic\":\"t\",\"partition\":3,\"offset\":7}]}\n"

struct fixture {
    char path[32];
    struct arena arena;
    struct buf why;
    struct parts file;
};

static enum err load(struct fixture *f, struct slice text)
{
    static const char pattern[] = "/tmp/partitions.XXXXXX";
    memcpy(f->path, pattern, sizeof pattern);
    int fd = mkstemp(f->path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text.data, text.len), (ssize_t)text.len);
    close(fd);
    buf_reset(&f->why);
    enum err e = partition_file_load(f->path, PARTITION_FILE_OFFSET, &f->arena, &f->file, &f->why);
    ck_assert_int_eq(unlink(f->path), 0);
    return e;
}

static void fini(struct fixture *f)
{
    arena_fini(&f->arena);
    buf_fini(&f->why);
}

START_TEST(a_complaint_names_file_and_line)
{
    struct fixture f = {0};
    ck_assert_int_eq(load(&f, slice_str("{\n,}")), ERR_INVALID_REQUEST);
    unit_says(&f.why, f.path);
    unit_says(&f.why, "invalid JSON at line 2");
    fini(&f);
}
END_TEST

START_TEST(utf8_is_read_and_utf16_is_named)
{
    struct fixture f = {0};
    struct buf texts[4] = {{0}};
    buf_put_str(&texts[0], ASCII_JSON);
    buf_put_str(&texts[1], "\xef\xbb\xbf" ASCII_JSON);
    buf_put_str(&texts[2], "\xff\xfe");
    buf_put_str(&texts[3], "\xfe\xff");
    for (const char *c = ASCII_JSON; *c != '\0'; c++) {
        buf_put(&texts[2], (char[]){*c, 0}, 2);
        buf_put(&texts[3], (char[]){0, *c}, 2);
    }
    for (size_t i = 2; i < ARRAY_LEN(texts); i++) {
        buf_reset(&f.why);
        ck_assert_int_ne(load(&f, buf_slice(&texts[i])), ERR_NONE);
        unit_says(&f.why, "UTF-16");
        buf_fini(&texts[i]);
    }
    for (size_t i = 0; i < 2; i++) {
        ck_assert_msg(load(&f, buf_slice(&texts[i])) == ERR_NONE, "text %zu: %.*s", i,
                      SLICE_ARG(buf_slice(&f.why)));
        ck_assert_int_eq(f.file.count, 1);
        ck_assert(slice_eq_str(f.file.items[0].topic, "t"));
        ck_assert(f.file.items[0].partition == 3 && f.file.items[0].offset == 7);
        buf_fini(&texts[i]);
    }
    fini(&f);
}
END_TEST

UNIT_MAIN("partition_file", a_complaint_names_file_and_line, utf8_is_read_and_utf16_is_named)
