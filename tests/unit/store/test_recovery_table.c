/* The tables of recovery are complete and unambiguous, and each case happens on some disk. */
#include <stdio.h>

#include "store/segment/damage.h"
#include "store/recovery/recovery_table.h"
#include "store/segment/seal.h"
#include "tests/lib/log_bench.h"
#include "tests/unit/unit.h"

/* ---- every combination ---- */

static struct recovery_evidence combination(const struct recovery_table *table, unsigned bits)
{
    struct recovery_evidence evidence = {0};
    for (size_t i = 0; i < table->column_count; i++) {
        evidence.of[table->columns[i]] = (bits >> i & 1) != 0 ? TRUTH_YES : TRUTH_NO;
    }
    return evidence;
}

START_TEST(every_combination_matches_exactly_one_case)
{
    for (enum recovery_finding finding = 0; finding < FINDING_COUNT; finding++) {
        const struct recovery_table *table = recovery_table(finding);
        for (unsigned bits = 0; bits < 1u << table->column_count; bits++) {
            struct recovery_evidence all = combination(table, bits);
            struct recovery_evidence known = {0};
            const struct recovery_case *found;
            enum recovery_fact needed;
            while ((found = recovery_case(finding, &known, &needed)) == NULL) {
                known.of[needed] = all.of[needed];
            }
            for (size_t k = 0; k < table->case_count; k++) {
                const struct recovery_case *c = &table->cases[k];
                bool matches = true;
                for (size_t i = 0; i < table->column_count; i++) {
                    matches &= c->when[i] == TRUTH_ANY || c->when[i] == all.of[table->columns[i]];
                }
                ck_assert_msg(matches == (c == found), "%s, %s", c->name, found->name);
            }
        }
    }
}
END_TEST

/* A fact that a table does not ask for counts against it. */
START_TEST(no_case_discards_an_intact_batch_of_a_last_copy)
{
    for (enum recovery_finding finding = 0; finding < FINDING_TXN_INDEX; finding++) {
        const struct recovery_table *table = recovery_table(finding);
        for (unsigned bits = 0; bits < 1u << table->column_count; bits++) {
            struct recovery_evidence e = combination(table, bits);
            enum recovery_fact needed;
            enum recovery_action action = recovery_case(finding, &e, &needed)->action;
            bool has_no_batch = e.of[FACT_ZEROES] == TRUTH_YES || e.of[FACT_PADDING] == TRUTH_YES ||
                                (e.of[FACT_TORN] == TRUTH_YES && e.of[FACT_SYNCED] == TRUTH_NO);
            ck_assert(action != RECOVERY_TRUNCATE || e.of[FACT_LAST_COPY] == TRUTH_NO);
            ck_assert((action != RECOVERY_TRIM && action != RECOVERY_SAVE_LATER) || has_no_batch);
        }
    }
}
END_TEST

/* ---- a disk for each case ---- */

/* Two segments of four batches. Each batch is larger than two sectors. */
enum { RECORDS = 30, PER_SEGMENT = 4, BATCHES = 2 * PER_SEGMENT, BIG = 1 << 20, REFUSED = -1 };

enum fault { NONE, FLIP, ZERO, TEAR, DROP /* with the rest of its file */, PAD /* behind it */ };

enum {
    LAST = 1 << 0,
    CLEAN = 1 << 1,
    CONTIGUOUS = 1 << 2,
    GAPLESS = 1 << 3,
    CLEANED = 1 << 4,
    PROMISED = 1 << 5,
    /* Of the first segment. */
    UNINDEXED = 1 << 6,
    MARKED = 1 << 7,
    ROLL_GAP = 1 << 8,
    SEALED = 1 << 9,
    SEALED_TXNS = 1 << 10
};

enum { DAMAGED = 1, SAVED_TAIL = 2, SAVED_SEGMENT = 4, INDEX = 8 /* the .txnindex stays */ };

