/* Decides when the per-log disk work of a log directory starts. One rule:
 *
 *     A task waits only for tasks of its own class, and for the task that is running on its log.
 *
 * Each class has a limit on its started tasks; the others wait here, in order, and hold no file.
 * Flushes have a thread for each started task. Opens and deletions, which are short, enter a work
 * queue a batch at a time. So a topic of thousands of partitions does not get ahead of a sync, a
 * truncation or a checkpoint that a client waits for.
 *
 * Background flushes and new logs yield to the rest of the broker. Their threads have a low
 * priority, and while records are being written they share an eighth of the cores. The pauses for
 * that lie before a task starts, so they hold up no other task.
 *
 * A log has one running task, because a flush writes files by their names, and because a failed
 * sync is reported only once: the next flush must not overtake that report.
 *
 * Everything here is called on the main loop. */
#ifndef BROKER_REPLICA_LOGDIR_SCHEDULER_H
#define BROKER_REPLICA_LOGDIR_SCHEDULER_H

#include "broker/replica/logdir/watchdog.h"

enum dir_task_class {
    DIR_TASK_URGENT_FLUSH,     /* a client, a setting or the journal waits for it */
    DIR_TASK_BACKGROUND_FLUSH, /* of a new, rolled, recovered or aged log */
    DIR_TASK_OPEN,             /* of a new log; job.h orders it with other logs of its name */
    DIR_TASK_DELETION,         /* on `queue` */
    DIR_TASK_CLASSES
};

enum {
    DIR_URGENT_FLUSHES_MAX = 32, /* the depth of a SATA disk's queue */
    DIR_BACKGROUND_FLUSHES_MAX = 4,
};

/* Embedded in its owner, which may free it in `op.done`. */
struct dir_task {
    struct disk_op_type op; /* with `done` and `is_awaited` */
    void *arg;
    /* Called right before it starts; may be NULL. False: the task is over, and may be freed. */
    bool (*begin)(void *arg);
    uint64_t unsynced_bytes; /* for disk_op_allow_for(); `begin` may set it */
    bool is_catch_up;        /* likewise */
    enum dir_task_class cls; /* set by the scheduler */
    /* Private. */
    struct list node;
    struct dir_scheduler *scheduler;
    uint32_t log_hash;
    int64_t cpu_us;
};

/* `log_name` is that of the partition's directory. `begin` may be called before this returns. */
void dir_task_add(struct broker_dir *dir, struct dir_task *task, enum dir_task_class cls,
                  const char *log_name);

/* These two are for a task that has not begun. */
void dir_task_cancel(struct dir_task *task);
void dir_task_make_urgent(struct dir_task *task);

/* Are there tasks of that class that have not begun? */
bool dir_has_waiting_tasks(const struct broker_dir *dir, enum dir_task_class cls);

void dir_scheduler_start(struct broker_dir *dir);

/* No background flush begins any more. This and the next two ignore a directory without a
 * scheduler. */
void dir_scheduler_hold_background(struct broker_dir *dir);

/* Completes all opens. Later ones go to `log_queue`. */
void dir_scheduler_end_opens(struct broker_dir *dir);

/* After `log_queue` was freed: completes all tasks, and frees `queue`. */
void dir_scheduler_stop(struct broker_dir *dir);

#endif
