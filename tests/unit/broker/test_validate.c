/* What a client may append, and what its batch becomes under compression.type. */
#include "tests/unit/unit.h"

#include <lz4frame.h>

#include "base/crc32c.h"
#include "broker/replica/ingest/validate.h"

enum { NOW_MS = 1700000000 };

static struct replica replica_with(struct replica_config config)
{
    config.check_compressed = true;
    if (config.max_message_bytes == 0) {
        config.max_message_bytes = 1 << 20;
    }
    config.timestamp_before_max_ms = INT64_MAX;
    config.timestamp_after_max_ms = 1000;
    return (struct replica){.config = config};
}

static const struct replica_config plain = {.compression = -1};

/* Three records with keys, all at `timestamp`. */
static struct buf batch_with(struct wire_builder_options options, int64_t timestamp)
{
    struct buf out = {0};
    struct wire_builder builder;
    wire_builder_init(&builder, &options, &out);
    for (int i = 0; i < 3; i++) {
        struct wire_record record = {
            .timestamp = timestamp, .key = slice_str("key"), .value = slice_str("value value")};
        wire_builder_add(&builder, &record);
    }
    (void)wire_builder_finish(&builder);
    return out;
}

static struct buf good_batch(void)
{
    return batch_with((struct wire_builder_options){WIRE_BUILDER_DEFAULTS}, NOW_MS);
}

/* Patches a header field and mends the CRC. */
static void seal(struct buf *bytes)
{
    uint32_t crc = crc32c(0, bytes->data + WIRE_BATCH_CRC_FROM, bytes->len - WIRE_BATCH_CRC_FROM);
    store_u32(bytes->data + WIRE_BATCH_CRC_AT, crc);
}

/* Whoever has looked at the batch before, the judgement is the same. */
static enum err check(const struct replica *r, struct slice records, int64_t now_ms,
                      struct wire_batch *batch, struct replica_refusal *why)
{
    struct buf copy = {0};
    struct batch_facts facts;
    struct wire_batch other;
    struct arena arena = {0};
    struct replica_append append = {.batches = records, .refusal = *why};
    buf_put_slice(&copy, records);
    broker_inspect(buf_slice(&copy), r->config.check_compressed, NULL, &facts);
    struct replica_append informed = {
        .batches = buf_slice(&copy), .facts = &facts, .refusal.arena = &arena};
    enum err e = broker_validate_client_batch(r, &append, now_ms, batch);
    ck_assert_int_eq(broker_validate_client_batch(r, &informed, now_ms, &other), e);
    ck_assert_pstr_eq(informed.refusal.message, append.refusal.message);
    ck_assert_int_eq(informed.refusal.records_count, append.refusal.records_count);
    ck_assert(records.len == 0 || memcmp(copy.data, records.data, records.len) == 0);
    *why = append.refusal;
    arena_fini(&arena);
    buf_fini(&copy);
    return e;
}

static enum err validate(const struct replica *r, struct slice records, const char **message)
{
    struct wire_batch batch;
    struct arena arena = {0};
    struct replica_refusal why = {.arena = &arena, .message = "left over"};
    enum err e = check(r, records, NOW_MS, &batch, &why);
    *message = why.message;
    arena_fini(&arena);
    return e;
}

static void refused(const struct replica *r, struct buf *bytes, enum err wanted)
{
    const char *message = NULL;
    ck_assert_int_eq(validate(r, buf_slice(bytes), &message), wanted);
    ck_assert_ptr_nonnull(message);
    buf_fini(bytes);
}

static void accepted(const struct replica *r, struct buf *bytes)
{
    const char *message;
    ck_assert_int_eq(validate(r, buf_slice(bytes), &message), ERR_NONE);
    ck_assert_ptr_null(message);
    buf_fini(bytes);
}

START_TEST(a_plain_batch_is_taken)
{
    struct replica r = replica_with(plain);
    struct buf bytes = good_batch();
    struct wire_batch batch;
    struct replica_refusal why = {0};
    ck_assert_int_eq(check(&r, buf_slice(&bytes), NOW_MS, &batch, &why), ERR_NONE);
    ck_assert_int_eq(batch.record_count, 3);
    ck_assert_uint_eq(batch.bytes.len, bytes.len);
    buf_fini(&bytes);
}
END_TEST

