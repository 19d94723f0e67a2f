/* The levels of metadata.version: Kafka's names for them, and what may be written at which.
 *
 * A level says what all nodes of the cluster understand. Records, or fields of them, that came with
 * a level are written only when that level is finalized. */
#ifndef METADATA_FEATURES_LEVELS_H
#define METADATA_FEATURES_LEVELS_H

#include "base/slice.h"

struct metadata_record;

/* Those that something depends on; the numbers are Kafka's. */
enum {
    METADATA_LEVEL_3_3_IV3 = 7,
    METADATA_LEVEL_3_4_IV0 = 8,  /* migration from ZooKeeper */
    METADATA_LEVEL_3_5_IV2 = 11, /* users of SCRAM */
    METADATA_LEVEL_3_6_IV0 = 12, /* brokers need no new leader epoch when an ISR shrinks */
    METADATA_LEVEL_3_6_IV1 = 13, /* metadata transactions */
    METADATA_LEVEL_3_6_IV2 = 14, /* delegation tokens */
    METADATA_LEVEL_3_7_IV0 = 15, /* registrations of controllers */
    METADATA_LEVEL_3_7_IV2 = 17, /* directories of replicas (KIP-858) */
    METADATA_LEVEL_3_9_IV0 = 21, /* voters that are records (KIP-853) */
    METADATA_LEVEL_4_0_IV0 = 22, /* the groups of KIP-848 */
    METADATA_LEVEL_4_0_IV1 = 23, /* eligible leader replicas (KIP-966) */
    METADATA_LEVEL_4_0_IV2 = 24, /* transactions of KIP-890 */
    METADATA_LEVEL_4_0_IV3 = 25,
    METADATA_LEVEL_4_1_IV0 = 26, /* eligible leader replicas are for production */
    /* Users, delegation tokens, ACLs and quotas: Kafka has them at lower levels, but release
     * 72b5ae2, which supports those up to 25, would stop at their records. So they have Kafka's
     * levels where records are in Kafka's encoding, which that release cannot read at all. */
    METADATA_LEVEL_SECURITY = METADATA_LEVEL_4_1_IV0,
    METADATA_LEVEL_4_2_IV0 = 28, /* share groups are for production (KIP-932) */
    METADATA_LEVEL_4_2_IV1 = 29, /* streams groups are (KIP-1071) */
    METADATA_LEVEL_4_3_IV0 = 30, /* cordoned log directories (KIP-1066) */
    METADATA_LEVEL_4_4_IV0 = 31, /* dead letters of share groups (KIP-1191) */
    METADATA_LEVEL_4_4_IV1 = 32, /* networks as hosts of ACLs (KIP-1276) */
    METADATA_LEVEL_4_4_IV2 = 33, /* controllers can be unregistered (KIP-1312) */
    METADATA_LEVEL_NEWEST = METADATA_LEVEL_4_4_IV2,
};

/* "4.0-IV3", or NULL for a level without a name. */
const char *metadata_level_name(int16_t level);

/* Reads "25", "4.0-IV3", or "4.0" (also "4.0.1"), which is the highest level of that release. */
bool metadata_level_parse(struct slice text, int16_t *out);

/* The least level of metadata.version at which the record, as it is filled, may be written in our
 * encoding; metadata_format_level() knows both. */
int16_t metadata_record_level(const struct metadata_record *record);

#endif
