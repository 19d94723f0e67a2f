/* How a value of the history travels in a record. The bytes follow from the value and the options,
 * so a consumer checks every one of them. */
#ifndef JEPSEN_CLIENT_PAYLOAD_H
#define JEPSEN_CLIENT_PAYLOAD_H

#include "base/buf.h"
#include "jepsen/client/options.h"

/* A tombstone has no payload: this header has it. */
#define PAYLOAD_HEADER "value"

/* Appends the digits of the value, and its padding. */
void payload_put(struct buf *out, const struct options *options, int64_t value);

/* The value; -1: these are not the bytes of any. */
int64_t payload_value(const struct options *options, struct slice payload);

/* With --keyed a value also says what its record is, in decimal: a serial number, five digits for
 * the record's key, and a last digit that is 0 for a tombstone. jepsen/check/retained/model.h
 * decodes the same. */
enum { PAYLOAD_ROWS = 100000 };

static inline int64_t payload_keyed(int64_t serial, int64_t row, bool tombstone)
{
    return (serial * PAYLOAD_ROWS + row % PAYLOAD_ROWS) * 10 + !tombstone;
}

static inline int64_t payload_row(int64_t value)
{
    return value / 10 % PAYLOAD_ROWS;
}

static inline bool payload_is_tombstone(int64_t value)
{
    return value % 10 == 0;
}

#endif