START_TEST(no_records_are_refused)
{
    struct replica r = replica_with(plain);
    const char *message;
    ck_assert_int_eq(validate(&r, SLICE_NULL, &message), ERR_INVALID_RECORD);
    ck_assert_int_eq(validate(&r, slice_str(""), &message), ERR_INVALID_RECORD);
    struct buf empty = good_batch(); /* a batch that says it has none */
    store_u32(empty.data + 57, 0);
    store_u32(empty.data + 23, (uint32_t)-1);
    seal(&empty);
    ck_assert_int_ne(validate(&r, buf_slice(&empty), &message), ERR_NONE);
    buf_fini(&empty);
}
END_TEST

/* Every truncation and every changed byte is refused or harmless: never a crash. */
START_TEST(damaged_bytes_are_refused)
{
    struct replica r = replica_with(plain);
    struct buf bytes = good_batch();
    const char *message;
    for (size_t len = 0; len < bytes.len; len++) {
        ck_assert_int_ne(validate(&r, slice_of(bytes.data, len), &message), ERR_NONE);
    }
    for (size_t at = WIRE_BATCH_CRC_AT; at < bytes.len; at++) {
        bytes.data[at] ^= 0x10;
        ck_assert_int_ne(validate(&r, buf_slice(&bytes), &message), ERR_NONE);
        bytes.data[at] ^= 0x10;
    }
    ck_assert_int_eq(validate(&r, buf_slice(&bytes), &message), ERR_NONE);
    bytes.data[bytes.len - 1] ^= 1;
    refused(&r, &bytes, ERR_CORRUPT_MESSAGE);
}
END_TEST

START_TEST(old_formats_are_refused)
{
    struct replica r = replica_with(plain);
    for (uint8_t magic = 0; magic < 2; magic++) {
        struct buf bytes = good_batch();
        bytes.data[16] = magic;
        refused(&r, &bytes, ERR_UNSUPPORTED_FOR_MESSAGE_FORMAT);
    }
}
END_TEST

START_TEST(two_batches_are_one_too_many)
{
    struct replica r = replica_with(plain);
    struct buf two = good_batch();
    struct buf second = good_batch();
    buf_put_slice(&two, buf_slice(&second));
    buf_fini(&second);
    refused(&r, &two, ERR_INVALID_RECORD);
}
END_TEST

START_TEST(size_is_limited)
{
    struct buf bytes = good_batch();
    struct replica exact = replica_with(
        (struct replica_config){.max_message_bytes = (int32_t)bytes.len, .compression = -1});
    struct replica smaller = replica_with(
        (struct replica_config){.max_message_bytes = (int32_t)bytes.len - 1, .compression = -1});
    const char *message;
    ck_assert_int_eq(validate(&exact, buf_slice(&bytes), &message), ERR_NONE);
    refused(&smaller, &bytes, ERR_MESSAGE_TOO_LARGE);
}
END_TEST

START_TEST(what_only_brokers_write_is_refused)
{
    struct replica r = replica_with(plain);
    struct wire_builder_options control = {WIRE_BUILDER_DEFAULTS, .attributes = WIRE_BATCH_CONTROL};
    struct buf bytes = batch_with(control, NOW_MS);
    refused(&r, &bytes, ERR_INVALID_RECORD);
    struct wire_builder_options horizon = {WIRE_BUILDER_DEFAULTS};
    horizon.delete_horizon_ms = NOW_MS;
    bytes = batch_with(horizon, NOW_MS);
    refused(&r, &bytes, ERR_INVALID_RECORD);
}
END_TEST

START_TEST(transactions_need_a_producer)
{
    struct replica r = replica_with(plain);
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .attributes = WIRE_BATCH_TRANSACTIONAL};
    struct buf bytes = batch_with(options, NOW_MS);
    refused(&r, &bytes, ERR_INVALID_RECORD);
}
END_TEST

START_TEST(counts_must_agree)
{
    struct replica r = replica_with(plain);
    struct buf fewer = good_batch();
    store_u32(fewer.data + 57, 2);
    seal(&fewer);
    refused(&r, &fewer, ERR_INVALID_RECORD);
    struct buf longer = good_batch();
    store_u32(longer.data + 23, 9);
    seal(&longer);
    refused(&r, &longer, ERR_INVALID_RECORD);
}
END_TEST

