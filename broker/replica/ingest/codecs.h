/* The topics hosted here whose compression.type names a codec, for the threads that look at a
 * Produce before it is handled. What they read is a hint: the replica's own settings decide. */
#ifndef BROKER_REPLICA_INGEST_CODECS_H
#define BROKER_REPLICA_INGEST_CODECS_H

#include "base/slice.h"
#include "base/uuid.h"

enum { BROKER_CODEC_OF_PRODUCER = -1 };

struct broker_codecs;

struct broker_codec {
    int codec;         /* enum wire_compression, or BROKER_CODEC_OF_PRODUCER */
    int32_t bytes_max; /* max.message.bytes */
};

#define BROKER_CODEC_NOT_NAMED ((struct broker_codec){.codec = BROKER_CODEC_OF_PRODUCER})

struct broker_codecs *broker_codecs_new(void);

/* All topics have been forgotten. NULL is allowed, here and below: nothing is known. */
void broker_codecs_free(struct broker_codecs *codecs);

/* On the loop. BROKER_CODEC_OF_PRODUCER forgets the topic. */
void broker_codecs_set(struct broker_codecs *codecs, struct uuid topic_id, const char *topic,
                       struct broker_codec wish);

/* Any thread. By the id, or by the name if that is zero. */
struct broker_codec broker_codecs_get(struct broker_codecs *codecs, struct uuid topic_id,
                                      struct slice topic);

#endif
