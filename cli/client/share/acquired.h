/* Reads the records that a ShareFetch response has acquired of one partition, and collects their
 * acknowledgements (KIP-932). Pure. */
#ifndef CLI_CLIENT_SHARE_ACQUIRED_H
#define CLI_CLIENT_SHARE_ACQUIRED_H

#include "proto/kafka/batch.h"
#include "proto/kafka/wire.h"

/* The values are those of the protocol. */
enum share_ack {
    SHARE_ACK_NONE = -1, /* not processed: the record is released when the session ends */
    SHARE_ACK_GAP = 0,   /* an acquired offset without a record, such as a transaction marker */
    SHARE_ACK_ACCEPT = 1,
    SHARE_ACK_RELEASE = 2,
    SHARE_ACK_REJECT = 3,
    SHARE_ACK_RENEW = 4, /* extends the lock (KIP-1222) */
};

/* Consecutive offsets with one outcome. */
struct share_ack_range {
    int64_t first;
    int64_t last;
    int8_t type;
};

struct share_acquired {
    /* Both are borrowed for the call. SHARE_ACK_NONE ends the reading. */
    enum share_ack (*each)(void *arg, const struct wire_batch *batch,
                           const struct wire_record *record, int16_t delivery_count);
    void *arg;
    struct buf *acks; /* struct share_ack_range are appended, in the order of their offsets */
};

/* Batches also hold records that other consumers have acquired; those are skipped. Errors: a batch
 * is unreadable. The records before it have been delivered and have their acknowledgements. */
enum err
share_acquired_read(const struct share_acquired *reader,
                    const struct wire_share_fetch_response_responses_partitions *from) MUST_USE;

#endif
