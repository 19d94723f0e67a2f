/* A partition's copy, against each way in which a source can lose, change or hide records. */
#include "tests/unit/unit.h"

#include "base/prng.h"
#include "broker/mirror/copy.h"
#include "proto/kafka/mirror.h"
#include "tests/lib/batches.h"
#include "tests/lib/txn_batches.h"

enum { RETENTION_MS = 1000, OUR_EPOCH = 7, NO_EPOCH_END = -1 };

static struct mirror_copy copy;
static struct mirror_location location;
static int64_t source_start;
static struct buf sent;
static struct buf built;

/* Adds a batch of ten records to the next response. */
static void put_of(int64_t base, int32_t epoch)
{
    batch_put(&sent, &(struct batch_spec){base, 10, epoch, 5, 8});
}

static void put(int64_t base)
{
    put_of(base, 0);
}

static struct slice respond(int64_t high_watermark)
{
    struct wire_fetch_response_responses_partitions response = {.high_watermark = high_watermark,
                                                                .log_start_offset = source_start,
                                                                .records = buf_slice(&sent)};
    sent.len = 0; /* the result may borrow its bytes */
    buf_reset(&built);
    struct slice batches = mirror_copy_take(&copy, &response, true, &built);
    mirror_copy_note_fetch(&copy, copy.facts.now_ms);
    return batches;
}

static void connect_again(int64_t epoch_end)
{
    mirror_copy_locate(&copy, &location);
    mirror_copy_check(&copy, source_start, epoch_end);
}

static void begin_empty(void)
{
    mirror_copy_init(&copy);
    copy.facts = (struct mirror_facts){.topic.complete_ms = -1,
                                       .partition = metadata_mirrored_partition_new(UUID_ZERO, 0),
                                       .now_ms = 100000,
                                       .delete_retention_ms = RETENTION_MS,
                                       .leader_epoch = OUR_EPOCH};
    location = (struct mirror_location){.leader = 1};
    source_start = 0;
    mirror_copy_load(&copy, 0, NULL);
}

/* It has the offsets below 20. */
static void begin(int64_t high_watermark)
{
    begin_empty();
    connect_again(high_watermark);
    put(0);
    put(10);
    respond(high_watermark);
    ck_assert_int_eq(copy.end, 20);
}

static void agree_again(int64_t high_watermark)
{
    connect_again(NO_EPOCH_END);
    ck_assert_int_eq(mirror_copy_fetch_offset(&copy), 19);
    put(10);
    ck_assert_uint_eq(respond(high_watermark).len, 0);
    ck_assert_int_eq(copy.phase, MIRROR_COPY);
}

static void expect(enum metadata_mirror_failure failure, int64_t end)
{
    ck_assert_int_eq(copy.report.failure, failure);
    ck_assert_int_eq(copy.end, end);
}

START_TEST(a_source_that_has_truncated_and_grown_again_fails)
{
    begin(20);
    location.epoch = 1;
    connect_again(15);
    expect(METADATA_MIRROR_SOURCE_SHORTER, 20);

    begin(20); /* without epochs, or created again before 2.8 */
    copy.facts.is_compacted = true;
    connect_again(NO_EPOCH_END);
    put_of(10, 1);
    put_of(20, 1);
    respond(30);
    expect(METADATA_MIRROR_DIVERGED, 20);
}
END_TEST

START_TEST(a_lower_high_watermark_is_no_truncation)
{
    begin(20);
    connect_again(20);
    for (int i = 0; i < 2 * MIRROR_DOUBTS_MAX; i++) {
        respond(10);
    }
    expect(METADATA_MIRROR_NO_FAILURE, 20);
    ck_assert_int_eq(copy.phase, MIRROR_COMPARE);
}
END_TEST

