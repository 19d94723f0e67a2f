/* Random keyed logs with deletions, transactions and all codecs are compacted again and again while
 * the disk fails and the power is cut: what can be read must be what the model says.
 *
 *     CRAFT_SEED=n   one seed alone */
#include "store/store.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/prng.h"
#include "tests/sim/fs/sim_fs.h"
#include "tests/unit/unit.h"

enum { RECORDS_MAX = 2000, KEYS = 24, PRODUCERS = 3, RETENTION_MS = 50, RUNS = 6 };

enum fate { OPEN, COMMITTED, ABORTED, MARKER };

struct record {
    int key; /* −1: none */
    bool deletes;
    enum fate fate;
    int64_t producer; /* −1: none */
    int64_t written_ms;
};

struct txn {
    int64_t first_offset; /* −1: none open */
};

struct world {
    struct prng p;
    struct sim_disk *disk;
    struct store_files *files;
    struct store_log *log;
    struct record records[RECORDS_MAX];
    int64_t end;
    struct txn txns[PRODUCERS];
    int64_t cleaned_to;
    int64_t durable; /* the recovery point that was checkpointed */
    int64_t now_ms;
    int rounds;
    int crashes;
};

/* ---- the log ---- */

static void open_log(struct world *w)
{
    struct store_error why = {""};
    w->files = store_files_new(sim_disk_store(w->disk), 16);
    struct store_log_options options = {.files = w->files,
                                        .dir = "/t-0",
                                        .config = STORE_LOG_CONFIG_DEFAULT,
                                        .recovery_point = w->durable,
                                        .now_ms = w->now_ms};
    options.config.segment_bytes = 3000;
    options.config.index_interval_bytes = 200;
    ck_assert_msg(store_log_open(&options, &w->log, &why) == ERR_NONE, "%s", why.text);
}

static void close_files(struct world *w)
{
    store_log_abandon(w->log);
    store_files_free(w->files);
}

static void flush(struct world *w)
{
    ck_assert_int_eq(store_log_flush(w->log), ERR_NONE);
    w->durable = store_log_recovery_point(w->log);
}

/* ---- writing ---- */

static void append(struct world *w, struct wire_builder *builder)
{
    struct slice bytes = wire_builder_finish(builder);
    ck_assert_int_eq(store_log_append(w->log, &bytes, 1, w->now_ms), ERR_NONE);
    ck_assert_int_eq(store_log_end_offset(w->log), w->end);
    buf_fini(builder->out);
}

static struct wire_builder begin(struct world *w, struct buf *out, int producer, int attributes)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.base_offset = w->end;
    options.leader_epoch = 1;
    options.attributes = (int16_t)attributes;
    if (producer >= 0) {
        options.producer_id = producer;
        options.producer_epoch = 0;
        options.base_sequence = (attributes & WIRE_BATCH_CONTROL) != 0 ? -1 : (int32_t)w->end;
    }
    if ((attributes & WIRE_BATCH_CONTROL) == 0) {
        options.compression = (enum wire_compression)prng_below(&w->p, WIRE_COMPRESSION_ZSTD + 1);
    }
    wire_builder_init(&builder, &options, out);
    return builder;
}

static void add_record(struct world *w, struct wire_builder *builder, int producer, bool in_txn)
{
    char key[16];
    char value[32];
    struct record *r = &w->records[w->end];
    *r = (struct record){.key = prng_chance(&w->p, 1, 30) ? -1 : (int)prng_below(&w->p, KEYS),
                         .deletes = prng_chance(&w->p, 1, 5),
                         .fate = in_txn ? OPEN : COMMITTED,
                         .producer = producer,
                         .written_ms = w->now_ms};
    struct wire_record record = {.timestamp = w->now_ms};
    if (r->key >= 0) {
        record.key = slice_of(key, (size_t)snprintf(key, sizeof key, "%d", r->key));
    }
    if (!r->deletes) {
        record.value =
            slice_of(value, (size_t)snprintf(value, sizeof value, "value %" PRId64, w->end));
    }
    wire_builder_add(builder, &record);
    w->end++;
}