START_TEST(an_idempotent_batch_needs_epoch_and_sequence)
{
    struct replica r = replica_with(plain);
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    options.producer_id = 7;
    options.producer_epoch = 0;
    struct buf bytes = batch_with(options, NOW_MS);
    refused(&r, &bytes, ERR_INVALID_RECORD);
    options.base_sequence = 0;
    options.producer_epoch = -1;
    bytes = batch_with(options, NOW_MS);
    refused(&r, &bytes, ERR_INVALID_RECORD);
    options.producer_epoch = 0;
    bytes = batch_with(options, NOW_MS);
    accepted(&r, &bytes);
}
END_TEST

START_TEST(timestamps_have_a_window)
{
    struct replica r = replica_with(plain);
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    struct buf bytes = batch_with(options, NOW_MS + 1000);
    accepted(&r, &bytes);
    bytes = batch_with(options, NOW_MS + 1001);
    refused(&r, &bytes, ERR_INVALID_TIMESTAMP);
    bytes = batch_with(options, INT64_MAX);
    refused(&r, &bytes, ERR_INVALID_TIMESTAMP);
    bytes = batch_with(options, 0);
    accepted(&r, &bytes); /* as old as it likes */
    bytes = batch_with(options, -1);
    accepted(&r, &bytes); /* none */
    r.config.timestamp_before_max_ms = 5000;
    bytes = batch_with(options, NOW_MS - 5000);
    accepted(&r, &bytes);
    bytes = batch_with(options, NOW_MS - 5001);
    refused(&r, &bytes, ERR_INVALID_TIMESTAMP);
    /* The broker's own clock counts: what the client says does not matter. */
    r.config.log_append_time = true;
    bytes = batch_with(options, NOW_MS - 5001);
    accepted(&r, &bytes);
}
END_TEST

START_TEST(a_producer_does_not_set_log_append_time)
{
    struct replica r = replica_with(plain);
    struct buf bytes = good_batch();
    bytes.data[WIRE_BATCH_CRC_FROM + 1] |= WIRE_BATCH_LOG_APPEND_TIME;
    seal(&bytes);
    refused(&r, &bytes, ERR_INVALID_TIMESTAMP);
    r.config.log_append_time = true; /* nor where the broker does it */
    bytes = good_batch();
    bytes.data[WIRE_BATCH_CRC_FROM + 1] |= WIRE_BATCH_LOG_APPEND_TIME;
    seal(&bytes);
    refused(&r, &bytes, ERR_INVALID_TIMESTAMP);
}
END_TEST

static struct buf without_key(enum wire_compression compression)
{
    struct buf out = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .compression = compression};
    wire_builder_init(&builder, &options, &out);
    struct wire_record record = {
        .timestamp = NOW_MS, .key = slice_str("k"), .value = slice_str("v")};
    wire_builder_add(&builder, &record);
    record.key = SLICE_NULL;
    wire_builder_add(&builder, &record);
    (void)wire_builder_finish(&builder);
    return out;
}

START_TEST(a_compacted_topic_needs_keys)
{
    struct replica compacted =
        replica_with((struct replica_config){.compact = true, .compression = -1});
    struct replica r = replica_with(plain);
    for (int c = WIRE_COMPRESSION_NONE; c <= WIRE_COMPRESSION_ZSTD; c++) {
        struct buf bytes = without_key((enum wire_compression)c);
        const char *message;
        ck_assert_int_eq(validate(&r, buf_slice(&bytes), &message), ERR_NONE);
        refused(&compacted, &bytes, ERR_INVALID_RECORD);
    }
    struct buf bytes = good_batch();
    accepted(&compacted, &bytes);
    /* A header that claims more records than there are is found out when the batch is opened. */
    bytes = good_batch();
    store_u32(bytes.data + 57, 4);
    store_u32(bytes.data + 23, 3);
    seal(&bytes);
    const char *message;
    ck_assert_int_eq(validate(&compacted, buf_slice(&bytes), &message), ERR_INVALID_RECORD);
    buf_fini(&bytes);
}
END_TEST

