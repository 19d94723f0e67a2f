/* What `craft migrate` and a controller share: the request Migrate, and the format of the copy.
 *
 *     WAITING --STORE, START--> COPIED --FINALIZE--> FINALIZED
 *        ^                       |  ^
 *        |             ROLL_BACK v  | RESUME
 *        +--------RESET------ ROLLING_BACK
 *
 * A waiting controller has no log and takes no part in the quorum. The other stages are records of
 * the log (metadata/way_back.h). FINALIZE, ROLL_BACK and RESUME go to the active controller; every
 * other action concerns only the controller that receives it. All can be repeated.
 *
 * ROLL_BACK and RESUME have a fencing token in Position. One with a lower token than an earlier
 * request cannot change the stage. */
#ifndef DAEMON_MIGRATION_H
#define DAEMON_MIGRATION_H

#include "metadata/way_back.h"
#include "raft/node/snapshot.h"

enum daemon_migrate_action {
    DAEMON_MIGRATE_DESCRIBE = 0,
    DAEMON_MIGRATE_STORE = 1, /* a part of the copy; the last one makes it durable */
    DAEMON_MIGRATE_START = 2, /* the log begins with the stored copy of that attempt */
    DAEMON_MIGRATE_FINALIZE = 3,
    DAEMON_MIGRATE_ROLL_BACK = 4,
    DAEMON_MIGRATE_RESET = 5, /* moves the log into retired.ATTEMPT, and waits again */
    DAEMON_MIGRATE_PROBE =
        6, /* checks that the other voters accept it; Size is the number of all */
    DAEMON_MIGRATE_RESUME = 7,

    /* Of a rolling migration (migrate/rolling/bridge.h), for the active controller. */
    DAEMON_MIGRATE_PROGRESS = 16, /* responds with what is known, even without ZooKeeper */
    DAEMON_MIGRATE_SYNC = 17,     /* responds when the log has caught up with ZooKeeper */
    DAEMON_MIGRATE_RESERVE =
        18, /* the next restart is that broker's; −1 only checks the way back */
    DAEMON_MIGRATE_TAKE_OVER = 19,
    DAEMON_MIGRATE_HAND_BACK = 20,
};

enum { DAEMON_PROBE_MS = 5000 };          /* for the responses of the other voters */
enum { DAEMON_COPY_BYTES_MAX = 1 << 30 }; /* ten million partitions */

/* Appends the image: its place in the log, then each record with its length. */
void daemon_copy_encode(const struct metadata_image *image, struct buf *out);

/* `out` borrows from `bytes` and the arena. False: they are truncated. */
bool daemon_copy_decode(struct slice bytes, struct arena *arena,
                        struct node_snapshot_contents *out);

/* Fills in what a node reports in DescribeBrokerStats about a migration. False: nothing. */
struct wire_condition;
bool daemon_migration_condition(const struct metadata_image *image, struct wire_condition *out);

#endif
