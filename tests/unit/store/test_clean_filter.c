/* What compaction keeps of batches: the example that was measured on Apache Kafka 4.1, its bytes,
 * and each rule alone. */
#include "store/clean/filter.h"

#include <stdio.h>

#include "base/mem.h"
#include "tests/unit/unit.h"
#include "tests/unit/proto/kafka/hex.h"

enum { PRODUCER = 7, RETENTION_MS = 6000, BATCHES_MAX = 32 };

#define WRITTEN_MS INT64_C(0x1a28c11acc4)

static const uint8_t secret[CLEAN_SECRET_BYTES] = {1, 2, 3};

/* A log in memory, and what is known beside it. */
struct world {
    struct buf log;
    struct store_aborted_txn aborted[4];
    size_t aborted_count;
    struct clean_producer producers[4];
    size_t producers_count;
    struct clean_evicted evicted;
    int64_t high_watermark;
    int64_t now_ms;
    struct buf index; /* offsets of the markers that still need an entry in the .txnindex */
    size_t map_bytes;
    bool keeps_for_ever;
};

struct batch {
    int64_t offset;
    int64_t producer;
    int attributes;
    int codec;
    const char *text; /* "a=2 b= z=9": b has no value, "=v" no key */
};

static struct wire_builder begin(struct world *w, const struct batch *b)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct wire_builder builder;
    options.base_offset = b->offset;
    options.leader_epoch = 0;
    options.producer_id = b->producer == 0 ? -1 : b->producer;
    options.producer_epoch = b->producer == 0 ? -1 : 0;
    options.base_sequence = b->producer == 0 || (b->attributes & WIRE_BATCH_CONTROL) ? -1 : 100;
    options.attributes = (int16_t)b->attributes;
    options.compression = (enum wire_compression)b->codec;
    wire_builder_init(&builder, &options, &w->log);
    return builder;
}

static void put(struct world *w, struct batch b)
{
    struct wire_builder builder = begin(w, &b);
    for (const char *at = b.text; *at != '\0';) {
        size_t key = strcspn(at, "=");
        size_t value = strcspn(at + key + 1, " ");
        struct wire_record record = {.timestamp = WRITTEN_MS,
                                     .key = key == 0 ? SLICE_NULL : slice_of(at, key),
                                     .value =
                                         value == 0 ? SLICE_NULL : slice_of(at + key + 1, value)};
        wire_builder_add(&builder, &record);
        at += key + 1 + value;
        at += strspn(at, " ");
    }
    (void)wire_builder_finish(&builder);
}

static void put_marker(struct world *w, int64_t offset, enum wire_control_type type)
{
    struct batch b = {offset, PRODUCER, WIRE_BATCH_CONTROL | WIRE_BATCH_TRANSACTIONAL, 0, ""};
    struct wire_builder builder = begin(w, &b);
    struct buf key = {0};
    struct buf value = {0};
    wire_control_key_encode(type, &key);
    wire_txn_marker_encode(0, &value);
    struct wire_record record = {
        .timestamp = WRITTEN_MS, .key = buf_slice(&key), .value = buf_slice(&value)};
    wire_builder_add(&builder, &record);
    (void)wire_builder_finish(&builder);
    buf_fini(&key);
    buf_fini(&value);
}

static struct clean_txns walk(const struct world *w)
{
    struct clean_txns txns;
    struct store_aborted_txn *list = mem_zalloc(4, sizeof *list);
    memcpy(list, w->aborted, sizeof w->aborted);
    clean_txns_init(&txns, list, w->aborted_count);
    return txns;
}

/* Pass 1 over [from, to); returns where the map ends. */
static int64_t fill(const struct world *w, struct clean_map *map, int64_t from, int64_t to)
{
    struct wire_batches it = wire_batches_of(buf_slice(&w->log));
    struct clean_txns txns = walk(w);
    const struct clean_filter filter = {.map = map, .txns = &txns};
    struct arena arena = {0};
    struct wire_batch batch;
    bool got = true;
    bool fits = true;
    int64_t end = from;
    while (fits) {
        ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
        if (!got || batch.base_offset >= to) {
            end = to;
            break;
        }
        ck_assert_int_eq(clean_filter_note(&filter, &batch, from, &arena, &fits), ERR_NONE);
        end = fits ? max_i64(from, wire_batch_last_offset(&batch) + 1) : end;
    }
    arena_fini(&arena);
    clean_txns_fini(&txns);
    return end;
}

