/* The groups' part of a restore. Reads the newest backup of each partition of __consumer_offsets,
 * truncates its offsets to the restored log ends, and writes it as the first object of the new
 * generation, from which that partition's coordinator loads it. */
#ifndef CONTROLLER_ARCHIVE_GROUPS_H
#define CONTROLLER_ARCHIVE_GROUPS_H

#include "controller/archive/task.h"
#include "controller/decide/restore.h"

struct archive_groups {
    struct archive_task task;     /* of the restore */
    struct decide_backup *backup; /* gets `groups` and `damaged_shards` */
    int32_t from_generation;      /* of the metadata backup */
    bool writes;                  /* false: only counts */
    archive_step *done;

    /* Private. */
    const struct metadata_topic *topic;
    struct remote_object source; /* of the current partition */
    bool has_source;
    bool damaged;
    int listings;
    int32_t found; /* groups in the source */
};

/* The caller has set the members above the private ones. */
void archive_groups_restore(struct archive_groups *g);

#endif