static void write_some(struct world *w)
{
    struct buf out = {0};
    int producer = (int)prng_below(&w->p, PRODUCERS + 1) - 1;
    bool in_txn = producer > 0; /* producer 0 is idempotent only */
    struct wire_builder builder = begin(w, &out, producer, in_txn ? WIRE_BATCH_TRANSACTIONAL : 0);
    if (in_txn && w->txns[producer].first_offset < 0) {
        w->txns[producer].first_offset = w->end;
    }
    for (int64_t i = prng_range(&w->p, 1, 12); i > 0; i--) {
        add_record(w, &builder, producer, in_txn);
    }
    append(w, &builder);
}

static int64_t first_open(const struct world *w)
{
    int64_t first = w->end;
    for (int i = 0; i < PRODUCERS; i++) {
        first = w->txns[i].first_offset >= 0 ? min_i64(first, w->txns[i].first_offset) : first;
    }
    return first;
}

static void end_txn(struct world *w, int producer, bool commit)
{
    struct buf out = {0};
    struct buf key = {0};
    struct buf value = {0};
    int64_t from = w->txns[producer].first_offset;
    struct wire_builder builder =
        begin(w, &out, producer, WIRE_BATCH_CONTROL | WIRE_BATCH_TRANSACTIONAL);
    wire_control_key_encode(commit ? WIRE_CONTROL_COMMIT : WIRE_CONTROL_ABORT, &key);
    wire_txn_marker_encode(0, &value);
    wire_builder_add(&builder, &(struct wire_record){.timestamp = w->now_ms,
                                                     .key = buf_slice(&key),
                                                     .value = buf_slice(&value)});
    for (int64_t i = from; i < w->end; i++) {
        if (w->records[i].producer == producer && w->records[i].fate == OPEN) {
            w->records[i].fate = commit ? COMMITTED : ABORTED;
        }
    }
    w->records[w->end++] = (struct record){.key = -1, .fate = MARKER, .producer = producer};
    append(w, &builder);
    w->txns[producer].first_offset = -1;
    struct store_aborted_txn txn = {producer, from, w->end - 1, first_open(w)};
    ck_assert(commit || store_log_add_aborted(w->log, &txn) == ERR_NONE);
    buf_fini(&key);
    buf_fini(&value);
}

static void write_much(struct world *w)
{
    for (int64_t i = prng_range(&w->p, 5, 40); i > 0 && w->end < RECORDS_MAX - 100; i--) {
        int producer = (int)prng_range(&w->p, 1, PRODUCERS - 1);
        if (w->txns[producer].first_offset >= 0 && prng_chance(&w->p, 1, 4)) {
            end_txn(w, producer, prng_chance(&w->p, 1, 2));
        } else {
            write_some(w);
        }
        w->now_ms += prng_range(&w->p, 0, 3);
    }
    ck_assert_int_eq(store_log_roll(w->log, w->now_ms), ERR_NONE);
}

/* ---- reading ---- */

struct reading {
    const struct world *w;
    bool seen[RECORDS_MAX];
    int64_t next;
};

static void mark_aborted(void *arg, const struct store_aborted_txn *txn)
{
    struct reading *reading = arg;
    for (int64_t i = txn->first_offset; i <= txn->last_offset; i++) {
        if (reading->w->records[i].producer == txn->producer_id) {
            ck_assert_int_ne(reading->w->records[i].fate, COMMITTED);
            reading->seen[i] = false;
        }
    }
}

static void see(struct reading *reading, const struct wire_record *record)
{
    const struct record *r = &reading->w->records[record->offset];
    char value[32];
    snprintf(value, sizeof value, "value %" PRId64, record->offset);
    if (r->fate != MARKER) {
        ck_assert(r->deletes ? slice_is_null(record->value) : slice_eq_str(record->value, value));
        ck_assert_int_eq(record->timestamp, r->written_ms);
        reading->seen[record->offset] = true;
    }
}

static void see_batches(struct reading *reading, struct slice bytes)
{
    struct wire_batches it = wire_batches_of(bytes);
    for (;;) {
        struct wire_batch batch;
        struct wire_records records;
        struct wire_record record;
        struct arena arena = {0};
        bool got;
        ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
        if (!got) {
            return;
        }
        ck_assert_int_ge(wire_batch_last_offset(&batch), reading->next);
        ck_assert_int_eq(wire_batch_check_crc(&batch), ERR_NONE);
        ck_assert_int_eq(wire_records_open(&records, &batch, 1 << 20, &arena), ERR_NONE);
        while (wire_record_next(&records, &record, &got) == ERR_NONE && got) {
            see(reading, &record);
        }
        ck_assert_int_eq(records.left, 0);
        reading->next = wire_batch_last_offset(&batch) + 1;
        arena_fini(&arena);
    }
}

