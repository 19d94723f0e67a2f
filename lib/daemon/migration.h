/* What `craft migrate` and a controller share: the request Migrate, and the format of the copy.
 *
 *     WAITING --STORE, START--> COPIED --FINALIZE--> FINALIZED
 *        ^                        |
 *        +--RESET-- ROLLING_BACK <+ ROLL_BACK
 *
 * A waiting controller has no log and takes no part in the quorum. The other stages are records of
 * the log (metadata/way_back.h). FINALIZE and ROLL_BACK go to the active controller; every other
 * action concerns only the controller that receives it. All can be repeated. */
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
};

enum { DAEMON_COPY_BYTES_MAX = 1 << 30 }; /* ten million partitions */

/* Appends the image: its place in the log, then each record with its length. */
void daemon_copy_encode(const struct metadata_image *image, struct buf *out);

/* `out` borrows from `bytes` and the arena. False: they are truncated. */
bool daemon_copy_decode(struct slice bytes, struct arena *arena,
                        struct node_snapshot_contents *out);

#endif