START_TEST(only_a_lasting_doubt_fails)
{
    static const struct mirror_location gone[] = {{.error = ERR_UNKNOWN_TOPIC_OR_PARTITION},
                                                  {.topic_id = {2, 2}}};
    for (size_t kind = 0; kind < ARRAY_LEN(gone); kind++) {
        begin(20);
        copy.facts.topic.source_topic_id = (struct uuid){1, 1};
        for (int round = 0; round < 2; round++) {
            agree_again(20);
            for (int i = 1; i < MIRROR_DOUBTS_MAX; i++) {
                mirror_copy_locate(&copy, &gone[kind]);
            }
            expect(METADATA_MIRROR_NO_FAILURE, 20);
        }
        mirror_copy_locate(&copy, &gone[kind]);
        expect(METADATA_MIRROR_TOPIC_GONE, 20);
    }
}
END_TEST

START_TEST(a_last_batch_that_is_gone_is_counted_whatever_the_present_policy)
{
    for (int is_compacted = 0; is_compacted < 2; is_compacted++) {
        begin(20);
        copy.facts.is_compacted = is_compacted;
        connect_again(40);
        put(30);
        respond(40);
        ck_assert_int_eq(copy.phase, MIRROR_COPY);
        ck_assert_int_eq(copy.uncompared, 1);
    }
}
END_TEST

START_TEST(a_damaged_base_offset_is_never_stored)
{
    static const struct {
        int64_t base;
        int64_t next; /* 0: none */
    } cases[] = {{15, 0} /* overlaps */, {95, 0} /* passes the high watermark */, {52, 30}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(100);
        for (int attempt = 0; attempt < MIRROR_DOUBTS_MAX; attempt++) {
            agree_again(100);
            put(cases[i].base);
            if (cases[i].next > 0) {
                put(cases[i].next);
            }
            ck_assert_uint_eq(respond(100).len, 0);
        }
        expect(METADATA_MIRROR_BAD_BYTES, 20);
    }
    begin_empty();
    source_start = 1000;
    connect_again(2000);
    put(488);
    put(1010);
    ck_assert_uint_eq(respond(2000).len, 0);
}
END_TEST

START_TEST(a_lone_batch_behind_a_gap_is_fetched_again_by_its_last_offset)
{
    for (int64_t found = 52; found <= 60; found += 8) {
        begin(100);
        put(52);
        ck_assert_uint_eq(respond(100).len, 0);
        ck_assert_int_eq(mirror_copy_fetch_offset(&copy), 61);
        put(found);
        respond(100);
        ck_assert_int_eq(copy.end, found == 52 ? 62 : 20);
    }
}
END_TEST

START_TEST(no_changed_bit_gets_into_the_log)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 3000; i++) {
        begin(40);
        put(20);
        put(30);
        size_t size = sent.len / 2;
        size_t at = prng_next(&prng) % size;
        bool is_epoch = at >= WIRE_BATCH_PREFIX && at < WIRE_BATCH_PREFIX + sizeof(int32_t);
        sent.data[at] ^= (uint8_t)(1 << prng_next(&prng) % 8);
        ck_assert_uint_eq(respond(40).len, is_epoch ? 2 * size : 0);
    }
}
END_TEST

static void put_control(int16_t type, const char *value)
{
    struct wire_builder_options options = {
        .base_offset = 20, .attributes = WIRE_BATCH_CONTROL, WIRE_BUILDER_DEFAULTS};
    struct wire_builder builder;
    uint8_t key[] = {0, 0, 0, (uint8_t)type};
    options.producer_id = 3;
    wire_builder_init(&builder, &options, &sent);
    wire_builder_add(&builder, &(struct wire_record){.key = slice_of(key, sizeof key),
                                                     .value = slice_str(value)});
    wire_builder_finish(&builder);
}

START_TEST(an_unknown_control_batch_passes_and_an_unreadable_marker_does_not)
{
    begin(21);
    put_control(99, "x");
    ck_assert_uint_gt(respond(21).len, 0);
    begin(21);
    put_control(WIRE_CONTROL_ABORT, "x");
    ck_assert_uint_eq(respond(21).len, 0);
}
END_TEST