/* ---- compression.type ---- */

START_TEST(another_codec_means_writing_anew)
{
    struct replica r = replica_with((struct replica_config){.compression = WIRE_COMPRESSION_LZ4});
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .compression = WIRE_COMPRESSION_GZIP};
    options.producer_id = 7;
    options.producer_epoch = 3;
    options.base_sequence = 40;
    struct buf bytes = batch_with(options, NOW_MS);
    struct wire_batch batch;
    ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
    ck_assert(broker_needs_recompression(&r, &batch));
    struct buf out = {0};
    ck_assert_int_eq(broker_recompress(&r, &batch, &out), ERR_NONE);
    ck_assert(!broker_needs_recompression(&r, &batch));
    ck_assert_int_eq(wire_batch_check_crc(&batch), ERR_NONE);
    ck_assert_int_eq(wire_batch_compression(&batch), WIRE_COMPRESSION_LZ4);
    ck_assert_int_eq(batch.record_count, 3);
    ck_assert_int_eq(batch.producer_id, 7);
    ck_assert_int_eq(batch.producer_epoch, 3);
    ck_assert_int_eq(batch.base_sequence, 40);
    ck_assert_int_eq(batch.max_timestamp, NOW_MS);
    buf_fini(&out);
    buf_fini(&bytes);
}
END_TEST

START_TEST(what_was_written_anew_ahead_counts_if_the_topic_still_wants_it)
{
    struct replica r = replica_with((struct replica_config){.compression = WIRE_COMPRESSION_LZ4});
    struct buf bytes = batch_with((struct wire_builder_options){WIRE_BUILDER_DEFAULTS}, NOW_MS);
    struct batch_facts facts;
    struct wire_batch batch;
    struct buf ahead = {0};
    struct buf late = {0};
    broker_inspect(buf_slice(&bytes), true, NULL, &facts);
    struct broker_codec lz4 = {WIRE_COMPRESSION_LZ4, 1000};
    struct broker_codec same = {WIRE_COMPRESSION_NONE, 1000};
    struct broker_codec small = {WIRE_COMPRESSION_LZ4, (int32_t)bytes.len - 1};
    size_t unfolded = bytes.len - WIRE_BATCH_HEADER;
    size_t room = unfolded - 1;
    ck_assert(!broker_recompress_ahead(&facts, same, &room, &ahead));
    ck_assert(!broker_recompress_ahead(&facts, small, &room, &ahead));
    ck_assert_uint_eq(room, unfolded - 1); /* they were not even opened */
    ck_assert(!broker_recompress_ahead(&facts, lz4, &room, &ahead));
    ck_assert_uint_eq(room, 0);
    buf_reset(&ahead);
    room = 3 * unfolded;
    ck_assert_uint_eq(broker_recompressed(&r, &facts).len, 0);
    ck_assert(broker_recompress_ahead(&facts, lz4, &room, &ahead));
    ck_assert_uint_eq(room, 2 * unfolded);
    facts.recompressed = buf_slice(&ahead);
    ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
    ck_assert_int_eq(broker_recompress(&r, &batch, &late), ERR_NONE);
    ck_assert(slice_eq(broker_recompressed(&r, &facts), buf_slice(&late)));
    r.config.compression = WIRE_COMPRESSION_ZSTD;
    ck_assert_uint_eq(broker_recompressed(&r, &facts).len, 0);
    r.config.compression = WIRE_COMPRESSION_LZ4;
    r.config.max_message_bytes = (int32_t)ahead.len - 1;
    ck_assert_uint_eq(broker_recompressed(&r, &facts).len, 0);
    bytes.data[bytes.len - 2] ^= 1; /* a new CRC would hide it */
    broker_inspect(buf_slice(&bytes), true, NULL, &facts);
    ck_assert(!broker_recompress_ahead(&facts, lz4, &room, &ahead));
    buf_fini(&late);
    buf_fini(&ahead);
    buf_fini(&bytes);
}
END_TEST

START_TEST(the_producer_s_codec_is_kept)
{
    struct replica r = replica_with(plain);
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .compression = WIRE_COMPRESSION_SNAPPY};
    struct buf bytes = batch_with(options, NOW_MS);
    struct wire_batch batch;
    ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
    ck_assert(!broker_needs_recompression(&r, &batch));
    r.config.compression = WIRE_COMPRESSION_NONE;
    ck_assert(broker_needs_recompression(&r, &batch));
    buf_fini(&bytes);
}
END_TEST

