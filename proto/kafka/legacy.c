/* Old messages as batches of version 2; see legacy.h. */
#include "proto/kafka/legacy.h"

#include <zlib.h>

enum { MAGIC_AT = 16, ATTRIBUTE_LOG_APPEND_TIME = 8 };

struct message {
    int64_t offset;
    int64_t timestamp; /* -1: none */
    uint32_t crc;
    int8_t magic;
    int8_t attributes;
    struct slice key;
    struct slice value;
};

static struct slice take_bytes(struct reader *r)
{
    int32_t len = reader_i32(r);
    return len < 0 ? SLICE_NULL : reader_bytes(r, (size_t)len);
}

/* The offset is not checked. */
static enum err parse_message(struct reader *r, struct message *out)
{
    *out = (struct message){.offset = reader_i64(r), .timestamp = -1};
    int32_t size = reader_i32(r);
    struct slice body = reader_bytes(r, (size_t)max_i64(size, 0));
    struct reader in = reader_of(body);
    uint32_t crc = reader_u32(&in);
    if (r->bad || in.bad ||
        crc32(crc32(0, NULL, 0), body.data + sizeof crc, (uInt)(body.len - sizeof crc)) != crc) {
        return ERR_CORRUPT_MESSAGE;
    }
    out->crc = crc;
    out->magic = reader_i8(&in);
    out->attributes = reader_i8(&in);
    if (out->magic == 1) {
        out->timestamp = reader_i64(&in);
    }
    out->key = take_bytes(&in);
    out->value = take_bytes(&in);
    return in.bad || reader_left(&in) > 0 || (out->magic != 0 && out->magic != 1)
               ? ERR_CORRUPT_MESSAGE
               : ERR_NONE;
}

static enum err next_message(struct reader *r, struct message *out)
{
    TRY(parse_message(r, out));
    return out->offset < 0 || out->offset == INT64_MAX ? ERR_CORRUPT_MESSAGE : ERR_NONE;
}

static enum wire_compression codec_of(const struct message *m)
{
    return (enum wire_compression)(m->attributes & WIRE_BATCH_CODEC_MASK);
}

static void add(struct wire_builder *b, const struct message *m, int64_t offset, int64_t timestamp)
{
    wire_builder_add_at(
        b, &(struct wire_record){
               .offset = offset, .timestamp = timestamp, .key = m->key, .value = m->value});
}

static void finish(struct wire_builder *b, const struct message *m)
{
    if ((b->options.attributes & WIRE_BATCH_LOG_APPEND_TIME) != 0) {
        wire_builder_set_timestamps(b, m->timestamp, m->timestamp);
    }
    (void)wire_builder_finish(b);
}

static uint32_t rotate_left(uint32_t v, unsigned bits)
{
    return v << bits | v >> (32 - bits);
}

/* xxHash-32 with seed 0, of fewer than 16 bytes. liblz4 does not export its own. */
static uint32_t short_xxhash(const uint8_t *p, size_t len)
{
    static const uint32_t primes[] = {2654435761U, 2246822519U, 3266489917U, 668265263U,
                                      374761393U};
    uint32_t h = primes[4] + (uint32_t)len;
    for (; len >= 4; p += 4, len -= 4) {
        h = rotate_left(h + __builtin_bswap32(load_u32(p)) * primes[2], 17) * primes[3];
    }
    for (; len > 0; p++, len--) {
        h = rotate_left(h + *p * primes[4], 11) * primes[0];
    }
    h = (h ^ h >> 15) * primes[1];
    h = (h ^ h >> 13) * primes[2];
    return h ^ h >> 16;
}

/* Most clients of magic 0 compute the checksum of an LZ4 frame's header over the wrong bytes
 * (KAFKA-3160), so it is replaced. The message's CRC covers the header. */
static void fix_lz4_checksum(uint8_t *frame, size_t len)
{
    enum { FLAGS_AT = 4, HAS_CONTENT_SIZE = 8 };
    if (len <= FLAGS_AT) {
        return;
    }
    size_t descriptor = (frame[FLAGS_AT] & HAS_CONTENT_SIZE) != 0 ? 2 + sizeof(uint64_t) : 2;
    if (len > FLAGS_AT + descriptor) {
        frame[FLAGS_AT + descriptor] = (uint8_t)(short_xxhash(frame + FLAGS_AT, descriptor) >> 8);
    }
}

