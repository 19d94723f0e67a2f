/* The assignor `sticky`; see assign.h. */
#include "broker/group/streams/assign.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/heap.h"

/* The load of a process is its tasks per member, in these fractions. */
enum { LOAD_UNIT = 1 << 20 };

struct process {
    struct heap_item by_load;
    struct heap members;
    int64_t tasks;
};

struct member {
    struct heap_item by_tasks; /* its key is the count of its tasks, in all roles */
    struct process *process;
    struct streams_assignee *assignee;
};

/* How well a member is prepared for a task, the best last. */
enum readiness { HAS_FILES, WAS_STANDBY, WAS_ACTIVE };

struct candidate {
    struct member *member;
    enum readiness readiness;
    int64_t offset; /* the sum of its changelog offsets; -1: not reported */
};

struct task {
    const struct streams_subtopology *sub;
    int32_t partition;
    struct candidate *candidates;
    size_t candidates_count;
    struct process **holders; /* of the active task, then of its standbys */
    size_t holders_count;
};

struct assignor {
    const struct streams_assign *job;
    struct arena arena;
    struct member *members;
    struct map processes; /* by id */
    struct heap by_load;  /* of processes */
    struct task *tasks;   /* by subtopology, then partition */
    size_t tasks_count;
    size_t *first_task; /* by index of subtopology */
    /* The quota: every member may have `share` tasks, and `extra` more members may have one more.
     */
    int64_t share;
    int64_t extra;
};

/* ---- loads and quotas ---- */

static void set_quota(struct assignor *a, size_t copies)
{
    a->share = (int64_t)(copies / a->job->members_count);
    a->extra = (int64_t)(copies % a->job->members_count);
    for (size_t i = 0; i < a->job->members_count; i++) {
        a->extra -= a->members[i].by_tasks.key > a->share;
    }
}

static bool is_under_quota(const struct assignor *a, const struct member *m)
{
    return m->by_tasks.key < a->share + (a->extra > 0);
}

static bool holds(const struct task *t, const struct process *p)
{
    for (size_t i = 0; i < t->holders_count; i++) {
        if (t->holders[i] == p) {
            return true;
        }
    }
    return false;
}

static void rekey(struct heap *heap, struct heap_item *item, int64_t key)
{
    heap_remove(heap, item);
    item->key = key;
    heap_add(heap, item);
}

/* The first copy of a task is the active one. */
static void give(struct assignor *a, struct task *t, struct member *m)
{
    struct process *p = m->process;
    enum streams_role role = t->holders_count == 0 ? STREAMS_ACTIVE : STREAMS_STANDBY;
    streams_tasks_add(&m->assignee->target,
                      (struct streams_task){role, t->sub->sent->subtopology_id, t->partition, 0});
    t->holders = GROW(&a->arena, t->holders, t->holders_count);
    t->holders[t->holders_count++] = p;
    a->extra -= m->by_tasks.key == a->share;
    rekey(&p->members, &m->by_tasks, m->by_tasks.key + 1);
    rekey(&a->by_load, &p->by_load, ++p->tasks * LOAD_UNIT / (int64_t)p->members.len);
}

static struct process *least_loaded_process(const struct assignor *a)
{
    return container_of(heap_first(&a->by_load), struct process, by_load);
}

static struct member *least_loaded_member(const struct process *p)
{
    return container_of(heap_first(&p->members), struct member, by_tasks);
}

/* ---- the input ---- */

static void add_members(struct assignor *a)
{
    a->members = ARENA_ARRAY(&a->arena, a->job->members_count, struct member);
    for (size_t i = 0; i < a->job->members_count; i++) {
        struct streams_assignee *assignee = &a->job->members[i];
        struct process *p = map_get(&a->processes, assignee->process_id);
        if (p == NULL) {
            p = ARENA_NEW(&a->arena, struct process);
            map_put(&a->processes, assignee->process_id, p);
            heap_add(&a->by_load, &p->by_load);
        }
        a->members[i] = (struct member){.process = p, .assignee = assignee};
        heap_add(&p->members, &a->members[i].by_tasks);
    }
}

static void add_tasks(struct assignor *a)
{
    const struct streams_topology *topology = a->job->topology;
    a->first_task = ARENA_ARRAY(&a->arena, topology->subtopologies_count, size_t);
    for (size_t i = 0; i < topology->subtopologies_count; i++) {
        a->first_task[i] = a->tasks_count;
        a->tasks_count += (size_t)a->job->tasks[i];
    }
    a->tasks = ARENA_ARRAY(&a->arena, a->tasks_count, struct task);
    for (size_t i = 0; i < topology->subtopologies_count; i++) {
        for (int32_t p = 0; p < a->job->tasks[i]; p++) {
            a->tasks[a->first_task[i] + (size_t)p] =
                (struct task){.sub = &topology->subtopologies[i], .partition = p};
        }
    }
}

/* The member's entry among the candidates of a task; NULL: there is no such task. */
static struct candidate *candidate_for(struct assignor *a, struct member *m, struct slice id,
                                       int32_t partition)
{
    const struct streams_subtopology *sub = map_get(&a->job->topology->by_id, id);
    if (sub == NULL || partition < 0 || partition >= a->job->tasks[sub->index]) {
        return NULL;
    }
    struct task *t = &a->tasks[a->first_task[sub->index] + (size_t)partition];
    if (t->candidates_count == 0 || t->candidates[t->candidates_count - 1].member != m) {
        t->candidates = GROW(&a->arena, t->candidates, t->candidates_count);
        t->candidates[t->candidates_count++] = (struct candidate){m, HAS_FILES, -1};
    }
    return &t->candidates[t->candidates_count - 1];
}

