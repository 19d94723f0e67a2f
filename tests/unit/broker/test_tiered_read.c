/* Reading and searching a log whose beginning is in the object store, against a model. */
#include <stdio.h>

#include "base/prng.h"
#include "broker/tiered/read.h"
#include "broker/tiered/search.h"
#include "broker/tiered/tiered.h"
#include "metadata/features/supported.h"
#include "proto/kafka/list_offsets.h"
#include "tests/unit/broker/test_bucket.h"
#include "tests/unit/broker/test_replica_fixture.h"
#include "tests/unit/unit.h"

enum { OFFSETS_MAX = 2000, NONE = -1, MIB = 1 << 20 };

static struct replica_fixture f;
static struct bucket bucket;
static struct replica_remote remote;
static struct tiered_reader reader;
static int woken;

/* By offset; NONE where compaction has left a gap. */
static int64_t timestamps[OFFSETS_MAX];

#define UNTIL(condition) BUCKET_UNTIL(&bucket, f.broker.loop, condition)

static void on_ready(void *arg)
{
    (void)arg;
    woken++;
}

static void add_archive(void)
{
    struct metadata_record feature = {
        .type = METADATA_RECORD_FEATURE_LEVEL,
        .feature_level = {slice_str(METADATA_REMOTE_FEATURE), METADATA_REMOTE_LEVEL_HOLDS}};
    struct metadata_record archive = {.type = METADATA_RECORD_ARCHIVE,
                                      .archive = {.id = {1, 1}, .generation = 1}};
    struct metadata_delta *delta = metadata_delta_begin(f.broker.image);
    ck_assert_int_eq(metadata_delta_replay(delta, 2, &feature), ERR_NONE);
    ck_assert_int_eq(metadata_delta_replay(delta, 3, &archive), ERR_NONE);
    const struct metadata_image *image = metadata_delta_finish(delta);
    metadata_image_unref(f.broker.image);
    f.broker.image = image;
}

/* The test sets the pointer itself, so no leader must begin to copy. */
static void ignore_news(struct broker *broker, enum broker_news news, struct replica *r)
{
    (void)broker;
    (void)news;
    (void)r;
}

static void start(void)
{
    struct buf why = {0};
    fixture_start(&f, FIXTURE_ME, "remote.log.storage.system.enable=true");
    f.broker.tell = ignore_news;
    add_archive();
    bucket = (struct bucket){.partition = tiered_partition(f.r)};
    ck_assert_int_eq(broker_tiered_start(&f.broker, bucket_backend(&bucket), &why), ERR_NONE);
    tiered_reader_init(&reader, f.broker.loop, on_ready, NULL);
    memset(timestamps, 0xff, sizeof timestamps);
}

/* Points to the bucket's segments, and begins the local log at their end. */
static void publish(int64_t log_start, size_t paged)
{
    int64_t end = bucket.segments[bucket.segment_count - 1].end_offset;
    ck_assert_int_eq(store_log_truncate_fully(f.r->log, end), ERR_NONE);
    remote = (struct replica_remote){.pointer = {.version = 1,
                                                 .manifest = bucket_manifest(&bucket, paged),
                                                 .start_offset = log_start,
                                                 .end_offset = end,
                                                 .end_epoch = 2,
                                                 .cleaned_offset = -1},
                                     .local_start = end};
    f.r->remote = &remote;
    f.r->part.log_start_offset = log_start;
}

static void append_local(int64_t offset, int64_t timestamp)
{
    struct buf batch = {0};
    bucket_batch(&batch, offset, timestamp, 10);
    wire_batch_stamp(batch.data, offset, FIXTURE_EPOCH);
    struct slice bytes = buf_slice(&batch);
    ck_assert_int_eq(store_log_append(f.r->log, &bytes, 1, 0), ERR_NONE);
    timestamps[offset] = timestamp;
    buf_fini(&batch);
}

