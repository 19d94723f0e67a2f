/* The steps of a task; see task.h. */
#include "controller/archive/task.h"

#include <stdlib.h>

#include "base/grow.h"

static void end(struct archive_task *task, enum err e, const char *why)
{
    struct arena arena = task->arena; /* `why` may be in it */
    list_remove(&task->node);
    objects_cancel(task->request);
    objects_cancel(task->probe.op);
    net_timer_stop(&task->timer);
    buf_fini(&task->body);
    arena_fini(&task->listed);
    task->ended(task, e, why);
    arena_fini(&arena);
}

void archive_task_finish(struct archive_task *task)
{
    end(task, ERR_NONE, NULL);
}

void archive_task_fail(struct archive_task *task, enum err e, const char *why)
{
    end(task, e, why);
}

static void resume(void *arg)
{
    struct archive_task *task = arg;
    task->busy = false;
    if (task->cancelled) {
        end(task, ERR_NOT_CONTROLLER, err_text(ERR_NOT_CONTROLLER));
    } else {
        task->next(task);
    }
}

void archive_task_start(struct archive_runner *runner, struct archive_task *task,
                        archive_step *first,
                        void (*ended)(struct archive_task *task, enum err e, const char *why))
{
    task->runner = runner;
    task->ended = ended;
    list_add_tail(&runner->tasks, &task->node);
    net_timer_init(&task->timer, runner->loop, resume, task);
    archive_sleep(task, 0, first);
}

void archive_tasks_cancel(struct archive_runner *runner)
{
    LIST_EACH(node, &runner->tasks)
    {
        struct archive_task *task = LIST_ENTRY(node, struct archive_task, node);
        task->cancelled = true;
        if (!task->busy) {
            resume(task);
        }
    }
}

void archive_sleep(struct archive_task *task, int64_t ms, archive_step *next)
{
    task->next = next;
    net_timer_set(&task->timer, ms);
}

static void run_work(void *arg)
{
    struct archive_task *task = arg;
    task->work(task);
}

void archive_work(struct archive_task *task, archive_step *work, archive_step *next)
{
    task->next = next;
    task->work = work;
    task->busy = true;
    net_work_on(task->runner->worker, run_work, resume, task);
}

/* ---- the metadata log ---- */

static void run_decide(struct controller_op *op, const struct decide_input *in,
                       struct decision *out)
{
    struct archive_task *task = container_of(op, struct archive_task, op);
    if (task->decide != NULL) {
        task->decide(task, in, out);
    }
}

static void on_decided(struct controller_op *op, enum err e)
{
    struct archive_task *task = container_of(op, struct archive_task, op);
    if (e != ERR_NONE) {
        end(task, e, err_text(e));
    } else {
        resume(task);
    }
}

void archive_submit(struct archive_task *task, enum metadata_event event, archive_decide *decide,
                    archive_step *next)
{
    task->next = next;
    task->decide = decide;
    task->busy = true;
    task->op = (struct controller_op){.decide = run_decide,
                                      .done = on_decided,
                                      .arena = &task->arena,
                                      .cause = metadata_cause_of(event, -1)};
    controller_submit(task->runner->controller, &task->op);
}

/* ---- the store ---- */

static void on_written(void *arg, struct objects_result *result)
{
    struct archive_task *task = arg;
    task->request = NULL;
    if (result->error != ERR_NONE) {
        end(task, result->error, result->why);
    } else {
        resume(task);
    }
}

void archive_put(struct archive_task *task, struct remote_key key, archive_step *next)
{
    task->next = next;
    task->request = objects_put(task->runner->store, key.text, &task->body, on_written, task);
}

void archive_delete(struct archive_task *task, const char *const *keys, size_t count,
                    archive_step *next)
{
    if (count == 0) {
        archive_sleep(task, 0, next);
        return;
    }
    task->next = next;
    task->request = objects_delete(task->runner->store, keys, count, on_written, task);
}

