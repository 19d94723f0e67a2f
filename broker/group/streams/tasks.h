/* Sets of tasks. A task is a partition of a subtopology; a member holds it in one of three roles.
 *
 * A set is sorted by role, subtopology and partition, which is the order of Kafka's records. It
 * owns its array and borrows the ids of subtopologies. */
#ifndef BROKER_GROUP_STREAMS_TASKS_H
#define BROKER_GROUP_STREAMS_TASKS_H

#include "base/arena.h"
#include "proto/kafka/messages.h"

/* Tasks of one topology, and entries in one list of a request. It bounds the time that an
 * assignment takes on the main loop, and a member's record to 400 KB. */
enum { STREAMS_TASKS_MAX = 50000 };

enum streams_role { STREAMS_ACTIVE, STREAMS_STANDBY, STREAMS_WARMUP };
enum { STREAMS_ROLES = 3 };

struct streams_task {
    enum streams_role role;
    struct slice subtopology;
    int32_t partition;
    int32_t epoch; /* the member epoch at which a member got an active task; not compared */
};

/* Zeroed: empty. */
struct streams_tasks {
    struct streams_task *at;
    size_t count;
    size_t cap;
};

/* Appends; streams_tasks_sort() must follow, unless the tasks are added in order. */
void streams_tasks_add(struct streams_tasks *set, struct streams_task task);
/* Also drops duplicates. */
void streams_tasks_sort(struct streams_tasks *set);
void streams_tasks_free(struct streams_tasks *set);

/* The entry for `task` in the given role, whatever role `task` has; NULL: there is none. */
const struct streams_task *streams_tasks_find(const struct streams_tasks *set,
                                              const struct streams_task *task,
                                              enum streams_role role);
/* In the task's own role. */
bool streams_tasks_has(const struct streams_tasks *set, const struct streams_task *task);
bool streams_tasks_has_in_any_role(const struct streams_tasks *set,
                                   const struct streams_task *task);
bool streams_tasks_eq(const struct streams_tasks *a, const struct streams_tasks *b);
bool streams_tasks_overlap(const struct streams_tasks *a, const struct streams_tasks *b);

/* Appends a list of a message, borrowing its ids. */
void streams_tasks_add_list(struct streams_tasks *set, enum streams_role role,
                            const struct wire_streams_tasks *list, int32_t count);
/* One list of a message, or all three. Everything is copied to `arena`. */
struct wire_streams_tasks *streams_tasks_list(const struct streams_tasks *set,
                                              enum streams_role role, struct arena *arena,
                                              int32_t *count);
struct wire_streams_assignment streams_tasks_lists(const struct streams_tasks *set,
                                                   struct arena *arena);

#endif