static void stop(void)
{
    tiered_reader_stop(&reader);
    f.r->remote = NULL;
    f.broker.tell = broker_news;
    broker_tiered_stop(&f.broker);
    fixture_stop(&f);
    bucket_fini(&bucket);
}

/* A segment with a batch of one record at each offset. */
static void add_segment(int64_t end, size_t value_bytes, const struct remote_state *state)
{
    struct buf batches = {0};
    size_t count = bucket.segment_count;
    for (int64_t i = count == 0 ? 0 : bucket.segments[count - 1].end_offset; i < end; i++) {
        timestamps[i] = 1000 + i;
        bucket_batch(&batches, i, timestamps[i], value_bytes);
    }
    bucket_segment(&bucket, &batches, end, state);
}

static struct store_read read_at(struct store_read_query query, struct buf *aborted)
{
    struct store_read piece;
    UNTIL(tiered_read(f.r, &(struct tiered_read){query, aborted, &reader, false, false}, &piece) ==
          ERR_NONE);
    return piece;
}

static bool collect(void *list, const struct store_batch *batch)
{
    buf_put(list, batch, sizeof *batch);
    return true;
}

static struct time_found search(int64_t timestamp)
{
    struct tiered_search *s = tiered_search_new(f.broker.loop, timestamp, on_ready, NULL);
    struct time_found found;
    enum err e;
    for (woken = 0; (e = tiered_search_step(s, f.r, &found)) == ERR_WOULD_BLOCK; woken = 0) {
        UNTIL(woken > 0);
    }
    ck_assert_int_eq(e, ERR_NONE);
    tiered_search_free(s);
    return found;
}

/* ---- a store in trouble ---- */

START_TEST(a_failing_store_is_no_error_to_a_reader)
{
    struct store_read piece;
    struct tiered_read read = {{0, 10, MIB, true}, NULL, &reader, false, false};
    start();
    add_segment(10, 10, NULL);
    publish(0, 0);
    bucket.error = ERR_CONFIG;
    for (woken = 0; woken < 2;) { /* by the failure, then by the timer */
        int before = woken;
        ck_assert_int_eq(tiered_read(f.r, &read, &piece), ERR_WOULD_BLOCK);
        UNTIL(woken > before);
    }
    bucket.error = ERR_NONE;
    ck_assert_int_eq(search(1005).offset, 5); /* it begins while the failure is remembered */
    piece = read_at(read.query, NULL);
    ck_assert_uint_eq(piece.length, bucket.segments[0].bytes);
    store_read_done(&piece);
    stop();
}
END_TEST

START_TEST(a_search_can_end_while_it_waits)
{
    struct time_found found;
    start();
    add_segment(10, 10, NULL);
    publish(0, 0);
    for (int steps = 1; steps <= 4; steps++) { /* for manifest, footer, block and thread */
        struct tiered_search *s = tiered_search_new(f.broker.loop, 1005, on_ready, NULL);
        ck_assert_int_eq(tiered_search_step(s, f.r, &found), ERR_WOULD_BLOCK);
        ck_assert(tiered_search_is_downloading(s) == (steps < 4));
        tiered_search_free(s);
        UNTIL(tiered_cache_stats(broker_tiered_cache(&f.broker)).downloads == min_i64(steps, 3) &&
              tiered_cache_stats(broker_tiered_cache(&f.broker)).running == 0);
    }
    ck_assert_int_eq(woken, 0);
    stop();
}
END_TEST

/* Or a search of many partitions would take turns of seconds, with itself and with consumers. */
START_TEST(a_search_leaves_no_block_reserved)
{
    start();
    add_segment(10, 10, NULL);
    publish(0, 0);
    ck_assert_int_eq(search(1005).offset, 5);
    ck_assert(tiered_cache_stats(broker_tiered_cache(&f.broker)).utilization == 0);
    stop();
}
END_TEST

/* ---- reading ---- */