/* Places are counted in batches. */
static const struct example {
    const char *name;
    enum fault fault;
    int at;
    int recovery_point;
    int given;
    int end;
    int result;
} examples[] = {
    {"bad batch in a contiguous log", FLIP, 5, 8, CONTIGUOUS, 5, INDEX},
    {"bad synced batch", FLIP, 5, 8, 0, 8, DAMAGED | INDEX},
    {"padding of the active segment", PAD, 7, 8, LAST, 8, INDEX},
    {"padding of a closed segment", PAD, 3, 0, 0, 8, 0},
    {"bad unsynced batch in the last copy", FLIP, 5, 0, LAST, 8, DAMAGED},
    {"bad batch in an unsynced segment", FLIP, 5, 0, 0, 5, 0},
    {"torn batch behind synced ones", TEAR, 6, 5, 0, 6, INDEX},
    {"bad batch behind synced ones", FLIP, 6, 5, 0, 6, INDEX},

    {"gap in a contiguous log", DROP, 3, 0, CONTIGUOUS | UNINDEXED | CLEANED, 3, 0},
    {"gap that the roll left", DROP, 3, 0, MARKED | ROLL_GAP, 8, 0},
    {"gap behind an unsynced segment", DROP, 2, 3, MARKED, 8, DAMAGED | INDEX},
    {"gap of indexed batches", DROP, 3, 0, LAST | CLEANED, 8, DAMAGED | INDEX},
    {"gap of compaction", DROP, 3, 0, UNINDEXED | CLEANED, 8, 0},
    {"gap in a log without compaction", DROP, 2, 3, UNINDEXED | GAPLESS, 8, DAMAGED | INDEX},
    {"doubtful gap in the last copy", DROP, 3, 0, UNINDEXED | LAST, 8, 0},
    {"doubtful gap", DROP, 2, 3, UNINDEXED, 2, 0},

    {"synced loss before a segment", TEAR, 2, 3, 0, 8, DAMAGED | INDEX},
    {"synced loss before a batch", ZERO, 5, 6, 0, 8, DAMAGED | INDEX},
    {"synced end that others have", FLIP, 7, 8, 0, 7, INDEX},
    {"bytes behind a clean end", PAD, 7, 8, LAST | CLEAN, 8, INDEX},
    {"shortened end of the last copy", TEAR, 7, 8, LAST, 7, SAVED_TAIL | INDEX},
    {"damaged end of the last copy", FLIP, 7, 8, LAST, 8, DAMAGED | INDEX},
    {"unsynced loss that others have", FLIP, 2, 1, 0, 2, 0},
    {"loss in a flushed segment", ZERO, 2, 0, LAST, 8, DAMAGED | INDEX},
    {"unsynced end of a segment", FLIP, 7, 0, LAST, 7, SAVED_TAIL},
    {"possibly a lost write", ZERO, 5, 0, LAST, 5, SAVED_TAIL},
    {"no lost write", FLIP, 2, 0, LAST | MARKED, 8, DAMAGED | INDEX},

    {"end below the promise", FLIP, 5, 0, PROMISED, REFUSED, 0},
    {"end after a crash", FLIP, 2, 0, 0, 2, 0},
    {"zeroes after a clean stop", ZERO, 7, 8, CLEAN, 7, INDEX},
    {"bytes after a clean stop", TEAR, 7, 8, CLEAN, 7, SAVED_TAIL | INDEX},
    {"zeroes in the last copy", ZERO, 3, 0, LAST | MARKED, 3, SAVED_SEGMENT},
    {"torn append in the last copy", TEAR, 3, 0, LAST | MARKED, 3, SAVED_SEGMENT},
    {"torn synced batch in the last copy", TEAR, 5, 6, LAST, 5, SAVED_TAIL | INDEX},
    {"bytes in the last copy", ZERO, 2, 0, LAST | MARKED, 2, SAVED_TAIL | SAVED_SEGMENT},

    {"synced and sealed index", NONE, 0, 4, MARKED | SEALED, 8, INDEX},
    {"synced index", NONE, 0, 4, MARKED, 8, INDEX},
    {"sealed index", NONE, 0, 0, SEALED | SEALED_TXNS, 8, INDEX},
    {"index newer than its seal, with damage", FLIP, 1, 2, SEALED, 8, DAMAGED | INDEX},
    {"index newer than its seal", NONE, 0, 0, SEALED, 8, 0},
    {"unsynced index, with damage", FLIP, 1, 2, 0, 8, DAMAGED | INDEX},
    {"unsynced index", NONE, 0, 0, 0, 8, 0},
};

static struct log_bench b;
static char path[STORE_PATH_MAX];

static const char *path_of(int batch, const char *suffix)
{
    store_segment_path(path, LOG_BENCH_DIR, (int64_t)batch * RECORDS, suffix);
    return path;
}