/* As a consumer of committed records reads, from the start to the end. */
static void read_all(const struct world *w, struct reading *reading)
{
    *reading = (struct reading){.w = w};
    while (reading->next < w->end) {
        struct store_read_query query = {reading->next, w->end, 500, true};
        struct store_read read;
        ck_assert_int_eq(store_log_read(w->log, &query, &read), ERR_NONE);
        if (read.length == 0) {
            break; /* the end of the log was compacted away */
        }
        uint8_t *bytes = mem_alloc(read.length);
        ck_assert_int_eq(store_read_copy(&read, bytes), ERR_NONE);
        see_batches(reading, slice_of(bytes, read.length));
        store_read_done(&read);
        mem_free(bytes);
    }
    ck_assert_int_eq(store_log_aborted(w->log, 0, w->end, mark_aborted, reading), ERR_NONE);
}

/* Of each key the newest committed record; a deletion may be gone when all that it deleted is. */
static void check(const struct world *w)
{
    struct reading *reading = MEM_NEW(struct reading);
    int64_t newest[KEYS];
    int64_t oldest_seen[KEYS];
    read_all(w, reading);
    for (int i = 0; i < KEYS; i++) {
        newest[i] = -1;
        oldest_seen[i] = INT64_MAX;
    }
    for (int64_t i = w->end - 1; i >= 0; i--) {
        const struct record *r = &w->records[i];
        ck_assert_msg(!reading->seen[i] || r->fate != ABORTED, "offset %" PRId64 " was aborted", i);
        if (r->key >= 0 && r->fate == COMMITTED) {
            newest[r->key] = max_i64(newest[r->key], i);
            oldest_seen[r->key] = reading->seen[i] ? i : oldest_seen[r->key];
        }
    }
    for (int i = 0; i < KEYS; i++) {
        if (newest[i] < 0 || reading->seen[newest[i]]) {
            continue;
        }
        const struct record *r = &w->records[newest[i]];
        ck_assert_msg(r->deletes, "key %d: its newest record %" PRId64 " is lost", i, newest[i]);
        ck_assert_int_ge(w->now_ms, r->written_ms + RETENTION_MS);
        ck_assert_msg(oldest_seen[i] == INT64_MAX,
                      "key %d: deleted at %" PRId64 ", and %" PRId64 " is back", i, newest[i],
                      oldest_seen[i]);
    }
    mem_free(reading);
}

/* After a round that went well nothing is there twice below its end. */
static void check_is_compact(const struct world *w)
{
    struct reading *reading = MEM_NEW(struct reading);
    bool seen[KEYS] = {false};
    read_all(w, reading);
    for (int64_t i = w->cleaned_to - 1; i >= 0; i--) {
        const struct record *r = &w->records[i];
        if (reading->seen[i]) {
            ck_assert_int_ge(r->key, 0);
            ck_assert_msg(!seen[r->key], "key %d: %" PRId64 " is old", r->key, i);
            seen[r->key] = true;
        }
    }
    mem_free(reading);
}

/* ---- compacting ---- */

static struct clean_producer *producers(const struct world *w, size_t *count)
{
    struct clean_producer *list = mem_zalloc(PRODUCERS, sizeof *list);
    *count = 0;
    for (int i = PRODUCERS - 1; i >= 0; i--) {
        int64_t last = w->end - 1;
        while (last >= 0 && (w->records[last].producer != i || w->records[last].fate == MARKER)) {
            last--;
        }
        if (last >= 0) {
            list[(*count)++] = (struct clean_producer){i, last, 0};
        }
    }
    return list;
}

