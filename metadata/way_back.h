/* What the metadata say about a cluster that was copied from ZooKeeper and may be given back. */
#ifndef METADATA_WAY_BACK_H
#define METADATA_WAY_BACK_H

#include "base/arena.h"
#include "metadata/image/image.h"

/* Are the features still off that no release on ZooKeeper can read? A copy begins so, and raising
 * one of them gives up the way back. */
bool metadata_way_back_is_open(const struct metadata_image *image);
bool metadata_feature_ends_way_back(struct slice name);

/* May Apache Kafka, on ZooKeeper or on KRaft, still open the brokers' logs? */
bool metadata_can_return_to_kafka(const struct metadata_image *image);

/* Has a migration off ZooKeeper begun, and not been finalized? `craft migrate copy` records
 * neither in the log. */
bool metadata_awaits_finalize(const struct metadata_image *image);

/* A feature that the guarantees assume and that is below a new cluster's level, or NULL. */
const char *metadata_feature_kept_back(const struct metadata_image *image);

/* Has the broker not served its replica since the copy? The copy marks every replica's directory as
 * MIGRATING (KIP-858); a broker assigns the real one when it is unfenced for the first time. */
bool metadata_replica_is_migrating(const struct metadata_image *image,
                                   const struct metadata_partition *partition, int32_t broker_id);

/* The broker that led the partition on ZooKeeper, while the partition has had no leader since and
 * that broker is in the ISR; else METADATA_NO_LEADER. `craft migrate run` stops all brokers at
 * once, so only that one is sure to have the records that were written with acks=1. */
int32_t metadata_leader_before_copy(const struct metadata_image *image,
                                    const struct metadata_partition *partition);

/* ---- the stage of a migration ---- */

/* The numbers are those of the response Migrate. */
enum metadata_stage {
    METADATA_STAGE_NONE = 0, /* the log began in another way */
    METADATA_STAGE_COPIED = 1,
    METADATA_STAGE_ROLLING_BACK = 2, /* the controllers refuse every change */
    METADATA_STAGE_FINALIZED = 3,
    METADATA_STAGE_WAITING = 4, /* of a controller without a log; never stored */

    /* A rolling migration (migrate/rolling/bridge.h) has these, and then FINALIZED. */
    METADATA_STAGE_FOLLOWING = 5,
    METADATA_STAGE_TAKING_OVER = 6,
    METADATA_STAGE_TAKEN_OVER = 7,
    METADATA_STAGE_HANDING_BACK = 8,
    METADATA_STAGE_HANDED_BACK = 9,
};

const char *metadata_stage_name(enum metadata_stage stage); /* NULL: it is never stored */
enum metadata_stage metadata_migration_stage(const struct metadata_image *image);
const char *metadata_migration_stage_name(const struct metadata_image *image); /* NULL: none */
struct slice metadata_migration_attempt(const struct metadata_image *image);   /* null: none */

/* Both are stored as settings of the resource type METADATA_CONFIG_MIGRATION. */
struct metadata_record metadata_stage_record(enum metadata_stage stage);
struct metadata_record metadata_attempt_record(struct slice attempt);

/* The highest fencing token of a rollback or its cancellation (daemon/migration.h), or 0. */
int64_t metadata_migration_token(const struct metadata_image *image);
struct metadata_record metadata_migration_token_record(int64_t token, struct arena *arena);

/* ---- a rolling migration ---- */

/* One has begun, and is not finalized. */
bool metadata_is_rolling(const struct metadata_image *image);

/* The quorum decides nothing: ZooKeeper has the truth, or is about to get it. */
bool metadata_follows_zookeeper(const struct metadata_image *image);

/* The broker last ran as Apache Kafka on ZooKeeper. */
bool metadata_broker_is_on_zookeeper(const struct metadata_image *image, int32_t broker_id);

/* The broker that is Apache Kafka's controller. */
enum { METADATA_NO_CONTROLLER = -1, METADATA_NOT_COPIED = -2 /* ZooKeeper was never read */ };
int32_t metadata_kafka_controller(const struct metadata_image *image);
struct metadata_record metadata_kafka_controller_record(int32_t broker_id, struct arena *arena);

/* /controller_epoch as the takeover has left it; −1: there was none. */
int32_t metadata_guard_epoch(const struct metadata_image *image);
struct metadata_record metadata_guard_epoch_record(int32_t epoch, struct arena *arena);

/* The ids of topics are craft's own, because ZooKeeper has none. */
bool metadata_has_private_topic_ids(const struct metadata_image *image);
struct metadata_record metadata_private_topic_ids_record(void);

/* Kafka's controller is to delete the topic, which it completes only when all its brokers run. */
bool metadata_topic_is_being_deleted(const struct metadata_image *image, struct uuid id);
struct metadata_record metadata_topic_deletion_record(struct uuid id, bool is_being_deleted,
                                                      struct arena *arena);

#endif
