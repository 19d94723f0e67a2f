/* Messages of the formats before version 2 (magic 0 and 1), of old segments and old producers.
 *
 * A message is offset, size, CRC-32, magic, attributes, [magic 1: timestamp], key, value. A
 * compressed one, a wrapper, has others in its value, and the offset of the last of them. Replicas
 * copy stored ones as they are. Readers see each as a batch of version 2,
 * without a producer and without a leader epoch, whose offsets, timestamps, keys and values are
 * those of the message. Compaction stores that batch, as Apache Kafka does since 4.0. Pure.
 *
 * Errors of all functions that open a message: CORRUPT_MESSAGE (the CRC, too), MESSAGE_TOO_LARGE:
 * it decompresses to more than `bytes_max`, UNSUPPORTED_COMPRESSION_TYPE. */
#ifndef PROTO_KAFKA_LEGACY_H
#define PROTO_KAFKA_LEGACY_H

#include "proto/kafka/batch.h"

/* Do the bytes begin with a message of format 0 or 1? */
bool wire_is_legacy(struct slice bytes);

/* Of a whole message, without decompressing it. Errors: CORRUPT_MESSAGE. */
enum err wire_legacy_check_crc(struct slice message) MUST_USE;

/* Appends the CRC that each of its records has, as uint32_t. */
enum err wire_legacy_record_crcs(struct slice message, size_t bytes_max, struct buf *out) MUST_USE;

/* Appends the records of a whole message as one batch in the same codec; `out` may have grown after
 * an error. Records below the offset `from` are left out; the last one is not below it. */
enum err wire_legacy_convert(struct slice message, int64_t from, size_t bytes_max,
                             struct buf *out) MUST_USE;

/* Appends the message set of a Produce request as one batch at offset 0, in the codec of its
 * wrappers. The producer's offsets mean nothing and are ignored. The decompressed size of the
 * messages is subtracted from `*bytes_left`, which is at most 1 GiB. `out` may have grown after an
 * error. Further errors: INVALID_RECORD: a wrapper is empty, nested or cannot be decompressed;
 * INVALID_TIMESTAMP: a message claims LogAppendTime. These formats do not have zstd. */
enum err wire_legacy_convert_set(struct slice set, size_t *bytes_left, struct buf *out) MUST_USE;

/* wire_batch_parse() and wire_batch_next() for readers of a partition's records. An old message
 * becomes an uncompressed batch in the arena. */
enum err wire_any_batch_parse(struct slice in, size_t bytes_max, struct arena *arena,
                              struct wire_batch *out) MUST_USE;
enum err wire_any_batch_next(struct wire_batches *it, size_t bytes_max, struct arena *arena,
                             struct wire_batch *out, bool *got) MUST_USE;

#endif
