/* What a client's batch must be before it is appended (the checks of Produce).
 *
 * Consumers stop for good at records that they cannot read, so all are looked at: those of a batch
 * that is not compressed in one quick pass (proto/kafka/scan.c), those of a compressed one after it
 * is decompressed. craft.produce.check.compressed=false spares that: then such a batch is opened
 * only if the topic is compacted, as records need keys, or if its header has no timestamp. */
#ifndef BROKER_REPLICA_INGEST_VALIDATE_H
#define BROKER_REPLICA_INGEST_VALIDATE_H

#include "broker/replica/ingest/codecs.h"
#include "broker/replica/ingest/inspect.h"
#include "broker/replica/log/append.h"
#include "proto/kafka/batch.h"

/* append->batches must be exactly one v2 batch that this partition may take; the bytes are ours.
 * `*batch` is its header. With CreateTime the header gets the largest timestamp of the records,
 * whatever the producer wrote there (Sarama before 1.45.1: -1): consumers find offsets by it.
 * Errors: INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP,
 * UNSUPPORTED_FOR_MESSAGE_FORMAT, UNSUPPORTED_COMPRESSION_TYPE; append->refusal then has the cause.
 */
enum err broker_validate_client_batch(const struct replica *r, struct replica_append *append,
                                      int64_t now_wall_ms, struct wire_batch *batch) MUST_USE;

/* Applies max.decompressed.message.bytes to each record of a validated, compressed batch, even with
 * craft.produce.check.compressed=false. Errors: INVALID_RECORD, MESSAGE_TOO_LARGE, as above. */
enum err broker_validate_record_sizes(struct replica_append *append, const struct wire_batch *batch,
                                      int64_t record_bytes_max) MUST_USE;

/* Must the batch be written anew because compression.type names another codec? */
bool broker_needs_recompression(const struct replica *r, const struct wire_batch *batch);

/* Writes the same records with the topic's codec into `out`; `*batch` becomes that batch.
 * Errors: INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE. */
enum err broker_recompress(const struct replica *r, struct wire_batch *batch,
                           struct buf *out) MUST_USE;

/* Any thread: the same for a batch that is not validated yet. Its records, unfolded, are taken off
 * `*room`; all of that is if they do not fit. False: nothing was made of it, as it has that codec,
 * is too large or not sound; `out` is to be freed all the same. */
bool broker_recompress_ahead(const struct batch_facts *facts, struct broker_codec wish,
                             size_t *room, struct buf *out);

/* What was made so, if this partition takes it; else empty. */
struct slice broker_recompressed(const struct replica *r, const struct batch_facts *facts);

#endif