static void add_candidacies(struct assignor *a, struct member *m)
{
    const struct streams_assignee *from = m->assignee;
    for (size_t i = 0; i < from->previous->count; i++) {
        const struct streams_task *task = &from->previous->at[i];
        struct candidate *c = candidate_for(a, m, task->subtopology, task->partition);
        if (c != NULL) {
            c->readiness = task->role == STREAMS_ACTIVE ? WAS_ACTIVE : WAS_STANDBY;
        }
    }
    for (size_t i = 0; i < from->offsets_count; i++) {
        const struct wire_streams_task_offset *o = &from->offsets[i];
        struct candidate *c = candidate_for(a, m, o->subtopology_id, o->partition);
        if (c != NULL) {
            c->offset = o->offset;
        }
    }
}

/* ---- the choice ---- */

static bool is_better(const struct candidate *x, const struct candidate *y)
{
    int64_t x_load = x->member->process->by_load.key;
    int64_t y_load = y->member->process->by_load.key;
    if (x->readiness != y->readiness) {
        return x->readiness > y->readiness;
    }
    return x_load != y_load ? x_load < y_load : x->offset > y->offset;
}

/* Gives a copy to the best candidate that may take it and is at least this ready. */
static bool give_to_candidate(struct assignor *a, struct task *t, enum readiness least)
{
    const struct candidate *best = NULL;
    for (size_t i = 0; i < t->candidates_count; i++) {
        const struct candidate *c = &t->candidates[i];
        if (c->readiness >= least && is_under_quota(a, c->member) &&
            !holds(t, c->member->process) && (best == NULL || is_better(c, best))) {
            best = c;
        }
    }
    if (best != NULL) {
        give(a, t, best->member);
    }
    return best != NULL;
}

/* A member that must shed tasks then loses some of each subtopology, not all of one. */
static int by_partition(const void *a, const void *b)
{
    const struct task *x = *(struct task *const *)a;
    const struct task *y = *(struct task *const *)b;
    if (x->partition != y->partition) {
        return x->partition < y->partition ? -1 : 1;
    }
    return x->sub->index < y->sub->index ? -1 : x->sub->index > y->sub->index;
}

static size_t copies_wanted(const struct task *t, size_t standbys)
{
    return 1 + (t->sub->sent->state_changelog_topics_count > 0 ? standbys : 0);
}

/* Gives out copies to candidates: all that the readiest take, then the next kind. */
static void keep_state(struct assignor *a, size_t standbys)
{
    struct task **order = ARENA_ARRAY(&a->arena, a->tasks_count, struct task *);
    for (size_t i = 0; i < a->tasks_count; i++) {
        order[i] = &a->tasks[i];
    }
    qsort((void *)order, a->tasks_count, sizeof(struct task *), by_partition);
    static const enum readiness kinds[] = {WAS_ACTIVE, WAS_STANDBY, HAS_FILES};
    for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
        for (size_t i = 0; i < a->tasks_count; i++) {
            struct task *t = order[i];
            bool given = true;
            while (given && t->holders_count < copies_wanted(t, standbys)) {
                given = give_to_candidate(a, t, kinds[k]);
            }
        }
    }
}

/* Every member that is under the quota stays in reach: full processes leave the heap until all
 * active tasks are placed. */
static void spread_active(struct assignor *a)
{
    for (size_t i = 0; i < a->tasks_count; i++) {
        while (a->tasks[i].holders_count == 0) {
            struct process *p = least_loaded_process(a);
            if (is_under_quota(a, least_loaded_member(p))) {
                give(a, &a->tasks[i], least_loaded_member(p));
            } else {
                heap_remove(&a->by_load, &p->by_load);
            }
        }
    }
    size_t at = 0;
    for (struct process *p; (p = map_next(&a->processes, &at)) != NULL;) {
        if (!heap_has(&p->by_load)) {
            heap_add(&a->by_load, &p->by_load);
        }
    }
}

/* The quota does not bind here: the only process that lacks the task may be full. */
static void spread_standby(struct assignor *a, struct task *t)
{
    for (size_t i = 0; i < t->holders_count; i++) {
        heap_remove(&a->by_load, &t->holders[i]->by_load);
    }
    struct member *m = least_loaded_member(least_loaded_process(a));
    for (size_t i = 0; i < t->holders_count; i++) {
        heap_add(&a->by_load, &t->holders[i]->by_load);
    }
    give(a, t, m);
}

static void assign_standbys(struct assignor *a)
{
    size_t standbys = min_size((size_t)a->job->standbys, a->processes.count - 1);
    size_t copies = 0;
    for (size_t i = 0; i < a->tasks_count; i++) {
        copies += copies_wanted(&a->tasks[i], standbys);
    }
    set_quota(a, copies);
    keep_state(a, standbys);
    for (size_t i = 0; i < a->tasks_count; i++) {
        while (a->tasks[i].holders_count < copies_wanted(&a->tasks[i], standbys)) {
            spread_standby(a, &a->tasks[i]);
        }
    }
}

void streams_assign_sticky(const struct streams_assign *job)
{
    if (job->members_count == 0) {
        return;
    }
    struct assignor a = {.job = job};
    add_members(&a);
    add_tasks(&a);
    for (size_t i = 0; i < job->members_count; i++) {
        add_candidacies(&a, &a.members[i]);
    }
    set_quota(&a, a.tasks_count);
    keep_state(&a, 0);
    spread_active(&a);
    assign_standbys(&a);
    for (size_t i = 0; i < job->members_count; i++) {
        streams_tasks_sort(&job->members[i].target);
    }
    size_t at = 0;
    for (struct process *p; (p = map_next(&a.processes, &at)) != NULL;) {
        heap_fini(&p->members);
    }
    heap_fini(&a.by_load);
    map_fini(&a.processes);
    arena_fini(&a.arena);
}