START_TEST(what_unfolds_too_large_is_refused)
{
    struct replica r = replica_with(
        (struct replica_config){.compression = WIRE_COMPRESSION_NONE, .max_message_bytes = 500});
    uint8_t zeros[4000] = {0};
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                           .compression = WIRE_COMPRESSION_ZSTD};
    wire_builder_init(&builder, &options, &bytes);
    struct wire_record record = {.timestamp = NOW_MS, .value = slice_of(zeros, sizeof zeros)};
    wire_builder_add(&builder, &record);
    (void)wire_builder_finish(&builder);
    struct wire_batch batch;
    const char *message;
    ck_assert_int_eq(validate(&r, buf_slice(&bytes), &message), ERR_NONE);
    ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
    struct buf out = {0};
    ck_assert_int_eq(broker_recompress(&r, &batch, &out), ERR_MESSAGE_TOO_LARGE);
    buf_fini(&out);
    buf_fini(&bytes);
}
END_TEST

/* ---- what consumers could not read ---- */

/* Header and CRC are right, the records are not. */
static struct buf rubbish(enum wire_compression compression)
{
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .compression = compression};
    struct buf bytes = batch_with(options, NOW_MS);
    memset(bytes.data + WIRE_BATCH_HEADER, 0x7f, bytes.len - WIRE_BATCH_HEADER);
    seal(&bytes);
    return bytes;
}

START_TEST(records_that_nobody_can_read_are_refused)
{
    for (int c = WIRE_COMPRESSION_NONE; c <= WIRE_COMPRESSION_ZSTD; c++) {
        struct replica r = replica_with(plain);
        struct buf bytes = rubbish((enum wire_compression)c);
        refused(&r, &bytes, ERR_INVALID_RECORD);
        r.config.check_compressed = false;
        bytes = rubbish((enum wire_compression)c);
        if (c == WIRE_COMPRESSION_NONE) {
            refused(&r, &bytes, ERR_INVALID_RECORD);
        } else {
            accepted(&r, &bytes); /* as the setting asks */
        }
    }
}
END_TEST

/* Whoever writes them anew opens them, whatever the setting says. */
START_TEST(a_broken_block_is_not_written_anew)
{
    struct replica r = replica_with((struct replica_config){.compression = WIRE_COMPRESSION_LZ4});
    for (int c = WIRE_COMPRESSION_GZIP; c <= WIRE_COMPRESSION_ZSTD; c++) {
        struct buf bytes = rubbish((enum wire_compression)c);
        struct wire_batch batch;
        ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
        struct buf out = {0};
        ck_assert_int_ne(broker_recompress(&r, &batch, &out), ERR_NONE);
        buf_fini(&out);
        buf_fini(&bytes);
    }
}
END_TEST

/* Java reads only frames of LZ4 whose blocks stand alone. */
START_TEST(linked_blocks_of_lz4_are_refused)
{
    static const uint8_t value[200 << 10]; /* several blocks */
    struct replica r = replica_with(plain);
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, &bytes);
    struct wire_record record = {.timestamp = NOW_MS, .value = slice_of(value, sizeof value)};
    wire_builder_add(&builder, &record);
    struct slice written = wire_builder_finish(&builder);
    struct slice records =
        slice_of(written.data + WIRE_BATCH_HEADER, written.len - WIRE_BATCH_HEADER);
    LZ4F_preferences_t linked = {.frameInfo.blockMode = LZ4F_blockLinked};
    size_t room = LZ4F_compressFrameBound(records.len, &linked);
    struct buf frame = {0};
    size_t len =
        LZ4F_compressFrame(buf_extend(&frame, room), room, records.data, records.len, &linked);
    ck_assert(!LZ4F_isError(len));
    bytes.len = WIRE_BATCH_HEADER;
    buf_put(&bytes, frame.data, len);
    store_u32(bytes.data + 8, (uint32_t)(bytes.len - WIRE_BATCH_PREFIX));
    bytes.data[WIRE_BATCH_CRC_FROM + 1] = WIRE_COMPRESSION_LZ4;
    seal(&bytes);
    refused(&r, &bytes, ERR_INVALID_RECORD);
    buf_fini(&frame);
}
END_TEST

