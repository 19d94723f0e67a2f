/* A chain of asynchronous steps. Each step below returns at once and later calls `next`; a step
 * that fails ends the task instead. A task has one step under way at a time, and is embedded in the
 * state of its job. */
#ifndef CONTROLLER_ARCHIVE_TASK_H
#define CONTROLLER_ARCHIVE_TASK_H

#include "controller/controller.h"
#include "net/net.h"
#include "objects/objects.h"
#include "remote/remote.h"

struct archive_task;

typedef void archive_step(struct archive_task *task);
typedef void archive_decide(struct archive_task *task, const struct decide_input *in,
                            struct decision *out);

/* What the tasks of one controller share. */
struct archive_runner {
    struct net_loop *loop;
    struct controller *controller;
    struct objects *store;
    struct net_work_queue *worker; /* one thread */
    struct list tasks;
};

struct archive_objects {
    struct remote_archive_object *items;
    size_t count;
};

struct archive_task {
    struct arena arena; /* freed after `ended` */

    /* Results of the last step. */
    enum err error; /* get: ERR_NOT_FOUND and ERR_CORRUPT do not end the task */
    struct buf body;
    struct objects_entry *entries; /* valid until the next listing */
    size_t count;
    const char *next_page;
    struct archive_objects found; /* newest first; in the task's arena */
    int32_t generation;           /* the highest of those; 0: there is none */

    /* Private. */
    struct archive_runner *runner;
    struct list node;
    void (*ended)(struct archive_task *task, enum err e, const char *why);
    archive_step *next;
    archive_step *work;
    archive_step *after_find;
    enum remote_archive_kind kind; /* that is to be found */
    archive_decide *decide;
    struct objects_op *request;
    struct objects_probe probe;
    struct objects_listing listing;
    struct arena listed;
    struct controller_op op;
    struct net_timer timer;
    bool all_pages;
    bool busy; /* with a step that cannot be cancelled */
    bool cancelled;
};

/* `first` runs in the next loop iteration. `ended` is called once, and may free the task. */
void archive_task_start(struct archive_runner *runner, struct archive_task *task,
                        archive_step *first,
                        void (*ended)(struct archive_task *task, enum err e, const char *why));

void archive_task_finish(struct archive_task *task);
void archive_task_fail(struct archive_task *task, enum err e, const char *why);

/* Every task ends with ERR_NOT_CONTROLLER, now or when its busy step is over. */
void archive_tasks_cancel(struct archive_runner *runner);

/* ---- steps ---- */

void archive_sleep(struct archive_task *task, int64_t ms, archive_step *next);

/* `work` runs on the worker thread. */
void archive_work(struct archive_task *task, archive_step *work, archive_step *next);

/* `next` runs when the records are committed or, without records, when the quorum has confirmed
 * that this controller is still the leader. `decide` may be NULL. */
void archive_submit(struct archive_task *task, enum metadata_event event, archive_decide *decide,
                    archive_step *next);

/* Uploads task->body. */
void archive_put(struct archive_task *task, struct remote_key key, archive_step *next);

/* Downloads the first `bytes` bytes (0: all) to task->body. */
void archive_get(struct archive_task *task, struct remote_key key, uint64_t bytes,
                 archive_step *next);

/* At most OBJECTS_KEYS_MAX keys; there may be none. */
void archive_delete(struct archive_task *task, const char *const *keys, size_t count,
                    archive_step *next);

/* Writes, reads and deletes an object. */
void archive_probe(struct archive_task *task, struct remote_key key, archive_step *next);

/* All pages of a listing. */
void archive_list(struct archive_task *task, struct remote_key prefix, bool shallow,
                  archive_step *next);

/* One page of a deep listing: the first, or the one after the last call's. */
void archive_list_page(struct archive_task *task, struct remote_key prefix, bool first,
                       archive_step *next);

/* The claims or the backups of an archive, to task->found and task->generation. */
void archive_find(struct archive_task *task, struct uuid archive, enum remote_archive_kind kind,
                  archive_step *next);

/* What an operator calls a backup. */
struct slice archive_backup_name(const struct remote_archive_object *backup, struct arena *arena);

#endif
