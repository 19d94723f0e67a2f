/* Task lists and the mailbox. */
#include "net/loop/task.h"

#include "base/mem.h"

enum {
    TASKS_KEPT = 1024 /* a list that once was longer gives its memory back */
};

void task_list_add(struct task_list *list, struct task task)
{
    MEM_GROW(list->tasks, list->len, list->cap);
    list->tasks[list->len++] = task;
}

void task_list_fini(struct task_list *list)
{
    mem_free(list->tasks);
    *list = (struct task_list){0};
}

static void clear(struct task_list *list)
{
    list->len = 0;
    if (list->cap > TASKS_KEPT) {
        task_list_fini(list);
    }
}

static void run_all(struct task_list *list)
{
    for (size_t i = 0; i < list->len; i++) {
        list->tasks[i].fn(list->tasks[i].arg);
    }
    clear(list);
}

bool task_list_run(struct task_list *list, struct task_list *spare)
{
    ASSERT(spare->len == 0);
    if (list->len == 0) {
        return false;
    }
    struct task_list now = *list;
    *list = *spare;
    *spare = now;
    run_all(spare);
    return true;
}

void task_nothing(void *arg)
{
    (void)arg;
}

void task_list_forget(struct task_list *list, net_fn *fn, void *arg)
{
    for (size_t i = 0; i < list->len; i++) {
        if (list->tasks[i].fn == fn && list->tasks[i].arg == arg) {
            list->tasks[i].fn = task_nothing;
        }
    }
}

bool task_list_run_duties(struct task_list *list)
{
    struct task_list now = *list;
    *list = (struct task_list){0};
    for (size_t i = 0; i < now.len; i++) {
        if (now.tasks[i].duty) {
            now.tasks[i].fn(now.tasks[i].arg);
        }
    }
    bool any = now.len > 0;
    task_list_fini(&now);
    return any;
}

void mailbox_init(struct mailbox *box, struct os_poll *poll)
{
    *box = (struct mailbox){.poll = poll};
    pthread_mutex_init(&box->lock, NULL);
    pthread_rwlock_init(&box->waking, NULL);
}

void mailbox_fini(struct mailbox *box)
{
    pthread_rwlock_wrlock(&box->waking);
    pthread_rwlock_unlock(&box->waking);
    pthread_rwlock_destroy(&box->waking);
    pthread_mutex_destroy(&box->lock);
    task_list_fini(&box->line);
    task_list_fini(&box->front);
    task_list_fini(&box->tasks);
    task_list_fini(&box->taken);
}

static void post(struct mailbox *box, struct task_list *list, struct task task)
{
    pthread_mutex_lock(&box->lock);
    task_list_add(list, task);
    if (!box->sleeping) {
        pthread_mutex_unlock(&box->lock);
        return;
    }
    box->sleeping = false;
    pthread_rwlock_rdlock(&box->waking);
    pthread_mutex_unlock(&box->lock); /* who wakes finds it free */
    os_poll_wake(box->poll);
    pthread_rwlock_unlock(&box->waking);
}

void mailbox_post(struct mailbox *box, struct task task)
{
    post(box, &box->tasks, task);
}

void mailbox_line_up(struct mailbox *box, struct task task)
{
    ASSERT(task.duty);
    post(box, &box->line, task);
}

bool mailbox_sleep(struct mailbox *box)
{
    pthread_mutex_lock(&box->lock);
    box->sleeping = box->tasks.len == 0 && box->line.len == 0 && box->front_at == box->front.len;
    bool sleeping = box->sleeping;
    pthread_mutex_unlock(&box->lock);
    return sleeping;
}

static struct task_list take_all(struct mailbox *box)
{
    pthread_mutex_lock(&box->lock);
    box->sleeping = false;
    struct task_list now = box->tasks;
    box->tasks = box->taken;
    box->taken = (struct task_list){0};
    pthread_mutex_unlock(&box->lock);
    return now;
}

void mailbox_run(struct mailbox *box)
{
    struct task_list now = take_all(box);
    run_all(&now);
    task_list_fini(&box->taken); /* of a run within this one */
    box->taken = now;
}

bool mailbox_run_next(struct mailbox *box)
{
    if (box->front_at == box->front.len) {
        struct task_list used = box->front;
        clear(&used);
        pthread_mutex_lock(&box->lock);
        box->front = box->line;
        box->line = used;
        pthread_mutex_unlock(&box->lock);
        box->front_at = 0;
    }
    if (box->front.len == 0) {
        return false;
    }
    struct task task = box->front.tasks[box->front_at++];
    task.fn(task.arg);
    return true;
}

void mailbox_run_duties(struct mailbox *box)
{
    while (mailbox_run_next(box)) {
    }
    struct task_list now = take_all(box);
    task_list_run_duties(&now);
}
