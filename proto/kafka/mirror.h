/* The numbers in craft's requests about mirrors, and the producer ids of mirrored batches. */
#ifndef PROTO_KAFKA_MIRROR_H
#define PROTO_KAFKA_MIRROR_H

#include <stdbool.h>
#include <stdint.h>

/* The properties of a client that a mirror stores as they are. Its key stores become PEM text. */
#define WIRE_MIRROR_CLIENT_SETTINGS \
    "security.protocol", "sasl.jaas.config", "sasl.mechanism", \
        "sasl.oauthbearer.client.credentials.client.id", \
        "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.scope", \
        "sasl.oauthbearer.token.endpoint.url", "ssl.cipher.suites", "ssl.enabled.protocols", \
        "ssl.endpoint.identification.algorithm", "ssl.protocol"

/* AlterMirror. */
enum wire_mirror_action {
    WIRE_MIRROR_CREATE,
    WIRE_MIRROR_UPDATE,
    WIRE_MIRROR_PAUSE,
    WIRE_MIRROR_RESUME,
    WIRE_MIRROR_RECOPY,
    WIRE_MIRROR_PROMOTE,
    WIRE_MIRROR_FAILOVER,
    WIRE_MIRROR_DELETE,
    WIRE_MIRROR_FREEZE, /* these two go to the source */
    WIRE_MIRROR_THAW,
    WIRE_MIRROR_ACTIONS
};

/* CommitMirror. */
enum wire_mirror_step {
    WIRE_MIRROR_PARTITIONS, /* from their leader; all others are from the coordinator */
    WIRE_MIRROR_TOPICS,
    WIRE_MIRROR_ACLS,
    WIRE_MIRROR_CHECKPOINT,
    WIRE_MIRROR_LAST_CHECKPOINT, /* of a promotion */
    WIRE_MIRROR_THAWED,
    WIRE_MIRROR_STOPPED,
    WIRE_MIRROR_GROUPS, /* Topics lists groups, with settings to be stored */
    WIRE_MIRROR_STEPS
};

/* Who may still append to a partition, in a response to OffsetForLeaderEpoch. */
enum wire_writers { WIRE_WRITERS_CLIENTS, WIRE_WRITERS_NONE, WIRE_WRITERS_MIRROR };

/* With the mirror's name: the group whose offsets are the checkpoint's. */
#define WIRE_MIRROR_GROUP_PREFIX "__craft_mirror_"

/* Two clusters give out the same producer ids. So a mirror moves those of its batches to a range
 * that no controller gives out, and a local producer is never checked against a mirrored one. */
#define WIRE_MIRRORED_PRODUCERS (INT64_C(1) << 60)

static inline bool wire_producer_is_mirrored(int64_t id)
{
    return id >= WIRE_MIRRORED_PRODUCERS && id < 2 * WIRE_MIRRORED_PRODUCERS;
}

static inline int64_t wire_mirrored_producer(int64_t id)
{
    return id < 0 ? id : WIRE_MIRRORED_PRODUCERS + id % WIRE_MIRRORED_PRODUCERS;
}

#endif
