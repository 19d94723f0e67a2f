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

static enum verdict judge_with(const struct pair *pair, struct check_options options)
{
    const char *paths[] = {pair->roots[0], pair->roots[1], NULL};
    options.paths = paths;
    return check_replicas(&options);
}

static enum verdict judge(const struct pair *pair)
{
    return judge_with(pair, (struct check_options){0});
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
    /* But a member of the ISR has all that the leader has committed. */
    ck_assert_int_eq(judge_with(&pair, (struct check_options){.in_sync = true}), VERDICT_ANOMALIES);
    buf_fini(&log);
    fini(&pair);
}
END_TEST

/* X-DELETED */
START_TEST(only_retention_takes_the_beginning_of_a_log)
{
    struct pair pair;
    struct buf log = {0};
    char path[256];
    make(&pair, "t0-1");
    read_segment(&pair, "t0-1", &log);
    snprintf(path, sizeof path, "%s/t0-1/00000000000000000000.log", pair.roots[1]);
    ck_assert_int_eq(unlink(path), 0);
    write_file(pair.roots[1], "t0-1/00000000000000000003.log",
               slice_of(log.data + log.len / 3, log.len / 3 * 2));
    const struct check_options with_retention = {.in_sync = true, .deletes = true};
    ck_assert_int_eq(judge_with(&pair, with_retention), VERDICT_VALID);
    ck_assert_int_eq(judge_with(&pair, (struct check_options){.in_sync = true}), VERDICT_ANOMALIES);
    /* It takes whole segments. */
    write_file(pair.roots[1], "t0-1/00000000000000000003.log",
               slice_of(log.data + log.len / 3 * 2, log.len / 3));
    ck_assert_int_eq(judge_with(&pair, with_retention), VERDICT_ANOMALIES);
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

/* A batch of one record for each letter, at the offset of the letter. All have the same key.
 * v: a value; d: a tombstone; t: a value in a transaction; C, A: its markers; space: compacted. */
static void put_letters(const struct pair *pair, int broker, const char *letters)
{
    struct buf log = {0};
    for (int64_t offset = 0; letters[offset] != 0; offset++) {
        char letter = letters[offset];
        struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .base_offset = offset};
        struct wire_record record = {.offset = offset,
                                     .key = slice_str("k"),
                                     .value = letter == 'd' ? SLICE_NULL : slice_str("v")};
        struct buf marker = {0};
        if (strchr("tCA", letter) != NULL) {
            options.producer_id = 7;
            options.attributes = WIRE_BATCH_TRANSACTIONAL;
        }
        if (strchr("CA", letter) != NULL) {
            options.attributes |= WIRE_BATCH_CONTROL;
            wire_control_key_encode(letter == 'C' ? WIRE_CONTROL_COMMIT : WIRE_CONTROL_ABORT,
                                    &marker);
            record.key = buf_slice(&marker);
        }
        if (letter != ' ') {
            struct wire_builder builder;
            struct buf batch = {0};
            wire_builder_init(&builder, &options, &batch);
            wire_builder_add_at(&builder, &record);
            buf_put_slice(&log, wire_builder_finish(&builder));
            buf_fini(&batch);
        }
        buf_fini(&marker);
    }
    write_file(pair->roots[broker], "t0-1/00000000000000000000.log", buf_slice(&log));
    buf_fini(&log);
}

/* X-COMPACTED */
START_TEST(compacted_logs_show_consumers_the_same)
{
    static const struct {
        const char *logs[2];
        enum verdict verdict;
    } cases[] = {
        {{"vd", " d"}, VERDICT_VALID},       {{"vd", "  "}, VERDICT_VALID},
        {{"v ", "  "}, VERDICT_ANOMALIES}, /* it missed the tombstone */
        {{"vtA", "v  "}, VERDICT_VALID},     {{"vtC", "v  "}, VERDICT_ANOMALIES},
        {{"vtC", " tC"}, VERDICT_VALID},     {{"vtA", " tA"}, VERDICT_ANOMALIES},
        {{"vt ", "v  "}, VERDICT_ANOMALIES}, /* it missed the marker */
        {{"vt ", "vt "}, VERDICT_VALID},
    };
    struct pair pair;
    make(&pair, "t0-1");
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        put_letters(&pair, 0, cases[i].logs[0]);
        put_letters(&pair, 1, cases[i].logs[1]);
        ck_assert_msg(judge_with(&pair, (struct check_options){.compacts = true}) ==
                          cases[i].verdict,
                      "case %zu", i);
    }
    fini(&pair);
}
END_TEST

/* X-COMPACTED: the logs are compared below offset 2, the high watermark of the second broker. */
START_TEST(only_a_newer_committed_record_replaces_one)
{
    static const struct {
        const char *logs[2];
        enum verdict verdict;
    } cases[] = {
        {{"  v", " v"}, VERDICT_VALID},
        {{"  tC", " vtC"}, VERDICT_VALID},
        {{" tC", "vt"}, VERDICT_VALID},
        {{"  tA", " v"}, VERDICT_ANOMALIES},
        {{"  t", " v"}, VERDICT_ANOMALIES},
        {{"    v", " v"}, VERDICT_ANOMALIES}, /* beyond its own high watermark */
        {{" vv", "  v"}, VERDICT_ANOMALIES},  /* the second does not know that it is committed */
    };
    struct pair pair;
    make(&pair, "t0-1");
    write_file(pair.roots[0], STORE_HIGH_WATERMARK_FILE, slice_str("0\n1\nt0 1 4\n"));
    write_file(pair.roots[1], STORE_HIGH_WATERMARK_FILE, slice_str("0\n1\nt0 1 2\n"));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        put_letters(&pair, 0, cases[i].logs[0]);
        put_letters(&pair, 1, cases[i].logs[1]);
        ck_assert_msg(judge_with(&pair, (struct check_options){.compacts = true}) ==
                          cases[i].verdict,
                      "case %zu", i);
    }
    fini(&pair);
}
END_TEST

