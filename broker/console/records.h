/* Records of a fetch as JSON for the page, or one of them as bytes. For threads that may take
 * their time.
 *
 * A record is {"offset", "ms", "key", "value", "headers": [[name, value], …]}. Bytes are null,
 * {"text": …} where they are text, or {"hex": …}; "bytes" beside it says how many there are when
 * only the first ones are told. A key or value with a schema id also has "schema", and either its
 * JSON as the text, or the reason in "undecoded". "headerCount" is there if headers are omitted. */
#ifndef BROKER_CONSOLE_RECORDS_H
#define BROKER_CONSOLE_RECORDS_H

#include "base/buf.h"
#include "broker/console/decoder.h"
#include "proto/kafka/wire.h"

enum {
    CONSOLE_SHOWN_BYTES_MAX = 8192,        /* of a key or a value that is text */
    CONSOLE_HEADER_BYTES_MAX = 512,        /* of the name or the value of a header */
    CONSOLE_HEADERS_MAX = 50,              /* of a record */
    CONSOLE_TOLD_BYTES_MAX = 4 << 20,      /* after which no other record is told */
    CONSOLE_BATCH_BYTES_MAX = 32 << 20,    /* decompressed; what is more is not opened */
    CONSOLE_DECODE_MS = 1000,              /* after which no other record is decoded */
    CONSOLE_LOOKED_AT_BYTES_MAX = 64 << 20 /* of a search, decompressed */
};

/* All of a record as JSON, or the bytes alone. */
enum console_part { CONSOLE_RECORD, CONSOLE_KEY, CONSOLE_VALUE };

/* Where a search looks. A header is searched as "NAME: VALUE" and as "NAME=VALUE". */
enum console_scope {
    CONSOLE_IN_KEY,
    CONSOLE_IS_KEY, /* the whole key must match */
    CONSOLE_IN_VALUE,
    CONSOLE_IN_HEADERS,
    CONSOLE_IN_ALL
};

struct console_records {
    /* Wanted. */
    int64_t until;       /* records before this offset */
    int32_t count_max;   /* ≥ 1 */
    struct slice needle; /* only those that have these bytes, raw or decoded; null: all */
    enum console_scope scope;
    struct console_decoder decoder; /* with it, the bytes alone are decoded too */
    enum console_part part;
    /* Found so far, in one fetch after the other. */
    int64_t next; /* where to go on; at first where to begin */
    int32_t count;
    int32_t undecoded; /* keys and values that could not be decoded */
    size_t looked_at;  /* bytes */
    struct buf out;    /* the records, with commas between them; or the bytes */
};

/* Errors: a batch that cannot be read; MESSAGE_TOO_LARGE: or that is larger than we open. What was
 * found before it stays. */
enum err console_records_read(struct console_records *r,
                              const struct wire_fetch_response_responses_partitions *from) MUST_USE;

/* There is no need for another fetch. */
bool console_records_are_enough(const struct console_records *r);

#endif