static void write_log(int given)
{
    ck_assert_int_eq(log_bench_open(&b, true), ERR_NONE);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert(i != PER_SEGMENT || store_log_roll(b.log, 1000) == ERR_NONE);
        ck_assert_int_eq(log_bench_append(&b, RECORDS, 1, 1000 + i), ERR_NONE);
    }
    ck_assert(store_log_add_aborted(b.log, &(struct store_aborted_txn){7, 0, 1, 2}) == ERR_NONE);
    struct seal seal = {.size = b.log->segments->size,
                        .txns = txn_index_sum(&b.log->segments->txns),
                        .end = b.log->segments[1].base};
    log_bench_close(&b);
    seal_path(path, LOG_BENCH_DIR, 0, &seal);
    ck_assert_int_eq(store_fs_unlink(b.fs, path), ERR_NONE);
    if (given & SEALED) {
        seal.txns = given & SEALED_TXNS ? seal.txns : (struct txn_sum){0};
        seal_path(path, LOG_BENCH_DIR, 0, &seal);
        ck_assert_int_eq(store_fs_create(b.fs, path), ERR_NONE);
    }
    if (given & UNINDEXED) {
        ck_assert_int_eq(store_fs_unlink(b.fs, path_of(0, ".index")), ERR_NONE);
        ck_assert_int_eq(store_fs_unlink(b.fs, path_of(0, ".timeindex")), ERR_NONE);
    }
}

static void inject(const struct example *x)
{
    struct buf file = {0};
    int index = x->at % PER_SEGMENT;
    ck_assert(store_fs_read_file(b.fs, path_of(x->at - index, ".log"), BIG, &file) == ERR_NONE);
    size_t size = file.len / PER_SEGMENT;
    size_t at = size * (size_t)index;
    if (x->fault == FLIP) {
        file.data[at + size / 2] ^= 1;
    } else if (x->fault == ZERO || x->fault == PAD) {
        memset(x->fault == ZERO ? file.data + at : buf_extend(&file, size), 0, size);
    } else if (x->fault != NONE) {
        file.len = x->fault == TEAR ? at + size / 2 : at;
    }
    ck_assert_int_eq(store_fs_write_file(b.fs, path, buf_slice(&file), true), ERR_NONE);
    if (x->given & MARKED) {
        uint8_t bytes[4];
        store_u32(bytes, ~(uint32_t)file.len);
        struct slice marker = slice_of(bytes, x->given & ROLL_GAP ? sizeof bytes : 0);
        ck_assert(store_fs_write_file(b.fs, path_of(0, ".unsynced"), marker, true) == ERR_NONE);
    }
    buf_fini(&file);
}

static void collect(void *arg, enum log_level level, const char *line)
{
    (void)level;
    buf_put_slice(arg, slice_str(line));
}

static int flag_if_exists(int flag, int batch, const char *suffix)
{
    return store_fs_exists(b.fs, path_of(batch, suffix)) ? flag : 0;
}

static void run(const struct example *x)
{
    struct buf lines = {0};
    struct log log = {LOG_DEBUG, collect, &lines};
    char quoted[64];
    log_bench_init(&b, 1);
    write_log(x->given);
    inject(x);
    b.options.log = &log;
    b.options.recovery_point = (int64_t)x->recovery_point * RECORDS;
    b.options.last_copy = x->given & LAST;
    b.options.contiguous = x->given & CONTIGUOUS;
    b.options.gapless = x->given & GAPLESS;
    b.options.cleaned_to = x->given & CLEANED ? BIG : 0;
    b.options.promised_end = x->given & PROMISED ? BIG : 0;
    int end = REFUSED;
    int result = 0;
    if (log_bench_open(&b, x->given & CLEAN) == ERR_NONE) {
        end = (int)(store_log_end_offset(b.log) / RECORDS);
        result = (store_log_damage(b.log, 0).count > 0 ? DAMAGED : 0) |
                 flag_if_exists(SAVED_TAIL, end, ".log.truncated") |
                 flag_if_exists(SAVED_SEGMENT, PER_SEGMENT, ".log.truncated") |
                 flag_if_exists(INDEX, 0, ".txnindex");
    }
    (void)snprintf(quoted, sizeof quoted, "case=\"%s\"", x->name);
    unit_says(&lines, quoted);
    ck_assert_msg(end == x->end && result == x->result, "%s: end %d, result %d", x->name, end,
                  result);
    log_bench_fini(&b);
    buf_fini(&lines);
}

START_TEST(each_case_has_its_effect_on_a_disk)
{
    size_t next = 0;
    for (enum recovery_finding finding = 0; finding < FINDING_COUNT; finding++) {
        const struct recovery_table *table = recovery_table(finding);
        for (size_t i = 0; i < table->case_count; i++, next++) {
            ck_assert_uint_lt(next, ARRAY_LEN(examples));
            ck_assert_str_eq(examples[next].name, table->cases[i].name);
            run(&examples[next]);
        }
    }
}
END_TEST

UNIT_MAIN("recovery_table", every_combination_matches_exactly_one_case,
          no_case_discards_an_intact_batch_of_a_last_copy, each_case_has_its_effect_on_a_disk)