/* KAFKA-16780, KAFKA-17801: one footer tells them, from the first batch that is sent. */
START_TEST(aborted_transactions_are_those_that_overlap_the_piece)
{
    static const struct store_aborted_txn txns[] = {
        {1, 0, 3, 0}, {2, 2, 4, 0}, {3, 6, 8, 0}, {4, 7, 9, 0}, {5, 1, 25, 0}};
    struct buf aborted = {0};
    start();
    add_segment(10, 10, &(struct remote_state){.aborted = txns, .aborted_count = ARRAY_LEN(txns)});
    add_segment(30, 10, NULL);
    publish(0, 0);
    uint32_t three_batches = 3 * bucket.segments[0].bytes / 10;
    struct store_read piece = read_at((struct store_read_query){4, 30, 0, true}, &aborted);
    ck_assert_int_eq(bucket.gets, 2);
    store_read_done(&piece);
    piece = read_at((struct store_read_query){4, 30, three_batches, false}, &aborted);
    const struct store_aborted_txn *got = (const void *)aborted.data;
    ck_assert_uint_eq(aborted.len, 3 * sizeof *got);
    ck_assert(got[0].producer_id == 2 && got[1].producer_id == 3 && got[2].producer_id == 5);
    store_read_done(&piece);
    buf_fini(&aborted);
    stop();
}
END_TEST

START_TEST(read_ahead_crosses_segments_and_a_consumer_downloads_each_byte_once)
{
    start();
    add_segment(9, MIB, NULL);
    for (int64_t end = 10; end <= 13; end++) {
        add_segment(end, 100, NULL);
    }
    publish(0, 2);
    struct tiered_cache *cache = broker_tiered_cache(&f.broker);
    struct store_read piece = read_at((struct store_read_query){0, 13, 1, true}, NULL);
    store_read_done(&piece);
    ck_assert_int_eq(bucket.gets, 4);         /* a look at one record reads nothing ahead */
    for (int round = 0; round < 2; round++) { /* footers, then their blocks */
        piece = read_at((struct store_read_query){3, 13, 1, true}, NULL);
        store_read_done(&piece);
        UNTIL(tiered_cache_stats(cache).running == 0);
    }
    bucket.stalled = true;
    for (int64_t offset = 4; offset < 13; offset++) {
        struct tiered_read read = {{offset, 13, 1, true}, NULL, &reader, false, false};
        ck_assert_int_eq(tiered_read(f.r, &read, &piece), ERR_NONE);
        ck_assert_int_eq(piece.base_offset, offset);
        tiered_piece_sent(f.r, &piece);
        store_read_done(&piece);
    }
    ck_assert_int_eq(bucket.gets, 2 + 1 + 3 + 4); /* a small segment takes one request */
    ck_assert_int_eq(f.r->traffic->counts.remote_fetches, 9);
    stop();
}
END_TEST

START_TEST(pieces_that_are_never_given_back_do_not_stall_other_readers)
{
    enum { SEGMENTS = 12 };
    struct store_read pieces[SEGMENTS];
    struct buf why = {0};
    start();
    ck_assert_int_eq(settings_set_pair(f.settings, "craft.remote.cache.bytes=1048576", &why),
                     ERR_NONE);
    for (int64_t i = 1; i <= SEGMENTS; i++) {
        add_segment(2 * i, MIB / 16, NULL);
    }
    publish(0, 0);
    for (int64_t i = 0; i < SEGMENTS; i++) {
        pieces[i] = read_at((struct store_read_query){(2 * i) + 1, 2 * SEGMENTS, 1, true}, NULL);
        tiered_piece_sent(f.r, &pieces[i]);
    }
    /* The last one is a copy. Nothing limits the sum of those, so it ends its response. */
    struct tiered_held held = {0};
    tiered_held_add(&held, &pieces[SEGMENTS - 1]);
    ck_assert(tiered_response_is_full(&f.broker, held));
    for (int64_t i = 0; i < SEGMENTS; i++) {
        struct buf bytes = {0};
        struct store_batch batch;
        ck_assert_int_eq(store_read_copy(&pieces[i], buf_extend(&bytes, pieces[i].length)),
                         ERR_NONE);
        ck_assert_int_eq(store_batch_parse(buf_slice(&bytes), &batch), ERR_NONE);
        ck_assert_int_eq(batch.base_offset, (2 * i) + 1);
        ck_assert_uint_eq(batch.size, bytes.len);
        store_read_done(&pieces[i]);
        buf_fini(&bytes);
    }
    buf_fini(&why);
    stop();
}
END_TEST

