/* Records of simulated clients as bytes; see record.h. */
#include "tests/sim/cluster/record.h"

/* A value is this mark, its number, and filler that depends on the number. */
static const char mark[] = "val:";

void sim_record_draw_key(struct sim_record *record, struct prng *prng)
{
    static const uint64_t ranges[] = {2, 2, 16, 16, SIM_KEYS};
    record->key = (int32_t)prng_below(prng, ranges[prng_below(prng, ARRAY_LEN(ranges))]);
    record->tombstone = prng_chance(prng, 1, 5);
}

static uint8_t filler(int64_t value, size_t at)
{
    return (uint8_t)((size_t)value + at);
}

static void put_value(const struct sim_record *record, struct buf *out)
{
    buf_put_str(out, mark);
    buf_put_i64(out, record->value);
    size_t count = record->size > SIM_VALUE_MIN ? record->size - SIM_VALUE_MIN : 0;
    uint8_t *at = buf_extend(out, count);
    for (size_t i = 0; i < count; i++) {
        at[i] = filler(record->value, i);
    }
}

static void put_header(const struct sim_record *record, struct buf *out)
{
    struct buf fields = {0};
    buf_put_i64(&fields, record->value);
    buf_put_i64(&fields, record->sent_us);
    wire_record_header_put(out, slice_str("sim"), buf_slice(&fields));
    buf_fini(&fields);
}

void sim_record_add(struct wire_builder *builder, const struct sim_record *record)
{
    struct buf key = {0};
    struct buf value = {0};
    struct buf headers = {0};
    struct wire_record out = {.timestamp = record->timestamp};
    if (record->key != SIM_NO_KEY) {
        buf_put_i32(&key, record->key);
        out.key = buf_slice(&key);
    }
    if (!record->tombstone) {
        put_value(record, &value);
        out.value = buf_slice(&value);
    }
    if (record->tombstone || record->timestamp < 0) {
        put_header(record, &headers);
        out.headers = buf_slice(&headers);
        out.header_count = 1;
    }
    wire_builder_add(builder, &out);
    buf_fini(&key);
    buf_fini(&value);
    buf_fini(&headers);
}

static bool read_value(struct slice bytes, int64_t *value)
{
    struct reader r = reader_of(bytes);
    bool marked = slice_eq_str(reader_bytes(&r, strlen(mark)), mark);
    *value = reader_i64(&r);
    uint8_t wrong = 0;
    for (size_t i = SIM_VALUE_MIN; i < bytes.len; i++) {
        wrong |= bytes.data[i] ^ filler(*value, i - SIM_VALUE_MIN);
    }
    return marked && !r.bad && wrong == 0;
}

enum err sim_record_decode(const struct wire_record *from, struct sim_record *out)
{
    *out = (struct sim_record){
        .value = -1,
        .key = from->key.len == sizeof(int32_t) ? (int32_t)load_u32(from->key.data) : SIM_NO_KEY,
        .tombstone = slice_is_null(from->value),
        .size = from->value.len,
        .timestamp = from->timestamp};
    if (from->header_count > 0) {
        struct reader headers = reader_of(from->headers);
        struct reader fields = reader_of(wire_record_header_next(&headers).value);
        out->value = reader_i64(&fields);
        out->sent_us = reader_i64(&fields);
    }
    bool ok = out->tombstone || read_value(from->value, &out->value);
    return ok && out->value >= 0 && out->key < SIM_KEYS ? ERR_NONE : ERR_CORRUPT;
}

enum err sim_batch_is_abort(const struct wire_batch *batch, bool *out)
{
    struct wire_records records = wire_records_of(batch, wire_batch_payload(batch));
    struct wire_record record;
    int16_t type = -1;
    bool got;
    TRY(wire_record_next(&records, &record, &got));
    if (got) {
        TRY(wire_control_key_decode(record.key, &type));
    }
    *out = type == WIRE_CONTROL_ABORT;
    return ERR_NONE;
}
