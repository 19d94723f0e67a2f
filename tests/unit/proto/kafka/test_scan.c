/* The quick pass over records finds what reading them one by one finds, whatever they look like. */
#include "tests/unit/unit.h"

#include "base/mem.h"
#include "base/prng.h"
#include "proto/kafka/batch.h"

enum { RECORDS_MAX = 40, DAMAGES = 10, ROUNDS = 40 };

/* By wire_record_next(): the slow way. */
static enum err scan_slowly(const struct wire_batch *b, struct slice plain, struct wire_scan *out)
{
    struct wire_records records = wire_records_of(b, plain);
    struct wire_record record;
    *out = (struct wire_scan){.oldest = INT64_MAX, .newest = -1};
    for (;;) {
        bool got;
        TRY(wire_record_next(&records, &record, &got));
        if (!got) {
            return ERR_NONE;
        }
        out->oldest = min_i64(out->oldest, record.timestamp);
        out->newest = max_i64(out->newest, record.timestamp);
        out->without_key += slice_is_null(record.key) ? 1 : 0;
    }
}

static struct slice random_bytes(struct prng *prng, struct arena *arena)
{
    static const uint64_t sizes[] = {1, 3, 64, 200, 9000, 20000}; /* varints of 1 to 3 bytes */
    size_t len = (size_t)prng_below(prng, sizes[prng_below(prng, ARRAY_LEN(sizes))]);
    return prng_chance(prng, 1, 5) ? SLICE_NULL : slice_of(arena_alloc(arena, len + 1), len);
}

static struct slice random_batch(struct prng *prng, struct arena *arena, struct buf *out)
{
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, out);
    int count = 1 + (int)prng_below(prng, RECORDS_MAX);
    int64_t spread = (int64_t)1 << prng_below(prng, 45);
    for (int i = 0; i < count; i++) {
        struct buf headers = {0};
        struct wire_record record = {
            .timestamp = 1700000000000 + (int64_t)prng_below(prng, (uint64_t)spread) - spread / 2,
            .key = random_bytes(prng, arena),
            .value = random_bytes(prng, arena),
            .header_count = prng_chance(prng, 1, 4) ? 2 : 0};
        for (int h = 0; h < record.header_count; h++) {
            wire_record_header_put(&headers, slice_str("trace"), random_bytes(prng, arena));
        }
        record.headers = buf_slice(&headers);
        wire_builder_add(&builder, &record);
        buf_fini(&headers);
    }
    return wire_builder_finish(&builder);
}

static void compare(const struct wire_batch *b, struct slice plain)
{
    struct wire_scan quick;
    struct wire_scan slow;
    enum err e = scan_slowly(b, plain, &slow);
    ck_assert_int_eq(wire_records_scan(b, plain, &quick), e);
    if (e == ERR_NONE) {
        ck_assert_int_eq(quick.oldest, slow.oldest);
        ck_assert_int_eq(quick.newest, slow.newest);
        ck_assert_int_eq(quick.without_key, slow.without_key);
    }
}

START_TEST(it_finds_what_reading_finds)
{
    struct prng prng;
    prng_init(&prng, 11);
    for (int round = 0; round < ROUNDS; round++) {
        struct arena arena = {0};
        struct buf bytes = {0};
        struct wire_batch batch;
        struct slice written = random_batch(&prng, &arena, &bytes);
        ck_assert_int_eq(wire_batch_parse(written, &batch), ERR_NONE);
        compare(&batch, wire_batch_payload(&batch));
        /* In a block of its own, so that a look behind the end is found. */
        struct slice payload = wire_batch_payload(&batch);
        for (int i = 0; i < DAMAGES; i++) {
            size_t len = (size_t)prng_below(&prng, payload.len);
            uint8_t *shorter = mem_alloc(len + 1);
            memcpy(shorter + 1, payload.data, len);
            compare(&batch, slice_of(shorter + 1, len));
            mem_free(shorter);
        }
        arena_fini(&arena);
        buf_fini(&bytes);
    }
}
END_TEST

/* Small records, where most bytes are numbers, with one of them changed. */
START_TEST(damage_is_found_as_by_reading)
{
    struct prng prng;
    prng_init(&prng, 12);
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, &bytes);
    for (int i = 0; i < 100; i++) {
        struct wire_record record = {
            .timestamp = 1000 + i, .key = slice_str("k"), .value = slice_str("va")};
        wire_builder_add(&builder, &record);
    }
    struct wire_batch batch;
    ck_assert_int_eq(wire_batch_parse(wire_builder_finish(&builder), &batch), ERR_NONE);
    int bad = 0;
    for (size_t at = WIRE_BATCH_HEADER; at < bytes.len; at++) {
        for (int i = 0; i < DAMAGES; i++) {
            uint8_t was = bytes.data[at];
            bytes.data[at] = (uint8_t)prng_next(&prng);
            compare(&batch, wire_batch_payload(&batch));
            struct wire_scan scan;
            bad += wire_records_scan(&batch, wire_batch_payload(&batch), &scan) != ERR_NONE;
            bytes.data[at] = was;
        }
    }
    ck_assert_int_gt(bad, 1000);
    buf_fini(&bytes);
}
END_TEST

UNIT_MAIN("scan", it_finds_what_reading_finds, damage_is_found_as_by_reading)
