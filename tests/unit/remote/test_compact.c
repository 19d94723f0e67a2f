/* Compaction of remote segments against a model: random logs with tombstones and transactions, maps
 * that are too small, and rounds that are given up. */
#include "remote/compact.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/prng.h"
#include "tests/unit/unit.h"

enum { KEYS = 40, PRODUCERS = 3, OFFSETS_MAX = 1200, RETENTION_MS = 1000, SEEDS = 60 };

#define FAIL(w, text, ...) ck_abort_msg("seed %" PRIu64 ": " text, (w)->seed, __VA_ARGS__)

/* What was written at an offset. */
struct written {
    int key; /* −1: a marker */
    bool deletes;
    bool aborted;
};

struct stored {
    struct remote_segment segment;
    struct buf object;
};

struct world {
    uint64_t seed;
    struct prng random;
    struct written log[OFFSETS_MAX];
    int64_t log_end;
    struct store_aborted_txn aborted[OFFSETS_MAX];
    size_t aborted_count;
    int64_t open_since[PRODUCERS]; /* −1: no transaction */
    int64_t producer_of[OFFSETS_MAX];

    struct stored segments[OFFSETS_MAX];
    size_t count;
    size_t copied; /* so many of them are committed */
    int64_t cleaned;
    int64_t now_ms;
    int64_t value_seen_ms[KEYS]; /* when a consumer last got a value of the key */
    int uploads;
    bool has_no_model;
    struct clean_producer active; /* of no producer if `retry_from` is 0 */
};

/* ---- writing the log ---- */

static void put_batch(struct world *w, struct buf *out, int64_t producer, bool may_delete)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_builder builder;
    options.base_offset = w->log_end;
    options.compression = prng_below(&w->random, 4) == 0 ? WIRE_COMPRESSION_LZ4 : 0;
    if (producer >= 0) {
        options.producer_id = producer;
        options.producer_epoch = 0;
        options.base_sequence = 0;
        options.attributes = WIRE_BATCH_TRANSACTIONAL;
        w->open_since[producer] =
            w->open_since[producer] < 0 ? w->log_end : w->open_since[producer];
    }
    wire_builder_init(&builder, &options, out);
    for (uint64_t n = 1 + prng_below(&w->random, 5); n > 0; n--) {
        struct written *record = &w->log[w->log_end];
        *record = (struct written){.key = (int)prng_below(&w->random, KEYS),
                                   .deletes = may_delete && prng_below(&w->random, 3) == 0};
        struct slice value = slice_of(&w->log_end, sizeof w->log_end);
        wire_builder_add(&builder,
                         &(struct wire_record){.timestamp = w->log_end,
                                               .key = slice_of(&record->key, sizeof record->key),
                                               .value = record->deletes ? SLICE_NULL : value});
        w->producer_of[w->log_end++] = producer;
    }
    (void)wire_builder_finish(&builder);
}

static void put_marker(struct world *w, struct buf *out, int64_t producer)
{
    bool aborts = prng_below(&w->random, 2) == 0;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_builder builder;
    struct buf key = {0};
    struct buf value = {0};
    options.base_offset = w->log_end;
    options.producer_id = producer;
    options.producer_epoch = 0;
    options.attributes = WIRE_BATCH_TRANSACTIONAL | WIRE_BATCH_CONTROL;
    wire_control_key_encode(aborts ? WIRE_CONTROL_ABORT : WIRE_CONTROL_COMMIT, &key);
    wire_txn_marker_encode(0, &value);
    wire_builder_init(&builder, &options, out);
    wire_builder_add(&builder,
                     &(struct wire_record){.key = buf_slice(&key), .value = buf_slice(&value)});
    (void)wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
    for (int64_t i = w->open_since[producer]; aborts && i < w->log_end; i++) {
        w->log[i].aborted = w->log[i].aborted || w->producer_of[i] == producer;
    }
    if (aborts) {
        w->aborted[w->aborted_count++] =
            (struct store_aborted_txn){producer, w->open_since[producer], w->log_end, 0};
    }
    w->open_since[producer] = -1;
    w->producer_of[w->log_end] = producer;
    w->log[w->log_end++] = (struct written){.key = -1};
}

