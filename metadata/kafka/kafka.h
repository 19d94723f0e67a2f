/* Records of `__cluster_metadata` in Apache Kafka's own encoding (KIP-631).
 *
 * A value is frame version 1, the record's type, its version (unsigned varints) and the message of
 * proto/kafka/schema/metadata_records.msg. Ours differ by their type: they are inside of a
 * NoOpRecord (metadata/record/record.h). So each record says how it is encoded, and a log may hold
 * both kinds. */
#ifndef METADATA_KAFKA_KAFKA_H
#define METADATA_KAFKA_KAFKA_H

#include "metadata/record/record.h"

/* Tagged fields of ours on Kafka's messages, which Kafka's nodes skip: why a batch was written, as
 * METADATA_CAUSE_TAG in our own encoding; since when a broker is in its state. */
enum { METADATA_KAFKA_CAUSE_TAG = 10013, METADATA_KAFKA_SINCE_TAG = 10014 };

/* Is it in Kafka's encoding? False for a NoOpRecord, which may be one of ours. */
bool metadata_kafka_is(struct slice value);

/* Reads such a value, as metadata_record_decode() does. Kinds that have no effect any more (states
 * of a migration from ZooKeeper) become a NO_OP, fencing and unfencing of old what they are written
 * as since: a BROKER_REGISTRATION_CHANGE.
 * Errors: ERR_CORRUPT, ERR_UNSUPPORTED (a kind or version that this release does not know). */
enum err MUST_USE metadata_kafka_decode(struct slice value, struct arena *arena,
                                        struct metadata_record *out, struct buf *why);

/* Appends the record's value in the versions that Apache Kafka writes at that level of
 * metadata.version, which must allow the record (metadata_format_level()).
 * Errors: ERR_MESSAGE_TOO_LARGE: Kafka has no texts of more than 32,767 bytes. */
enum err MUST_USE metadata_kafka_encode(const struct metadata_record *record, int16_t level,
                                        struct buf *out);

/* Sets the fields of Kafka's message (wire_new()) for the record. */
void metadata_kafka_fill(const struct metadata_record *record, struct arena *arena, void *message);

/* A tagged field of ours in a value that was encoded as above; null: it has none. */
struct slice metadata_kafka_tag(struct slice value, uint32_t tag);

/* Appends the value with one more field, whose tag is higher than all that it has. */
void metadata_kafka_tag_add(struct slice value, uint32_t tag, struct slice field, struct buf *out);

#endif
