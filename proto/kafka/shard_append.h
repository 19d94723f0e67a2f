/* The records that a coordinator's shard wants appended to its partition of an internal topic. */
#ifndef PROTO_KAFKA_SHARD_APPEND_H
#define PROTO_KAFKA_SHARD_APPEND_H

#include "base/slice.h"

struct shard_record {
    struct slice key;
    struct slice value; /* null: a tombstone */
};

/* One batch. */
struct shard_append {
    struct shard_append *next;
    uint64_t id;            /* for the shard's …_append_done() */
    int64_t producer_id;    /* >= 0: a transactional batch of this producer; else -1 */
    int16_t producer_epoch; /* -1 without producer */
    struct shard_record *records;
    size_t records_count; /* at least 1 */
};

#endif