/* Its one producer tells which footer a state comes from. */
static void seal(struct world *w, struct stored *s)
{
    struct store_aborted_txn aborted[OFFSETS_MAX];
    struct store_producer_entry mark = {.last_offset = s->segment.end_offset};
    struct remote_state state = {.aborted = aborted, .producers = &mark, .producer_count = 1};
    for (size_t i = 0; i < w->aborted_count; i++) {
        if (w->aborted[i].first_offset < s->segment.end_offset &&
            w->aborted[i].last_offset >= s->segment.base_offset) {
            aborted[state.aborted_count++] = w->aborted[i];
        }
    }
    ck_assert_int_eq(remote_segment_seal(&s->object, &state, &s->segment), ERR_NONE);
}

static struct world *world_new(uint64_t seed)
{
    struct world *w = MEM_NEW(struct world);
    w->seed = seed;
    prng_init(&w->random, seed);
    memset(w->open_since, -1, sizeof w->open_since);
    w->now_ms = 1000000;
    while (w->log_end < OFFSETS_MAX / 2) {
        struct stored *s = &w->segments[w->count++];
        s->segment.base_offset = w->log_end;
        for (uint64_t n = 1 + prng_below(&w->random, 8); n > 0; n--) {
            int64_t producer = (int64_t)prng_below(&w->random, PRODUCERS + 2) - 2;
            if (producer >= 0 && w->open_since[producer] >= 0 && prng_below(&w->random, 2) == 0) {
                put_marker(w, &s->object, producer);
            } else {
                put_batch(w, &s->object, max_i64(producer, -1), true);
            }
        }
        for (int64_t p = 0; w->log_end >= OFFSETS_MAX / 2 && p < PRODUCERS; p++) {
            if (w->open_since[p] >= 0) {
                put_marker(w, &s->object, p);
            }
        }
        if (w->log_end >= OFFSETS_MAX / 2) {
            put_batch(w, &s->object, -1, false); /* stays dirty: see run_round() */
        }
        s->segment.end_offset = w->log_end;
    }
    for (size_t i = 0; i < w->count; i++) {
        seal(w, &w->segments[i]);
    }
    return w;
}

static void world_free(struct world *w)
{
    for (size_t i = 0; i < w->count; i++) {
        buf_fini(&w->segments[i].object);
    }
    mem_free(w);
}

static int64_t remote_end(const struct world *w)
{
    return w->segments[w->copied - 1].segment.end_offset;
}

static struct remote_footer footer_of(const struct stored *s, struct arena *arena)
{
    struct remote_footer footer;
    struct slice bytes = slice_of(s->object.data + s->segment.bytes, s->segment.footer_bytes);
    ck_assert_int_eq(remote_footer_decode(bytes, &s->segment, arena, &footer), ERR_NONE);
    return footer;
}

/* ---- reading as a consumer with read_committed does ---- */

struct seen {
    int64_t newest[KEYS]; /* offset + 1 */
    int tombstones;
    int markers;
    int64_t owed[PRODUCERS]; /* the offset of the marker that its last record needs; 0: none */
};

static void owe_marker(const struct world *w, const struct wire_batch *batch, struct seen *seen)
{
    int64_t marker = wire_batch_last_offset(batch);
    while (w->log[marker].key >= 0 || w->producer_of[marker] != batch->producer_id) {
        marker++;
    }
    int64_t *owed = &seen->owed[batch->producer_id];
    if (*owed != 0 && *owed != marker) {
        FAIL(w, "the marker at %" PRId64 " has gone before its records", *owed);
    }
    bool pays = wire_batch_has(batch, WIRE_BATCH_CONTROL) || marker >= remote_end(w);
    *owed = pays ? 0 : marker;
}

