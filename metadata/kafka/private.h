/* What the files of metadata/kafka share: frames, and the conversion of messages. */
#ifndef METADATA_KAFKA_PRIVATE_H
#define METADATA_KAFKA_PRIVATE_H

#include "metadata/kafka/kafka.h"
#include "proto/kafka/wire.h"

/* In front of a message. */
struct kafka_head {
    uint32_t frame; /* KAFKA_FRAME_VERSION */
    uint32_t type;
    uint32_t version;
};

enum { KAFKA_FRAME_VERSION = 1 };

/* Leaves `r` at the message. */
struct kafka_head metadata_kafka_head(struct reader *r);

/* The kind of record; NULL: not of this frame, or not known. */
const struct wire_record_type *metadata_kafka_type(const struct kafka_head *head);

/* From Kafka's message of that type to our record. Texts and lists of numbers are borrowed.
 * False: a field has a value that it cannot have. */
bool metadata_kafka_read(int16_t type, const void *message, struct arena *arena,
                         struct metadata_record *out);

#endif
