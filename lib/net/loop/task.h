/* Lists of tasks, and a mailbox of tasks that any thread can fill. Private to net/. */
#ifndef NET_LOOP_TASK_H
#define NET_LOOP_TASK_H

#include <pthread.h>

#include "net/loop/loop.h"
#include "net/os/os.h"

struct task {
    net_fn *fn;
    void *arg;
    bool duty; /* net/'s own: it must run even when the loop is freed */
};

struct task_list {
    struct task *tasks;
    size_t len;
    size_t cap;
};

void task_list_add(struct task_list *list, struct task task);

/* Runs what `list` holds now in order; what the tasks add is left for the next time. `spare` is an
 * empty list whose memory is used in turn with the list's; meanwhile it holds what is being run.
 * True if something was run. */
bool task_list_run(struct task_list *list, struct task_list *spare);

/* Takes out the tasks that would call fn(arg). */
void task_list_forget(struct task_list *list, net_fn *fn, void *arg);

/* Runs the duties and drops the other tasks; false if there was none of either. */
bool task_list_run_duties(struct task_list *list);

void task_list_fini(struct task_list *list);

/* Tasks from any thread. The owner says when it goes to sleep, so that only a post to a sleeping
 * owner costs a system call.
 *
 * What comes from clients stands in a line of its own, of which a little is run at a time: however
 * long that is, nothing else waits for its end. */
struct mailbox {
    pthread_mutex_t lock;
    struct task_list tasks;  /* under `lock` */
    struct task_list line;   /* under `lock` */
    bool sleeping;           /* under `lock` */
    pthread_rwlock_t waking; /* read by those who wake the owner: the mailbox must stay so long */
    struct os_poll *poll;    /* woken when a sleeping owner gets a task */
    struct task_list taken;  /* the owner's */
    struct task_list front;  /* the owner's: of the line, from `front_at` on */
    size_t front_at;
};

void mailbox_init(struct mailbox *box, struct os_poll *poll);

/* Tasks that have not run are dropped. */
void mailbox_fini(struct mailbox *box);

/* Any thread. Tasks keep their order, and so do those of the line, which must be duties. */
void mailbox_post(struct mailbox *box, struct task task);
void mailbox_line_up(struct mailbox *box, struct task task);

/* False if there are tasks; else whoever posts from now on wakes the owner. */
bool mailbox_sleep(struct mailbox *box);

/* Runs all tasks posted so far. */
void mailbox_run(struct mailbox *box);

/* Runs the first of the line; false: it is empty. */
bool mailbox_run_next(struct mailbox *box);

/* Runs the duties and drops the other tasks. */
void mailbox_run_duties(struct mailbox *box);

void task_nothing(void *arg);

#endif