/* ---- timestamps in the header ---- */

enum { AT_MAX_TIMESTAMP = 35 };

/* Three records, the second one being the newest, and a header that says something else. */
static struct buf batch_that_says(int64_t max_timestamp, enum wire_compression compression)
{
    struct buf out = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS, .compression = compression};
    wire_builder_init(&builder, &options, &out);
    static const int64_t ages[] = {300, 100, 200};
    for (size_t i = 0; i < ARRAY_LEN(ages); i++) {
        struct wire_record record = {.timestamp = NOW_MS - ages[i], .value = slice_str("value")};
        wire_builder_add(&builder, &record);
    }
    (void)wire_builder_finish(&builder);
    store_u64(out.data + AT_MAX_TIMESTAMP, (uint64_t)max_timestamp);
    seal(&out);
    return out;
}

static int64_t stored_max_timestamp(const struct replica *r, struct buf *bytes)
{
    struct wire_batch batch;
    struct wire_batch again;
    struct replica_refusal why = {0};
    ck_assert_int_eq(check(r, buf_slice(bytes), NOW_MS, &batch, &why), ERR_NONE);
    ck_assert_int_eq(wire_batch_parse(buf_slice(bytes), &again), ERR_NONE);
    ck_assert_int_eq(wire_batch_check_crc(&again), ERR_NONE);
    ck_assert_int_eq(again.max_timestamp, batch.max_timestamp);
    ck_assert_uint_eq(again.crc, batch.crc);
    buf_fini(bytes);
    return batch.max_timestamp;
}

START_TEST(the_header_gets_the_largest_timestamp)
{
    struct replica r = replica_with(plain);
    for (int c = WIRE_COMPRESSION_NONE; c <= WIRE_COMPRESSION_ZSTD; c++) {
        struct buf none = batch_that_says(-1, (enum wire_compression)c);
        ck_assert_int_eq(stored_max_timestamp(&r, &none), NOW_MS - 100);
        struct buf later = batch_that_says(NOW_MS + 500, (enum wire_compression)c);
        ck_assert_int_eq(stored_max_timestamp(&r, &later), NOW_MS - 100);
        struct buf right = batch_that_says(NOW_MS - 100, (enum wire_compression)c);
        ck_assert_int_eq(stored_max_timestamp(&r, &right), NOW_MS - 100);
    }
}
END_TEST

/* A header that cannot be true has the batch opened, whatever the setting says. */
START_TEST(a_header_without_timestamp_is_not_trusted)
{
    struct replica r = replica_with(plain);
    r.config.check_compressed = false;
    struct buf none = batch_that_says(-1, WIRE_COMPRESSION_SNAPPY);
    ck_assert_int_eq(stored_max_timestamp(&r, &none), NOW_MS - 100);
    struct buf later = batch_that_says(NOW_MS + 500, WIRE_COMPRESSION_SNAPPY);
    ck_assert_int_eq(stored_max_timestamp(&r, &later), NOW_MS + 500);
}
END_TEST

/* ---- which records are refused (KIP-467) ---- */

START_TEST(refused_records_are_named)
{
    struct replica r = replica_with((struct replica_config){.compact = true, .compression = -1});
    r.config.timestamp_before_max_ms = 1000;
    struct buf bytes = {0};
    struct wire_builder builder;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, &bytes);
    for (int i = 0; i < 300; i++) { /* each third one has no key */
        struct wire_record record = {.timestamp = NOW_MS,
                                     .key = i % 3 == 1 ? SLICE_NULL : slice_str("key")};
        wire_builder_add(&builder, &record);
    }
    (void)wire_builder_finish(&builder);
    struct arena arena = {0};
    struct wire_batch batch;
    struct replica_refusal why = {.arena = &arena};
    ck_assert_int_eq(check(&r, buf_slice(&bytes), NOW_MS, &batch, &why), ERR_INVALID_RECORD);
    ck_assert_int_eq(why.records_count, 100);
    for (int i = 0; i < 100; i++) {
        ck_assert_int_eq(why.records[i].index, 3 * i + 1);
        ck_assert_str_eq(why.records[i].why, why.message);
    }
    /* One that is too old as well: the batch's error is that of the timestamps, as in Kafka. */
    ck_assert_int_eq(check(&r, buf_slice(&bytes), NOW_MS + 1001, &batch, &why),
                     ERR_INVALID_TIMESTAMP);
    ck_assert_int_eq(why.records_count, 300);
    ck_assert_ptr_null(why.records[299].why); /* as the message of the batch */
    arena_fini(&arena);
    buf_fini(&bytes);
}
END_TEST