static void see_records(struct world *w, const struct wire_batch *batch, struct seen *seen)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record record;
    bool got = false;
    ck_assert_int_eq(wire_records_open(&records, batch, 1 << 20, &arena), ERR_NONE);
    while (wire_record_next(&records, &record, &got) == ERR_NONE && got) {
        const struct written *written = &w->log[record.offset];
        struct slice value = slice_of(&record.offset, sizeof record.offset);
        if (written->aborted || !slice_eq(record.value, written->deletes ? SLICE_NULL : value)) {
            FAIL(w, "offset %" PRId64 " was aborted, or has changed", record.offset);
        }
        if (seen->newest[written->key] != 0 && record.offset < w->cleaned) {
            FAIL(w, "key %d is there twice below the cleaned offset", written->key);
        }
        seen->newest[written->key] = record.offset + 1;
        seen->tombstones += written->deletes;
        w->value_seen_ms[written->key] =
            written->deletes ? w->value_seen_ms[written->key] : w->now_ms;
    }
    arena_fini(&arena);
}

/* A producer is skipped from the first offset of an aborted transaction until a marker of it. */
static void see_segment(struct world *w, const struct stored *s, struct seen *seen)
{
    struct arena arena = {0};
    struct remote_state state = footer_of(s, &arena).state;
    bool *begun = ARENA_ARRAY(&arena, state.aborted_count, bool);
    bool skips[PRODUCERS] = {false};
    struct wire_batches batches = wire_batches_of(slice_of(s->object.data, s->segment.bytes));
    struct wire_batch batch;
    bool got = false;
    ck_assert_int_eq(state.producers[0].last_offset, s->segment.end_offset);
    while (wire_batch_next(&batches, &batch, &got) == ERR_NONE && got) {
        for (size_t i = 0; i < state.aborted_count; i++) {
            if (!begun[i] && state.aborted[i].first_offset <= wire_batch_last_offset(&batch)) {
                begun[i] = skips[state.aborted[i].producer_id] = true;
            }
        }
        if (batch.producer_id >= 0 && batch.record_count > 0) {
            owe_marker(w, &batch, seen);
        }
        if (wire_batch_has(&batch, WIRE_BATCH_CONTROL)) {
            skips[batch.producer_id] = skips[batch.producer_id] && batch.record_count == 0;
            seen->markers += batch.record_count;
        } else if (batch.producer_id < 0 || !skips[batch.producer_id]) {
            see_records(w, &batch, seen);
        }
    }
    arena_fini(&arena);
}

/* A new leader takes the outcome of open transactions from the last footer. */
static void check_open_aborts(const struct world *w)
{
    struct arena arena = {0};
    struct remote_state state = footer_of(&w->segments[w->copied - 1], &arena).state;
    int missing = 0;
    for (size_t i = 0; i < w->aborted_count; i++) {
        missing += w->aborted[i].first_offset < remote_end(w) &&
                   w->aborted[i].last_offset >= remote_end(w);
    }
    for (size_t i = 0; i < state.aborted_count; i++) {
        missing -= state.aborted[i].last_offset >= remote_end(w);
    }
    ck_assert_int_eq(missing, 0);
    arena_fini(&arena);
}

static struct seen check(struct world *w)
{
    struct seen seen = {0};
    int64_t newest[KEYS] = {0};
    for (size_t i = 0; i < w->copied; i++) {
        see_segment(w, &w->segments[i], &seen);
    }
    for (int64_t i = 0; i < remote_end(w); i++) {
        if (w->log[i].key >= 0 && !w->log[i].aborted) {
            newest[w->log[i].key] = i + 1;
        }
    }
    for (int key = 0; key < KEYS; key++) {
        bool may_be_gone = newest[key] != 0 && w->log[newest[key] - 1].deletes &&
                           w->now_ms >= w->value_seen_ms[key] + RETENTION_MS;
        if (seen.newest[key] != newest[key] && !(seen.newest[key] == 0 && may_be_gone)) {
            FAIL(w, "key %d ends at %" PRId64 ", not at %" PRId64, key, seen.newest[key] - 1,
                 newest[key] - 1);
        }
    }
    check_open_aborts(w);
    return seen;
}

/* ---- rounds ---- */

static size_t index_of(const struct world *w, int64_t offset)
{
    size_t i = 0;
    while (w->segments[i].segment.end_offset <= offset) {
        i++;
    }
    return i;
}