/* False: the disk failed. */
static bool clean(struct world *w)
{
    struct clean_wishes wishes = {.cleaned_to = w->cleaned_to,
                                  .last_stable_offset = first_open(w),
                                  .now_ms = w->now_ms,
                                  .max_lag_ms = INT64_MAX};
    struct store_clean_options options = {.high_watermark = w->end,
                                          .now_ms = w->now_ms,
                                          .delete_retention_ms = RETENTION_MS,
                                          .map_bytes = prng_chance(&w->p, 1, 2) ? 1 : 1 << 20,
                                          .map_load = 0.3,
                                          .buffer_bytes = 1000};
    if (store_log_clean_range(w->log, &wishes, &options.range) != ERR_NONE) {
        return false;
    }
    if (options.range.from == options.range.to) {
        return true;
    }
    options.take_producers = producers(w, &options.producers_count);
    struct store_cleaning *c = store_cleaning_new(w->log, &options);
    while (store_cleaning_state(c) == STORE_CLEANING_WORKS) {
        store_cleaning_run(c, 700);
        if (store_cleaning_state(c) == STORE_CLEANING_SWAPS) {
            store_cleaning_swap(c, w->log);
            store_trash_empty(store_log_take_trash(w->log));
        }
    }
    bool done = store_cleaning_state(c) == STORE_CLEANING_DONE;
    if (done) {
        ck_assert_int_gt(store_cleaning_end(c), w->cleaned_to);
        w->cleaned_to = store_cleaning_end(c);
        w->rounds++;
    } else {
        (void)!store_cleaning_discard(c);
    }
    store_cleaning_free(c);
    return done;
}

static void crash(struct world *w)
{
    close_files(w);
    sim_disk_crash(w->disk, (enum sim_disk_crash)prng_below(&w->p, 3));
    w->crashes++;
    open_log(w);
    ck_assert_int_eq(store_log_end_offset(w->log), w->end);
    if (prng_chance(&w->p, 1, 2)) {
        w->cleaned_to = -1; /* the checkpoint was lost */
    }
}

static void init(struct world *w, uint64_t seed)
{
    *w = (struct world){.disk = sim_disk_new_standalone(seed), .cleaned_to = -1, .now_ms = 1000000};
    prng_init(&w->p, seed);
    for (int i = 0; i < PRODUCERS; i++) {
        w->txns[i].first_offset = -1;
    }
    open_log(w);
}

static void fini(struct world *w)
{
    close_files(w);
    sim_disk_free(w->disk);
}

static void run(uint64_t seed)
{
    struct world *w = MEM_NEW(struct world);
    init(w, seed);
    while (w->end < RECORDS_MAX - 100) {
        write_much(w);
        flush(w);
        bool fails = prng_chance(&w->p, 1, 2);
        if (fails) {
            enum err e = prng_chance(&w->p, 1, 3) ? ERR_NO_SPACE : ERR_IO;
            sim_disk_set_rule(w->disk, SIM_OP_ALL, (uint32_t)prng_below(&w->p, 300), e,
                              SIM_FOR_EVER);
        }
        bool done = clean(w);
        if (fails) {
            crash(w);
        }
        check(w);
        if (done) {
            check_is_compact(w);
        }
        w->now_ms += prng_range(&w->p, 0, RETENTION_MS);
    }
    ck_assert_int_gt(w->rounds, 5);
    fini(w);
    mem_free(w);
}

START_TEST(what_is_left_is_what_the_model_says)
{
    const char *one = getenv("CRAFT_SEED");
    uint64_t seed = one == NULL ? 1 : strtoull(one, NULL, 10);
    for (uint64_t end = one == NULL ? seed + RUNS : seed + 1; seed < end; seed++) {
        printf("seed %" PRIu64 "\n", seed);
        run(seed);
    }
}
END_TEST

/* One round, and the machine ends in each of its calls to the disk, in each way. */
START_TEST(a_crash_at_any_point_loses_nothing)
{
    bool struck = true;
    uint32_t points = 0;
    for (uint32_t after = 0; struck; after++) {
        for (int how = SIM_DISK_KILL; how <= SIM_DISK_POWER; how++) {
            struct world *w = MEM_NEW(struct world);
            init(w, 7);
            write_much(w);
            write_much(w);
            flush(w);
            sim_disk_set_rule(w->disk, SIM_OP_ALL, after, ERR_IO, SIM_FOR_EVER);
            (void)clean(w);
            struck = sim_disk_struck(w->disk);
            close_files(w);
            sim_disk_crash(w->disk, (enum sim_disk_crash)how);
            open_log(w);
            ck_assert_int_eq(store_log_end_offset(w->log), w->end);
            check(w);
            w->cleaned_to = -1;
            ck_assert(clean(w));
            check(w);
            fini(w);
            mem_free(w);
        }
        points++;
    }
    ck_assert_uint_gt(points, 50);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("clean_model");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, what_is_left_is_what_the_model_says);
    if (getenv("CRAFT_SEED") == NULL) {
        tcase_add_test(tc, a_crash_at_any_point_loses_nothing);
    }
    return unit_run(suite_create("clean_model"), tc);
}
