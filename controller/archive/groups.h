/* The groups' part of a restore. For each partition of __consumer_offsets it chooses a backup of
 * the offsets, limits them to the restored logs, and writes them as the first object of the new
 * generation, from which that partition's coordinator loads them.
 *
 * An offset says that work is done, and the results of that work may be records. So the offsets are
 * from no later than the time up to which all records come back. An offset that was first committed
 * after that time becomes the log start: without one, its consumer might begin at the end. */
#ifndef CONTROLLER_ARCHIVE_GROUPS_H
#define CONTROLLER_ARCHIVE_GROUPS_H

#include "controller/archive/task.h"
#include "controller/decide/restore.h"

/* The backups of offsets in the task's last listing, which is of one partition; newest first. */
struct archive_offsets {
    struct remote_object *items;
    size_t count;
};
struct archive_offsets archive_listed_offsets(const struct archive_task *task, struct arena *arena);

/* The lists that are read of a shard: the newest, the one that was newest when the metadata were
 * backed up (a topic or group may have been deleted since), and the one whose offsets count. */
enum { ARCHIVE_LIST_NEWEST, ARCHIVE_LIST_OF_BACKUP, ARCHIVE_LIST_CHOSEN, ARCHIVE_LISTS };

struct archive_groups {
    struct archive_task task;     /* of the restore */
    struct decide_backup *backup; /* gets `offsets` */
    int64_t until_ms;             /* at least 0 */
    int64_t margin_ms;            /* remote_clock_margin_ms() */
    bool writes;                  /* false: only counts */
    archive_step *done;

    /* Private. */
    struct remote_partition partition;
    int32_t partition_count;
    int listings;
    struct archive_shard {
        struct arena arena;
        struct archive_offsets untried;
        struct slice lists[ARCHIVE_LISTS];
        int found; /* so many of them are read */
        bool damaged;
    } shard;
};

/* The caller has set the members above the private ones. */
void archive_groups_restore(struct archive_groups *g);

/* When the task has ended. */
void archive_groups_fini(struct archive_groups *g);

#endif
