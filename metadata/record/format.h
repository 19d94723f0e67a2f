/* How a cluster writes its metadata: in our encoding (record.h) or in Apache Kafka's
 * (kafka/kafka.h).
 *
 * Everybody reads both. What is written is what metadata.version was written in, with which every
 * log and every snapshot begins: so a cluster of Kafka's stays one that Kafka's nodes can read when
 * a controller of ours leads it, and one of ours that nodes of older releases can read.
 *
 * METADATA_ENCODING_FEATURE takes a cluster of Kafka's to our encoding, for good. The record that
 * raises it is the last one in Kafka's; snapshots that hold it are in ours. */
#ifndef METADATA_RECORD_FORMAT_H
#define METADATA_RECORD_FORMAT_H

#include "metadata/image/delta.h"

/* A feature (supported.h): which encoding the metadata are written in. No node of Apache Kafka has
 * it. Only a cluster that came from level 0 has a record of it, so that older releases of ours can
 * be in all others; metadata_format_encoding() knows both. */
#define METADATA_ENCODING_FEATURE "craft.metadata.encoding"
enum { METADATA_ENCODING_KAFKA = 0, METADATA_ENCODING_OURS = 1 };

struct metadata_first_levels;

struct metadata_format {
    bool is_kafka;
    int16_t level; /* of metadata.version: it says which versions of Kafka's records */
};

struct metadata_format metadata_image_format(const struct metadata_image *image);

/* The level of METADATA_ENCODING_FEATURE that the cluster is at, whether it has a record of it or
 * was ours from the beginning. */
int16_t metadata_format_encoding(const struct metadata_image *image);

/* How the records of a new cluster are written: in ours, if the feature was not said to be at level
 * 0. */
struct metadata_format metadata_format_first(const struct metadata_first_levels *levels);

/* The records that are replayed from now on are, or will be, written like this; without this call
 * like those before. */
void metadata_delta_format(struct metadata_delta *delta, const struct metadata_format *format);

/* The least level of metadata.version at which the record, as it is filled, may be written so. */
int16_t metadata_format_level(const struct metadata_format *format,
                              const struct metadata_record *record);

/* Records behind this one are written as they are from then on: it may be a metadata.version. */
void metadata_format_follow(struct metadata_format *format, const struct metadata_record *record);

/* Appends the record's value, which metadata_format_level() allows. Errors: ERR_MESSAGE_TOO_LARGE:
 * in Kafka's encoding a text has at most 32,767 bytes. */
enum err MUST_USE metadata_format_encode(const struct metadata_format *format,
                                         const struct metadata_record *record, struct buf *out);

#endif