START_TEST(a_gap_at_the_end_leads_to_the_local_log_if_that_has_records)
{
    struct store_read piece;
    struct tiered_read read = {{5, 21, MIB, true}, NULL, &reader, true, false};
    start();
    add_segment(5, 10, NULL);
    bucket_segment(&bucket, &(struct buf){0}, 20, NULL);
    publish(0, 0);
    UNTIL(tiered_read(f.r, &read, &piece) == ERR_NOT_FOUND);
    read.query.end_offset = 20;
    ck_assert_int_eq(tiered_read(f.r, &read, &piece), ERR_NONE);
    ck_assert(piece.base_offset == 19 && piece.length == WIRE_BATCH_HEADER);
    store_read_done(&piece);
    stop();
}
END_TEST

static void add_empty_batch(struct buf *out, int64_t offset)
{
    struct wire_builder builder;
    wire_builder_init(&builder,
                      &(struct wire_builder_options){WIRE_BUILDER_DEFAULTS, .base_offset = offset},
                      out);
    wire_builder_set_last_offset(&builder, offset);
    (void)wire_builder_finish(&builder);
}

START_TEST(no_piece_has_a_run_of_empty_batches)
{
    struct buf batches = {0};
    start();
    bucket_batch(&batches, 0, 0, 10);
    size_t size = batches.len;
    add_empty_batch(&batches, 1);
    add_empty_batch(&batches, 2);
    bucket_batch(&batches, 3, 0, 10);
    bucket_segment(&bucket, &batches, 4, NULL);
    publish(0, 0);
    for (int64_t offset = 0; offset < 2; offset++) {
        struct store_read piece = read_at((struct store_read_query){offset, 4, MIB, true}, NULL);
        ck_assert_int_eq(piece.base_offset, offset == 0 ? 0 : 3);
        ck_assert_uint_eq(piece.length, size);
        store_read_done(&piece);
    }
    buf_fini(&batches);
    stop();
}
END_TEST

START_TEST(a_client_that_needs_a_record_gets_no_piece_without_one)
{
    struct buf batches = {0};
    struct store_read piece;
    struct tiered_read read = {.query = {0, 9, 1, true}, .reader = &reader, .needs_record = true};
    start();
    add_empty_batch(&batches, 0);
    bucket_segment(&bucket, &batches, 2, NULL);
    add_empty_batch(&batches, 2);
    bucket_batch(&batches, 3, 0, 10);
    add_empty_batch(&batches, 8);
    bucket_segment(&bucket, &batches, 9, NULL);
    publish(0, 0);
    UNTIL(tiered_read(f.r, &read, &piece) == ERR_NONE);
    ck_assert(piece.base_offset == 3 && piece.length > WIRE_BATCH_HEADER);
    store_read_done(&piece);
    read.query.offset = 6;
    ck_assert_int_eq(tiered_read(f.r, &read, &piece), ERR_NONE);
    ck_assert_int_eq(store_read_scan(&piece, true, collect, &batches), ERR_NONE);
    const struct store_batch *last = (const void *)batches.data;
    ck_assert(last->base_offset == 5 && last->last_offset == 8);
    ck_assert_uint_eq(piece.length, WIRE_BATCH_HEADER + WIRE_RECORD_MIN);
    store_read_done(&piece);
    buf_fini(&batches);
    stop();
}
END_TEST

