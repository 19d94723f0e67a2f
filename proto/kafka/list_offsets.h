/* The timestamps of ListOffsets with a meaning of their own. */
#ifndef PROTO_KAFKA_LIST_OFFSETS_H
#define PROTO_KAFKA_LIST_OFFSETS_H

/* KIP-79, KIP-405, KIP-734, KIP-1005, KIP-1023. */
enum wire_offsets_at {
    WIRE_OFFSETS_LATEST = -1,
    WIRE_OFFSETS_EARLIEST = -2,
    WIRE_OFFSETS_MAX_TIMESTAMP = -3, /* the record with the highest timestamp */
    WIRE_OFFSETS_EARLIEST_LOCAL = -4,
    WIRE_OFFSETS_LATEST_TIERED = -5,
    WIRE_OFFSETS_EARLIEST_PENDING_UPLOAD = -6
};

/* In Times: the record has no timestamp or cannot be read; there is none below the high watermark.
 */
enum { WIRE_TIME_UNKNOWN = -1, WIRE_TIME_NO_RECORD = -2 };

/* Of all TimesOf in a request so many get a response: a few milliseconds of the main loop. */
enum { WIRE_TIMES_MAX = 256 };

#endif