static enum err unfold(const struct message *wrapper, size_t bytes_max, struct buf *plain)
{
    enum wire_compression codec = codec_of(wrapper);
    struct buf frame = {0};
    if (wrapper->value.len == 0) {
        return ERR_CORRUPT_MESSAGE;
    }
    buf_put_slice(&frame, wrapper->value);
    if (codec == WIRE_COMPRESSION_LZ4 && wrapper->magic == 0) {
        fix_lz4_checksum(frame.data, frame.len);
    }
    enum err e = wire_decompress(codec, buf_slice(&frame), bytes_max, plain);
    buf_fini(&frame);
    return e;
}

/* The offset that the first message counts from: those of magic 1 are relative to it, and the
 * wrapper's is that of the last one. */
static enum err find_base(const struct message *wrapper, struct slice plain, int64_t *base)
{
    struct reader r = reader_of(plain);
    struct message m = {0};
    while (reader_left(&r) > 0) {
        TRY(next_message(&r, &m));
    }
    *base = wrapper->magic == 0 ? 0 : wrapper->offset - m.offset;
    return plain.len == 0 || *base < 0 ? ERR_CORRUPT_MESSAGE : ERR_NONE;
}

/* What is made of a message. */
struct conversion {
    int64_t from;
    bool keeps_codec;
};

/* The batch begins with the first record that is kept. */
static enum err add_all(const struct message *wrapper, struct slice plain, int64_t from,
                        struct wire_builder_options options, struct buf *out)
{
    bool stamped = options.attributes != 0;
    struct wire_builder b = {.count = 0};
    struct reader r = reader_of(plain);
    int64_t base = 0;
    int64_t last = -1;
    TRY(find_base(wrapper, plain, &base));
    while (reader_left(&r) > 0) {
        struct message m;
        TRY(next_message(&r, &m));
        if (codec_of(&m) != WIRE_COMPRESSION_NONE || m.offset > wrapper->offset - base ||
            base + m.offset <= last || wrapper->offset - (base + m.offset) >= INT32_MAX) {
            return ERR_CORRUPT_MESSAGE;
        }
        last = base + m.offset;
        if (last >= from && b.count == 0) {
            options.base_offset = last;
            wire_builder_init(&b, &options, out);
        }
        if (last >= from) {
            add(&b, &m, last, stamped ? wrapper->timestamp : m.timestamp);
        }
    }
    if (b.count == 0) {
        return ERR_CORRUPT_MESSAGE;
    }
    wire_builder_set_last_offset(&b, wrapper->offset);
    finish(&b, wrapper);
    return ERR_NONE;
}

static enum err convert(struct slice message, struct conversion how, size_t bytes_max,
                        struct buf *out)
{
    struct reader r = reader_of(message);
    struct message m;
    struct wire_builder_options options = {WIRE_BUILDER_DEFAULTS};
    TRY(next_message(&r, &m));
    if (m.magic == 1 && (m.attributes & ATTRIBUTE_LOG_APPEND_TIME) != 0) {
        options.attributes = WIRE_BATCH_LOG_APPEND_TIME;
    }
    if (codec_of(&m) == WIRE_COMPRESSION_NONE) {
        struct wire_builder b;
        options.base_offset = m.offset;
        wire_builder_init(&b, &options, out);
        add(&b, &m, m.offset, m.timestamp);
        finish(&b, &m);
        return ERR_NONE;
    }
    struct buf plain = {0};
    options.compression = how.keeps_codec ? codec_of(&m) : WIRE_COMPRESSION_NONE;
    enum err e = unfold(&m, bytes_max, &plain);
    if (e == ERR_NONE) {
        e = add_all(&m, buf_slice(&plain), how.from, options, out);
    }
    buf_fini(&plain);
    return e;
}

/* ---- message sets of producers ---- */

static enum err add_inner(struct wire_builder *b, struct slice plain)
{
    for (struct reader r = reader_of(plain); reader_left(&r) > 0;) {
        struct message m;
        TRY(parse_message(&r, &m));
        if (codec_of(&m) != WIRE_COMPRESSION_NONE) {
            return ERR_INVALID_RECORD;
        }
        add(b, &m, b->count, m.timestamp);
    }
    return ERR_NONE;
}