static void commit(struct world *w, const struct remote_compacted *output)
{
    w->cleaned = max_i64(w->cleaned, output->cleaned_offset);
    if (output->object.len == 0) {
        return;
    }
    size_t first = index_of(w, output->segment.base_offset);
    size_t last = index_of(w, output->segment.end_offset - 1);
    ck_assert_int_eq(w->segments[first].segment.base_offset, output->segment.base_offset);
    ck_assert_int_eq(w->segments[last].segment.end_offset, output->segment.end_offset);
    for (size_t i = first; i <= last; i++) {
        buf_fini(&w->segments[i].object);
    }
    w->segments[first] = (struct stored){output->segment, output->object};
    memmove(&w->segments[first + 1], &w->segments[last + 1],
            (w->count - last - 1) * sizeof w->segments[0]);
    w->count -= last - first;
    w->copied -= last - first;
    w->uploads++;
}

struct round {
    double map_load; /* of its 64 slots */
    int64_t segment_bytes;
    int64_t period_ms;
    uint64_t outputs; /* then it is given up */
};

/* A round needs a dirty record: the last one always counts as that. */
static void run_round(struct world *w, struct round round)
{
    struct remote_compaction_options options = {
        .clean = {.range = {.from = min_i64(w->cleaned, remote_end(w) - 1), .to = remote_end(w)},
                  .now_ms = w->now_ms,
                  .delete_retention_ms = RETENTION_MS,
                  .period_ms = round.period_ms,
                  .map_load = round.map_load,
                  .secret = {1, 2, 3}},
        .segment_bytes = round.segment_bytes};
    if (w->active.retry_from > 0) {
        options.clean.take_producers = MEM_NEW(struct clean_producer);
        *options.clean.take_producers = w->active;
        options.clean.producers_count = 1;
    }
    struct remote_compaction *c = remote_compaction_new(&options);
    const struct stored *s = NULL;
    struct remote_compaction_step step = remote_compaction_step(c);
    for (; step.need != REMOTE_COMPACTION_DONE && round.outputs > 0;
         step = remote_compaction_step(c)) {
        if (step.need == REMOTE_COMPACTION_SEGMENT) {
            struct arena arena = {0};
            s = &w->segments[index_of(w, step.offset)];
            struct remote_footer footer = footer_of(s, &arena);
            remote_compaction_enter(c, &s->segment, &footer);
            arena_fini(&arena);
        } else if (step.need == REMOTE_COMPACTION_BLOCK && s != NULL) {
            struct slice block =
                slice_of(s->object.data + step.blocks->position, step.blocks->size);
            ck_assert_int_eq(remote_compaction_read(c, block), ERR_NONE);
        } else {
            struct remote_compacted output;
            ck_assert_int_eq(remote_compaction_seal(c, &output), ERR_NONE);
            commit(w, &output);
            if (!w->has_no_model) {
                (void)check(w);
            }
            round.outputs--;
        }
    }
    remote_compaction_free(c);
}

static const struct round whole = {0.9, 1 << 20, CLEAN_PERIOD_ANY, UINT64_MAX};

static void run_history(uint64_t seed)
{
    struct world *w = world_new(seed);
    struct prng *random = &w->random;
    while (w->cleaned < w->log_end) {
        w->copied = min_size(w->count, w->copied + 1 + prng_below(random, 6));
        (void)check(w);
        w->now_ms += (int64_t)prng_below(random, RETENTION_MS);
        int64_t before = w->cleaned;
        bool is_given_up = prng_below(random, 3) == 0;
        run_round(w, (struct round){.map_load = (double)(1 + prng_below(random, 18)) / 20,
                                    .segment_bytes = 200 + (int64_t)prng_below(random, 3000),
                                    .outputs = is_given_up ? prng_below(random, 4) : UINT64_MAX});
        ck_assert(is_given_up || w->cleaned > before);
    }
    /* The data of a marker go, it gets its horizon, it goes; and the same for a tombstone first. */
    for (int i = 0; i < 4; i++) {
        w->now_ms += RETENTION_MS;
        run_round(w, whole);
    }
    struct seen seen = check(w);
    ck_assert_int_eq(seen.tombstones, 0);
    ck_assert_int_le(seen.markers, KEYS);
    ck_assert_uint_eq(w->count, 1);
    world_free(w);
}

START_TEST(consumers_see_the_model_after_every_commit)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        run_history(seed);
    }
}
END_TEST

