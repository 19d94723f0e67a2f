/* The records of __transaction_state, byte for byte as Apache Kafka has them. */
#include "tests/unit/broker/test_txn_fixture.h"

static void ck_bytes(struct slice bytes, const char *hex)
{
    struct buf text = {0};
    for (size_t i = 0; i < bytes.len; i++) {
        buf_printf(&text, "%02x", bytes.data[i]);
    }
    buf_put_u8(&text, 0);
    ck_assert_str_eq((const char *)text.data, hex);
    buf_fini(&text);
}

static struct slice from_hex(struct arena *arena, const char *hex)
{
    size_t len = strlen(hex) / 2;
    uint8_t *bytes = arena_alloc(arena, len + 1);
    for (size_t i = 0; i < len; i++) {
        unsigned byte;
        ck_assert_int_eq(sscanf(hex + 2 * i, "%2x", &byte), 1);
        bytes[i] = (uint8_t)byte;
    }
    return slice_of(bytes, len);
}

/* Written by Apache Kafka 4.1.0: tx, producer 0, epoch 0, Ongoing, t1-0, second protocol. */
#define ONGOING \
    "000100000000000000000000" \
    "0000ea60" \
    "01" \
    "0203743102" \
    "00000000" \
    "00" \
    "000001a28c101ef7" \
    "000001a28c101ef7" \
    "0102020002"

START_TEST(reads_what_kafka_wrote)
{
    struct txf *f = txf_new(2);
    f->log[0] = (struct shard_record){.key = from_hex(&f->arena, "000000027478"),
                                      .value = from_hex(&f->arena, ONGOING)};
    f->log_count = 1;
    f->now.wall_ms = INT64_C(0x1a28c101ef7);
    txf_failover(f);
    struct txn_info info;
    ck_assert_int_eq(txn_shard_describe(f->shard, slice_str("tx"), &info), ERR_NONE);
    ck_assert_int_eq(info.state, TXN_STATE_ONGOING);
    ck_assert_int_eq(info.timeout_ms, 60000);
    ck_assert_int_eq(info.start_ms, INT64_C(0x1a28c101ef7));
    ck_assert_uint_eq(info.partitions_count, 1);
    ck_assert(slice_eq_str(info.partitions[0].topic, "t1"));
    ck_assert_int_eq(txf_end(f, (struct txf_who){0, 0}, true, true).producer_epoch, 1);
    txf_mark(f);
    txf_free(f);
}
END_TEST

START_TEST(writes_what_kafka_writes)
{
    struct txf *f = txf_new(2);
    f->next_id = 0;
    f->now.wall_ms = INT64_C(0x1a28c101ef7);
    txf_init_new(f);
    ck_bytes(f->log[0].key, "000000027478");
    /* No partitions (null), no start; the second protocol is not known yet. */
    ck_bytes(f->log[0].value, "000100000000000000000000"
                              "0000ea60"
                              "00"
                              "00"
                              "000001a28c101ef7"
                              "ffffffffffffffff"
                              "00");
    struct txn_partition p = {slice_str("t1"), 0};
    struct txn_request request = {
        .id = slice_str("tx"), .v2 = true, .partitions = &p, .partitions_count = 1};
    txf_send(f, txn_shard_add, request);
    /* As above, and the producer id before this change, which Kafka writes since 4.3. */
    ck_bytes(f->log[1].value, "000100000000000000000000"
                              "0000ea60"
                              "01"
                              "0203743102"
                              "00000000"
                              "00"
                              "000001a28c101ef7"
                              "000001a28c101ef7"
                              "0200080000000000000000"
                              "02020002");
    txf_free(f);
}
END_TEST

START_TEST(the_classic_form_is_written_at_level_0)
{
    struct txf *f = txf_new(0);
    f->next_id = 0;
    f->now.wall_ms = INT64_C(0x1a28c101ef7);
    txf_init_new(f);
    ck_bytes(f->log[0].value, "000000000000000000000000"
                              "0000ea60"
                              "00"
                              "ffffffff"
                              "000001a28c101ef7"
                              "ffffffffffffffff");
    txf_add(f, (struct txf_who){0, 0}, 3, false);
    txf_failover(f);
    ck_assert_str_eq(txf_state(f), "Ongoing");
    ck_assert_int_eq(txf_ask(f, (struct txf_who){0, 0}, 3), ERR_NONE);
    txf_free(f);
}
END_TEST

START_TEST(what_cannot_be_read_is_left_out)
{
    struct txn_config config = txn_config_defaults();
    struct txn_shard *shard = txn_shard_new(&config, NULL);
    struct arena arena = {0};
    struct slice key = from_hex(&arena, "000000027478");
    struct slice value = from_hex(&arena, ONGOING);
    static const char *const KEYS[] = {"", "00", "0000", "00000005", "000000057478"};
    for (size_t i = 0; i < ARRAY_LEN(KEYS); i++) {
        ck_assert_int_eq(txn_shard_replay(shard, from_hex(&arena, KEYS[i]), value), ERR_CORRUPT);
    }
    for (size_t len = 0; len < value.len; len++) {
        ck_assert_int_eq(txn_shard_replay(shard, key, slice_of(value.data, len)), ERR_CORRUPT);
    }
    /* A type and a value of a later time; a state that there is not. */
    ck_assert_int_eq(txn_shard_replay(shard, from_hex(&arena, "00010000"), value), ERR_NONE);
    ((uint8_t *)(uintptr_t)value.data)[1] = 9;
    ck_assert_int_eq(txn_shard_replay(shard, key, value), ERR_CORRUPT);
    ((uint8_t *)(uintptr_t)value.data)[1] = 1;
    ((uint8_t *)(uintptr_t)value.data)[16] = 7;
    ck_assert_int_eq(txn_shard_replay(shard, key, value), ERR_CORRUPT);
    txn_shard_verify(shard);
    txn_shard_free(shard);
    arena_fini(&arena);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("records");
    tcase_add_test(tc, reads_what_kafka_wrote);
    tcase_add_test(tc, writes_what_kafka_writes);
    tcase_add_test(tc, the_classic_form_is_written_at_level_0);
    tcase_add_test(tc, what_cannot_be_read_is_left_out);
    return txf_run(tc);
}