START_TEST(a_refused_timestamp_is_named_with_the_range)
{
    for (int opened = 0; opened < 2; opened++) {
        struct replica r = replica_with(plain);
        r.config.timestamp_before_max_ms = 5000;
        r.config.check_compressed = opened;
        struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
        options.compression = WIRE_COMPRESSION_LZ4;
        struct buf bytes = batch_with(options, NOW_MS * INT64_C(1000));
        struct arena arena = {0};
        struct wire_batch batch;
        struct replica_refusal why = {.arena = &arena};
        ck_assert_int_eq(check(&r, buf_slice(&bytes), NOW_MS, &batch, &why), ERR_INVALID_TIMESTAMP);
        ck_assert_ptr_nonnull(strstr(why.message, "1700000000000"));
        ck_assert_ptr_nonnull(strstr(why.message, "[1699995000, 1700001000]"));
        ck_assert_int_eq(why.records_count, opened ? 3 : 0);
        ck_assert(!opened || strcmp(why.records[2].why, why.message) == 0);
        r.config.timestamp_after_max_ms = INT64_MAX;
        ck_assert_int_eq(check(&r, buf_slice(&bytes), NOW_MS * INT64_C(2000), &batch, &why),
                         ERR_INVALID_TIMESTAMP);
        ck_assert_ptr_nonnull(strstr(why.message, ", 9223372036854775807]"));
        arena_fini(&arena);
        buf_fini(&bytes);
    }
}
END_TEST

START_TEST(each_decompressed_record_is_limited)
{
    enum { RECORD_BYTES = 20 }; /* key, value, and six fields of one byte */
    for (int i = 2 * WIRE_COMPRESSION_GZIP; i <= 2 * WIRE_COMPRESSION_ZSTD + 1; i++) {
        struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS,
                                               .compression = (enum wire_compression)(i / 2)};
        struct buf bytes = batch_with(options, NOW_MS);
        struct arena arena = {0};
        struct batch_facts facts;
        struct wire_batch batch;
        struct replica_append append = {.facts = &facts, .refusal.arena = &arena};
        bool checks_compressed = i % 2 == 0;
        broker_inspect(buf_slice(&bytes), checks_compressed, NULL, &facts);
        ck_assert_int_eq(wire_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
        ck_assert_int_eq(broker_validate_record_sizes(&append, &batch, RECORD_BYTES - 1),
                         ERR_INVALID_RECORD);
        ck_assert_int_eq(broker_validate_record_sizes(&append, &batch, RECORD_BYTES), ERR_NONE);
        arena_fini(&arena);
        buf_fini(&bytes);
    }
}
END_TEST

UNIT_MAIN("validate", each_decompressed_record_is_limited, a_plain_batch_is_taken,
          no_records_are_refused, damaged_bytes_are_refused, old_formats_are_refused,
          two_batches_are_one_too_many, size_is_limited, what_only_brokers_write_is_refused,
          transactions_need_a_producer, counts_must_agree,
          an_idempotent_batch_needs_epoch_and_sequence, timestamps_have_a_window,
          a_producer_does_not_set_log_append_time, a_compacted_topic_needs_keys,
          another_codec_means_writing_anew,
          what_was_written_anew_ahead_counts_if_the_topic_still_wants_it,
          the_producer_s_codec_is_kept, what_unfolds_too_large_is_refused,
          records_that_nobody_can_read_are_refused, a_broken_block_is_not_written_anew,
          linked_blocks_of_lz4_are_refused, the_header_gets_the_largest_timestamp,
          a_header_without_timestamp_is_not_trusted, refused_records_are_named,
          a_refused_timestamp_is_named_with_the_range)
