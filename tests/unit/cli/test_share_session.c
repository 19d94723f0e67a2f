/* The pure parts of the share consumer: which records are delivered, and what is sent back. */
#include "cli/client/share/session.h"

#include "tests/unit/unit.h"

#define RANGE struct wire_share_fetch_response_responses_partitions_acquired_records

static const struct uuid orders = {1, 1};
static const struct uuid clicks = {2, 2};

/* A batch with the offsets whose bits are set in `offsets`. */
static void put_batch(struct buf *log, unsigned offsets, int16_t attributes)
{
    struct wire_builder builder;
    struct wire_builder_options options = {
        .base_offset = __builtin_ctz(offsets), .attributes = attributes, WIRE_BUILDER_DEFAULTS};
    wire_builder_init(&builder, &options, log);
    for (int offset = 0; offset < 32; offset++) {
        if ((offsets >> offset & 1) != 0) {
            wire_builder_add_at(&builder, &(struct wire_record){.offset = offset,
                                                                .key = slice_of("\0\0\0\1", 4),
                                                                .value = slice_str("v")});
        }
    }
    wire_builder_finish(&builder);
}

struct reading {
    int64_t stop_at;
    struct buf text; /* "offset/count " of each record, then "first-last:type " of each ack */
};

static enum share_ack take(void *arg, const struct wire_batch *batch,
                           const struct wire_record *record, int16_t delivery_count)
{
    (void)batch;
    struct reading *reading = arg;
    if (record->offset == reading->stop_at) {
        return SHARE_ACK_NONE;
    }
    buf_printf(&reading->text, "%" PRId64 "/%d ", record->offset, delivery_count);
    return SHARE_ACK_ACCEPT;
}

/* Offsets 0 to 3; a transaction marker at 4; 5, 8 and 9 of a compacted batch. Two ranges of them
 * are acquired. */
static void check_reading(int64_t stop_at, bool is_corrupt, const char *want)
{
    struct buf log = {0};
    struct buf acks = {0};
    struct reading reading = {.stop_at = stop_at};
    put_batch(&log, 0x0f, 0);
    put_batch(&log, 0x10, WIRE_BATCH_CONTROL | WIRE_BATCH_TRANSACTIONAL);
    put_batch(&log, 0x320, 0);
    log.data[log.len - 2] ^= is_corrupt;
    RANGE ranges[] = {{.first_offset = 1, .last_offset = 1, .delivery_count = 3},
                      {.first_offset = 3, .last_offset = 11, .delivery_count = 1}};
    struct wire_share_fetch_response_responses_partitions result = {
        .records = buf_slice(&log), .acquired_records = ranges, .acquired_records_count = 2};
    enum err e = share_acquired_read(&(struct share_acquired){take, &reading, &acks}, &result);
    ck_assert_int_eq(e != ERR_NONE, is_corrupt);
    for (size_t at = 0; at < acks.len; at += sizeof(struct share_ack_range)) {
        struct share_ack_range ack;
        memcpy(&ack, acks.data + at, sizeof ack);
        buf_printf(&reading.text, "%" PRId64 "-%" PRId64 ":%d ", ack.first, ack.last, ack.type);
    }
    buf_put_u8(&reading.text, 0);
    ck_assert_str_eq((const char *)reading.text.data, want);
    buf_fini(&reading.text);
    buf_fini(&acks);
    buf_fini(&log);
}

START_TEST(records_of_a_corrupt_batch_are_not_acknowledged)
{
    check_reading(-1, true, "1/3 3/1 1-1:1 3-3:1 ");
}
END_TEST

START_TEST(records_after_a_stop_are_not_acknowledged)
{
    check_reading(8, false, "1/3 3/1 5/1 1-1:1 3-3:1 4-4:0 5-5:1 6-7:0 ");
}
END_TEST

START_TEST(only_acquired_records_are_delivered_and_the_rest_are_gaps)
{
    check_reading(-1, false, "1/3 3/1 5/1 8/1 9/1 1-1:1 3-3:1 4-4:0 5-5:1 6-7:0 8-9:1 10-11:0 ");
}
END_TEST

static void add_ack(struct share_session *session, struct uuid topic, int32_t partition)
{
    struct share_ack_range ack = {4, 6, SHARE_ACK_REJECT};
    buf_put(&share_session_find(session, topic, partition)->acks, &ack, sizeof ack);
}

START_TEST(a_revoked_partition_is_acknowledged_and_forgotten)
{
    struct arena arena = {0};
    struct share_session session = {0};
    struct wire_share_fetch_request first = {0};
    share_session_want(&session, orders, slice_str("orders"), 0);
    share_session_want(&session, clicks, slice_str("clicks"), 7);
    share_session_want(&session, orders, slice_str("orders"), 1);
    share_session_fill_fetch(&session, &arena, &first);
    ck_assert_int_eq(first.share_session_epoch, 0);
    ck_assert_int_eq(first.topics_count, 2);
    ck_assert_int_eq(first.topics[0].partitions_count, 2);

    struct wire_share_fetch_request second = {0};
    add_ack(&session, clicks, 7);
    share_session_want_none(&session);
    share_session_want(&session, orders, slice_str("orders"), 1);
    session.epoch = INT32_MAX;
    share_session_fill_fetch(&session, &arena, &second);
    ck_assert_int_eq(session.epoch, 1);
    ck_assert_int_eq(session.count, 1);
    ck_assert(!share_session_has_acks(&session));
    ck_assert_int_eq(second.forgotten_topics_data_count, 2);
    ck_assert(uuid_eq(second.topics[0].topic_id, clicks));
    ck_assert_int_eq(second.topics[0].partitions->acknowledgement_batches->last_offset, 6);
    ck_assert_int_eq(second.topics[0].partitions->acknowledgement_batches->acknowledge_types[0], 3);

    struct wire_share_acknowledge_request last = {0};
    add_ack(&session, orders, 1);
    share_session_fill_close(&session, &arena, &last);
    ck_assert_int_eq(last.share_session_epoch, -1);
    ck_assert_int_eq(last.topics->partitions->acknowledgement_batches->first_offset, 4);
    ck_assert_int_eq(session.epoch, 0);
    arena_fini(&arena);
}
END_TEST

UNIT_MAIN("share_session", records_of_a_corrupt_batch_are_not_acknowledged,
          records_after_a_stop_are_not_acknowledged,
          only_acquired_records_are_delivered_and_the_rest_are_gaps,
          a_revoked_partition_is_acknowledged_and_forgotten)