/* Messages of format 1, some of them compressed, as Apache Kafka wrote them. */
START_TEST(old_formats_are_sent_as_they_are_and_searched)
{
    enum { END = 18 };
    struct buf bytes = {0};
    unit_read_file("tests/unit/store/fixtures/old-formats/v1-0/00000000000000000000.log", &bytes);
    start();
    bucket_segment(&bucket, &bytes, END, NULL);
    publish(0, 0);
    const struct buf *object = bucket_bytes(&bucket, REMOTE_SEGMENT, bucket.segments[0].id);
    for (int64_t offset = 0; offset < END; offset++) {
        struct store_read piece = read_at((struct store_read_query){offset, END, 0, true}, NULL);
        struct slice message = slice_of(object->data + piece.position, piece.length);
        struct time_found first = {NONE, NONE};
        ck_assert(!piece.has_epoch);
        ck_assert_int_eq(store_read_copy(&piece, buf_room(&bytes, piece.length)), ERR_NONE);
        ck_assert_mem_eq(bytes.data, message.data, message.len);
        ck_assert_int_eq(time_search_batch(message, 0, offset, &first), ERR_NONE);
        ck_assert_int_eq(first.offset, offset);
        struct time_found found = search(first.timestamp);
        ck_assert(found.offset >= 0 && found.offset <= offset);
        ck_assert_int_ge(found.timestamp, first.timestamp);
        store_read_done(&piece);
    }
    buf_fini(&bytes);
    stop();
}
END_TEST

/* ---- epochs ---- */

START_TEST(epochs_below_the_local_start_come_from_a_footer)
{
    static const struct remote_epoch epochs[] = {{0, 0}, {2, 6}};
    struct store_epoch_end end;
    int32_t epoch = 0;
    start();
    add_segment(10, 10, &(struct remote_state){.epochs = epochs, .epoch_count = 2});
    publish(1, 0);
    append_local(10, 1);
    ck_assert_int_eq(tiered_epoch_end(f.r, FIXTURE_EPOCH, &reader.wait, &end), ERR_NONE);
    ck_assert_int_eq(end.end_offset, 11);
    UNTIL(tiered_epoch_end(f.r, 1, &reader.wait, &end) == ERR_NONE);
    ck_assert(end.epoch == 0 && end.end_offset == 6);
    ck_assert_int_eq(tiered_epoch_end(f.r, 2, &reader.wait, &end), ERR_NONE);
    ck_assert(end.epoch == 2 && end.end_offset == 10);
    for (int64_t offset = 1; offset <= 10; offset++) {
        ck_assert_int_eq(tiered_epoch_at(f.r, offset, &reader.wait, &epoch), ERR_NONE);
        ck_assert_int_eq(epoch, offset < 6 ? 0 : 2 + (offset == 10));
    }
    stop();
}
END_TEST

/* ---- random logs ---- */

static int64_t below(struct prng *prng, int64_t bound)
{
    return (int64_t)prng_below(prng, (uint64_t)bound);
}

/* Timestamps in any order; gaps; empty segments. Returns the log end. */
static int64_t make_random_log(struct prng *prng)
{
    int64_t offset = 0;
    int64_t trend = below(prng, 3) - 1;
    for (int64_t segments = 1 + below(prng, 8); segments > 0; segments--) {
        struct buf batches = {0};
        int64_t kept_percent = 40 * below(prng, 4);
        size_t value_bytes = below(prng, 12) == 0 ? 300000 : 3000;
        for (int64_t left = 1 + below(prng, 40); left > 0; left--, offset++) {
            if (below(prng, 100) < kept_percent) {
                timestamps[offset] = 1000 + (trend * offset) + below(prng, 100);
                bucket_batch(&batches, offset, timestamps[offset], value_bytes);
            }
        }
        bucket_segment(&bucket, &batches, offset, NULL);
    }
    publish(below(prng, offset), (size_t)below(prng, (int64_t)bucket.segment_count + 1));
    for (int64_t left = below(prng, 4); left > 0; left--, offset++) {
        append_local(offset, 1000 + (trend * offset) + below(prng, 100));
    }
    return offset;
}

