/* Records as they mostly are, read as cheaply as it can be: short numbers, no headers. About all
 * others wire_record_next() decides, so that there is one place that knows what a good record is.
 */
#ifndef PROTO_KAFKA_QUICK_H
#define PROTO_KAFKA_QUICK_H

#include "base/slice.h"

enum {
    QUICK_VARINT_MAX = 3,
    /* Bytes that quick_record() may read behind the one that it has looked for. */
    QUICK_AHEAD = 4 * QUICK_VARINT_MAX,
};

#define QUICK_TOO_LONG UINT32_MAX

/* A varint as it is written, not yet zig-zag decoded: even numbers are positive, 1 is -1. One of
 * more than three bytes is QUICK_TOO_LONG. */
static inline const uint8_t *quick_varint(const uint8_t *p, uint32_t *v)
{
    if (p[0] < 0x80) {
        *v = p[0];
        return p + 1;
    }
    if (p[1] < 0x80) {
        *v = (p[0] & 0x7fu) | (uint32_t)p[1] << 7;
        return p + 2;
    }
    *v = p[2] < 0x80 ? (p[0] & 0x7fu) | (p[1] & 0x7fu) << 7 | (uint32_t)p[2] << 14 : QUICK_TOO_LONG;
    return p + QUICK_VARINT_MAX;
}

/* A key or a value, null perhaps; returns what is behind it. NULL: its length is negative, long or
 * too large. */
static inline const uint8_t *quick_sized(const uint8_t *p, const uint8_t *end, struct slice *out)
{
    uint32_t size;
    p = quick_varint(p, &size);
    *out = SLICE_NULL;
    if (size == 1) {
        return p;
    }
    if ((size & 1) != 0 || (int64_t)(size >> 1) > end - p) {
        return NULL;
    }
    *out = slice_of(p, size >> 1);
    return p + (size >> 1);
}

struct quick_record {
    const uint8_t *next; /* the record behind it */
    struct slice key;
    struct slice value;
    int64_t timestamp_delta;
    int32_t offset_delta;
};

/* Is this a good record with short numbers and without headers? False: look closer. `end` is that
 * of the batch less QUICK_AHEAD. Numbers may reach out of the record: then its end does not fit. */
static inline bool quick_record(const uint8_t *p, const uint8_t *end, struct quick_record *out)
{
    uint32_t size;
    uint32_t timestamp;
    uint32_t offset;
    p = quick_varint(p, &size);
    if ((size & 1) != 0 || (int64_t)(size >> 1) > end - p) {
        return false;
    }
    out->next = p + (size >> 1);
    p = quick_varint(p + 1, &timestamp); /* behind the attributes */
    p = quick_varint(p, &offset);
    p = quick_sized(p, out->next, &out->key);
    p = p == NULL ? NULL : quick_sized(p, out->next, &out->value);
    if (p == NULL || p + 1 != out->next || *p != 0 || (offset & 1) != 0 ||
        timestamp == QUICK_TOO_LONG) {
        return false;
    }
    out->timestamp_delta = (int64_t)(timestamp >> 1) ^ -(int64_t)(timestamp & 1);
    out->offset_delta = (int32_t)(offset >> 1);
    return true;
}

#endif