/* A whole round; what lies at or behind `to` is another segment. Returns where it ended. */
static int64_t clean(struct world *w, int64_t from, int64_t to)
{
    struct clean_map map;
    clean_map_init(&map, &(struct clean_map_options){
                             100, w->map_bytes == 0 ? 1 << 16 : w->map_bytes, 0.9, secret});
    int64_t end = fill(w, &map, from, to);
    struct clean_txns txns = walk(w);
    struct clean_filter filter = {.map = &map,
                                  .dirty_from = from,
                                  .map_end = end,
                                  .txns = &txns,
                                  .producers = w->producers,
                                  .producers_count = w->producers_count,
                                  .evicted = w->evicted,
                                  .high_watermark = w->high_watermark,
                                  .now_ms = w->now_ms,
                                  .delete_retention_ms =
                                      w->keeps_for_ever ? INT64_MAX : RETENTION_MS};
    struct wire_batches it = wire_batches_of(buf_slice(&w->log));
    struct buf log = {0};
    struct arena arena = {0};
    buf_reset(&w->index);
    for (;;) {
        struct wire_batch batch;
        struct clean_kept kept = {.bytes = SLICE_NULL};
        struct buf out = {0};
        bool got;
        ck_assert_int_eq(wire_batch_next(&it, &batch, &got), ERR_NONE);
        if (!got) {
            break;
        }
        if (batch.base_offset >= to) {
            kept.bytes = batch.bytes;
        } else {
            ck_assert_int_eq(clean_filter_batch(&filter, &batch, &arena, &out, &kept), ERR_NONE);
        }
        if (!slice_is_null(kept.bytes)) {
            buf_put_slice(&log, kept.bytes);
        }
        if (kept.aborted != NULL) {
            buf_printf(&w->index, "%" PRId64 " ", kept.aborted->last_offset);
        }
        buf_fini(&out);
    }
    buf_fini(&w->log);
    w->log = log;
    arena_fini(&arena);
    clean_txns_fini(&txns);
    clean_map_fini(&map);
    return end;
}

static void print_records(const struct wire_batch *batch, struct buf *out)
{
    struct arena arena = {0};
    struct wire_records records;
    struct wire_record r;
    bool got;
    ck_assert_int_eq(wire_records_open(&records, batch, 1 << 20, &arena), ERR_NONE);
    for (;;) {
        ck_assert_int_eq(wire_record_next(&records, &r, &got), ERR_NONE);
        if (!got) {
            break;
        }
        ck_assert_int_eq(r.timestamp, WRITTEN_MS);
        buf_printf(out, " %" PRId64 ":", r.offset);
        if (wire_batch_has(batch, WIRE_BATCH_CONTROL)) {
            buf_put_str(out, "marker");
        } else {
            buf_printf(out, "%.*s=%.*s", SLICE_ARG(r.key), SLICE_ARG(r.value));
        }
    }
    arena_fini(&arena);
}

/* "2-4 2:a=2 4:z=9 until 6000": a batch a line, the horizon from when the records were written. */
static void expect(const struct world *w, const char *text)
{
    struct buf out = {0};
    struct wire_batches it = wire_batches_of(buf_slice(&w->log));
    for (;;) {
        struct wire_batch b;
        bool got;
        ck_assert_int_eq(wire_batch_next(&it, &b, &got), ERR_NONE);
        if (!got) {
            break;
        }
        ck_assert_int_eq(wire_batch_check_crc(&b), ERR_NONE);
        ck_assert_int_eq(b.max_timestamp, WRITTEN_MS);
        buf_printf(&out, "%" PRId64 "-%" PRId64, b.base_offset, wire_batch_last_offset(&b));
        print_records(&b, &out);
        if (wire_batch_has(&b, WIRE_BATCH_DELETE_HORIZON)) {
            buf_printf(&out, " until %" PRId64, b.base_timestamp - WRITTEN_MS);
        }
        buf_put_str(&out, "\n");
    }
    buf_put_u8(&out, 0);
    ck_assert_str_eq((const char *)out.data, text);
    buf_fini(&out);
}

static void finish(struct world *w)
{
    buf_fini(&w->log);
    buf_fini(&w->index);
}

