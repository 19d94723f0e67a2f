/* Partitions that move to other brokers (KIP-455): asked for, changed, given up. */
#ifndef CLI_CLIENT_ADMIN_REASSIGNMENTS_H
#define CLI_CLIENT_ADMIN_REASSIGNMENTS_H

#include "cli/client/cluster.h"
#include "planner/plan.h"

/* A list of brokers; count −1: the cluster does not tell. */
struct broker_ids {
    const int32_t *ids;
    int32_t count;
};

/* Those under way, of all topics. Errors: of ask_try(). */
enum err reassignments_list(struct cli *cli,
                            const struct wire_list_partition_reassignments_response **out) MUST_USE;

/* The same, or the command ends. */
const struct wire_list_partition_reassignments_response *reassignments_need(struct cli *cli);

/* A move under way. */
struct reassignment_move {
    struct broker_ids replicas; /* all, those that leave included */
    struct broker_ids adding;
    struct broker_ids removing;
};

/* False: the partition does not move. `response` may be NULL: none does. */
bool reassignments_find(const struct wire_list_partition_reassignments_response *response,
                        struct slice topic, int32_t partition, struct reassignment_move *out);

/* Does the partition (NULL: there is none) live where it shall? */
bool reassignments_is_done(const struct wire_metadata_response_topics_partitions *partition,
                           const struct part *wanted);

/* The partitions of the answer, by topic and number. */
struct parts reassignments_parts(const struct wire_list_partition_reassignments_response *response,
                                 struct arena *arena);

/* May a move change the number of replicas (KIP-860)? */
enum reassignments_size {
    REASSIGNMENTS_MAY_RESIZE,
    REASSIGNMENTS_KEEP_SIZE,        /* a cluster that cannot see to that ends the command */
    REASSIGNMENTS_KEEP_SIZE_IF_ABLE /* Kafka before 4.1 is not */
};

/* Begins moves to `replicas`, or gives those up that have none. Each has its error; the command
 * ends if the cluster refuses as a whole. */
void reassignments_alter(struct cli *cli, struct parts *parts, enum reassignments_size size);

/* Adds the partitions of a topic to a plan. */
void reassignments_plan(struct cli *cli, struct move_plan *plan,
                        const struct wire_metadata_response_topics *topic);

#endif
