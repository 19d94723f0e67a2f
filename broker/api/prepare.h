/* What broker_prepare() leaves in req->prepared of a Produce.
 *
 * A batch may decompress to 30,000 times its size, so all batches of a request share one limit.
 * With an authorizer only a part of it, in proportion to the request's size, is spent before
 * authorization. The other batches are opened when they are appended. */
#ifndef BROKER_API_PREPARE_H
#define BROKER_API_PREPARE_H

#include "broker/replica/ingest/inspect.h"

struct produce_prepared {
    struct batch_facts *next; /* one for each partition, in the order of the request */
    size_t plain_bytes;       /* what the request may still decompress */
    size_t legacy_bytes;      /* how much of that in message formats 0 and 1 */
    size_t kept_bytes;        /* what their conversions may still keep until the append */
};

/* The validation result of an authorized partition's `records`; its own `records` are those to
 * append. Call it in the order of the request; partitions may be skipped. */
const struct batch_facts *produce_prepared_take(struct produce_prepared *prepared,
                                                struct slice records, struct arena *arena);

#endif