START_TEST(segments_that_lose_nothing_are_not_written_again)
{
    struct world *w = world_new(1);
    struct round round = whole;
    round.segment_bytes = 1;
    w->copied = w->count;
    for (int i = 0; i < 4; i++) {
        run_round(w, round);
    }
    ck_assert_uint_gt(w->count, 3);
    w->uploads = 0;
    run_round(w, round);
    ck_assert_int_eq(w->uploads, 0);
    world_free(w);
}
END_TEST

/* Else each round would give the oldest records the timestamp of the newest. */
START_TEST(segments_of_different_periods_are_not_merged)
{
    struct world *w = world_new(1);
    struct round round = whole;
    round.period_ms = 100;
    w->copied = w->count;
    run_round(w, round);
    run_round(w, round);
    ck_assert_uint_ge(w->count, 2);
    ck_assert_uint_le(w->count, 2 * (size_t)(w->log_end / round.period_ms + 1));
    ck_assert_int_lt(w->segments[0].segment.max_timestamp, w->log_end - round.period_ms);
    world_free(w);
}
END_TEST

/* The headers of the only segment's batches. */
static size_t list_batches(const struct world *w, struct wire_batch out[OFFSETS_MAX])
{
    const struct stored *s = &w->segments[0];
    size_t count = 0;
    ck_assert_uint_eq(w->count, 1);
    for (size_t at = 0; at < s->segment.bytes; at += out[count++].bytes.len) {
        size_t size = wire_batch_size(slice_of(s->object.data + at, WIRE_BATCH_PREFIX));
        ck_assert_int_eq(wire_batch_parse(slice_of(s->object.data + at, size), &out[count]),
                         ERR_NONE);
    }
    return count;
}

static struct world *world_of_one_segment(void)
{
    struct world *w = MEM_NEW(struct world);
    w->has_no_model = true;
    w->count = w->copied = 1;
    return w;
}

/* Six keys are written three times, the last time in one compressed message. */
START_TEST(old_formats_are_compacted)
{
    static struct wire_batch batches[OFFSETS_MAX];
    for (int magic = 0; magic < 2; magic++) {
        struct world *w = world_of_one_segment();
        struct stored *s = &w->segments[0];
        char path[128];
        (void)snprintf(path, sizeof path,
                       "tests/unit/store/fixtures/old-formats/v%d-keys-0/%020d.log", magic, 0);
        buf_reset(&s->object);
        unit_read_file(path, &s->object);
        s->segment.end_offset = 18;
        seal(w, s);
        run_round(w, whole);
        ck_assert_uint_eq(list_batches(w, batches), 1);
        ck_assert_int_eq(batches[0].base_offset, 12);
        ck_assert_int_eq(batches[0].record_count, 6);
        world_free(w);
    }
}
END_TEST

/* A replica that gets them back by a recall must recognize a retry. */
START_TEST(the_last_batches_of_an_active_producer_stay_as_empty_ones)
{
    static struct wire_batch batches[OFFSETS_MAX];
    struct world *w = world_of_one_segment();
    struct stored *s = &w->segments[0];
    for (int offset = 0; offset < 4; offset++) {
        struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
        struct wire_builder builder;
        options.base_offset = offset;
        options.producer_id = offset < 3 ? 7 : 8;
        options.base_sequence = offset;
        wire_builder_init(&builder, &options, &s->object);
        wire_builder_add(&builder,
                         &(struct wire_record){.key = slice_str("k"), .value = slice_str("v")});
        (void)wire_builder_finish(&builder);
    }
    s->segment.end_offset = 4;
    seal(w, s);
    w->active = (struct clean_producer){.id = 7, .retry_from = 1};
    run_round(w, whole);
    ck_assert_uint_eq(list_batches(w, batches), 3);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(batches[i].base_sequence, i + 1);
        ck_assert_int_eq(batches[i].record_count, i == 2);
    }
    world_free(w);
}
END_TEST

UNIT_MAIN("compact", old_formats_are_compacted,
          the_last_batches_of_an_active_producer_stay_as_empty_ones,
          consumers_see_the_model_after_every_commit,
          segments_that_lose_nothing_are_not_written_again,
          segments_of_different_periods_are_not_merged)
