/* What a client's batch says of itself, whatever partition it is for: is it whole, are its records
 * well formed, how old are they. It is what costs time in a Produce, and needs nothing but the
 * bytes, so it may be done on any thread before the request is handled. */
#ifndef BROKER_REPLICA_INGEST_INSPECT_H
#define BROKER_REPLICA_INGEST_INSPECT_H

#include "proto/kafka/batch.h"

/* What a batch of max.message.bytes may unfold to: bounds the memory that a hostile one takes. */
enum { BROKER_UNFOLDED_BYTES_MAX = 128 << 20 };

struct batch_facts {
    struct slice records; /* whose they are */
    size_t *bytes_left;   /* what their request may still decompress; NULL: no such limit */
    enum err conversion;  /* why a message set of format 0 or 1 has not become a batch */
    bool has_crc;         /* it was looked at: */
    enum err crc;
    bool is_open; /* the records were, if the CRC is right: */
    enum err form;
    const char *problem;          /* with an error of `form`: a sentence for the client */
    struct wire_scan scan;        /* without */
    int32_t largest_record_bytes; /* of a compressed batch; without the length prefix */
    struct slice recompressed;    /* the same batch in the codec of its topic; empty: not made */
};

/* `records` may be anything. Compressed ones are opened if `opens`. */
void broker_inspect(struct slice records, bool opens, size_t *bytes_left, struct batch_facts *out);

/* Looks at the records, of a batch whose CRC is right. */
void broker_inspect_records(const struct wire_batch *batch, struct batch_facts *out);

/* The records of a batch in `plain`. Errors: INVALID_RECORD, MESSAGE_TOO_LARGE, with `*problem`. */
enum err broker_unfold(const struct wire_batch *batch, struct buf *plain,
                       const char **problem) MUST_USE;

#endif