/* ---- the example ---- */

static struct world example(void)
{
    struct world w = {.now_ms = WRITTEN_MS + 100,
                      .aborted = {{PRODUCER, 5, 6, 7}},
                      .aborted_count = 1,
                      .high_watermark = 13};
    put(&w, (struct batch){0, 0, 0, 0, "a=1 b=1"});
    put(&w, (struct batch){2, 0, 0, 0, "a=2 b= z=9"});
    put(&w, (struct batch){5, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=X"});
    put_marker(&w, 6, WIRE_CONTROL_ABORT);
    put(&w, (struct batch){7, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "x=1"});
    put_marker(&w, 8, WIRE_CONTROL_COMMIT);
    put(&w, (struct batch){9, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "x=2"});
    put_marker(&w, 10, WIRE_CONTROL_COMMIT);
    put(&w, (struct batch){11, 0, 0, 0, "c=1"}); /* the active segment */
    return w;
}

START_TEST(the_example_of_apache_kafka)
{
    struct world w = example();
    ck_assert_int_eq(clean(&w, 0, 11), 11);
    expect(&w, "2-4 2:a=2 3:b=null 4:z=9 until 6100\n"
               "6-6 6:marker\n"
               "8-8 8:marker\n"
               "9-9 9:x=2\n"
               "10-10 10:marker\n"
               "11-11 11:c=1\n");
    ck_assert(slice_eq_str(buf_slice(&w.index), "6 "));
    put(&w, (struct batch){12, 0, 0, 0, "c=2"});
    w.now_ms = WRITTEN_MS + 6100;
    w.aborted_count = 1;
    clean(&w, 11, 13);
    expect(&w, "2-4 2:a=2 4:z=9 until 6100\n"
               "6-6 6:marker until 12100\n"
               "8-8 8:marker until 12100\n"
               "9-9 9:x=2\n"
               "10-10 10:marker\n"
               "12-12 12:c=2\n");
    ck_assert_uint_eq(w.index.len, 0);
    w.now_ms = WRITTEN_MS + 12100;
    w.aborted_count = 0;
    clean(&w, 13, 13);
    expect(&w, "2-4 2:a=2 4:z=9 until 6100\n"
               "9-9 9:x=2\n"
               "10-10 10:marker\n"
               "12-12 12:c=2\n");
    finish(&w);
}
END_TEST

START_TEST(the_bytes_of_apache_kafka)
{
    struct arena arena = {0};
    struct world w = {.now_ms = WRITTEN_MS + 8749 - RETENTION_MS, .high_watermark = 99};
    put(&w, (struct batch){2, 0, 0, 0, "a=2 b= z=9"});
    clean(&w, 0, 5);
    w.now_ms += RETENTION_MS;
    clean(&w, 5, 5);
    ck_assert(slice_eq(buf_slice(&w.log),
                       unhex(&arena, "00000000000000020000004700000000"
                                     "02f3fc7598004000000002000001a28c11cef1000001a28c11acc4"
                                     "ffffffffffffffffffffffffffff00000002"
                                     "1400d98801000261023200"
                                     "1400d9880104027a023900")));
    arena_fini(&arena);
    finish(&w);
}
END_TEST

/* ---- single rules ---- */

START_TEST(records_without_key_go)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put(&w, (struct batch){0, 0, 0, 0, "=1 a=1 =2"});
    put(&w, (struct batch){3, 0, 0, 0, "=3"});
    clean(&w, 0, 4);
    expect(&w, "0-2 1:a=1\n");
    finish(&w);
}
END_TEST

START_TEST(compressed_batches_stay_compressed)
{
    for (int codec = WIRE_COMPRESSION_GZIP; codec <= WIRE_COMPRESSION_ZSTD; codec++) {
        struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
        put(&w, (struct batch){0, 0, 0, codec, "a=1 b=1 c=1"});
        put(&w, (struct batch){3, 0, 0, codec, "b=2"});
        clean(&w, 0, 4);
        expect(&w, "0-2 0:a=1 2:c=1\n3-3 3:b=2\n");
        struct wire_batch first;
        ck_assert_int_eq(wire_batch_parse(buf_slice(&w.log), &first), ERR_NONE);
        ck_assert_int_eq((int)wire_batch_compression(&first), codec);
        finish(&w);
    }
}
END_TEST

/* KAFKA-5490: after its last batch an active producer goes on. One that is gone leaves nothing. */
START_TEST(the_last_batch_of_a_producer_stays_empty)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put(&w, (struct batch){0, 8, 0, WIRE_COMPRESSION_LZ4, "a=1 b=1"});
    put(&w, (struct batch){2, 9, 0, 0, "a=2 b=2"});
    put(&w, (struct batch){4, 0, 0, 0, "a=3 b=3"});
    w.producers[0] = (struct clean_producer){9, 3, 0};
    w.producers_count = 1;
    clean(&w, 0, 6);
    expect(&w, "2-3\n4-5 4:a=3 5:b=3\n");
    struct wire_batch b;
    ck_assert_int_eq(wire_batch_parse(buf_slice(&w.log), &b), ERR_NONE);
    ck_assert_uint_eq(b.bytes.len, WIRE_BATCH_HEADER);
    ck_assert_int_eq(b.base_timestamp, -1);
    ck_assert_int_eq(wire_batch_last_sequence(&b), 101);
    ck_assert_int_eq(b.producer_id, 9);
    struct slice before = buf_slice(&w.log);
    struct buf copy = {0};
    buf_put_slice(&copy, before);
    clean(&w, 6, 6); /* and again */
    ck_assert(slice_eq(buf_slice(&w.log), buf_slice(&copy)));
    w.producers_count = 0; /* KAFKA-8335: it has expired */
    clean(&w, 6, 6);
    expect(&w, "4-5 4:a=3 5:b=3\n");
    buf_fini(&copy);
    finish(&w);
}
END_TEST

