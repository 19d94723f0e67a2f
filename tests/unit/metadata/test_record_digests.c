/* Stored bytes and refusals do not change. The digests come from the hand-written codecs of release
 * aac41f76, for seeded records in our encoding and in Kafka's at every metadata.version. Those
 * of later types come from the release that has added them. */
#include "any_record.h"
#include "base/crc32c.h"
#include "metadata/features/levels.h"
#include "metadata/kafka/kafka.h"
#include "metadata/record/format.h"

enum { RECORDS = 200, MUTATIONS = 8 };

/* `written` never changes. `read` covers damaged values too, so it may change with a new field or
 * type, whose number the damage can hit, or with the way in which text is printed. */
static const struct {
    enum metadata_record_type type;
    unsigned proto_max;
    uint32_t written;
    uint32_t read;
} digests[] = {
    {METADATA_RECORD_REGISTER_BROKER, 12, 0x8607ca75, 0x3f78aaef},
    {METADATA_RECORD_UNREGISTER_BROKER, 2, 0xea8ea41e, 0xeba200e0},
    {METADATA_RECORD_TOPIC, 2, 0x41b95e12, 0xc9d954e3},
    {METADATA_RECORD_PARTITION, 14, 0xd6f1cb27, 0x4ee7546b},
    {METADATA_RECORD_CONFIG, 4, 0x4ed7fb7f, 0xe97d37e7},
    {METADATA_RECORD_PARTITION_CHANGE, 12, 0xcc301f21, 0x7cd55929},
    {METADATA_RECORD_REMOVE_TOPIC, 1, 0x03b11e71, 0x9289e20f},
    {METADATA_RECORD_DELEGATION_TOKEN, 7, 0x974bd961, 0x640ef263},
    {METADATA_RECORD_USER_SCRAM_CREDENTIAL, 6, 0xe76eed34, 0xb58f2a7f},
    {METADATA_RECORD_FEATURE_LEVEL, 2, 0xd2f6db57, 0xc7909772},
    {METADATA_RECORD_CLIENT_QUOTA, 5, 0xa9431668, 0x41012863},
    {METADATA_RECORD_PRODUCER_IDS, 3, 0x35d4852f, 0x1c9a08f5},
    {METADATA_RECORD_BROKER_REGISTRATION_CHANGE, 6, 0xa3982c0f, 0x6882d928},
    {METADATA_RECORD_ACCESS_CONTROL_ENTRY, 8, 0xcdea4c3e, 0x609080c1},
    {METADATA_RECORD_REMOVE_ACCESS_CONTROL_ENTRY, 1, 0xec2435d0, 0xe13f0485},
    {METADATA_RECORD_NO_OP, 0, 0x707c5b57, 0x953dc0d7},
    {METADATA_RECORD_REMOVE_USER_SCRAM_CREDENTIAL, 2, 0xca1fabfd, 0x301697aa},
    {METADATA_RECORD_BEGIN_TRANSACTION, 1, 0x45faa12b, 0x7333a411},
    {METADATA_RECORD_END_TRANSACTION, 0, 0x79422f27, 0xa92f5c09},
    {METADATA_RECORD_ABORT_TRANSACTION, 1, 0xa0d52aaf, 0xa16f09b1},
    {METADATA_RECORD_REMOVE_DELEGATION_TOKEN, 1, 0x8af65517, 0x45f2fb3c},
    {METADATA_RECORD_REGISTER_CONTROLLER, 5, 0xc3c66aff, 0x27838289},
    {METADATA_RECORD_CLEAR_ELR, 1, 0x1abf0d72, 0xaa95475c},
    {METADATA_RECORD_UNREGISTER_CONTROLLER, 1, 0x5de6be75, 0xd5f6a8c1},
    {METADATA_RECORD_ARCHIVE, 4, 0xe05b15a7, 0xf2fdbbb3},
    {METADATA_RECORD_REMOTE_POINTER, 12, 0x8bbb0f69, 0x4299b1fc},
    {METADATA_RECORD_DELETED_TOPIC, 7, 0x15b3459a, 0x89904c7d},
    {METADATA_RECORD_FORGET_TOPIC, 1, 0x0bcc7876, 0x8cc7f9e8},
    {METADATA_RECORD_MIRROR, 23, 0x0e5d6c35, 0xf7b72432},
    {METADATA_RECORD_MIRROR_CHECKPOINT, 3, 0x6f4adb64, 0x599ee8d3},
    {METADATA_RECORD_MIRRORED_TOPIC, 8, 0x768ae0b0, 0x8393769a},
    {METADATA_RECORD_MIRRORED_PARTITION, 10, 0x25d55c4e, 0x04373f54},
};