/* KAFKA-15388, KAFKA-19462: a consumer gets every record, within its limit, and past all gaps. */
static void consume(struct prng *prng)
{
    int64_t end = remote.pointer.end_offset;
    for (int64_t offset = remote.pointer.start_offset; offset < end;) {
        struct buf list = {0};
        struct store_read_query query = {offset, end, (uint32_t)below(prng, 50000), true};
        struct store_read piece = read_at(query, NULL);
        ck_assert_int_eq(store_read_scan(&piece, true, collect, &list), ERR_NONE);
        const struct store_batch *batches = (const void *)list.data;
        size_t count = list.len / sizeof *batches;
        ck_assert(count == 1 || (count > 1 && piece.length <= query.max_bytes));
        ck_assert_uint_eq(batches[count - 1].position + batches[count - 1].size,
                          piece.position + piece.length);
        for (size_t i = 0; i < count; offset = batches[i++].last_offset + 1) {
            ck_assert_int_ge(batches[i].base_offset, offset);
            for (; offset < batches[i].base_offset; offset++) {
                ck_assert_int_eq(timestamps[offset], NONE);
            }
            ck_assert_int_eq(batches[i].max_timestamp, timestamps[offset]);
        }
        store_read_done(&piece);
        buf_fini(&list);

        query.end_offset = query.offset; /* as on a follower that lags */
        piece = read_at(query, NULL);
        ck_assert_uint_eq(piece.length, 0);
    }
}

static int64_t expected(int64_t timestamp, int64_t end)
{
    int64_t best = NONE;
    for (int64_t i = remote.pointer.start_offset; i < end; i++) {
        bool is_better = timestamp == WIRE_OFFSETS_MAX_TIMESTAMP
                             ? timestamps[i] > (best == NONE ? NONE : timestamps[best])
                             : best == NONE && timestamps[i] >= timestamp;
        best = is_better ? i : best;
    }
    return best;
}

START_TEST(random_logs_are_read_and_searched_as_the_model_says)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct prng prng;
        prng_init(&prng, seed);
        start();
        int64_t end = make_random_log(&prng);
        consume(&prng);
        for (int i = 0; i < 10; i++) {
            int64_t timestamp = i == 0 ? WIRE_OFFSETS_MAX_TIMESTAMP : 900 + below(&prng, 350);
            int64_t offset = expected(timestamp, end);
            struct time_found found = search(timestamp);
            ck_assert_msg(found.offset == offset, "seed %d, time %d: offset %d, not %d", (int)seed,
                          (int)timestamp, (int)found.offset, (int)offset);
            ck_assert(offset == NONE || found.timestamp == timestamps[offset]);
        }
        stop();
    }
}
END_TEST

UNIT_MAIN("tiered_read", a_failing_store_is_no_error_to_a_reader, a_search_can_end_while_it_waits,
          a_search_leaves_no_block_reserved, aborted_transactions_are_those_that_overlap_the_piece,
          read_ahead_crosses_segments_and_a_consumer_downloads_each_byte_once,
          pieces_that_are_never_given_back_do_not_stall_other_readers,
          a_gap_at_the_end_leads_to_the_local_log_if_that_has_records,
          no_piece_has_a_run_of_empty_batches,
          a_client_that_needs_a_record_gets_no_piece_without_one,
          old_formats_are_sent_as_they_are_and_searched,
          epochs_below_the_local_start_come_from_a_footer,
          random_logs_are_read_and_searched_as_the_model_says)