START_TEST(a_batch_gets_our_epoch_and_a_mirrored_producer)
{
    struct wire_batch batch;
    begin(21);
    txn_batch_put(&sent, (struct txn_batch){TXN_BATCH_DATA, 20, 3, 0, 99, 5});
    ck_assert_int_eq(wire_batch_parse(respond(21), &batch), ERR_NONE);
    ck_assert_int_eq(wire_batch_check_crc(&batch), ERR_NONE);
    ck_assert_int_eq(batch.leader_epoch, OUR_EPOCH);
    ck_assert_int_eq(batch.producer_id, WIRE_MIRRORED_PRODUCERS + 3);
}
END_TEST

START_TEST(an_overtaken_copy_goes_on_with_a_topic_id_or_in_a_first_copy)
{
    for (int inputs = 0; inputs < 8; inputs++) {
        bool has_id = inputs & 1;
        bool is_first = inputs & 2;
        begin(is_first ? 50 : 20);
        copy.facts.has_own_retention = inputs & 4;
        copy.facts.topic.source_topic_id.hi = has_id;
        source_start = 50;
        connect_again(50);
        if (copy.facts.has_own_retention || (!has_id && !is_first)) {
            expect(METADATA_MIRROR_OVERTAKEN, 20);
            continue;
        }
        ck_assert_int_eq(copy.wanted_start, 0); /* until the metadata have the loss */
        copy.facts.partition.skipped_to = copy.report.skipped_to;
        connect_again(50);
        ck_assert_int_eq(copy.phase, MIRROR_LOCATE); /* until the open transactions are gone */
        copy.facts.log_start = copy.wanted_start;
        connect_again(50);
        ck_assert_uint_gt(respond(50).len, 0);
        expect(METADATA_MIRROR_NO_FAILURE, 50);
        ck_assert_int_eq(copy.skipped, 30);
        ck_assert_int_eq(copy.wanted_start, 50);
    }
}
END_TEST

START_TEST(a_deletion_waits_for_a_later_checkpoint_or_an_hour)
{
    for (int is_stuck = 0; is_stuck < 2; is_stuck++) {
        begin(20);
        copy.facts.topic.is_covered = true;
        copy.facts.checkpoint_ms = copy.facts.now_ms - 1;
        source_start = 10;
        respond(20);
        mirror_copy_follow_start(&copy);
        copy.facts.now_ms += MIRROR_DELETION_WAIT_MAX_MS;
        source_start = 20;
        respond(20);
        mirror_copy_follow_start(&copy);
        ck_assert_int_eq(copy.wanted_start, 0);
        *(is_stuck ? &copy.facts.now_ms : &copy.facts.checkpoint_ms) += 2;
        mirror_copy_follow_start(&copy);
        mirror_copy_follow_start(&copy);
        ck_assert_int_eq(copy.wanted_start, 10);
    }
}
END_TEST

START_TEST(that_hour_does_not_pass_while_the_source_is_away)
{
    begin(20);
    copy.facts.topic.is_covered = true;
    source_start = 10;
    respond(20);
    mirror_copy_follow_start(&copy);
    copy.phase = MIRROR_LOCATE;
    copy.facts.now_ms += 2 * (int64_t)MIRROR_DELETION_WAIT_MAX_MS;
    mirror_copy_follow_start(&copy);
    agree_again(20);
    mirror_copy_follow_start(&copy);
    ck_assert_int_eq(copy.wanted_start, 0);
}
END_TEST

START_TEST(a_gap_is_passed_only_if_it_can_hide_no_tombstone_or_marker)
{
    for (int inputs = 0; inputs < 32; inputs++) {
        bool is_first = inputs & 1;
        bool is_late = inputs & 2;
        bool has_moved = inputs & 4;
        bool is_accepted = inputs & 8;
        begin(is_first ? 40 : 20);
        copy.facts.is_compacted = true;
        copy.facts.has_open_txn = inputs & 16;
        copy.facts.now_ms += RETENTION_MS + is_late;
        copy.facts.partition.accepted_ms = is_accepted ? copy.facts.now_ms : 0;
        location.leader += has_moved;
        agree_again(40);
        put(30);
        respond(40);
        bool is_interrupted = is_first && has_moved;
        if ((is_accepted && !copy.facts.has_open_txn) || (!is_late && !is_interrupted)) {
            expect(METADATA_MIRROR_NO_FAILURE, 40);
        } else {
            expect(is_interrupted ? METADATA_MIRROR_COPY_INTERRUPTED
                                  : METADATA_MIRROR_MISSED_COMPACTION,
                   20);
        }
    }
}
END_TEST

