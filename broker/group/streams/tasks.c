/* Sets of tasks; see tasks.h. */
#include "broker/group/streams/tasks.h"

#include <stdlib.h>

#include "base/grow.h"
#include "base/mem.h"
#include "base/search.h"

static int compare(const void *a, const void *b)
{
    const struct streams_task *x = a;
    const struct streams_task *y = b;
    if (x->role != y->role) {
        return x->role < y->role ? -1 : 1;
    }
    int by_id = slice_cmp(x->subtopology, y->subtopology);
    return by_id != 0 ? by_id : (x->partition > y->partition) - (x->partition < y->partition);
}

void streams_tasks_add(struct streams_tasks *set, struct streams_task task)
{
    MEM_GROW(set->at, set->count, set->cap);
    set->at[set->count++] = task;
}

void streams_tasks_sort(struct streams_tasks *set)
{
    set->count = sort_unique(set->at, set->count, sizeof *set->at, compare);
}

void streams_tasks_free(struct streams_tasks *set)
{
    mem_free(set->at);
    *set = (struct streams_tasks){0};
}

const struct streams_task *streams_tasks_find(const struct streams_tasks *set,
                                              const struct streams_task *task,
                                              enum streams_role role)
{
    struct streams_task key = *task;
    key.role = role;
    return set->count == 0 ? NULL : bsearch(&key, set->at, set->count, sizeof key, compare);
}

bool streams_tasks_has(const struct streams_tasks *set, const struct streams_task *task)
{
    return streams_tasks_find(set, task, task->role) != NULL;
}

bool streams_tasks_has_in_any_role(const struct streams_tasks *set, const struct streams_task *task)
{
    return streams_tasks_find(set, task, STREAMS_ACTIVE) != NULL ||
           streams_tasks_find(set, task, STREAMS_STANDBY) != NULL ||
           streams_tasks_find(set, task, STREAMS_WARMUP) != NULL;
}

bool streams_tasks_eq(const struct streams_tasks *a, const struct streams_tasks *b)
{
    bool same = a->count == b->count;
    for (size_t i = 0; same && i < a->count; i++) {
        same = compare(&a->at[i], &b->at[i]) == 0;
    }
    return same;
}

bool streams_tasks_overlap(const struct streams_tasks *a, const struct streams_tasks *b)
{
    for (size_t i = 0; i < a->count; i++) {
        if (streams_tasks_has(b, &a->at[i])) {
            return true;
        }
    }
    return false;
}

void streams_tasks_add_list(struct streams_tasks *set, enum streams_role role,
                            const struct wire_streams_tasks *list, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        for (int32_t k = 0; k < list[i].partitions_count; k++) {
            streams_tasks_add(
                set, (struct streams_task){role, list[i].subtopology_id, list[i].partitions[k], 0});
        }
    }
}

struct wire_streams_tasks *streams_tasks_list(const struct streams_tasks *set,
                                              enum streams_role role, struct arena *arena,
                                              int32_t *count)
{
    struct wire_streams_tasks *list = NULL;
    *count = 0;
    for (size_t i = 0; i < set->count; i++) {
        const struct streams_task *task = &set->at[i];
        if (task->role != role) {
            continue;
        }
        if (list == NULL || slice_cmp(list[*count - 1].subtopology_id, task->subtopology) != 0) {
            list = GROW(arena, list, *count);
            list[(*count)++].subtopology_id = arena_dup(arena, task->subtopology);
        }
        struct wire_streams_tasks *last = &list[*count - 1];
        last->partitions = GROW(arena, last->partitions, last->partitions_count);
        last->partitions[last->partitions_count++] = task->partition;
    }
    return list;
}

struct wire_streams_assignment streams_tasks_lists(const struct streams_tasks *set,
                                                   struct arena *arena)
{
    struct wire_streams_assignment out = {0};
    out.active_tasks = streams_tasks_list(set, STREAMS_ACTIVE, arena, &out.active_tasks_count);
    out.standby_tasks = streams_tasks_list(set, STREAMS_STANDBY, arena, &out.standby_tasks_count);
    out.warmup_tasks = streams_tasks_list(set, STREAMS_WARMUP, arena, &out.warmup_tasks_count);
    return out;
}