static enum err add_wrapped(struct wire_builder *b, const struct message *wrapper,
                            size_t *bytes_left)
{
    if (codec_of(wrapper) > WIRE_COMPRESSION_LZ4) {
        return ERR_UNSUPPORTED_COMPRESSION_TYPE;
    }
    struct buf plain = {0};
    enum err e = unfold(wrapper, *bytes_left, &plain);
    if (e == ERR_NONE) {
        *bytes_left -= plain.len;
        e = plain.len == 0 ? ERR_INVALID_RECORD : add_inner(b, buf_slice(&plain));
    } else if (e == ERR_MESSAGE_TOO_LARGE) {
        *bytes_left = 0;
    } else {
        *bytes_left -= min_size(plain.cap, *bytes_left); /* about what came before the fault */
        e = ERR_INVALID_RECORD; /* the CRC was right, so a retry would fail too */
    }
    buf_fini(&plain);
    return e;
}

static enum err add_produced(struct wire_builder *b, struct reader *r, size_t *bytes_left)
{
    struct message m;
    size_t before = reader_left(r);
    TRY(parse_message(r, &m));
    if (m.magic == 1 && (m.attributes & ATTRIBUTE_LOG_APPEND_TIME) != 0) {
        return ERR_INVALID_TIMESTAMP;
    }
    if (codec_of(&m) != WIRE_COMPRESSION_NONE) {
        b->options.compression = codec_of(&m);
        return add_wrapped(b, &m, bytes_left);
    }
    size_t size = before - reader_left(r);
    if (size > *bytes_left) {
        return ERR_MESSAGE_TOO_LARGE;
    }
    *bytes_left -= size;
    add(b, &m, b->count, m.timestamp);
    return ERR_NONE;
}

enum err wire_legacy_convert_set(struct slice set, size_t *bytes_left, struct buf *out)
{
    ASSERT(*bytes_left <= INT32_MAX / 2);
    struct wire_builder b;
    struct reader r = reader_of(set);
    wire_builder_init(&b, &(struct wire_builder_options){WIRE_BUILDER_DEFAULTS}, out);
    do {
        TRY(add_produced(&b, &r, bytes_left));
    } while (reader_left(&r) > 0);
    (void)wire_builder_finish(&b);
    return ERR_NONE;
}

/* ---- stored messages ---- */

bool wire_is_legacy(struct slice bytes)
{
    return bytes.len > MAGIC_AT && bytes.data[MAGIC_AT] < WIRE_BATCH_MAGIC;
}

enum err wire_legacy_check_crc(struct slice message)
{
    struct reader r = reader_of(message);
    struct message m;
    return next_message(&r, &m);
}

enum err wire_legacy_record_crcs(struct slice message, size_t bytes_max, struct buf *out)
{
    struct reader r = reader_of(message);
    struct message m;
    TRY(next_message(&r, &m));
    if (codec_of(&m) == WIRE_COMPRESSION_NONE) {
        buf_put(out, &m.crc, sizeof m.crc);
        return ERR_NONE;
    }
    struct buf plain = {0};
    enum err e = unfold(&m, bytes_max, &plain);
    for (r = reader_of(buf_slice(&plain)); e == ERR_NONE && reader_left(&r) > 0;) {
        e = next_message(&r, &m);
        buf_put(out, &m.crc, sizeof m.crc);
    }
    buf_fini(&plain);
    return e;
}

enum err wire_legacy_convert(struct slice message, int64_t from, size_t bytes_max, struct buf *out)
{
    return convert(message, (struct conversion){from, true}, bytes_max, out);
}

enum err wire_any_batch_parse(struct slice in, size_t bytes_max, struct arena *arena,
                              struct wire_batch *out)
{
    if (!wire_is_legacy(in)) {
        return wire_batch_parse(in, out);
    }
    struct buf made = {0};
    *out = (struct wire_batch){0};
    enum err e = convert(in, (struct conversion){0, false}, bytes_max, &made);
    if (e == ERR_NONE) {
        e = wire_batch_parse(arena_dup(arena, buf_slice(&made)), out);
    }
    buf_fini(&made);
    return e;
}

enum err wire_any_batch_next(struct wire_batches *it, size_t bytes_max, struct arena *arena,
                             struct wire_batch *out, bool *got)
{
    if (!wire_is_legacy(it->rest)) {
        return wire_batch_next(it, out, got);
    }
    size_t size = wire_batch_size(it->rest);
    *got = false;
    if (size > it->rest.len) {
        return ERR_NONE;
    }
    TRY(wire_any_batch_parse(it->rest, bytes_max, arena, out));
    it->rest = slice_of(it->rest.data + size, it->rest.len - size);
    *got = true;
    return ERR_NONE;
}