START_TEST(topics_beside_a_compacted_workload_are_compared_whole)
{
    struct pair pair;
    struct buf log = {0};
    make(&pair, "t0x-1");
    read_segment(&pair, "t0x-1", &log);
    wire_batch_stamp(log.data, 0, 5); /* another leader epoch, which no consumer sees */
    write_segment(&pair, "t0x-1", buf_slice(&log));
    ck_assert_int_eq(judge_with(&pair, (struct check_options){.compacts = true}),
                     VERDICT_ANOMALIES);
    buf_fini(&log);
    fini(&pair);
}
END_TEST

/* A log from `start` to 4, with a record for each digit; a space is an offset without one. */
static void put_digits(const char *root, int start, const char *digits)
{
    struct buf log = {0};
    char path[256];
    for (int i = 0; digits[i] != 0; i++) {
        const struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                                     .base_offset = start + i};
        struct wire_builder builder;
        struct buf batch = {0};
        if (digits[i] != ' ') {
            wire_builder_init(&builder, &options, &batch);
            add_record(&builder, start + i, "k", (char[]){digits[i], '@', 0});
            buf_put_slice(&log, wire_builder_finish(&builder));
        }
        buf_fini(&batch);
    }
    snprintf(path, sizeof path, "%s/t1-1", root);
    ck_assert_int_eq(store_fs_mkdir(store_fs_posix(), root), ERR_NONE);
    ck_assert_int_eq(store_fs_mkdir(store_fs_posix(), path), ERR_NONE);
    snprintf(path, sizeof path, "t1-1/%020d.log", start);
    write_file(root, path, buf_slice(&log));
    write_file(root, STORE_HIGH_WATERMARK_FILE, slice_str("0\n1\nt1 1 4\n"));
    buf_fini(&log);
}

/* Three replicas of key 3, whose local logs end at the same offset. */
static enum verdict judge_tails(const char *const tails[3], const char *history)
{
    char roots[3][64];
    char path[256];
    for (int i = 0; i < 3; i++) {
        snprintf(roots[i], sizeof roots[i], "/tmp/test_replicas.%d.%d", getpid(), i);
        put_digits(roots[i], 4 - (int)strlen(tails[i]), tails[i]);
    }
    write_file(roots[0], "history.edn", slice_str(history));
    snprintf(path, sizeof path, "%s/history.edn", roots[0]);
    enum verdict verdict = check_replicas(
        &(struct check_options){.paths = (const char *[]){roots[0], roots[1], roots[2], NULL},
                                .history = path,
                                .in_sync = true,
                                .deletes = true});
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(store_fs_remove_tree(store_fs_posix(), roots[i]), ERR_NONE);
    }
    return verdict;
}

START_TEST(every_local_record_of_a_tiered_log_is_compared)
{
#define OP(type, f, value) "{:process 0 :type :" type " :f :" f " :value [" value "]}"
    static const struct {
        const char *tails[3];
        const char *history;
        enum verdict verdict;
    } cases[] = {
        {{"", "678", "5678"}, "", VERDICT_VALID},
        {{"", "978", "5678"}, "", VERDICT_ANOMALIES},
        {{"978", "", "5678"}, "", VERDICT_ANOMALIES},
        {{"978", "5678", ""}, "", VERDICT_ANOMALIES},
        {{"", "8", "678"}, OP("ok", "poll", "[:poll {3 [[0 5] [1 6] [2 7]]}]"), VERDICT_VALID},
        {{"", "8", "978"}, OP("ok", "poll", "[:poll {3 [[1 6]]}]"), VERDICT_ANOMALIES},
        {{"", "8", "978"}, OP("ok", "send", "[:send 3 [1 6]]"), VERDICT_ANOMALIES},
        {{"", "8", " 78"}, OP("ok", "send", "[:send 3 [1 6]]"), VERDICT_ANOMALIES},
        {{"", "", "67 "}, OP("ok", "send", "[:send 3 [3 8]]"), VERDICT_ANOMALIES},
        {{"", "8", "978"}, OP("ok", "send", "[:send 2 [1 6]]"), VERDICT_VALID},
        {{"", "8", "978"}, OP("fail", "send", "[:send 3 [1 6]]"), VERDICT_VALID},
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        ck_assert_msg(judge_tails(cases[i].tails, cases[i].history) == cases[i].verdict, "case %zu",
                      i);
    }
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
          only_retention_takes_the_beginning_of_a_log, compacted_logs_show_consumers_the_same,
          compacted_logs_have_the_same_last_records, only_a_newer_committed_record_replaces_one,
          topics_beside_a_compacted_workload_are_compared_whole,
          every_local_record_of_a_tiered_log_is_compared, messages_of_old_formats_are_compared)