struct transcript {
    struct buf written;
    struct buf read;
};

static void note_decoded(struct drawing *d, struct slice value, struct buf *out)
{
    struct metadata_record r;
    enum err e = metadata_record_decode(value, &d->arena, &r, out);
    buf_put_u8(out, e == ERR_NONE ? 0 : e == ERR_CORRUPT ? 1 : 2);
    if (e == ERR_NONE) {
        metadata_record_print(&r, out);
        metadata_record_encode(&r, out);
    }
}

static struct slice mutate(struct drawing *d, struct slice value)
{
    uint8_t *bytes = (uint8_t *)arena_str(&d->arena, value);
    do {
        size_t at = prng_below(&d->rng, value.len);
        int64_t step = prng_chance(&d->rng, 1, 2) ? 1 : 8; /* 8: the next protobuf number */
        int64_t steps = prng_chance(&d->rng, 1, 2) ? 2 : 128;
        bytes[at] = (uint8_t)(bytes[at] + step * prng_range(&d->rng, -steps, steps));
    } while (prng_chance(&d->rng, 1, 3));
    return slice_of(bytes,
                    prng_chance(&d->rng, 1, 16) ? prng_below(&d->rng, value.len) : value.len);
}

static void note_value(struct drawing *d, struct slice value, int mutations, struct transcript *t)
{
    buf_put_slice(&t->written, value);
    note_decoded(d, value, &t->read);
    for (int i = 0; i < mutations; i++) {
        note_decoded(d, mutate(d, value), &t->read);
    }
}

static void note_record(struct drawing *d, const struct metadata_record *r, struct transcript *t)
{
    struct buf value = {0};
    metadata_record_encode(r, &value);
    note_value(d, buf_slice(&value), MUTATIONS, t);
    int16_t level = metadata_format_level(&(struct metadata_format){.is_kafka = true}, r);
    buf_put_i16(&t->written, level);
    buf_put_i16(&t->written, metadata_record_level(r));
    for (; r->type < METADATA_RECORD_ARCHIVE && level <= METADATA_LEVEL_4_4_IV2; level++) {
        buf_reset(&value);
        enum err e = metadata_kafka_encode(r, level, &value);
        buf_put_i16(&t->written, (int16_t)e);
        if (e == ERR_NONE) {
            note_value(d, buf_slice(&value), 1, t);
        }
    }
    buf_fini(&value);
}

START_TEST(bytes_and_refusals_are_unchanged)
{
    struct drawing d = {.unchecked = true};
    struct transcript t = {0};
    prng_init(&d.rng, digests[_i].type);
    for (int i = 0; i < RECORDS; i++) {
        struct metadata_record r = any_record(&d, digests[_i].type, digests[_i].proto_max);
        note_record(&d, &r, &t);
        arena_fini(&d.arena);
    }
    ck_assert_uint_eq(crc32c(0, t.written.data, t.written.len), digests[_i].written);
    ck_assert_uint_eq(crc32c(0, t.read.data, t.read.len), digests[_i].read);
    buf_fini(&t.written);
    buf_fini(&t.read);
}
END_TEST

static void fill(TCase *tc)
{
    tcase_add_loop_test(tc, bytes_and_refusals_are_unchanged, 0, ARRAY_LEN(digests));
}

int main(void)
{
    return run_suite("record_digests", fill);
}
