/* The assignor `sticky`: it balances tasks among members and moves as little state as that allows.
 *
 * Every task is active on one member, and the counts of active tasks differ by at most one. A task
 * stays with its previous owner, or else goes to a member that has some of its state. A stateful
 * task also gets standbys, each in another process; with too few processes it gets fewer. There
 * are no warm-up tasks, and racks and client tags play no part, as in Apache Kafka 4.4.
 *
 * It takes O(n log n) time for n copies of tasks and reported offsets. */
#ifndef BROKER_GROUP_STREAMS_ASSIGN_H
#define BROKER_GROUP_STREAMS_ASSIGN_H

#include "broker/group/streams/topology.h"

struct streams_assignee {
    struct slice process_id;
    const struct streams_tasks *previous; /* its last target; may have tasks that are gone */
    const struct wire_streams_task_offset *offsets; /* of the state that it has on disk */
    size_t offsets_count;
    struct streams_tasks target; /* the result, which borrows ids from the topology */
};

struct streams_assign {
    const struct streams_topology *topology;
    const int32_t *tasks; /* by index of subtopology */
    int32_t standbys;
    struct streams_assignee *members; /* their order breaks ties */
    size_t members_count;
};

void streams_assign_sticky(const struct streams_assign *job);

#endif
