/* Writes messages of formats 0 and 1, as old producers do. */
#ifndef TESTS_UNIT_PROTO_KAFKA_OLD_MESSAGES_H
#define TESTS_UNIT_PROTO_KAFKA_OLD_MESSAGES_H

#include <zlib.h>

#include "proto/kafka/batch.h"

struct old_message {
    int64_t offset;
    int64_t timestamp;
    uint8_t magic;
    uint8_t attributes;
    struct slice key;
    struct slice value;
};

static inline void old_bytes_put(struct buf *out, struct slice bytes)
{
    buf_put_i32(out, slice_is_null(bytes) ? -1 : (int32_t)bytes.len);
    buf_put_slice(out, bytes);
}

static inline void old_message_put(struct buf *out, const struct old_message *m)
{
    struct buf body = {0};
    buf_put_u8(&body, m->magic);
    buf_put_u8(&body, m->attributes);
    if (m->magic == 1) {
        buf_put_i64(&body, m->timestamp);
    }
    old_bytes_put(&body, m->key);
    old_bytes_put(&body, m->value);
    buf_put_i64(out, m->offset);
    buf_put_i32(out, (int32_t)(sizeof(uint32_t) + body.len));
    buf_put_u32(out, (uint32_t)crc32(0, body.data, (uInt)body.len));
    buf_put_slice(out, buf_slice(&body));
    buf_fini(&body);
}

/* Without a codec the set is appended as it is. */
static inline void old_wrapper_put(struct buf *out, uint8_t magic, enum wire_compression codec,
                                   struct slice set)
{
    if (codec == WIRE_COMPRESSION_NONE) {
        buf_put_slice(out, set);
        return;
    }
    struct buf packed = {0};
    wire_compress(codec, WIRE_LEVEL_DEFAULT, set, &packed);
    old_message_put(out, &(struct old_message){.magic = magic,
                                               .attributes = (uint8_t)codec,
                                               .value = buf_slice(&packed)});
    buf_fini(&packed);
}

#endif
