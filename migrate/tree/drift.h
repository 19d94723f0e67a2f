/* Settings, users and ACLs that were changed in ZooKeeper after the copy, where craft does not see
 * them. Apache Kafka's tools leave a notification for the brokers with each change, also with a
 * deletion, and no broker is there to remove it. */
#ifndef MIGRATE_TREE_DRIFT_H
#define MIGRATE_TREE_DRIFT_H

#include "metadata/image/image.h"
#include "migrate/tree/change.h"
#include "migrate/tree/findings.h"

/* The transaction that created the guard. A rolling migration records it, since its controllers
 * create a deleted guard again. 0: it is unknown, as after a copy of the znodes. */
int64_t migrate_drift_start(const struct migrate_tree *tree, const struct metadata_image *quorum);
struct metadata_record migrate_drift_start_record(int64_t zxid, struct arena *arena);

struct migrate_drift {
    const struct migrate_tree *notifications;
    int64_t since_zxid;
    const struct metadata_image *quorum;
    const struct migrate_changes *back; /* from migrate_back_settings() */
    struct arena *arena;
    /* The result, in `arena`: a record for each announced znode that the quorum agrees with. Once
     * it is in the log, that znode's notifications no longer count until there is a new one. */
    struct metadata_record *repeated;
    size_t repeated_count;
};

/* Adds a MIGRATE_STOP, about its path, for each znode that a notification after the transaction
 * `since_zxid` names, and in which the quorum differs. */
void migrate_find_drift(struct migrate_drift *drift, struct migrate_findings *findings);

#endif
