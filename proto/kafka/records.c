/* The records inside a batch, and what control records hold. */
#include "proto/kafka/batch.h"
#include "proto/kafka/quick.h"

enum err wire_records_open(struct wire_records *it, const struct wire_batch *b, size_t bytes_max,
                           struct arena *arena)
{
    struct slice plain = wire_batch_payload(b);
    if (wire_batch_compression(b) != WIRE_COMPRESSION_NONE) {
        struct buf out = {0};
        enum err e = wire_decompress(wire_batch_compression(b), plain, bytes_max, &out);
        plain = e == ERR_NONE ? arena_dup(arena, buf_slice(&out)) : SLICE_NULL;
        buf_fini(&out);
        TRY(e);
    } else if (plain.len > bytes_max) {
        return ERR_MESSAGE_TOO_LARGE;
    }
    *it = wire_records_of(b, plain);
    return ERR_NONE;
}

/* Most numbers are small. */
static inline int32_t read_number(struct reader *r)
{
    if (!r->bad && r->p < r->end && *r->p < 0x80) {
        int32_t zigzag = *r->p++;
        return (zigzag >> 1) ^ -(zigzag & 1);
    }
    return reader_varint(r);
}

/* Bytes behind a varint length; -1 is null. */
static struct slice read_sized(struct reader *r, bool nullable)
{
    int32_t len = read_number(r);
    if (len == -1 && nullable) {
        return SLICE_NULL;
    }
    if (len < 0) {
        r->bad = true;
        return SLICE_NULL;
    }
    return reader_bytes(r, (size_t)len);
}

struct wire_record_header wire_record_header_next(struct reader *r)
{
    struct slice key = read_sized(r, false);
    struct slice value = read_sized(r, true);
    return (struct wire_record_header){key, value};
}

static void read_headers(struct reader *r, struct wire_record *out)
{
    int32_t count = read_number(r);
    if (count < 0) {
        r->bad = true;
    }
    const uint8_t *start = r->p;
    for (int32_t i = 0; i < count && !r->bad; i++) {
        (void)wire_record_header_next(r);
    }
    out->header_count = count;
    out->headers = slice_of(start, (size_t)(r->p - start));
}

/* Any record, from its own bytes. */
static enum err read_record(struct reader *r, struct quick_record *quick, struct wire_record *out)
{
    (void)reader_i8(r); /* attributes: none are defined */
    quick->timestamp_delta = reader_varlong(r);
    quick->offset_delta = read_number(r);
    out->key = read_sized(r, true);
    out->value = read_sized(r, true);
    read_headers(r, out);
    return r->bad || reader_left(r) > 0 ? ERR_INVALID_RECORD : ERR_NONE;
}

/* `quick` has at least the deltas. */
static enum err next_record(struct wire_records *it, struct quick_record *quick,
                            struct wire_record *out)
{
    const uint8_t *p = it->r.p;
    if (it->r.end - p > QUICK_AHEAD && quick_record(p, it->r.end - QUICK_AHEAD, quick)) {
        out->key = quick->key;
        out->value = quick->value;
        out->headers = slice_of("", 0);
        out->header_count = 0;
        it->r.p = quick->next;
        return ERR_NONE;
    }
    struct slice body = read_sized(&it->r, false);
    struct reader r = reader_of(body);
    r.bad = it->r.bad;
    return read_record(&r, quick, out);
}

enum err wire_record_next(struct wire_records *it, struct wire_record *out, bool *got)
{
    struct quick_record quick;
    *got = false;
    if (it->left == 0) {
        return reader_left(&it->r) == 0 ? ERR_NONE : ERR_INVALID_RECORD;
    }
    TRY(next_record(it, &quick, out));
    if (quick.offset_delta <= it->offset_delta ||
        quick.offset_delta > it->batch.last_offset_delta) {
        return ERR_INVALID_RECORD;
    }
    const struct wire_batch *b = &it->batch;
    out->offset = b->base_offset + quick.offset_delta;
    out->timestamp = wire_batch_has(b, WIRE_BATCH_LOG_APPEND_TIME)
                         ? b->max_timestamp
                         : (int64_t)((uint64_t)b->base_timestamp + (uint64_t)quick.timestamp_delta);
    it->offset_delta = quick.offset_delta;
    it->left--;
    *got = true;
    return ERR_NONE;
}

/* ---- control records ---- */

/* Later versions of keys and markers may only add to what is read here. */
enum { CONTROL_VERSION = 0 };

enum err wire_control_key_decode(struct slice key, int16_t *type)
{
    struct reader r = reader_of(key);
    int16_t version = reader_i16(&r);
    *type = reader_i16(&r);
    return r.bad || version < CONTROL_VERSION ? ERR_INVALID_RECORD : ERR_NONE;
}

void wire_control_key_encode(enum wire_control_type type, struct buf *out)
{
    buf_put_i16(out, CONTROL_VERSION);
    buf_put_i16(out, (int16_t)type);
}

enum err wire_txn_marker_decode(struct slice value, int32_t *coordinator_epoch)
{
    struct reader r = reader_of(value);
    int16_t version = reader_i16(&r);
    *coordinator_epoch = reader_i32(&r);
    return r.bad || version < CONTROL_VERSION ? ERR_INVALID_RECORD : ERR_NONE;
}

void wire_txn_marker_encode(int32_t coordinator_epoch, struct buf *out)
{
    buf_put_i16(out, CONTROL_VERSION);
    buf_put_i32(out, coordinator_epoch);
}
