/* A load: a restore drill. It copies the bucket as it is now to its client's disk, runs a new
 * cluster of one node in that client's process, restores the archive there, and compares what that
 * cluster serves with the ledger (G-RESTORE). The client may be killed at any step, and has one
 * drill.
 *
 *     topic=NAME     the topic that is read; it keeps all records, and the clocks are right
 *     back=N         the backup is up to so many before the newest
 *     lose=SUFFIX    the copy lacks the objects whose keys end so, or percent=N of them
 *     fresh=MS       offsets that were committed so long before the stated time must come back
 *
 * Private to restore.c, which drives it, and restore_check.c. */
#ifndef TESTS_SIM_CLUSTER_RESTORE_H
#define TESTS_SIM_CLUSTER_RESTORE_H

#include "tests/sim/cluster/load.h"
#include "tests/sim/cluster/record.h"

/* What a restored cluster has promised, and what it serves. */
struct sim_restored {
    struct sim_world *world;
    const struct wire_restore_archive_response *plan;
    const struct wire_restore_archive_response_topics *topic; /* in the plan */
    struct map records;                                       /* by value */
};

/* A record that a reader of committed records has got. */
void sim_restored_note(struct sim_restored *restored, int32_t partition, int64_t producer_id,
                       const struct wire_record *record);

/* When all partitions are read. */
void sim_restored_check_records(const struct sim_restored *restored);

/* For a `txn` load, with the metadata of its group's restored offset. */
void sim_restored_check_txns(const struct sim_restored *restored, const struct sim_load *load,
                             struct slice metadata, int64_t fresh_ms);

#endif
