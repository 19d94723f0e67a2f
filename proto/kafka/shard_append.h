/* The records that a coordinator's shard wants appended to its partition of an internal topic. */
#ifndef PROTO_KAFKA_SHARD_APPEND_H
#define PROTO_KAFKA_SHARD_APPEND_H

#include "base/slice.h"
#include "base/uuid.h"

#define SHARD_TOPIC_ID_HEADER "topic_id"

struct shard_record {
    struct slice key;
    struct slice value; /* null: a tombstone */
    /* Of a committed offset; zero: none. It is stored in the header SHARD_TOPIC_ID_HEADER, since
     * Kafka before 3.0, and monitors, reject the version of the value that has it. */
    struct uuid topic_id;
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