START_TEST(so_does_every_batch_that_it_may_retry)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put(&w, (struct batch){0, 9, 0, 0, "a=1"});
    put(&w, (struct batch){1, 9, 0, 0, "a=2"});
    put(&w, (struct batch){2, 9, 0, 0, "a=3"});
    put(&w, (struct batch){3, 9, 0, 0, "a=4"});
    w.producers[0] = (struct clean_producer){9, 1, 0};
    w.producers_count = 1;
    clean(&w, 0, 4);
    expect(&w, "1-1\n2-2\n3-3 3:a=4\n");
    finish(&w);
}
END_TEST

START_TEST(so_do_those_of_an_evicted_producer)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99, .evicted = {9, WRITTEN_MS}};
    put(&w, (struct batch){0, 8, 0, 0, "a=1"});
    put(&w, (struct batch){1, 9, 0, 0, "a=2"});
    put(&w, (struct batch){2, 0, 0, 0, "a=3"});
    clean(&w, 0, 3);
    clean(&w, 3, 3);
    expect(&w, "0-0\n2-2 2:a=3\n");
    w.evicted.since_ms++;
    clean(&w, 3, 3);
    expect(&w, "2-2 2:a=3\n");
    finish(&w);
}
END_TEST

START_TEST(the_marker_with_a_producers_epoch_stays)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put_marker(&w, 0, WIRE_CONTROL_COMMIT);
    w.producers[0] = (struct clean_producer){PRODUCER, -1, 0};
    w.producers_count = 1;
    clean(&w, 0, 1);
    expect(&w, "0-0 0:marker until 6000\n");
    w.now_ms += RETENTION_MS;
    clean(&w, 1, 1);
    expect(&w, "0-0\n");
    w.producers[0].epoch = 1;
    clean(&w, 1, 1);
    expect(&w, "");
    finish(&w);
}
END_TEST

/* KAFKA-17076, 20452: a replica that copies the log must come to its end; once there is more, the
 * empty batch is of no use. */
START_TEST(the_end_of_what_is_replicated_stays)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 3};
    put(&w, (struct batch){0, 0, 0, 0, "a= b=1"});
    put(&w, (struct batch){2, 0, 0, 0, "=1"});
    clean(&w, 0, 3);
    expect(&w, "0-1 0:a=null 1:b=1 until 6000\n2-2\n");
    w.high_watermark = 4;
    clean(&w, 3, 3);
    expect(&w, "0-1 0:a=null 1:b=1 until 6000\n");
    finish(&w);
}
END_TEST