static void reverse(int64_t fork, int64_t end, bool is_compacted)
{
    begin(20);
    struct wire_batch last = copy.last;
    copy.facts.partition.fork_offset = fork;
    copy.facts.partition.join_offset = 100;
    copy.facts.is_compacted = is_compacted;
    mirror_copy_load(&copy, end, &last);
}

START_TEST(a_reverse_keeps_a_tail_or_fails)
{
    static const int64_t kept[][3] = {{30, 20, 20}, {20, 20, 100}, {20, 25, 100}, {20, 100, 100}};
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        reverse(kept[i][0], kept[i][1], kept[i][1] <= kept[i][0]);
        connect_again(110);
        put(10);
        respond(110);
        ck_assert_int_eq(copy.phase, MIRROR_LOCATE); /* until the metadata have its end */
        copy.facts.partition.tail_end_offset = copy.report.tail_end_offset;
        copy.facts.now_ms += 2 * (int64_t)RETENTION_MS;
        agree_again(110);
        put(kept[i][2]);
        respond(110);
        expect(METADATA_MIRROR_NO_FAILURE, kept[i][2] + 10);
    }
    reverse(20, 25, true);
    expect(METADATA_MIRROR_TAIL_IN_THE_WAY, 25);
    reverse(20, 101, false);
    expect(METADATA_MIRROR_TAIL_IN_THE_WAY, 101);
    reverse(20, 25, false);
    source_start = 105;
    connect_again(110);
    expect(METADATA_MIRROR_TAIL_IN_THE_WAY, 25);
    reverse(20, 25, false);
    connect_again(110);
    put_of(10, 1);
    respond(110);
    expect(METADATA_MIRROR_DIVERGED, 25);
}
END_TEST

START_TEST(only_a_tail_that_is_given_up_is_deleted)
{
    static const struct {
        int64_t tail_end;
        int64_t earlier_tail_end;
        bool is_given_up;
        int64_t start;
    } cases[] = {{5, 0, false, 15}, {8, 0, false, 5}, {8, 0, true, 15}, {5, 3, false, 0}};
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(20);
        copy.facts.topic.source_topic_id.hi = 1;
        copy.facts.partition.fork_offset = 5;
        copy.facts.partition.join_offset = 10;
        copy.facts.partition.tail_end_offset = cases[i].tail_end;
        copy.facts.partition.earlier_tail_end = cases[i].earlier_tail_end;
        copy.facts.partition.is_tail_given_up = cases[i].is_given_up;
        copy.facts.lacks_space = true; /* so that it follows at once */
        source_start = 15;
        respond(20);
        ck_assert_int_eq(copy.wanted_start, cases[i].start);
        source_start = 50;
        connect_again(50);
        expect(cases[i].start < 15 ? METADATA_MIRROR_TAIL_IN_THE_WAY : METADATA_MIRROR_NO_FAILURE,
               20);
    }
}
END_TEST

UNIT_MAIN("mirror_copy", a_source_that_has_truncated_and_grown_again_fails,
          a_lower_high_watermark_is_no_truncation, only_a_lasting_doubt_fails,
          a_last_batch_that_is_gone_is_counted_whatever_the_present_policy,
          a_damaged_base_offset_is_never_stored,
          a_lone_batch_behind_a_gap_is_fetched_again_by_its_last_offset,
          no_changed_bit_gets_into_the_log,
          an_unknown_control_batch_passes_and_an_unreadable_marker_does_not,
          a_batch_gets_our_epoch_and_a_mirrored_producer,
          an_overtaken_copy_goes_on_with_a_topic_id_or_in_a_first_copy,
          a_deletion_waits_for_a_later_checkpoint_or_an_hour,
          that_hour_does_not_pass_while_the_source_is_away,
          a_gap_is_passed_only_if_it_can_hide_no_tombstone_or_marker,
          a_reverse_keeps_a_tail_or_fails, only_a_tail_that_is_given_up_is_deleted)
