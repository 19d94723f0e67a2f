/* The comparison of replicas: directories as two brokers leave them, with one difference each. */
#include <stdio.h>
#include <unistd.h>

#include "jepsen/check/check.h"
#include "store/store.h"
#include "tests/lib/batches.h"
#include "tests/unit/unit.h"
#include "proto/kafka/batch.h"

struct pair {
    char roots[2][64];
};

static void write_file(const char *root, const char *name, struct slice content)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", root, name);
    ck_assert_int_eq(store_fs_write_file(store_fs_posix(), path, content, false), ERR_NONE);
}

/* Two brokers with a partition each, of three batches in one segment. */
static void make(struct pair *pair, const char *partition)
{
    struct buf log = {0};
    for (int64_t offset = 0; offset < 9; offset += 3) {
        batch_put(&log, &(struct batch_spec){.base_offset = offset,
                                             .records = 3,
                                             .leader_epoch = 4,
                                             .timestamp = 1000,
                                             .value_size = 10});
    }
    for (int i = 0; i < 2; i++) {
        snprintf(pair->roots[i], sizeof pair->roots[i], "/tmp/test_replicas.%d.%d", getpid(), i);
        ck_assert_int_eq(store_fs_mkdir(store_fs_posix(), pair->roots[i]), ERR_NONE);
        char path[256];
        snprintf(path, sizeof path, "%s/%s", pair->roots[i], partition);
        ck_assert_int_eq(store_fs_mkdir(store_fs_posix(), path), ERR_NONE);
        write_file(path, "00000000000000000000.log", buf_slice(&log));
        char marks[64];
        const char *number = strrchr(partition, '-') + 1;
        snprintf(marks, sizeof marks, "0\n1\n%.*s %s 9\n", (int)(number - partition - 1), partition,
                 number);
        write_file(pair->roots[i], STORE_HIGH_WATERMARK_FILE, slice_str(marks));
    }
    buf_fini(&log);
}

/* The segment of the second broker. */
static void read_segment(const struct pair *pair, const char *partition, struct buf *out)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s/00000000000000000000.log", pair->roots[1], partition);
    ck_assert_int_eq(store_fs_read_file(store_fs_posix(), path, 1 << 20, out), ERR_NONE);
}

static void write_segment(const struct pair *pair, const char *partition, struct slice content)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", pair->roots[1], partition);
    write_file(path, "00000000000000000000.log", content);
}

static enum verdict judge(const struct pair *pair)
{
    const char *paths[] = {pair->roots[0], pair->roots[1], NULL};
    struct check_options options = {.paths = paths};
    return check_replicas(&options);
}

static void fini(const struct pair *pair)
{
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), pair->roots[i]), ERR_NONE);
    }
}

START_TEST(the_same_bytes_are_valid)
{
    struct pair pair;
    make(&pair, "t0-1");
    ck_assert_int_eq(judge(&pair), VERDICT_VALID);
    fini(&pair);
}
END_TEST

START_TEST(a_flipped_bit_is_found)
{
    struct pair pair;
    struct buf log = {0};
    make(&pair, "t0-1");
    read_segment(&pair, "t0-1", &log);
    log.data[log.len - 5] ^= 1;
    write_segment(&pair, "t0-1", buf_slice(&log));
    ck_assert_int_eq(judge(&pair), VERDICT_ANOMALIES);
    buf_fini(&log);
    fini(&pair);
}
END_TEST

START_TEST(a_log_that_ends_too_early_is_found)
{
    struct pair pair;
    struct buf log = {0};
    make(&pair, "t0-1");
    read_segment(&pair, "t0-1", &log);
    write_segment(&pair, "t0-1", slice_of(log.data, log.len / 3 * 2));
    ck_assert_int_eq(judge(&pair), VERDICT_ANOMALIES);
    buf_fini(&log);
    fini(&pair);
}
END_TEST

/* Another batch behind the high watermark of the broker that has it. */
START_TEST(what_is_not_committed_may_differ)
{
    struct pair pair;
    struct buf log = {0};
    make(&pair, "t0-1");
    read_segment(&pair, "t0-1", &log);
    wire_batch_stamp(log.data + log.len / 3 * 2, 6, 5);
    write_segment(&pair, "t0-1", buf_slice(&log));
    write_file(pair.roots[1], STORE_HIGH_WATERMARK_FILE, slice_str("0\n1\nt0 1 6\n"));
    ck_assert_int_eq(judge(&pair), VERDICT_VALID);
    buf_fini(&log);
    fini(&pair);
}
END_TEST

static void add_record(struct wire_builder *builder, int64_t offset, const char *key,
                       const char *value)
{
    wire_builder_add_at(builder, &(struct wire_record){.offset = offset,
                                                       .timestamp = 1000,
                                                       .key = slice_str(key),
                                                       .value = slice_str(value)});
}

/* One broker has compacted and the other has not; `last` is what the compacted one has of b. */
static enum verdict judge_compacted(const char *last)
{
    struct pair pair;
    make(&pair, "__consumer_offsets-0");
    const struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    for (int i = 0; i < 2; i++) {
        struct buf log = {0};
        struct wire_builder builder;
        wire_builder_init(&builder, &options, &log);
        if (i == 0) {
            add_record(&builder, 0, "a", "1");
            add_record(&builder, 1, "b", "2");
        }
        add_record(&builder, 2, "a", "3");
        if (i == 0 || last != NULL) {
            add_record(&builder, 3, "b", i == 0 ? "4" : last);
        }
        wire_builder_set_last_offset(&builder, 3);
        struct slice bytes = wire_builder_finish(&builder);
        char path[256];
        snprintf(path, sizeof path, "%s/__consumer_offsets-0", pair.roots[i]);
        write_file(path, "00000000000000000000.log", bytes);
        buf_fini(&log);
    }
    enum verdict verdict = judge(&pair);
    fini(&pair);
    return verdict;
}

START_TEST(compacted_logs_have_the_same_last_records)
{
    ck_assert_int_eq(judge_compacted("4"), VERDICT_VALID);
    ck_assert_int_eq(judge_compacted("5"), VERDICT_ANOMALIES);
    ck_assert_int_eq(judge_compacted(NULL), VERDICT_ANOMALIES);
}
END_TEST

static void put_old_segment(const struct pair *pair, int broker, const char *format)
{
    struct buf log = {0};
    char path[256];
    snprintf(path, sizeof path,
             "tests/unit/store/fixtures/old-formats/%s-0/00000000000000000000.log", format);
    ck_assert_int_eq(store_fs_read_file(store_fs_posix(), path, 1 << 20, &log), ERR_NONE);
    write_file(pair->roots[broker], "t0-1/00000000000000000000.log", buf_slice(&log));
    buf_fini(&log);
}

START_TEST(messages_of_old_formats_are_compared)
{
    struct pair pair;
    make(&pair, "t0-1");
    put_old_segment(&pair, 0, "v0");
    put_old_segment(&pair, 1, "v0");
    ck_assert_int_eq(judge(&pair), VERDICT_VALID);
    put_old_segment(&pair, 1, "v1");
    ck_assert_int_eq(judge(&pair), VERDICT_ANOMALIES);
    fini(&pair);
}
END_TEST

UNIT_MAIN("jepsen-check replicas", the_same_bytes_are_valid, a_flipped_bit_is_found,
          a_log_that_ends_too_early_is_found, what_is_not_committed_may_differ,
          compacted_logs_have_the_same_last_records, messages_of_old_formats_are_compared)