void archive_probe(struct archive_task *task, struct remote_key key, archive_step *next)
{
    task->next = next;
    task->probe = (struct objects_probe){.store = task->runner->store,
                                         .key = arena_str(&task->arena, slice_str(key.text)),
                                         .done = on_written,
                                         .arg = task};
    objects_probe_start(&task->probe);
}

static void on_read(void *arg, struct objects_result *result)
{
    struct archive_task *task = arg;
    enum err e = result->error;
    task->request = NULL;
    if (e != ERR_NONE && e != ERR_NOT_FOUND && e != ERR_CORRUPT) {
        end(task, e, result->why);
        return;
    }
    task->error = e;
    task->body = result->body;
    result->body = (struct buf){0};
    resume(task);
}

void archive_get(struct archive_task *task, struct remote_key key, uint64_t bytes,
                 archive_step *next)
{
    buf_fini(&task->body);
    task->next = next;
    task->request = objects_get(task->runner->store, key.text,
                                (struct objects_range){.length = bytes}, on_read, task);
}

static void on_listed(void *arg, struct objects_result *result)
{
    struct archive_task *task = arg;
    task->request = NULL;
    if (result->error != ERR_NONE) {
        end(task, result->error, result->why);
        return;
    }
    for (size_t i = 0; i < result->count; i++) {
        task->entries = GROW(&task->listed, task->entries, task->count);
        task->entries[task->count++] = (struct objects_entry){
            arena_str(&task->listed, slice_str(result->entries[i].key)), result->entries[i].size};
    }
    task->next_page = arena_str(&task->listed, slice_str(result->next_page));
    if (task->all_pages && task->next_page != NULL) {
        task->listing.page = task->next_page;
        task->request = objects_list(task->runner->store, &task->listing, on_listed, task);
    } else {
        resume(task);
    }
}

/* listing.page may be of the listing before. */
static void begin_listing(struct archive_task *task, struct objects_listing listing,
                          archive_step *next)
{
    task->next = next;
    task->request = objects_list(task->runner->store, &listing, on_listed, task);
    arena_fini(&task->listed);
    task->entries = NULL;
    task->count = 0;
    task->next_page = NULL;
    task->listing = (struct objects_listing){
        .prefix = arena_str(&task->listed, slice_str(listing.prefix)), .shallow = listing.shallow};
}

void archive_list(struct archive_task *task, struct remote_key prefix, bool shallow,
                  archive_step *next)
{
    task->all_pages = true;
    begin_listing(task, (struct objects_listing){.prefix = prefix.text, .shallow = shallow}, next);
}

void archive_list_page(struct archive_task *task, struct remote_key prefix, bool first,
                       archive_step *next)
{
    task->all_pages = false;
    begin_listing(
        task,
        (struct objects_listing){.prefix = prefix.text, .page = first ? NULL : task->next_page},
        next);
}

static int newest_first(const void *a, const void *b)
{
    return remote_archive_object_cmp(b, a);
}

static void on_found(struct archive_task *task)
{
    struct archive_objects found = {
        ARENA_ARRAY(&task->arena, task->count + 1, struct remote_archive_object), 0};
    for (size_t i = 0; i < task->count; i++) {
        struct remote_archive_object *next = &found.items[found.count];
        found.count +=
            remote_archive_key_parse(task->entries[i].key, next) && next->kind == task->kind;
    }
    qsort(found.items, found.count, sizeof *found.items, newest_first);
    task->found = found;
    task->generation = found.count == 0 ? 0 : found.items[0].generation;
    task->after_find(task);
}

void archive_find(struct archive_task *task, struct uuid archive, enum remote_archive_kind kind,
                  archive_step *next)
{
    task->kind = kind;
    task->after_find = next;
    archive_list(task, remote_archive_prefix(archive, kind), false, on_found);
}

struct slice archive_backup_name(const struct remote_archive_object *backup, struct arena *arena)
{
    struct remote_key key = remote_archive_key(backup);
    const char *name =
        key.text + strlen(remote_archive_prefix(backup->archive, REMOTE_BACKUP).text);
    return arena_dup(arena, slice_of(name, strcspn(name, ".")));
}
