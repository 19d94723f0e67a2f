/* Work on a replica's log that takes as long as its disk likes.
 *
 * Nothing on the loop waits for a disk: logs are opened and cut by jobs, on threads of their log
 * directory. A replica is
 *
 *     OPENING ──▶ SERVING ◀──▶ CUTTING
 *
 * and has its log and what it knows of producers only while it is serving. A job takes both away,
 * and what else it must know as a copy; the thread looks at nothing that belongs to the loop. Its
 * completion, on the loop, gives them back.
 *
 * - Requests get NOT_LEADER_OR_FOLLOWER meanwhile, which clients repeat. Nothing is fetched.
 * - Metadata that come meanwhile are not applied; when the log is back, the newest are
 *   (log_ready() in replicas.c).
 * - A replica that is deleted leaves its job behind, which then removes the log. No other log of
 *   that name is opened before.
 * - A directory that fails leaves the job behind, too: then the files are left alone.
 * - What was cut, or was there before, may come back with a power cut as long as the checkpoints
 *   say that it was durable. So the job ends when they have been written: once for all that wait.
 *
 * In a simulation the threads are simulated, and all this happens in one order. */
#ifndef BROKER_REPLICA_LOG_JOB_H
#define BROKER_REPLICA_LOG_JOB_H

#include "broker/replica/copies.h"
#include "broker/replica/log/journal.h"
#include "broker/replica/logdir/scheduler.h"
#include "broker/replica/replicas_private.h"

/* replica_job_delete() or replica_job_set_aside(). */
typedef void replica_dispose_fn(struct broker_dir *dir, struct store_log *take_log);

/* The first member of what a kind of job needs besides. */
struct replica_job {
    struct replica_op op; /* in the replica's queue */
    struct list node;     /* in the broker's list */
    struct name_use use;  /* while it waits for its name, or has no replica */
    struct broker *broker;
    struct broker_dir *dir;
    struct store_dir_text name;  /* of the partition's directory */
    struct replica *replica;     /* NULL: gone meanwhile */
    replica_dispose_fn *dispose; /* then gets the log; NULL: the files are left alone */
    bool running;                /* a thread has it */
    bool may_skip;               /* when the broker stops */
    bool outdated;               /* the settings have changed meanwhile */
    int64_t recovery_point;      /* of the log as it was taken, or as it is after the work */
    int64_t now_ms;
    struct replicas_checkpoint_wait written;
    struct broker_journal_wait journal_wait; /* counts as running */
    struct dir_task task;                    /* so does its wait */

    /* The thread's while it is running. */
    struct store_log *log; /* NULL: there is none */
    struct producers producers;
    enum err result;
    bool skipped;

    /* On the loop, when no other log of that name is left and a thread gets it; may be NULL. */
    void (*begin)(struct replica_job *job);
    void (*work)(struct replica_job *job); /* on a thread */
    void (*done)(struct replica_job *job); /* on the loop, if the replica is still there */
    void (*free)(struct replica_job *job); /* what it needed besides, and itself */
};

/* Queues the job of a replica that has none. At its turn it takes the log, if there is one, and the
 * work is done as soon as no other job is on a log of that name. Before its turn it may be
 * cancelled, and is then only freed. */
void replica_job_start(struct replica *r, struct replica_job *job);

/* For `done`: has the work done once more. */
void replica_job_again(struct replica_job *job);

/* For `done`: the replica has the log again and goes on, when the checkpoints no longer promise
 * more than there is. Frees the job. */
void replica_job_finish(struct replica_job *job);

/* For `done`: the replica has its log again, if there is one, and that is all. Frees the job. */
void replica_job_give_back(struct replica_job *job);

/* The replica goes, or its directory has failed (`dispose` is NULL); its queue was cancelled. */
void replica_job_leave(struct replica *r, replica_dispose_fn *dispose);

/* The log of a replica without a job is removed: its directory is renamed by a thread, and emptied
 * after log.segment.delete.delay.ms. */
void replica_job_delete(struct broker_dir *dir, struct store_log *take_log);

/* The same for one whose place a log in `successor` has taken: that one's name is durable first,
 * and the job is left until the old name is gone for good, even from a disk without room for
 * another. */
void replica_job_retire(struct broker_dir *dir, struct store_log *take_log,
                        const struct broker_dir *successor);

/* Like replica_job_delete(), but the directory is renamed as stray and is never removed. */
void replica_job_set_aside(struct broker_dir *dir, struct store_log *take_log);

/* For a replica whose log has lacked the space to open. Call it after replica_job_leave(). */
void replica_job_delete_unopened(const struct replica *r);

/* For a copy that was never opened: it is retired and removed at once if it is redundant, and
 * otherwise renamed as stray. */
void replica_job_discard(const struct log_copy *copy, const struct broker_dir *successor);

/* Is a log that no replica has any more still in the directory under that name? */
bool replica_job_is_left(const struct broker_dir *dir, const char *name);

/* Those that waited for that name try again. */
void replica_jobs_wake(const struct broker_dir *dir, const char *name);

/* The broker ends: waits for the threads. Afterwards every replica has its log, or none. */
void replica_jobs_end(struct broker *broker);

#endif