/* KAFKA-8351: the marker of the second transaction ends both, if it is taken for the first's. */
START_TEST(one_producer_aborts_and_commits)
{
    struct world w = {.now_ms = WRITTEN_MS,
                      .high_watermark = 99,
                      .aborted = {{PRODUCER, 4, 6, 7}, {PRODUCER, 0, 1, 2}},
                      .aborted_count = 2};
    put(&w, (struct batch){0, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=X"});
    put_marker(&w, 1, WIRE_CONTROL_ABORT);
    put(&w, (struct batch){2, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=1"});
    put_marker(&w, 3, WIRE_CONTROL_COMMIT);
    put(&w, (struct batch){4, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=Y"});
    put(&w, (struct batch){5, 0, 0, 0, "b=1"}); /* of somebody else, in between */
    put_marker(&w, 6, WIRE_CONTROL_ABORT);
    clean(&w, 0, 7);
    expect(&w, "1-1 1:marker\n2-2 2:a=1\n3-3 3:marker\n5-5 5:b=1\n6-6 6:marker\n");
    ck_assert(slice_eq_str(buf_slice(&w.index), "1 6 "));
    finish(&w);
}
END_TEST

/* KAFKA-14055: a record whose key has the bytes of a marker's. */
START_TEST(a_markers_key_is_no_key)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    static const uint8_t commit[] = {0, 0, 0, 1};
    put(&w, (struct batch){0, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=1"});
    put_marker(&w, 1, WIRE_CONTROL_COMMIT);
    struct batch b = {2, 0, 0, 0, ""};
    struct wire_builder builder = begin(&w, &b);
    struct wire_record record = {
        .timestamp = WRITTEN_MS, .key = slice_of(commit, 4), .value = slice_str("v")};
    wire_builder_add(&builder, &record);
    (void)wire_builder_finish(&builder);
    struct buf before = {0};
    buf_put_slice(&before, buf_slice(&w.log));
    clean(&w, 0, 3);
    ck_assert(slice_eq(buf_slice(&w.log), buf_slice(&before)));
    buf_fini(&before);
    finish(&w);
}
END_TEST

/* KAFKA-3587: the map takes fewer keys than there are. */
START_TEST(a_round_ends_where_the_map_is_full)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 999, .map_bytes = 1};
    char text[32];
    for (int i = 0; i < 100; i++) { /* 57 of 64 slots are used */
        snprintf(text, sizeof text, "k%d=1 same=%d", i, i);
        put(&w, (struct batch){2 * i, 0, 0, 0, text});
    }
    int64_t end = clean(&w, 0, 200);
    ck_assert_int_eq(end, 2 * 56);
    struct wire_batch b;
    ck_assert_int_eq(wire_batch_parse(buf_slice(&w.log), &b), ERR_NONE);
    ck_assert_int_eq(b.record_count, 1);
    end = clean(&w, end, 200);
    ck_assert_int_eq(end, 200);
    int records = 0;
    struct wire_batches it = wire_batches_of(buf_slice(&w.log));
    for (bool got = true; got; records += got ? b.record_count : 0) {
        ck_assert_int_eq(wire_batch_next(&it, &b, &got), ERR_NONE);
    }
    ck_assert_int_eq(records, 101);
    finish(&w);
}
END_TEST

/* KAFKA-4529: while older records of the key may be there its marker must stay, and longer. */
START_TEST(a_deletion_counts_from_when_what_it_deletes_is_gone)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put(&w, (struct batch){0, 0, 0, 0, "a=1"});
    put(&w, (struct batch){1, 0, 0, 0, "a= b=1"});
    struct clean_map map;
    struct clean_txns txns = walk(&w);
    clean_map_init(&map, &(struct clean_map_options){9, 999, 0.9, secret});
    struct clean_filter filter = {
        .map = &map, .map_end = 1, .txns = &txns, .high_watermark = 99, .now_ms = 1};
    struct wire_batches it = wire_batches_of(buf_slice(&w.log));
    struct arena arena = {0};
    for (int i = 0; i < 2; i++) {
        struct wire_batch b;
        struct clean_kept kept;
        bool got;
        ck_assert_int_eq(wire_batch_next(&it, &b, &got), ERR_NONE);
        ck_assert_int_eq(clean_filter_batch(&filter, &b, &arena, NULL, &kept), ERR_NONE);
        ck_assert(slice_eq(kept.bytes, b.bytes));
    }
    arena_fini(&arena);
    clean_txns_fini(&txns);
    clean_map_fini(&map);
    finish(&w);
}
END_TEST

/* A follower has two records, and copies the rest after the leader has compacted those away. A
 * consumer that has just read them there must still find the tombstone and the marker. */
START_TEST(a_copied_horizon_is_set_anew)
{
    struct world leader = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    put(&leader, (struct batch){2, 0, 0, 0, "a= b=2"});
    put_marker(&leader, 4, WIRE_CONTROL_COMMIT);
    clean(&leader, 0, 5);
    expect(&leader, "2-3 2:a=null 3:b=2 until 6000\n4-4 4:marker until 6000\n");
    struct world w = {.now_ms = WRITTEN_MS + RETENTION_MS, .high_watermark = 99};
    put(&w, (struct batch){0, PRODUCER, WIRE_BATCH_TRANSACTIONAL, 0, "a=1 b=1"});
    buf_put_slice(&w.log, buf_slice(&leader.log));
    clean(&w, 0, 5);
    expect(&w, "2-3 2:a=null 3:b=2 until 12000\n4-4 4:marker\n");
    w.now_ms += RETENTION_MS;
    clean(&w, 5, 5);
    expect(&w, "2-3 3:b=2 until 12000\n4-4 4:marker until 18000\n");
    finish(&leader);
    finish(&w);
}
END_TEST

/* Bytes from a disk are no reason to end. */
START_TEST(records_that_are_none_are_an_error)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    struct arena arena = {0};
    put(&w, (struct batch){0, 0, 0, 0, "a=1"});
    store_u32(w.log.data + 57, 0x7fffffff); /* how many records */
    struct wire_batch b;
    struct clean_kept kept;
    enum err e = wire_batch_parse(buf_slice(&w.log), &b);
    if (e == ERR_NONE) {
        struct clean_filter filter = {.map_end = 1};
        e = clean_filter_batch(&filter, &b, &arena, NULL, &kept);
    }
    ck_assert_int_ne(e, ERR_NONE);
    arena_fini(&arena);
    finish(&w);
}
END_TEST

START_TEST(the_longest_retention_keeps_tombstones_and_markers)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99, .keeps_for_ever = true};
    struct buf before = {0};
    put(&w, (struct batch){0, 0, 0, 0, "a="});
    put_marker(&w, 1, WIRE_CONTROL_COMMIT);
    buf_put_slice(&before, buf_slice(&w.log));
    clean(&w, 0, 2);
    w.now_ms += RETENTION_MS;
    clean(&w, 2, 2);
    ck_assert(slice_eq(buf_slice(&w.log), buf_slice(&before)));
    buf_fini(&before);
    finish(&w);
}
END_TEST

/* The filter looks up 32 keys at a time: these lie at both sides of two such boundaries. */
START_TEST(a_batch_with_many_records_keeps_the_last_of_each_key)
{
    struct world w = {.now_ms = WRITTEN_MS, .high_watermark = 99};
    struct buf text = {0};
    for (int i = 0; i < 70; i++) {
        bool is_unique = i == 31 || i == 32 || i == 63 || i == 64;
        buf_printf(&text, "k%d=%d ", is_unique ? i : 0, i);
    }
    buf_put(&text, "", 1);
    put(&w, (struct batch){0, 0, 0, 0, (const char *)text.data});
    clean(&w, 0, 70);
    expect(&w, "0-69 31:k31=31 32:k32=32 63:k63=63 64:k64=64 69:k0=69\n");
    buf_fini(&text);
    finish(&w);
}
END_TEST

UNIT_MAIN("clean_filter", a_batch_with_many_records_keeps_the_last_of_each_key,
          the_example_of_apache_kafka, the_bytes_of_apache_kafka, records_without_key_go,
          compressed_batches_stay_compressed, the_last_batch_of_a_producer_stays_empty,
          so_does_every_batch_that_it_may_retry, so_do_those_of_an_evicted_producer,
          the_marker_with_a_producers_epoch_stays, the_end_of_what_is_replicated_stays,
          one_producer_aborts_and_commits, a_markers_key_is_no_key,
          a_round_ends_where_the_map_is_full, a_deletion_counts_from_when_what_it_deletes_is_gone,
          a_copied_horizon_is_set_anew, records_that_are_none_are_an_error,
          the_longest_retention_keeps_tombstones_and_markers)
